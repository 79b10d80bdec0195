using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Protects a partition from a replica that was left out when the others agreed on a GC watermark, the timestamp up to
/// which tombstones may be collected (<see cref="LeftOutRule"/>), and that does not know it yet. Such a replica may
/// have rows whose tombstones the others have collected, and may still issue timestamps below the watermark.
/// <see cref="ReplicaRequests"/> consults the fence before it applies a write, or answers a read or a scan.
/// </summary>
/// <remarks>
/// The fence rises at an agreement's Close step, but rejects a <see cref="WriteMessage"/> only after this replica's
/// Hold step. Until then, hints may still be arriving, so an old write is accepted and cancels the agreement instead.
/// </remarks>
internal sealed class GcFence(ShardForTombstoneGc shard)
{
    private readonly ulong[] _stamps = new ulong[shard.ClusterPartitionCount];
    private readonly ulong[] _canceledUpTo = new ulong[shard.ClusterPartitionCount];
    private bool _isRestored;
    private bool _isRestoredForEviction;

    /// <summary>
    /// Returns the fence: the version that peers' new writes must exceed. It is none if all nodes took part in the
    /// partition's watermarks.
    /// </summary>
    public Version Of(ushort partition)
    {
        EnsureRestored();
        return _stamps[partition] == 0 ? Version.None : GcWatermarks.VersionOf(_stamps[partition]);
    }

    /// <summary>
    /// Returns the GC watermark, or 0 if it may have left out a node, which can still return with older writes. The
    /// fence also covers the watermarks of caches that older releases did not mark.
    /// </summary>
    public ulong WatermarkOfAllNodes(ushort partition)
    {
        EnsureRestored();
        ulong watermark = shard.GcWatermarks.Of(partition).GcWatermark;
        return LeftOutRule.IsMarked(watermark) || watermark <= _stamps[partition] ? 0 : watermark;
    }

    /// <summary>
    /// Restores the fences from before a restart. Call it before joining a new agreement, which could otherwise be
    /// mistaken for an earlier one that left out some node.
    /// </summary>
    public void EnsureRestored()
    {
        if (!_isRestored || (!_isRestoredForEviction && shard.Options.Eviction != EvictionPolicy.None))
            RestoreAll();
    }

    /// <summary>
    /// Returns whether a peer's reply shows that its fence covers the write. The reply then names a watermark's version
    /// in place of a promise. Older releases also name it in temporary rejections.
    /// </summary>
    public static bool HasRejected(ClusterMap map, in WriteReply reply) =>
        map.Level >= ClusterLevel.FinalFenceRejections && reply.Status == WriteStatus.Promised
        && GcWatermarks.IsImplicitDelete(reply.Winner);

    /// <summary>Returns whether this replica must not hold a timestamp that it has closed without some node.</summary>
    public bool IsCanceled(ushort partition, ulong stamp) => stamp <= _canceledUpTo[partition];

    /// <summary>Raises the fence, when this replica joins a watermark agreement that leaves out some node.</summary>
    public void Raise(ushort partition, ulong stamp) => _stamps[partition] = Math.Max(_stamps[partition], stamp);

    /// <summary>
    /// Raises the fence to each of this replica's watermarks that was agreed without some node.
    /// The fence is not logged, so this is needed after a restart, and after adopting the watermarks of peers.
    /// </summary>
    public void Restore(ushort partition)
    {
        ReplicaWatermark own = shard.GcWatermarks.Of(partition);
        // Check the watermark in effect, and the two timestamps that record progress toward the next one.
        foreach (ulong stamp in (ReadOnlySpan<ulong>)[own.GcWatermark, own.MergedUpTo, own.ClosedUpTo])
        {
            if (LeftOutRule.IsMarked(stamp))
                Raise(partition, stamp);
        }
    }

    /// <summary>
    /// Returns whether a peer's write may be applied. Admitting a value below the fence cancels the agreement in
    /// progress, because the other replicas may already have pulled from this one.
    /// </summary>
    public bool TryAdmit(in RecordKey key, in RowView delta, ColdRead? finished)
    {
        if (!Covers(key, delta, finished))
            return true;
        if (delta.MaxVersion.Stamp <= shard.GcWatermarks.HighestProven(key.Partition))
            return false;
        Cancel(key.Partition, _stamps[key.Partition]);
        return true;
    }

    /// <summary>
    /// Cancels the agreement in progress if a peer that it does not leave out starts to catch up. That peer may have
    /// confirmed the Hold step and then lost the record of it, so it could admit an old write.
    /// </summary>
    public void OnPeerCatchUp(ushort partition, ushort peer)
    {
        shard.Tombstones.Rejoins.OnPeerCatchUp(partition, peer);
        if (!shard.Tombstones.Participant.LeavesOut(partition, peer))
            Cancel(partition, _stamps[partition]);
    }

