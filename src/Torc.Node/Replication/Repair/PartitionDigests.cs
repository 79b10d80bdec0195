using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Finds out with one message which of many partitions are equal on a peer, so that <see cref="AntiEntropy"/> can skip
/// them. The time to find a missed write then depends on the number of partitions that differ, and not on the total.
/// </summary>
/// <remarks>
/// Both nodes list the next partitions of their shard that they share, from the request's partition on, each as
/// <c>partition u16 | digest u64</c>. The request has the hash of the sender's list, as a u64. The reply is empty if
/// the receiver's list has the same hash, and otherwise is that list. A digest covers everything that the first step of
/// an exchange would compare: the Merkle roots, the GC watermark and the partition's epoch. Lost and late messages do
/// no harm, because a partition that is not known to be equal is compared by an exchange, and another round follows.
/// </remarks>
internal sealed class PartitionDigests(ShardForRepair shard)
{
    private const int PartitionsPerListMax = 256;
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
    private readonly ByteWriter _list = ByteWriter.Small();

    public bool IsEqual(ushort partition, ushort peer) => _equal.Contains((partition, peer));

    /// <summary>Asks the peer, and returns true, unless the partition is known to differ.</summary>
    public bool TryAsk(ushort partition, ushort peer)
    {
        if (shard.Now.MonotonicMicros < _differsUntilMicros.GetValueOrDefault((partition, peer)))
            return false;
        PeerBuffer to = shard.Outbox.Immediate(peer);
        to.Begin(PeerMessageKind.Digests, partition).WriteUInt64(StableHash.Hash64(ListFor(peer, partition)));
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
        bool isRequest = message.Kind == PeerMessageKind.Digests;
        bool hasValidLength = isRequest ? message.Body.Length == sizeof(ulong) : message.Body.Length % EntryBytes == 0;
        if (!hasValidLength || message.Partition >= shard.ClusterPartitionCount)
            shard.Emit(new NodeEvent(
                NodeEventKind.PeerRefused, message.Partition, Node: from, Detail: $"malformed {message.Kind}"));
        else if (isRequest)
            Answer(from, message.Partition, new ByteReader(message.Body).ReadUInt64());
        else if (message.Body.IsEmpty) // the peer has the same list, which still shows the replicas without a digest
            Compare(from, ListFor(from, message.Partition), isOwnList: true);
        else
            Compare(from, message.Body, isOwnList: false);
    }

    private void Answer(ushort peer, ushort first, ulong peerHash)
    {
        ReadOnlySpan<byte> list = ListFor(peer, first);
        PeerBuffer to = shard.Outbox.Immediate(peer);
        to.Begin(PeerMessageKind.DigestsReply, first).Write(StableHash.Hash64(list) == peerHash ? default : list);
        to.End();
    }

    /// <summary>The result is valid until the next call.</summary>
    private ReadOnlySpan<byte> ListFor(ushort peer, ushort first)
    {
        int keyspaces = RowTrees.UsedKeyspaces(shard.Store);
        _list.Clear();
        for (ushort partition = first; partition < shard.ClusterPartitionCount; partition++)
        {
            // The first one is listed even if the maps disagree, because an empty reply would confirm the peer's list.
            if (partition != first && !IsShared(partition, peer))
                continue;
            _list.WriteUInt16(partition);
            _list.WriteUInt64(DigestOf(partition, keyspaces));
            if (_list.Length == PartitionsPerListMax * EntryBytes)
                break;
        }
        return _list.Written;
    }

    private void Compare(ushort peer, ReadOnlySpan<byte> entries, bool isOwnList)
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
            if (digest != NoDigest && (isOwnList || digest == DigestOf(partition, keyspaces)))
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
