using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.SickNodes;

namespace Torc.Tests.Simulator.Runs;

/// <summary>Slowness that is shared, brief or expected must not make any node sick.</summary>
public sealed class SickNodeVerdictTests
{
    private const long Second = 1_000_000, FarMicros = 200_000;

    [Theory]
    [InlineData(50_000)]
    [InlineData(900_000)]
    public void No_node_is_distant_when_all_links_become_slow(long micros)
    {
        using LoadedCluster cluster = Start(nodes: 3);
        SetDelays(cluster, (_, _) => micros);
        SicknessWithin(cluster, 8 * Second).ShouldBe(Sickness.None);
    }

    [Fact]
    public void No_node_is_distant_because_its_data_center_is()
    {
        using LoadedCluster cluster = Start(nodes: 7, dataCenters: 2);
        SetDelays(cluster, static (from, to) => from % 2 == to % 2 ? 0 : FarMicros);
        SicknessWithin(cluster, 4 * Second).ShouldBe(Sickness.None);

        SetDelays(cluster, static (from, to) => from % 2 == to % 2 && from != 1 && to != 1 ? 0 : FarMicros);
        cluster.Run(3 * Second);
        cluster.Machines.All.ShouldAllBe(static machine =>
            machine.Host!.Node.View.Peers.Single(peer => peer.Sickness != Sickness.None).Node.Id == 1);
    }

    [Fact]
    public void Short_delays_and_pauses_of_one_node_do_not_make_it_sick()
    {
        using LoadedCluster cluster = Start(nodes: 3);
        for (int round = 0; round < 5; round++)
        {
            SetDelays(cluster, static (from, to) => from == 0 || to == 0 ? FarMicros / 4 : 0);
            SicknessWithin(cluster, Second / 2).ShouldBe(Sickness.None);
            SetDelays(cluster, static (_, _) => 0);
            SicknessWithin(cluster, Second / 2).ShouldBe(Sickness.None);
            cluster.Machines.All[0].Pause();
            cluster.Run(Second * 9 / 10);
            cluster.Machines.All[0].Resume();
            SicknessWithin(cluster, Second).ShouldBe(Sickness.None);
        }
    }

    [Fact]
    public void A_delay_that_comes_and_goes_changes_the_verdict_only_once()
    {
        using LoadedCluster cluster = Start(nodes: 3);
        List<NodeEventKind> verdicts = [];
        cluster.NodeEventRaised += (_, raised) =>
            verdicts.AddRange(raised.Kind is NodeEventKind.Distant or NodeEventKind.Near ? [raised.Kind] : []);
        for (int round = 0; round < 8; round++)
        {
            SetDelays(cluster, (from, to) => round % 2 == 0 && (from == 0 || to == 0) ? FarMicros : 0);
            cluster.Run(2 * Second);
        }
        verdicts.ShouldBe([NodeEventKind.Distant]);
    }

    [Fact]
    public void No_node_is_avoided_for_long_when_all_disks_hang_together()
    {
        using LoadedCluster cluster = Start(nodes: 3);
        foreach (SimulatedMachine machine in cluster.Machines.All)
        {
            new SharedKeyClient(cluster.Callers, machine.Id, SharedLoad.Strings, machine.Random).Start(machine);
            machine.ExtraDiskMicros = 5 * Second;
        }
        cluster.Run(2 * Second);
        SicknessWithin(cluster, 2 * Second).ShouldBe(Sickness.None);
    }

    [Fact]
    public void A_stalled_write_is_forgotten_although_no_reply_waits_for_syncs()
    {
        using var cluster = new LoadedCluster(LoadedCluster.Calm with { Nodes = 3 }, costs: null, seed: 1);
        SimulatedMachine stalled = cluster.Machines.All[0];
        new SharedKeyClient(cluster.Callers, 0, SharedLoad.Strings, stalled.Random).Start(stalled);
        stalled.ExtraDiskMicros = 5 * Second;
        cluster.Run(4 * Second);
        stalled.Host!.Node.View.PeerOf(0)!.Sickness.ShouldBe(Sickness.SlowDisk | Sickness.HungDisk);
        stalled.ExtraDiskMicros = 0;
        cluster.Run(8 * Second);
        SicknessWithin(cluster, Second).ShouldBe(Sickness.None);
    }

    /// <summary>A verdict outlasts its cause, so delays that move from node to node can give every node one.</summary>
    [Fact]
    public void No_node_is_distant_while_most_nodes_say_that_they_are()
    {
        using LoadedCluster cluster = Start(nodes: 3);
        for (int far = 0; far < 3; far++)
        {
            SetDelays(cluster, (from, to) => from == far || to == far ? FarMicros / 4 : 0);
            cluster.Run(2 * Second);
        }
        SicknessWithin(cluster, Second / 4).ShouldBe(Sickness.None);
    }