    /// <summary>Returns this replica's current watermarks, which a read sends to the other replicas.</summary>
    public RequesterWatermarks? WatermarksToSend(ClusterMap map, ushort partition) =>
        map.Level >= ClusterLevel.MajorityWatermarks && shard.GcWatermarks.Of(partition) is var own
            ? new RequesterWatermarks(own.GcWatermark, own.ProvenLiveUpTo)
            : null;

    /// <summary>
    /// Returns whether this replica's row may be merged with the requester's. If either replica was left out of a
    /// watermark, that replica is notified.
    /// </summary>
    /// <param name="from">The requesting node.</param>
    /// <param name="partition">The key's partition.</param>
    /// <param name="requester">The watermarks that the requester sent.</param>
    /// <param name="hasRecord">Whether this replica has a record of the key.</param>
    public bool MayAnswer(ushort from, ushort partition, in RequesterWatermarks requester, bool hasRecord)
    {
        ReplicaWatermark own = shard.GcWatermarks.Of(partition);
        // ProvenLiveUpTo (Proven, for the requester) is the timestamp up to which a replica has merged the others'
        // data, including their deletes. If the other side's watermark is higher, the replica was left out and may have
        // missed deletes.
        if (requester.Watermark > own.ProvenLiveUpTo && shard.IsReplicaOf(partition))
        {
            shard.Tombstones.Participant.OnPeerWatermark(partition, requester.Watermark);
            return false;
        }
        if (own.GcWatermark <= requester.Proven)
            return true;
        SendWatermark(from, partition);
        // Without a record, this replica may have collected the key's tombstone. Answering "not found" would then let
        // the requester's stale row win the merge.
        return hasRecord;
    }

    /// <summary>
    /// Tells a peer that has returned about the watermarks that may have left it out. Otherwise it would answer the
    /// requests that ask only one replica, such as DBSIZE, until repair has reached each of its partitions.
    /// </summary>
    public void OnOutageEnded(ushort peer)
    {
        ClusterMap map = shard.View.Map!;
        foreach (ushort partition in map.PartitionsOf(peer))
        {
            if (shard.IsReplicaOf(partition) && shard.OwnsPartition(partition) && shard.IsInSync(partition)
                && shard.GcWatermarks.Of(partition).GcWatermark > 0 && !Of(partition).IsNone)
                SendWatermark(peer, partition);
        }
    }

    private void SendWatermark(ushort peer, ushort partition)
    {
        shard.Outbox.RequireDurable(shard.GcWatermarks.EndOffset);
        ulong watermark = shard.GcWatermarks.Of(partition).GcWatermark;
        new WatermarkMessage(HintMessage.NoReplyWanted, WatermarkStep.Raise, watermark)
            .Write(shard.Outbox.WhenDurable(peer), partition);
    }

    /// <summary>
    /// Returns whether a peer's write has a value at or below the fence. That includes a write that is already stored,
    /// because repair may have brought it after the other replicas had pulled. A write that a newer row or the GC
    /// watermark covers is handled normally.
    /// </summary>
    private bool Covers(in RecordKey key, in RowView delta, ColdRead? finished)
    {
        if (delta.MaxVersion > Of(key.Partition) || LocalRows.IsTombstone(delta))
            return false;
        return shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out _) switch
        {
            FindOutcome.Found => delta.MaxVersion >= row.MaxVersion,
            FindOutcome.NotFound => delta.MaxVersion > row.MaxVersion
                && delta.MaxVersion.Stamp > shard.GcWatermarks.InEffect(key.Partition),
            _ => false,
        };
    }

    private void Cancel(ushort partition, ulong stamp) =>
        _canceledUpTo[partition] = Math.Max(_canceledUpTo[partition], stamp);

    /// <summary>
    /// Restores all fences after a restart. With eviction enabled, every agreement raises the fence, because older
    /// releases do not mark the timestamps of caches. The log does not record cancellations, so all earlier agreements
    /// count as canceled.
    /// </summary>
    private void RestoreAll()
    {
        _isRestored = true;
        _isRestoredForEviction = shard.Options.Eviction != EvictionPolicy.None;
        for (ushort partition = 0; partition < _stamps.Length; partition++)
        {
            ulong closed = shard.GcWatermarks.Of(partition).ClosedUpTo;
            Restore(partition);
            Cancel(partition, closed);
            if (_isRestoredForEviction)
                Raise(partition, closed);
        }
    }
}
