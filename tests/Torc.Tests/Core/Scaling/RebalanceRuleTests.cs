using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;
using Torc.Core.Topology;
using static Torc.Tests.Core.Scaling.ModelCluster;

namespace Torc.Tests.Core.Scaling;

/// <summary>
/// Tests when the autoscaler rebalances scattered replicas into a ring, in which each node shares partitions only with
/// a few neighbors.
/// </summary>
public sealed class RebalanceRuleTests
{
    [Fact]
    public void A_scattered_cluster_is_rebalanced_once_after_a_cool_down()
    {
        ModelCluster cluster = Scattered();
        cluster.Run(CoolDown - 2);
        IsRing(cluster).ShouldBeFalse();
        cluster.Run(4 * CoolDown);

        IsRing(cluster).ShouldBeTrue();
        cluster.State.Notes.Skip(1).ShouldHaveSingleItem().Text.ShouldEndWith("Decided to rebalance the cluster.");
        cluster.State.Task.ShouldBe(ScalingTask.None);
    }

    [Fact]
    public void Suggest_mode_only_suggests_a_rebalance()
    {
        ModelCluster cluster = Scattered();
        cluster.SetPolicy(static policy => policy with { Mode = ScalingMode.Suggest });
        cluster.Run(2 * CoolDown);

        cluster.Reason.ShouldEndWith("in a ring. Would rebalance the cluster.");
        IsRing(cluster).ShouldBeFalse();
    }

    [Fact]
    public void A_rebalance_waits_for_space_for_both_the_old_and_the_new_replicas()
    {
        ModelCluster cluster = Scattered();
        cluster.AdjustLoad = static (_, load) => load with { DiskFill = 0.75 };
        cluster.Run(2 * CoolDown);

        cluster.Reason.ShouldContain("A rebalance needs more free memory or disk space on node");
        IsRing(cluster).ShouldBeFalse();
    }

    [Fact]
    public void A_rebalance_waits_until_all_nodes_have_been_up_for_a_cool_down()
    {
        ModelCluster cluster = Scattered();
        cluster.Down.Add(7);
        cluster.Run(2 * CoolDown);
        cluster.Down.Clear();
        cluster.Run(CoolDown - 2);
        IsRing(cluster).ShouldBeFalse();
        cluster.Run(CoolDown);
        IsRing(cluster).ShouldBeTrue();
    }

    [Fact]
    public void Canceling_a_rebalance_pauses_the_autoscaler()
    {
        ModelCluster cluster = Scattered();
        cluster.RunUntil(() => cluster.State.Task == ScalingTask.Rebalancing);
        cluster.Map = ScalingSteps.Cancel(cluster.Map, wallMs: 0);
        cluster.Run(3 * CoolDown);

        cluster.Reason.ShouldEndWith("Would rebalance the cluster, but autoscaling is paused.");
        IsRing(cluster).ShouldBeFalse();
    }

    [Theory]
    [InlineData(0.7, 1_000)]
    [InlineData(0.62, 40_000)]
    public void A_rebalance_waits_for_CPU_and_latency_headroom(double processor, long p99Micros)
    {
        ModelCluster cluster = Scattered();
        cluster.AdjustLoad = (_, load) => load with { CpuUsage = processor, P99Micros = p99Micros };
        cluster.Run(2 * CoolDown);

        IsRing(cluster).ShouldBeFalse();
    }

    [Theory]
    [InlineData(0)] // the node that runs the autoscaler
    [InlineData(7)]
    public void A_rebalance_is_canceled_when_a_node_stays_down(ushort node)
    {
        ModelCluster cluster = Stalled();
        cluster.Down.Add(node);
        cluster.Run(55);
        cluster.Map.IsChanging.ShouldBeTrue();
        cluster.Run(2 * CoolDown);

        ShouldCancelAndResume(cluster, $"node {node} stayed down");
    }

    [Theory]
    [InlineData(0.9, 1_000)]
    [InlineData(0.62, 60_000)]
    public void A_rebalance_is_canceled_when_the_cluster_stays_overloaded(double processor, long p99Micros)
    {
        ModelCluster cluster = Stalled();
        cluster.AdjustLoad = (_, load) => load with { CpuUsage = processor, P99Micros = p99Micros };
        cluster.Run(3);
        cluster.Map.IsChanging.ShouldBeTrue();
        cluster.Run(2 * CoolDown);

        ShouldCancelAndResume(cluster, "the cluster is overloaded");
    }

    private static void ShouldCancelAndResume(ModelCluster cluster, string reason)
    {
        (cluster.Map.IsChanging, cluster.State.Task).ShouldBe((false, ScalingTask.None));
        cluster.State.Notes[^1].Text.ShouldBe($"Canceled the rebalance because {reason}.");

        cluster.Down.Clear();
        cluster.AdjustLoad = static (_, load) => load;
        cluster.IsStalled = false;
        cluster.Run(2 * CoolDown);
        IsRing(cluster).ShouldBeTrue();
    }

    private static ModelCluster Stalled()
    {
        ModelCluster cluster = Scattered();
        cluster.IsStalled = true;
        cluster.RunUntil(() => cluster.State.Task == ScalingTask.Rebalancing);
        return cluster;
    }

    /// <summary>
    /// Creates ten nodes with the scattered placement of an older release. The autoscaler can only rebalance them: it
    /// has no provisioner to start machines, and the load is too high to remove a node.
    /// </summary>
    private static ModelCluster Scattered()
    {
        var cluster = new ModelCluster(10) { Demand = 6.2, HasProvisioner = static _ => false };
        ClusterMap old = Planner.Create(cluster.Map.Nodes, 64, 3, [], out _, ClusterLevel.RingPlacement - 1);
        cluster.Map = ScalingSteps.NextMapWith(ChangeSteps.RaiseLevel(old, ClusterLevel.Rebalancing), cluster.State);
        return cluster;
    }

    private static bool IsRing(ModelCluster cluster) =>
        ChangePlanner.Plan(cluster.Map, new ChangeRequest.Rebalance()).Moves.Count == 0;
}
