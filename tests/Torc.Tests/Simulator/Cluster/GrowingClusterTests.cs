using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Simulator.Cluster;

/// <summary>
/// Tests joins and rolling upgrades of simulated nodes, which run the production code, including consensus.
/// </summary>
public sealed class GrowingClusterTests
{
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    public void A_node_with_seeds_waits_for_admission_and_keeps_its_id_after_a_restart(ulong seed)
    {
        var cluster = new MachineCluster(seed);
        cluster.Until(() => cluster.IsHealthy && cluster.ControlOf(0).Admissions.Candidates.Length == 1);
        cluster[3].Host!.Node.View.Membership.ShouldBe(MembershipState.Joining);

        NodeInfo candidate = cluster.ControlOf(0).View.Candidates.ShouldHaveSingleItem();
        cluster[0].Host!.ControlTurn((control, outbox) =>
            control.Submit(new ClusterRequest(1, new OperatorRequest.Change(new ChangeRequest.Join([candidate]))), cluster[0].Host!.Now, outbox));
        cluster.Until(() => cluster.IsMember(3)
            && Enumerable.Range(0, 3).All(node => cluster.ControlOf(node).View.IsUp(3) && cluster.ControlOf(3).View.IsUp((ushort)node)));
        cluster.ControlOf(3).Self.Id.ShouldBe((ushort)3);

        cluster[3].Kill();
        cluster.Until(() => !cluster.ControlOf(0).View.IsUp(3));
        cluster[3].Start();
        cluster.Until(() => cluster[3].Host is not null && cluster.IsMember(3) && cluster.ControlOf(0).View.IsUp(3));
        cluster.ControlOf(3).Self.Id.ShouldBe((ushort)3);
    }

    /// <summary>
    /// Old and new nodes work together. The cluster level, which enables new features, rises only after the last node
    /// is upgraded.
    /// </summary>
    [Fact]
    public void A_rolling_upgrade_raises_the_cluster_level_after_the_last_node()
    {
        var cluster = new MachineCluster(seed: 3, isUpgraded: true);
        cluster.Until(() => cluster.IsHealthy);
        cluster.ControlOf(0).View.Map!.Level.ShouldBe(ClusterLevel.Oldest);
        for (int machine = 0; machine < MachineCluster.FirstNodes; machine++)
        {
            cluster.ControlOf(1).View.Map!.Level.ShouldBe(ClusterLevel.Oldest, $"node {machine} runs the old version");
            cluster[machine].Kill();
            cluster[machine].Start();
            cluster.Until(() => cluster.IsHealthy);
        }
        cluster.Until(() => Enumerable.Range(0, MachineCluster.FirstNodes).All(node => cluster.ControlOf(node).View.Map!.Level == ClusterLevel.Newest));
    }

    [Fact]
    public void Founding_nodes_of_mixed_versions_start_at_the_older_cluster_level()
    {
        var cluster = new MachineCluster(seed: 4, isUpgraded: true);
        cluster.Until(() => cluster[2].Host is not null);
        cluster[2].Wipe();
        cluster[2].Start();
        cluster.Until(() => cluster.IsHealthy);
        cluster.ControlOf(2).View.Map!.Level.ShouldBe(ClusterLevel.Oldest);
    }
}
