using System.Globalization;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Core.Scaling;

/// <summary>
/// Decides whether the autoscaler rebalances a cluster that needs no other action. It waits until all nodes have been
/// up for a cool-down without a change, so that a cluster that is still growing does not copy its data after each join.
/// </summary>
internal sealed class RebalanceRule
{
    /// <summary>
    /// A rebalance moves replicas into a ring layout, where a node shares partitions only with its neighbors. It is
    /// worthwhile if the average node's number of peers exceeds the ring's by this factor.
    /// </summary>
    private const double PeersFactor = 1.25;

    /// <summary>
    /// The largest product of nodes and partitions that is rebalanced automatically. Planning time grows with the
    /// product, and the control plane sends no heartbeats while it plans.
    /// </summary>
    private const int NodesTimesPartitionsMax = 500_000;

    private (ulong Epoch, PlacementPlan Plan)? _cached;

    /// <param name="map">A map without a change in progress.</param>
    /// <param name="policy">The limits for CPU usage and latency.</param>
    /// <param name="history">The load since the last change, averaged over consecutive time slices.</param>
    /// <param name="hold">The decision of the other rules, which stands unless a rebalance is due.</param>
    public ScalingDecision Decide(ClusterMap map, ScalingPolicy policy, LoadHistory history, ScalingDecision.Hold hold)
    {
        if (!history.CoversCoolDown || !history.Slices.All(static slice => slice.WasHealthy)
            || !history.Recent.All(slice => HasHeadroom(slice, policy))
            || map.Nodes.Count * map.PartitionCount > NodesTimesPartitionsMax)
            return hold;
        PlacementPlan plan = PlanFor(map);
        if (plan.Peers is not { } peers || peers.Before <= peers.After * PeersFactor)
            return hold;
        string why = string.Create(CultureInfo.InvariantCulture,
            $"{hold.Why} A node has {peers.Before:F1} peers on average, and would have {peers.After:F1} in a ring.");
        Dictionary<ushort, double> growth = plan.PeakGrowth();
        ushort[] full = [.. history.Slices[^1].Nodes
            .Where(node => !HasRoom(node.Value, growth.GetValueOrDefault(node.Key)))
            .Select(static node => node.Key)];
        return full.Length == 0
            ? new ScalingDecision.Rebalance(why)
            : new ScalingDecision.Hold(
                $"{why} A rebalance needs more free memory or disk space on {ScalingWords.NodeListText(full)}.");
    }

    /// <summary>Plans once for each map, because planning is expensive in a large cluster.</summary>
    public PlacementPlan PlanFor(ClusterMap map)
    {
        if (_cached is not { } cached || cached.Epoch != map.Epoch)
            _cached = (map.Epoch, ChangePlanner.Plan(map, new ChangeRequest.Rebalance()));
        return _cached.Value.Plan;
    }

    /// <summary>
    /// Whether CPU usage and latency are below their limits by the safety margins of the scaling rules.
    /// </summary>
    private static bool HasHeadroom(LoadSlice slice, ScalingPolicy policy)
    {
        Resource processor = Resource.Cpu(policy);
        return processor.Mean(slice) <= processor.Limit * ScalingRules.AfterDrainFraction
            && slice.P99Micros <= policy.P99GoalMs * Instant.MicrosPerMs * ScalingRules.NearGoalFraction;
    }

    private static bool HasRoom(NodeLoad load, double growth) => Array.TrueForAll(
        [Resource.Memory, Resource.Disk], resource => resource.UsageOf(load) * (1 + growth) <= resource.Limit);
}
