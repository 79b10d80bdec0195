using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Scans partitions for the tombstones that <see cref="TombstoneLists"/> lacks: those from before a restart, and those
/// for which the lists had no room. It only lists them, and pauses while the lists are half full.
/// </summary>
internal sealed class TombstoneSweep : IScanVisitor, IResumable
{
    private const int RecordsPerScanMax = 1_024;

    /// <summary>The pause before partitions with unreadable records are scanned again. It doubles each time.</summary>
    private const int RetryMsMin = 1_000, RetryMsMax = 600_000;

    private readonly ShardForTombstoneGc _shard;
    private readonly Queue<Scan> _scans = new();
    private readonly Dictionary<ushort, Scan> _byPartition = [];
    private readonly SortedSet<ushort> _unreadable = [];
    private long _retryMicros;
    private int _retryMs = RetryMsMin;
    private bool _isParked;

    public TombstoneSweep(ShardForTombstoneGc shard)
    {
        _shard = shard;
        for (ushort partition = 0; partition < shard.PartitionsMax; partition++)
        {
            if (NextKeyspaceWithTombstones(partition, 0) < KeyspaceSettings.DataKeyspacesMax)
                Request(partition);
        }
    }

    /// <summary>Whether some tombstones may not be listed yet.</summary>
    public bool IsPending => _scans.Count > 0;

    /// <summary>Schedules a scan that begins after this call.</summary>
    public void Request(ushort partition)
    {
        if (_byPartition.TryGetValue(partition, out Scan? scan))
            scan.MustRepeat |= scan.Keyspace > 0 || scan.From != 0;
        else
            _scans.Enqueue(_byPartition[partition] = new Scan(partition));
    }

    /// <summary>Schedules a later scan, because a record that may be a tombstone could not be read.</summary>
    public void OnUnreadable(ushort partition)
    {
        if (_unreadable.Count == 0)
            _retryMicros = _shard.Deadline(_retryMs);
        _unreadable.Add(partition);
    }

    /// <summary>Called on each tick. A node with many partitions scans several small partitions per tick.</summary>
    public void Run()
    {
        RetryUnreadable();
        long scannedMax = _shard.Store.ScannedTotal + RecordsPerScanMax;
        int stepsLeft = Math.Min(_scans.Count, 4 * _shard.View.Map!.PartitionLimitMultiplier);
        while (stepsLeft-- > 0 && !_isParked && _shard.Store.ScannedTotal < scannedMax)
            Step(null);
    }

    /// <summary>Continues at once, because by the next tick other records of the range may have left memory.</summary>
    public void Resume(ColdRead? finished)
    {
        _isParked = false;
        Step(finished);
    }

    public void Visit(in RecordView record)
    {
        Scan scan = _scans.Peek();
        if ((record.Flags & RecordFlags.Tombstone) != 0 && LocalRows.TryDecode(record, out RowView row)
            && LocalRows.IsTombstone(row))
            _shard.Tombstones.Lists.OnFound(new RecordKey(scan.Keyspace, scan.Partition, record.Hash, record.Key), row);
    }

    private void RetryUnreadable()
    {
        if (_unreadable.Count == 0 && _scans.Count == 0)
            _retryMs = RetryMsMin;
        if (_unreadable.Count == 0 || _shard.Now.MonotonicMicros < _retryMicros)
            return;
        // The others stay in the set, because stale entries in their lists may hide a missing one for now.
        foreach (ushort partition in _unreadable.Where(HasUnlisted).ToArray())
        {
            Request(partition);
            _unreadable.Remove(partition);
        }
        _retryMs = Math.Min(2 * _retryMs, RetryMsMax);
        _retryMicros = _shard.Deadline(_retryMs);
    }

    private bool HasUnlisted(ushort partition)
    {
        long tombstones = 0;
        for (byte keyspace = 0; keyspace < KeyspaceSettings.DataKeyspacesMax; keyspace++)
        {
            PartitionCounts counts = _shard.Store.Counts(keyspace, partition);
            tombstones += counts.Records - counts.Live;
        }
        return tombstones > (_shard.Tombstones.Lists.Find(partition)?.Count ?? 0);
    }

    private void Step(ColdRead? finished)
    {
        Scan scan = _scans.Peek();
        if (!_shard.Tombstones.Lists.HasRoomForScan(scan.Partition))
        {
            _scans.Enqueue(_scans.Dequeue());
            return;
        }
        if (scan.From == 0)
            scan.Keyspace = NextKeyspaceWithTombstones(scan.Partition, scan.Keyspace);
        if (scan.Keyspace == KeyspaceSettings.DataKeyspacesMax)
        {
            _byPartition.Remove(_scans.Dequeue().Partition);
            if (scan.MustRepeat)
                Request(scan.Partition);
            return;
        }
        ScanOutcome outcome = _shard.Store.Scan(
            scan.Keyspace, scan.Partition, scan.From, RecordsPerScanMax, finished, this, out ulong end,
            out ColdRead? cold);
        if (outcome == ScanOutcome.Cold)
        {
            _isParked = true;
            _shard.Park(this, cold);
            return;
        }
        if (outcome == ScanOutcome.Damaged)
            OnUnreadable(scan.Partition);
        scan.From = end;
        if (end == 0)
            scan.Keyspace++;
    }

    private byte NextKeyspaceWithTombstones(ushort partition, byte keyspace)
    {
        while (keyspace < KeyspaceSettings.DataKeyspacesMax
            && _shard.Store.Counts(keyspace, partition) is var counts && counts.Records == counts.Live)
            keyspace++;
        return keyspace;
    }

    private sealed class Scan(ushort partition)
    {
        public ushort Partition => partition;

        public byte Keyspace { get; set; }

        /// <summary>The next key hash, which is 0 at the start of a keyspace.</summary>
        public ulong From { get; set; }

        /// <summary>A tombstone was not listed after the scan had begun, so the scan may have passed it.</summary>
        public bool MustRepeat { get; set; }
    }
}
