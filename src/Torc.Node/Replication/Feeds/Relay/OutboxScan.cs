using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>
/// Finds stored outboxes (rows with a key's undelivered change feed entries) that are missing from the in-memory
/// <see cref="OutboxTracker"/>, as happens after a restart or when the tracker was full. It scans the partitions in
/// which the store counts more outboxes than the tracker does.
/// </summary>
internal sealed class OutboxScan(ShardForFeeds shard, OutboxTracker tracker) : IScanVisitor, IResumable
{
    private const int RecordsPerStep = 512, StepsPerTickMax = 16, PauseMs = 500;

    private ushort _partition;
    private ulong _from;
    private long _resumeMicros;
    private int _stepsLeft;
    private bool _isParked, _foundNewDamage;

    public void OnTick()
    {
        _stepsLeft = StepsPerTickMax;
        if (!_isParked && shard.Now.MonotonicMicros >= _resumeMicros)
            Resume(null);
    }

    public void Resume(ColdRead? finished)
    {
        _isParked = false;
        for (; _partition < shard.ClusterPartitionCount; _partition++, _from = 0, finished = null)
        {
            if (HasUntracked() && !TryFinishPartition(finished))
                return;
        }
        _partition = 0;
        _resumeMicros = shard.Deadline(PauseMs);
    }

    public void Visit(in RecordView record)
    {
        if ((record.Flags & RecordFlags.Tombstone) != 0)
            return;
        if (shard.Rows.TryDecodeScanned(FeedKeys.OutboxKeyspace, _partition, record, out RowView row))
            tracker.OnRow(new RecordKey(FeedKeys.OutboxKeyspace, _partition, record.Hash, record.Key), row);
        else
            VisitUnreadable(record.Offset);
    }

    public void VisitUnreadable(long offset) => _foundNewDamage |= shard.Rows.OnUnreadable(offset);

    private bool HasUntracked() => shard.IsMemberOf(_partition)
        && shard.Store.Counts(FeedKeys.OutboxKeyspace, _partition).Live > tracker.CountIn(_partition);

    private bool TryFinishPartition(ColdRead? finished)
    {
        for (; _stepsLeft > 0; finished = null)
        {
            _foundNewDamage = false;
            _isParked = ScanOutcome.Cold == shard.Store.Scan(
                FeedKeys.OutboxKeyspace, _partition, _from, RecordsPerStep, finished, this, out ulong end,
                out ColdRead? cold);
            if (_isParked)
            {
                shard.Park(this, cold);
                return false;
            }
            if (_foundNewDamage)
                shard.OnDamagedRecord(_partition);
            _stepsLeft--;
            _from = end;
            if (end == 0)
                return true;
        }
        return false;
    }
}
