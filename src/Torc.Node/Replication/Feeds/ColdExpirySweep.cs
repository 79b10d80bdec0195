using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// Finds expired keys that change feeds cover, in the partitions that <see cref="ExpirySweep"/> skips because they are
/// partly on disk. Other expired keys can stay there, because reads treat them as missing anyway, but a feed's consumer
/// would never learn of the expiry.
/// </summary>
/// <remarks>
/// A scan notes the earliest expiry time of a covered key, and later writes lower it. The partition is not read again
/// before that time.
/// </remarks>
internal sealed class ColdExpirySweep(ShardCore shard, ExpirySweep sweep) : IScanVisitor, IResumable
{
    private const int RecordsPerTickMax = 256;

    /// <summary>A scan is repeated after this long anyway, because a record may have been unreadable.</summary>
    private const int PauseMsMax = 3_600_000;

    private readonly Queue<(byte Keyspace, ushort Partition)> _partitions = new();
    private readonly HashSet<(byte Keyspace, ushort Partition)> _queued = [];
    private readonly Dictionary<(byte Keyspace, ushort Partition), long> _dueMs = [];
    private FeedTable _feeds = FeedTable.None; // the feeds for which _dueMs was computed
    private ulong _nextHash;
    private bool _isReading;

    public void Add(byte keyspace, ushort partition)
    {
        if (_feeds != shard.View.Map!.Feeds)
            _dueMs.Clear();
        _feeds = shard.View.Map.Feeds;
        (byte, ushort) target = (keyspace, partition);
        if (!HasFeeds(keyspace) || _dueMs.GetValueOrDefault(target) > shard.Now.EarliestMs || !_queued.Add(target))
            return;
        _partitions.Enqueue(target);
        _dueMs[target] = shard.Now.EarliestMs + PauseMsMax;
        shard.Rows.ColdExpiries = this; // makes later writes call OnRow
    }

    /// <summary>
    /// Schedules the partition's next scan no later than the expiry time of a row that was stored or scanned. It does
    /// not call the store, so it is safe to call in the middle of a write or scan.
    /// </summary>
    public void OnRow(in RecordKey key, in RowView row)
    {
        if (Expirations.CanExpire(row) && _feeds.Covers(key.Keyspace, key.Key)
            && _dueMs.TryGetValue((key.Keyspace, key.Partition), out long dueMs))
            _dueMs[(key.Keyspace, key.Partition)] = Math.Min(dueMs, Expirations.EarliestMs(row));
    }

    public void OnTick()
    {
        if (!_isReading && _partitions.Count > 0 && sweep.Outstanding < shard.Options.ExpiriesOutstandingMax)
            Resume(null);
    }

    public void Resume(ColdRead? finished)
    {
        (byte keyspace, ushort partition) = _partitions.Peek();
        ulong end = 0;
        ColdRead? cold = null;
        _isReading = HasFeeds(keyspace) && ScanOutcome.Cold
            == shard.Store.Scan(keyspace, partition, _nextHash, RecordsPerTickMax, finished, this, out end, out cold);
        if (_isReading)
        {
            shard.Park(this, cold);
            return;
        }
        _nextHash = end;
        if (end == 0)
            _queued.Remove(_partitions.Dequeue());
    }

    public void Visit(in RecordView record)
    {
        (byte keyspace, ushort partition) = _partitions.Peek();
        if (!shard.View.Map!.Feeds.Covers(keyspace, record.Key)
            || !ExpirySweep.TryReadExpiring(record, out RowView row))
            return;
        OnRow(new RecordKey(keyspace, partition, record.Hash, record.Key), row);
        if (Expirations.Find(row, shard.Now.EarliestMs) is { IsNone: false } parts)
            sweep.DeleteWithFeedEntry(keyspace, record.Key.ToArray(), parts);
    }

    private bool HasFeeds(byte keyspace) => !shard.View.Map!.Feeds.CapturingIn(keyspace).IsEmpty;
}