    /// <summary>The other two nodes each have one peer left, so they report no round trip to compare with.</summary>
    [Fact]
    public void The_only_node_that_reaches_all_others_is_not_distant()
    {
        using LoadedCluster cluster = Start(nodes: 3);
        SetDelays(cluster, static (from, to) => from + to == 1 ? 1_000 * Second : FarMicros / 4);
        cluster.Run(10 * Second);
        cluster.Machines.All[2].Host!.Node.View.IsSelfSick.ShouldBeFalse();
    }

    [Fact]
    public void A_disk_that_is_no_longer_measured_does_not_stay_slow()
    {
        using LoadedCluster cluster = Start(nodes: 3);
        SharedKeyClient[] clients = SlowDownFirstDisk(cluster, SharedLoad.Pushes);
        Array.ForEach(clients, static client => client.Stop());
        cluster.Run(Second);
        cluster.Machines.All[0].ExtraDiskMicros = 0;
        cluster.Run(70 * Second);
        SicknessWithin(cluster, Second).ShouldBe(Sickness.None);
    }

    /// <summary>The oldest releases report slow disks, but cannot decode a hedge.</summary>
    [Fact]
    public void Below_its_cluster_level_a_slow_disk_only_changes_the_choice_of_coordinators()
    {
        using var cluster = new LoadedCluster(
            SickNodePlan.Draw(1).Settings with { Nodes = 3, LevelMax = ClusterLevel.SickNodes - 1 }, null, seed: 1);
        SlowDownFirstDisk(cluster, SharedLoad.Pushes);
        cluster.Machines.All.Select(static machine => machine.Host!.Node.View).ShouldAllBe(static view =>
            view.RoutingPenaltyOf(0) > 0 && !view.IsStalled(0) && !view.HasStalledPeer && !view.IsSelfSick);
    }

    [Theory]
    [InlineData(SharedLoad.Strings)]
    [InlineData(SharedLoad.Transfers)]
    [InlineData(SharedLoad.BlockingPops)]
    public void A_sick_node_completes_the_quorum_when_another_node_is_dead(SharedLoad load)
    {
        using LoadedCluster cluster = Start(nodes: 3);
        SharedKeyClient[] clients = SlowDownFirstDisk(cluster, load);
        cluster.Machines.All[2].Kill();
        cluster.Run(Second);
        long since = cluster.Queue.NowMicros;
        cluster.Run(5 * Second);
        foreach (SharedKeyClient client in clients)
        {
            client.Calls.Count(call => call.StartMicros > since).ShouldBeGreaterThan(1);
            client.Calls.ShouldAllBe(static call => call.Error == null);
        }
    }

    /// <summary>Starts a client on each of the first two nodes, and runs until the disk is reported as slow.</summary>
    private static SharedKeyClient[] SlowDownFirstDisk(LoadedCluster cluster, SharedLoad load)
    {
        SharedKeyClient[] clients = [.. cluster.Machines.All.Take(2).Select(machine =>
            new SharedKeyClient(cluster.Callers, machine.Id, load, cluster.Random.Fork($"client {machine.Id}")))];
        for (int node = 0; node < clients.Length; node++)
            clients[node].Start(cluster.Machines.All[node]);
        cluster.Machines.All[0].ExtraDiskMicros = Second / 10;
        cluster.Run(3 * Second);
        SicknessWithin(cluster, Second).ShouldBe(Sickness.SlowDisk);
        return clients;
    }

    private static LoadedCluster Start(int nodes, int dataCenters = 1) =>
        new(SickNodePlan.Draw(1).Settings with { Nodes = nodes, DataCenters = dataCenters }, costs: null, seed: 1);

    private static void SetDelays(LoadedCluster cluster, Func<int, int, long> microsOf)
    {
        foreach (SimulatedMachine from in cluster.Machines.All)
        {
            foreach (SimulatedMachine to in cluster.Machines.All)
                cluster.Callers.Network.SetExtraDelay(from.Id, to.Id, microsOf(from.Id, to.Id));
        }
    }

    /// <summary>Runs the cluster, and returns every sickness that any node acts on during that time.</summary>
    private static Sickness SicknessWithin(LoadedCluster cluster, long micros)
    {
        Sickness seen = Sickness.None;
        cluster.RunUntil(
            () => (seen = cluster.Machines.All.SelectMany(static machine => machine.Host!.Node.View.Peers)
                .Aggregate(Sickness.None, static (all, peer) => all | peer.Sickness)) != Sickness.None,
            micros);
        return seen;
    }
}
