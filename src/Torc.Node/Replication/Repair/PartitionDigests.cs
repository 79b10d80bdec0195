using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Finds out with one message which of many partitions are equal on a peer, so that <see cref="AntiEntropy"/> can skip
/// them. The time to find a missed write then depends on the number of partitions that differ, and not on the total.
/// </summary>
/// <remarks>
/// A request has an empty body. The reply lists the receiving shard's partitions that both nodes store, from the
/// request's partition on, each as <c>partition u16 | digest u64</c>. A digest covers everything that the first step of
/// an exchange would compare: the Merkle roots, the GC watermark and the partition's epoch. Lost and late messages do
/// no harm, because a partition that is not known to be equal is compared by an exchange.
/// </remarks>
internal sealed class PartitionDigests(ShardForRepair shard)
{
    private const int PartitionsPerReplyMax = 256;
    private const int EntryBytes = sizeof(ushort) + sizeof(ulong);

    /// <summary>The digest of a replica that is not in sync, or whose Merkle trees are not built yet.</summary>
    private const ulong NoDigest = 0;

    /// <summary>
    /// A difference is checked again after this many repair intervals, because it may have been a write in flight, or
    /// the peer may have caught up since.
    /// </summary>
    private const long DifferenceIntervals = 50;

    private readonly HashSet<(ushort Partition, ushort Peer)> _equal = [];
    private readonly Dictionary<(ushort Partition, ushort Peer), long> _differsUntilMicros = [];

    public bool IsEqual(ushort partition, ushort peer) => _equal.Contains((partition, peer));

    /// <summary>Asks the peer, and returns true, unless the partition is known to differ.</summary>
    public bool TryAsk(ushort partition, ushort peer)
    {
        if (shard.View.Map!.Level < ClusterLevel.PartitionDigests
            || shard.Now.MonotonicMicros < _differsUntilMicros.GetValueOrDefault((partition, peer)))
            return false;
        PeerBuffer to = shard.Outbox.Immediate(peer);
        to.Begin(PeerMessageKind.Digests, partition);
        to.End();
        return true;
    }

    /// <summary>Forgets all answers. Call it when a round begins.</summary>
    public void Clear()
    {
        _equal.Clear();
        _differsUntilMicros.Clear();
    }

    public void Handle(ushort from, in PeerMessage message)
    {
        if (!shard.View.IsFormed)
            return;
        if (message.Kind == PeerMessageKind.Digests)
            Answer(from, message.Partition);
        else
            Compare(from, message.Body);
    }

    private void Answer(ushort peer, ushort first)
    {
        if (first >= shard.ClusterPartitionCount)
            return;
        int keyspaces = RowTrees.UsedKeyspaces(shard.Store);
        PeerBuffer to = shard.Outbox.Immediate(peer);
        ByteWriter body = to.Begin(PeerMessageKind.DigestsReply, first);
        int count = 0;
        for (ushort partition = first; partition < shard.ClusterPartitionCount; partition++)
        {
            if (!IsShared(partition, peer))
                continue;
            body.WriteUInt16(partition);
            body.WriteUInt64(DigestOf(partition, keyspaces));
            if (++count == PartitionsPerReplyMax)
                break;
        }
        to.End();
    }

    private void Compare(ushort peer, ReadOnlySpan<byte> entries)
    {
        int keyspaces = RowTrees.UsedKeyspaces(shard.Store);
        long recheckMicros = shard.Now.MonotonicMicros
            + (DifferenceIntervals * shard.Options.RepairIntervalMs * Instant.MicrosPerMs);
        var reader = new ByteReader(entries);
        while (reader.Remaining >= EntryBytes)
        {
            ushort partition = reader.ReadUInt16();
            ulong digest = reader.ReadUInt64();
            if (partition >= shard.ClusterPartitionCount || !IsShared(partition, peer))
                continue;
            if (digest != NoDigest && digest == DigestOf(partition, keyspaces))
                _equal.Add((partition, peer));
            else
                _differsUntilMicros[(partition, peer)] = recheckMicros;
        }
    }

    private bool IsShared(ushort partition, ushort peer) =>
        shard.IsReplicaOf(partition) && shard.View.Map!.IsReplica(partition, peer);

    private ulong DigestOf(ushort partition, int keyspaces)
    {
        if (!shard.IsInSync(partition) || !shard.Trees.TryCombineRoots(partition, keyspaces, out ulong roots))
            return NoDigest;
        ulong watermark = shard.GcWatermarks.Of(partition).GcWatermark;
        return StableHash.Combine(StableHash.Combine(shard.View.Map!.EpochOf(partition), watermark), roots);
    }
}
