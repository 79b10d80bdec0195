using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Receives a row, and must not call the store. The row may be expired or deleted, and a chunked row (a large value
/// stored in pieces) may not be loaded. The elements of a paged row (a collection that may be partly on disk) can be
/// read only through a <see cref="PagedReader"/>.
/// </summary>
internal delegate void RowVisit(ReadOnlySpan<byte> key, in RowView row);

/// <summary>
/// Iterates over this replica's rows of one partition in hash order, one range at a time. A row that exists for the
/// whole walk is visited exactly once. Data from before the last FLUSHDB (the flush watermark) appears as deleted.
/// </summary>
internal sealed class RowWalk(
    Shard shard, byte keyspace, ushort partition, Func<ReadOnlySpan<byte>, bool> wants, RowVisit visit)
    : IScanVisitor
{
    private const int RowsPerStep = 128, RepeatsMax = 2;

    private ulong _from;
    private int _repeats;
    private bool _foundNewDamage;

    public bool IsFinished { get; private set; }

    /// <summary>
    /// Whether a record was unreadable. If the partition has other replicas, this replica is then no longer in sync.
    /// </summary>
    public bool FoundDamage { get; private set; }

    bool IScanVisitor.FiltersKeys => true;

    /// <summary>Visits the next range and returns null, or returns the disk read to wait for before retrying.</summary>
    public PendingIoWait? Step(ColdRead? completedRead)
    {
        _foundNewDamage = false;
        if (shard.Store.Scan(
            keyspace, partition, _from, RowsPerStep, completedRead, this, out ulong end, out ColdRead? diskRead)
            == ScanOutcome.Cold)
            return new PendingIoWait(diskRead);
        (_from, IsFinished) = (end, end == 0);
        if (_foundNewDamage)
            shard.OnDamagedRecord(partition);
        return null;
    }

    /// <summary>
    /// Starts a finished walk again if the only replica could not read a record, because the error may be transient,
    /// and no catch-up follows. All rows are then visited again.
    /// </summary>
    public void RepeatIfDamaged()
    {
        if (!IsFinished || !FoundDamage || _repeats == RepeatsMax || !shard.IsInSync(partition))
            return;
        _repeats++;
        IsFinished = false;
        FoundDamage = false;
    }

    bool IScanVisitor.Wants(ReadOnlySpan<byte> key) => wants(key);

    void IScanVisitor.Visit(in RecordView record)
    {
        if (!shard.Rows.TryDecodeScanned(keyspace, partition, record, out RowView row))
        {
            VisitUnreadable(record.Offset);
            return;
        }
        shard.Rows.ApplyFlushWatermark(keyspace, partition, ref row, shard.Outbox);
        visit(record.Key, row);
    }

    public void VisitUnreadable(long offset)
    {
        FoundDamage = true;
        _foundNewDamage |= shard.Rows.OnUnreadable(offset);
    }
}
