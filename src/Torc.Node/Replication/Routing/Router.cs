using System.Runtime.CompilerServices;
using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Routing;

/// <summary>
/// Chooses a request's coordinator among the replicas that are up and in sync, for <see cref="RequestRouting"/>.
/// </summary>
/// <remarks>
/// Read-modify-writes go to the first such replica in preference order, so that one queue orders each key as long as
/// nodes agree on who is healthy. Other requests stay on this node if it qualifies, and otherwise go to the nearest
/// replica. Requests at a local consistency level stay in the data center.
/// <para>
/// A replica that reports a slow or full disk, or that is stopping, has a routing penalty. It is the last choice,
/// because its reply waits for its own log and might never come.
/// </para>
/// </remarks>
public static class Router
{
    public const int None = -1;

    /// <summary>The coordinator's node id, or <see cref="None"/> when no replica qualifies.</summary>
    /// <param name="isSelfInSync">Whether this node's replica of the partition is in sync.</param>
    /// <param name="isLocal">Whether the coordinator must be in this node's data center.</param>
    /// <param name="excluded">Nodes that refused this request before.</param>
    public static int Coordinator(
        ClusterView view, CommandKind kind, int partition, bool isSelfInSync, bool isLocal,
        ReadOnlySpan<ushort> excluded = default) =>
        excluded.IsEmpty && isSelfInSync && IsBestChoice(view, kind, partition)
            ? view.Self
            : Compare(view, kind, partition, isSelfInSync, isLocal, excluded);

    /// <summary>
    /// Whether this node is sick, and should leave an update or a forwarded SET to a healthier replica. If both ran
    /// updates of the key, this node's late promises would keep preempting the other's, and its own would never finish.
    /// An update that has come back from the other replicas stays here, because it would otherwise circle without a
    /// deadline. So does one whose reply no other node could return.
    /// </summary>
    internal static bool HandsOver(ClusterView view, Request request) =>
        view.IsSelfSick
        && request is { Kind: CommandKind.ReadModifyWrite, Owner: null } or { SenderVersion.IsNone: false }
        && !RequestRouting.IsCommit(request) && !(request.Session is not null && request.Attempt.WasForwarded)
        && !request.Attempt.MustFinishHere
        && Coordinator(view, request.RoutedKind, request.Partition, isSelfInSync: true, request.HasLocalLevel)
            is not None and int node
        && view.RoutingPenaltyOf((ushort)node) == 0;

    /// <summary>
    /// The first healthy replica in a member's data center, or <see cref="None"/>. It is the coordinator of that data
    /// center's read-modify-writes at local consistency levels.
    /// </summary>
    internal static int FirstInSiteOf(ushort member, ClusterView view, int partition, bool isSelfInSync)
    {
        ClusterMap map = view.Map!;
        foreach (ushort node in map.IndexOf(member) < 0 ? [] : map.ReplicasOf(partition))
        {
            if (map.DataCenterOf(node) != map.DataCenterOf(member) || !view.IsUp(node) || view.RoutingPenaltyOf(node) > 0)
                continue;
            if (node == view.Self ? isSelfInSync && view.MayAssignTimestamps : view.IsPeerInSync(node, partition))
                return node;
        }
        return None;
    }

    /// <summary>
    /// The fast path: returns true if this node's in-sync replica is the best choice regardless of the others.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool IsBestChoice(ClusterView view, CommandKind kind, int partition)
    {
        if (!view.IsSelfHealthy)
            return false;
        bool needsFirst = kind is CommandKind.ReadModifyWrite or CommandKind.Lock;
        foreach (ushort node in view.Map!.ReplicasOf(partition))
        {
            if (node == view.Self || needsFirst)
                return node == view.Self;
        }
        return false;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static int Compare(
        ClusterView view, CommandKind kind, int partition, bool isSelfInSync, bool isLocal,
        ReadOnlySpan<ushort> excluded)
    {
        ClusterMap map = view.Map!;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        bool needsFirst = kind is CommandKind.ReadModifyWrite or CommandKind.Lock;
        int ownDataCenter = map.DataCenterOf(view.Self);
        int best = None;
        bool bestIsNear = false;
        int bestPenalty = 0;
        long bestLatency = long.MaxValue;
        foreach (ushort node in replicas)
        {
            bool isNear = map.DataCenterOf(node) == ownDataCenter;
            if (excluded.Contains(node) || (isLocal && !isNear))
                continue;
            bool qualifies = node == view.Self
                ? isSelfInSync && (view.MayAssignTimestamps
                    || kind is CommandKind.Read or CommandKind.PartitionCount or CommandKind.PartitionScan)
                : view.IsUp(node) && view.CanPeerServe(node, partition, isLocal);
            if (!qualifies)
                continue;
            int penalty = view.RoutingPenaltyOf(node);
            if (penalty == 0 && (needsFirst || node == view.Self))
                return node;
            // A relayed peer's status is known only through other nodes, so its latency is unknown.
            long latency = view.PeerOf(node) is { IsRelayed: false } peer ? peer.LatencyMicros : long.MaxValue;
            bool isBetter = best == None || (needsFirst
                ? penalty < bestPenalty
                : isNear != bestIsNear ? isNear : penalty != bestPenalty ? penalty < bestPenalty : latency < bestLatency);
            if (!isBetter)
                continue;
            best = node;
            bestIsNear = isNear;
            bestPenalty = penalty;
            bestLatency = latency;
        }
        return best == None ? NewReplica(view, partition, isLocal, excluded) : best;
    }

    /// <summary>
    /// Chooses the coordinator for a read of a hot key. If the read must be forwarded, <paramref name="choice"/>
    /// spreads the load over the replicas that are in the same data center as the nearest replica, and equally healthy.
    /// </summary>
    public static int AnyReader(ClusterView view, int partition, bool isSelfInSync, bool isLocal, ulong choice)
    {
        int nearest = Coordinator(view, CommandKind.Read, partition, isSelfInSync, isLocal);
        if (nearest == None || nearest == view.Self)
            return nearest;
        ClusterMap map = view.Map!;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        Span<ushort> candidates = stackalloc ushort[replicas.Length];
        int count = 0;
        foreach (ushort node in replicas)
        {
            bool qualifies = node != view.Self && view.IsUp(node) && view.CanPeerServe(node, partition, isLocal);
            if (qualifies && map.DataCenterOf(node) == map.DataCenterOf((ushort)nearest)
                && view.RoutingPenaltyOf(node) == view.RoutingPenaltyOf((ushort)nearest))
                candidates[count++] = node;
        }
        return count == 0 ? nearest : candidates[(int)(choice % (uint)count)];
    }

    /// <summary>
    /// The last resort when no replica is known to be in sync: returns one whose last heartbeat predates the
    /// partition's latest change. A new replica may have caught up without having reported that yet. If it has not
    /// caught up, it refuses the request.
    /// </summary>
    private static int NewReplica(ClusterView view, int partition, bool isLocal, ReadOnlySpan<ushort> excluded)
    {
        ClusterMap map = view.Map!;
        foreach (ushort node in map.ReplicasOf(partition))
        {
            if (excluded.Contains(node) || (isLocal && map.DataCenterOf(node) != map.DataCenterOf(view.Self)))
                continue;
            if (view.PeerOf(node) is { IsUp: true, MapEpoch: > 0 } peer && peer.MapEpoch < map.EpochOf(partition))
                return node;
        }
        return None;
    }
}
