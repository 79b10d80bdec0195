// Makes sure that a replica acts on a peer's request only if both use the same replica sets for the partition.
// Otherwise quorums from before and after a move might not overlap. ReplicaRequests calls it first.
//
// Every message about a partition carries the epoch at which that partition last changed in the sender's map:
//
//   older than ours  The sender counts its quorum among outdated replicas. It gets our map instead of an answer,
//                    and restarts the operation (MapChange).
//   newer than ours  This node may no longer be a replica, or may have to catch up before its answer counts. The
//                    message waits until the newer map arrives.
//
// Answers need no check, because an operation that restarts gets a new ID, which earlier answers do not carry.

using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Rows;

internal sealed class PlacementGate(ShardForRows shard)
{
    /// <summary>The minimum interval between sending the map to a peer, or requesting it from a peer.</summary>
    private const int RepeatMs = 200;

    private readonly Dictionary<ushort, long> _mapSentAt = [];
    private readonly Dictionary<ushort, long> _mapRequestedAt = [];

    /// <summary>
    /// Returns whether to handle a request now. If not, the request has been dropped or parked, and the node with the
    /// older map gets the newer one.
    /// </summary>
    public bool Admits(ushort from, in PeerMessage message)
    {
        ulong own = EpochOf(message.Partition);
        if (message.Epoch == own)
            return true;
        if (message.Epoch < own)
        {
            shard.Emit(new NodeEvent(NodeEventKind.StaleRefused, message.Partition, Node: from));
            SendMap(from);
            return false;
        }
        AskForMap(from);
        if (!shard.ReplicaRequests.TryPark(from, message, null))
            shard.Emit(new NodeEvent(NodeEventKind.StaleRefused, message.Partition, Node: from));
        return false;
    }

    /// <summary>
    /// Returns whether the sender of a forwarded request has an outdated map of the partition, and if so sends it the
    /// current map. The request is still run or forwarded again.
    /// </summary>
    public bool IsStale(ushort from, in PeerMessage message)
    {
        bool isStale = message.Epoch < EpochOf(message.Partition);
        if (isStale)
            SendMap(from);
        return isStale;
    }

    /// <summary>
    /// Returns whether both nodes have the same epoch. If not, the node with the older map gets the newer one.
    /// </summary>
    public bool HasSameEpoch(ushort from, ushort partition, ulong epoch)
    {
        ulong own = EpochOf(partition);
        if (epoch < own && from != shard.View.Self)
            SendMap(from);
        else if (epoch > own && from != shard.View.Self)
            AskForMap(from);
        return epoch == own;
    }

    private ulong EpochOf(ushort partition) =>
        shard.View.Map is { } map && partition < map.PartitionCount ? map.EpochOf(partition) : 0;

    private void SendMap(ushort node)
    {
        if (!IsDue(_mapSentAt, node))
            return;
        MapMessages.WriteMap(shard.Outbox.Immediate(node), shard.View.Map!);
    }

    public void AskForMap(ushort node)
    {
        if (IsDue(_mapRequestedAt, node))
            MapMessages.WriteRequest(shard.Outbox.Immediate(node), shard.View.Map?.Epoch ?? 0);
    }

    private bool IsDue(Dictionary<ushort, long> sent, ushort node)
    {
        if (sent.TryGetValue(node, out long at) && shard.Now.MonotonicMicros - at < RepeatMs * Instant.MicrosPerMs)
            return false;
        sent[node] = shard.Now.MonotonicMicros;
        return true;
    }
}
