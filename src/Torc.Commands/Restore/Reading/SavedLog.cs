using Torc.Core.Clocks;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.LegacyCommits;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Storage.Inspection;

namespace Torc.Commands.Restore.Reading;

/// <summary>One shard's log in a backup.</summary>
/// <param name="Node">Whose it is.</param>
/// <param name="Shard">Its index.</param>
/// <param name="Shards">Of that node.</param>
/// <param name="SegmentBytes">Of the log.</param>
/// <param name="EndOffset">Up to which it counts.</param>
public sealed record SavedShard(ushort Node, int Shard, int Shards, int SegmentBytes, long EndOffset)
{
    /// <summary>What is known to be lacking in its files.</summary>
    public IReadOnlyList<Damage> Missing { get; init; } = [];
}

/// <summary>
/// A shard's log as it was up to an offset, opened as a node opens its own. It keeps the key directory in memory, and rows whose edits were not written whole yet.
/// All other rows are read when they are asked for. Single-threaded.
/// </summary>
public sealed class SavedLog : IDisposable
{
    /// <summary>Of the rows that are held at a time, about.</summary>
    private const int BatchBytes = 4 << 20, BatchRowsMax = 64;

    private readonly ShardStore? _store;
    private readonly GcWatermarks? _floors;
    private readonly List<Damage> _damages;
    private readonly ILookup<ushort, WriteBatch> _sets;

    /// <summary>Reads and verifies every record. What cannot be read is in <see cref="Damages"/>.</summary>
    /// <param name="shard">Which log it is.</param>
    /// <param name="files">Its segments, in clear. They are only read.</param>
    /// <param name="partitions">Of its cluster.</param>
    public SavedLog(SavedShard shard, IDisk files, int partitions)
    {
        (Shard, Files) = (shard, new PastLog(files, shard.SegmentBytes, shard.EndOffset));
        var options = new StorageOptions { SegmentBytes = shard.SegmentBytes, ShardIndex = shard.Shard, ResidentBytesMax = 0, LargeRows = new LargeCollections() };
        ShardStore.Open(Files, options, default, out _store, out RecoveryReport report);
        _damages = [.. shard.Missing, .. report.Damages];
        _sets = (_store is null ? [] : PendingBatches.Read(_store, Files)).ToLookup(static kept => kept.Batch.Partition, static kept => kept.Batch);
        if (_store is null)
        {
            _damages.Add(new Damage("", 0, report.Refusal));
            return;
        }
        _floors = GcWatermarks.Open(_store, Files, new HybridClock(default), SyncState.Open(_store, Files, options.Durability, partitions, report, incarnation: 0));
        Unwritten = TurnLog.ReadUnwritten(_store, Files, _floors);
        foreach ((_, PrepareMessage? part) in PreparedLog.Read(_store, Files))
        {
            if (part is null)
                Note(new Damage("", 0, "a prepared transaction cannot be read"));
            else
                Prepared.Add(part);
        }
    }

    internal PastLog Files { get; }

    /// <summary>The parts of write batches that are unresolved at the end of the log.</summary>
    internal List<PrepareMessage> Prepared { get; } = [];

    /// <summary>The writes that the log lacks of a transaction that ran within one turn.</summary>
    internal IReadOnlyList<BatchKey> Unwritten { get; } = [];

    public SavedShard Shard { get; }

    /// <summary>More may be found while rows are read.</summary>
    public IReadOnlyList<Damage> Damages => _damages;

    public void Dispose() => _store?.Dispose();

    /// <summary>The copy of a partition, if its node has one, is in this log.</summary>
    internal bool IsFor(int partition) => partition % Shard.Shards == Shard.Shard;

    /// <summary>What this copy does not hold at or below this stamp is deleted; 0: it cannot say.</summary>
    internal ulong GarbageFloorOf(int partition) => _damages.Count == 0 ? _floors!.InEffect(partition) : 0;

    internal PartitionCounts Counts(byte keyspace, ushort partition) => _store?.Counts(keyspace, partition) ?? default;

    /// <summary>Those that it had taken, and did not know to be over.</summary>
    internal IEnumerable<WriteBatch> SetsOf(ushort partition) => _sets[partition];

    /// <summary>Null: the key has no record that can be read.</summary>
    internal SavedRow? Find(in RecordKey key) => TryFind(key, out RecordView record) ? RowOf(record) : null;

    internal byte[]? FindPart(in RecordKey key) => TryFind(key, out RecordView record) ? record.Row.ToArray() : null;

    /// <summary>Looks only at the key directory, so a rare hash collision makes it true for a missing record.</summary>
    internal bool Has(in RecordKey key) =>
        _store?.Find(key, null, out _, out _) is FindOutcome.Found or FindOutcome.Cold;

    /// <summary>In ascending order of hash.</summary>
    internal IEnumerable<(ulong Hash, byte[] Key, SavedRow Row)> Rows(byte keyspace, ushort partition)
    {
        if (Counts(keyspace, partition) is not { Records: > 0 } counts)
            yield break;
        int budget = (int)Math.Clamp(BatchBytes * counts.Records / Math.Max(counts.Bytes, 1), 1, BatchRowsMax);
        ulong from = 0;
        do
        {
            var batch = new Batch(this);
            ulong end;
            ScanOutcome outcome;
            for (ColdRead? read = null; (outcome = _store!.Scan(keyspace, partition, from, budget, read, batch, out end, out read)) == ScanOutcome.Cold;)
                read!.Run(Files);
            if (outcome == ScanOutcome.Damaged)
                Note(_store.LastDamage);
            foreach ((ulong Hash, byte[] Key, SavedRow Row) found in batch.Rows)
                yield return found;
            from = end;
        }
        while (from != 0);
    }

    private bool TryFind(in RecordKey key, out RecordView record)
    {
        record = default;
        FindOutcome outcome = _store is null ? FindOutcome.NotFound : ShardRecovery.Find(_store, Files, key, out record, out _);
        if (outcome == FindOutcome.Damaged)
            Note(_store!.LastDamage);
        return outcome == FindOutcome.Found;
    }

    private SavedRow? RowOf(in RecordView record)
    {
        SavedRow? row = SavedRow.Of(record);
        if (row is null)
            Note(new Damage("", record.Offset, "a record is not a valid row"));
        return row;
    }

    /// <summary>A file that was sound when it was opened may fail for each of its records: the first tells of all.</summary>
    private void Note(Damage? found)
    {
        Damage damage = found ?? new Damage("", 0, "a record cannot be read");
        if (!_damages.Exists(known => known.File == damage.File))
            _damages.Add(damage);
    }

    private sealed class Batch(SavedLog log) : IScanVisitor
    {
        public List<(ulong Hash, byte[] Key, SavedRow Row)> Rows { get; } = [];

        public void Visit(in RecordView record)
        {
            if (log.RowOf(record) is { } row)
                Rows.Add((record.Hash, record.Key.ToArray(), row));
        }
    }
}
