using Torc.Base;
using Torc.Simulator.Cluster;
using Torc.Simulator.Healing;
using Torc.Simulator.Loads;
using Torc.Simulator.Network;

namespace Torc.Tests.Simulator.Healing;

/// <summary>
/// Tests automatic recovery in simulated clusters that lose machines or suffer network partitions.
/// <c>TORC_NIGHTLY=1</c> runs more seeds.
/// </summary>
public sealed class SelfHealingTests
{
    private const long Delay = HealingCluster.DelayMicros, HealingMicrosMax = Delay + 60_000_000;
    private const int Nodes = 5;

    public static TheoryData<ulong> Seeds =>
        [.. Enumerable.Range(1, Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? 30 : 1).Select(seed => (ulong)seed)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Five_nodes_lose_two_in_turn_and_end_with_three_replicas_of_every_key(ulong seed)
    {
        using var healing = new HealingCluster(seed);
        LoadedCluster cluster = healing.Cluster;
        SeededRandom random = cluster.Random.Fork("losses");
        for (int members = Nodes; members > 3; members--)
        {
            cluster.Run(random.Between(1_000_000, 5_000_000));
            LoseAndAwaitHealing(cluster, cluster.Machines.Members.ElementAt(random.Below(members)));
        }

        cluster.Map.Nodes.Count.ShouldBe(3);
        ShouldHaveThreeReplicasOfEveryWrite(healing);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Three_nodes_wait_for_a_spare_and_then_replace_the_lost_node(ulong seed)
    {
        using var healing = new HealingCluster(seed, nodes: 3);
        LoadedCluster cluster = healing.Cluster;
        cluster.Run(2_000_000);
        SimulatedMachine lost = cluster.Machines.All[(int)(seed % 3)];
        cluster.Machines.Retire(lost);
        cluster.Run(2 * Delay);
        (cluster.Map.IsChanging, cluster.Map.Nodes.Count, healing.Inquiries).ShouldBe((false, 3, 0));
        PlansOf(cluster).ShouldHaveSingleItem().ShouldEndWith("start a spare node with --seeds.");

        SimulatedMachine spare = cluster.AddMachine();
        AwaitHealing(cluster, lost);

        cluster.Machines.IsMember(spare).ShouldBeTrue();
        ShouldHaveThreeReplicasOfEveryWrite(healing);
    }

    /// <summary>
    /// Each network partition lasts longer than the self-healing delay. The first isolates one node, which the others
    /// cannot distinguish from a crash.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_network_partition_never_removes_a_healthy_node(ulong seed)
    {
        using var healing = new HealingCluster(seed);
        SeededRandom random = healing.Cluster.Random.Fork("partitions");
        int isolated = random.Below(Nodes), split = 1 + random.Below((1 << Nodes) - 2);
        Partition(healing, (from, to) => from == isolated || to == isolated);
        healing.Inquiries.ShouldBePositive();
        Partition(healing, (from, to) => ((split >> from) & 1) != ((split >> to) & 1));
        Partition(healing, (_, _) => random.Chance(0.5));

        healing.Clients.StopAndCheck().ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_faulty_machine_check_cannot_remove_a_node_that_still_reaches_a_peer(ulong seed)
    {
        using var healing = new HealingCluster(seed) { ConfirmsEverything = true };
        int[] order = [.. Enumerable.Range(0, Nodes).Select(node => (int)((seed + (ulong)node) % Nodes))];
        bool IsInPair(int node) => node == order[0] || node == order[1];
        Partition(healing, (from, to) => IsInPair(from) != IsInPair(to));
        Partition(healing, (from, to) => (from == order[0] || to == order[0]) && !(IsInPair(from) && IsInPair(to)));

        healing.Inquiries.ShouldBe(0);
    }

    [Fact]
    public void A_stopped_node_whose_machine_exists_stays_a_member()
    {
        using var healing = new HealingCluster(seed: 1);
        LoadedCluster cluster = healing.Cluster;
        cluster.Machines.All[0].Kill();
        cluster.Run(2 * Delay);
        PlansOf(cluster).ShouldHaveSingleItem().ShouldContain("has not confirmed that the machine is gone");

        cluster.Machines.All[0].Start();

        healing.Clients.StopAndCheck().ShouldBeEmpty();
        (cluster.Map.IsChanging, cluster.Map.Nodes.Count).ShouldBe((false, Nodes));
    }

    private static IEnumerable<string> PlansOf(LoadedCluster cluster) => cluster.Machines.Members
        .Select(static machine => machine.Host?.Node.Control.Healing.Status.Plan ?? "")
        .Where(static plan => plan.Length > 0);

    private static void LoseAndAwaitHealing(LoadedCluster cluster, SimulatedMachine machine)
    {
        cluster.Machines.Retire(machine);
        cluster.RunUntil(() => cluster.Map.IsChanging, Delay).ShouldBeFalse("a change began before the delay was over");
        AwaitHealing(cluster, machine);
    }

    private static void AwaitHealing(LoadedCluster cluster, SimulatedMachine lost) => cluster
        .RunUntil(() => !cluster.Machines.IsMember(lost) && !cluster.Map.IsChanging && cluster.IsInSync, HealingMicrosMax)
        .ShouldBeTrue(string.Join(' ', PlansOf(cluster)));

    /// <summary>
    /// Counts the replicas before reading the keys back, because read repair would hide a missing replica.
    /// </summary>
    private static void ShouldHaveThreeReplicasOfEveryWrite(HealingCluster healing)
    {
        healing.Clients.Stop();
        healing.Cluster.Run(1_000_000);
        int[][] groups = [.. healing.ReplicaGroups()];
        groups.Length.ShouldBeGreaterThan(100);
        groups.ShouldAllBe(static nodes => nodes.Length == 3);
        healing.Clients.StopAndCheck().ShouldBeEmpty();
    }

    private static void Partition(HealingCluster healing, Func<int, int, bool> isCut)
    {
        LoadedCluster cluster = healing.Cluster;
        SimulatedNetwork network = cluster.Callers.Network;
        for (int from = 0; from < Nodes; from++)
        {
            foreach (int to in Enumerable.Range(0, Nodes).Where(to => to != from && isCut(from, to)))
                network.Cut(from, to);
        }
        cluster.RunUntil(() => cluster.Map.IsChanging, 2 * Delay).ShouldBeFalse();
        network.HealAll();
        cluster.RunUntil(() => cluster.IsInSync, HealingMicrosMax).ShouldBeTrue();
        (cluster.Map.IsChanging, cluster.Map.Nodes.Count).ShouldBe((false, Nodes));
    }
}
