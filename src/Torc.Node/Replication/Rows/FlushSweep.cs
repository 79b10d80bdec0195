using Torc.Core.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Removes the records below a flush watermark, the version up to which FLUSHDB has deleted a database
/// (<see cref="FlushWatermarks"/>), when their partition also has newer records and cannot be dropped in one step. They
/// are already invisible; the sweep frees their space and corrects DBSIZE.
/// </summary>
/// <remarks>
/// The parts of a row have separate versions, so its value can be older than the watermark while its TTL is newer. The
/// sweep rewrites such a row without the flushed parts, which usually leaves a tombstone. A replica that received the
/// row after the flush has stored it that way already, so all replicas end up with the same records.
/// </remarks>
internal sealed class FlushSweep(ShardForRows shard) : IScanVisitor, IResumable
{
    private const int RecordsPerTickMax = 2_048;
    private readonly List<byte[]> _covered = []; // keys whose rows are entirely below the watermark
    private readonly List<byte[]> _coveredInPart = [];
    private Version _watermark;
    private ulong _from; // the key hash at which the scan continues
    private bool _isParked; // waiting for a disk read
    private ColdRead? _finished;

    public void Run()
    {
        long scannedMax = shard.Store.ScannedTotal + RecordsPerTickMax;
        // A node with many partitions takes several steps per tick, because each step covers only one partition.
        for (int step = 0; step < shard.View.Map!.PartitionLimitMultiplier && shard.Store.ScannedTotal < scannedMax; step++)
            Step();
    }

    private void Step()
    {
        if (_isParked || !shard.FlushWatermarks.TryNextSweep(out byte keyspace, out ushort partition))
            return;
        _watermark = shard.FlushWatermarks.Of(keyspace, partition).Version;
        _covered.Clear();
        _coveredInPart.Clear();
        ScanOutcome outcome = shard.Store.Scan(
            keyspace, partition, _from, RecordsPerTickMax, _finished, this, out ulong end, out ColdRead? cold);
        if (outcome == ScanOutcome.Cold)
        {
            _isParked = true;
            shard.Park(this, cold);
            return;
        }
        long live = shard.Store.Counts(keyspace, partition).Live;
        bool areForgotten = true;
        for (int index = 0; areForgotten && index < _covered.Count; index++)
            areForgotten = TryForget(new RecordKey(keyspace, partition, _covered[index]));
        shard.KeyStats.CountFlushed(live - shard.Store.Counts(keyspace, partition).Live);
        if (!areForgotten)
            return; // the log is stalled, so retry this range on the next tick
        foreach (byte[] key in _coveredInPart)
        {
            if (!shard.Rows.TryApplyFlushWatermark(new RecordKey(keyspace, partition, key), _finished, shard.Outbox))
                return;
        }
        _finished = null;
        _from = end;
        if (end == 0)
            shard.FlushWatermarks.SweepFinished();
    }

    private bool TryForget(in RecordKey key) => shard.Store.Find(key, _finished, out _, out _) != FindOutcome.Found
        || shard.Store.Forget(key) == PutOutcome.Done;

    /// <summary>Keeps the completed disk read for the next tick's scan.</summary>
    public void Resume(ColdRead? finished)
    {
        _isParked = false;
        _finished = finished;
    }

    public void Visit(in RecordView record)
    {
        if (Version.FromNumber(record.Version) <= _watermark)
            _covered.Add(record.Key.ToArray());
        else if (RowView.TryDecode(Version.FromNumber(record.Version), record.Row, out RowView row)
            && row.BaseVersion < _watermark)
            _coveredInPart.Add(record.Key.ToArray());
    }
}
