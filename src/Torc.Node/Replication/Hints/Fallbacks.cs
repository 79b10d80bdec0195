using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Quorum;

namespace Torc.Node.Replication.Hints;

/// <summary>
/// Chooses the fallback, the node that stores a hint (a write to deliver later) for a replica that is down, the target.
/// <see cref="WritePhase"/> asks for it, and the chosen node's <see cref="HintStore"/> receives the hint.
/// </summary>
/// <remarks>
/// A fallback is up, is not a current or future replica of the partition, and stores no other hint of the same write.
/// It is neither joining nor leaving, because a leaving node would take its hints along. Nodes in the replica's data
/// center come first, then <see cref="FallbackOrder"/> decides. A node that has refused hints for a target is skipped
/// for a while.
/// </remarks>
internal sealed class Fallbacks(ShardForHints shard)
{
    public const int None = -1;

    /// <summary>
    /// The maximum number of remembered refusals. At the limit all are cleared, which costs one more refused hint for
    /// each.
    /// </summary>
    private const int RefusalsMax = 1_024;

    /// <summary>The placeholder in a list of fallbacks for a replica that has none.</summary>
    public const ushort NoNode = ushort.MaxValue;

    private readonly Dictionary<(ushort Fallback, ushort Target), long> _refusedUntil = [];

    /// <summary>The fallback for a replica of a partition, or <see cref="None"/>.</summary>
    /// <param name="map">The cluster map that determines the write's replicas.</param>
    /// <param name="partition">The key's partition.</param>
    /// <param name="target">The replica that is down.</param>
    /// <param name="used">The fallbacks already chosen for this write.</param>
    public int Choose(ClusterMap map, int partition, ushort target, ReadOnlySpan<ushort> used)
    {
        if (map.Nodes.Count == map.ReplicasPerPartition || !shard.Hints.AcceptsHintsFor(target))
            return None;
        int best = None;
        (bool, ulong) bestRank = default;
        for (int i = 0; i < map.Nodes.Count; i++)
        {
            ushort node = map.Nodes[i].Id;
            if (map.Nodes[i].State != NodeState.Normal || !shard.View.IsUp(node)
                || IsOwner(map, partition, node) || used.Contains(node) || HasRefused(node, target))
                continue;
            (bool IsRemote, ulong Rank) rank = (!CountsTowardQuorum(map, node, target), FallbackOrder.Rank(partition, node));
            if (best != None && rank.CompareTo(bestRank) >= 0)
                continue;
            best = node;
            bestRank = rank;
        }
        return best;
    }

    /// <summary>Returns the replicas that are down and for which a hint would count toward a quorum.</summary>
    public ReplicaSet Hintable(ClusterMap map, int partition)
    {
        Span<ushort> used = stackalloc ushort[ReplicaSet.ReplicasMax];
        used.Fill(NoNode);
        ReplicaSet hintable = ReplicaSet.Empty;
        ReadOnlySpan<ushort> replicas = map.MembersOf(partition);
        for (int replica = 0; replica < replicas.Length; replica++)
        {
            int fallback = shard.View.IsUp(replicas[replica]) ? None : Choose(map, partition, replicas[replica], used);
            if (fallback == None)
                continue;
            used[replica] = (ushort)fallback;
            // A replica that this node has not reached since its recent start is probably up and serving reads, so a
            // hint cannot stand in for it.
            if (CountsTowardQuorum(map, (ushort)fallback, replicas[replica]) && !shard.Hints.IsConnectingTo(replicas[replica]))
                hintable = hintable.With(replica);
        }
        return hintable;
    }

    /// <summary>
    /// Returns whether a hint on the fallback counts toward a quorum. It must be in the target's data center, or
    /// EACH_QUORUM could be met with all copies in one data center.
    /// </summary>
    public static bool CountsTowardQuorum(ClusterMap map, ushort fallback, ushort target) =>
        map.DataCenterOf(fallback) == map.DataCenterOf(target);

    /// <summary>
    /// Records that a fallback has refused a hint, because its hint budget is used up, its disk is full, or the target
    /// has been down for too long.
    /// </summary>
    public void OnRefused(ushort fallback, ushort target)
    {
        if (_refusedUntil.Count >= RefusalsMax)
            _refusedUntil.Clear();
        _refusedUntil[(fallback, target)] = shard.Deadline(shard.Options.HintRefusalMs);
    }

    private static bool IsOwner(ClusterMap map, int partition, ushort node) =>
        map.MembersOf(partition).Contains(node) || map.MoveTargetsOf(partition).Contains(node);

    private bool HasRefused(ushort node, ushort target) =>
        _refusedUntil.Count > 0 && _refusedUntil.TryGetValue((node, target), out long until) && shard.Now.MonotonicMicros < until;
}
