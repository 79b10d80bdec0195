using Torc.Core.Clocks;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Storage.Inspection;

namespace Torc.Commands.Restore.Reading;

/// <summary>One shard's log in a backup.</summary>
/// <param name="Node">The ID of the node that wrote the log.</param>
/// <param name="Shard">The shard's index within that node.</param>
/// <param name="Shards">The node's number of shards.</param>
/// <param name="SegmentBytes">The log's segment size.</param>
/// <param name="EndOffset">The log offset at which the backup ends. Later records are ignored.</param>
public sealed record SavedShard(ushort Node, int Shard, int Shards, int SegmentBytes, long EndOffset)
{
    /// <summary>The data that is known to be missing from the log's files.</summary>
    public IReadOnlyList<Damage> Missing { get; init; } = [];
}

/// <summary>
/// A shard's log up to a given offset, opened as in a node's recovery. It keeps the key directory in memory, along with
/// large rows whose edits have not been written as a full row yet. All other rows are read on demand. Not thread-safe.
/// </summary>
public sealed class SavedLog : IDisposable
{
    /// <summary>Approximate limits on the rows that a scan holds in memory at a time.</summary>
    private const int BatchBytes = 4 << 20, BatchRowsMax = 64;

    private readonly ShardStore? _store;
    private readonly GcWatermarks? _gcWatermarks;
    private readonly List<Damage> _damages;
    private readonly ILookup<ushort, LegacyBatch> _legacyBatches;
    private readonly ILookup<string, byte[]>? _storageNames; // by key, for the keys of renamed values

    /// <summary>Reads and verifies every record, and reports unreadable data in <see cref="Damages"/>.</summary>
    /// <param name="shard">Identifies the log.</param>
    /// <param name="files">The log's decrypted segments, which are not modified.</param>
    /// <param name="partitions">The cluster's partition count.</param>
    public SavedLog(SavedShard shard, IDisk files, int partitions)
    {
        (Shard, Files) = (shard, new PastLog(files, shard.SegmentBytes, shard.EndOffset));
        var options = new StorageOptions
        {
            SegmentBytes = shard.SegmentBytes,
            ShardIndex = shard.Shard,
            ResidentBytesMax = 0,
            LargeRows = new LargeCollections()
        };
        ShardStore.Open(Files, options, default, out _store, out RecoveryReport report);
        _damages = [.. shard.Missing, .. report.Damages];
        _legacyBatches = (_store is null ? [] : PendingBatches.Read(_store, Files)).ToLookup(static pending => pending.Batch.Partition, static pending => pending.Batch);
        if (_store is null)
        {
            _damages.Add(new Damage("", 0, report.Refusal));
            return;
        }
        _gcWatermarks = GcWatermarks.Open(_store, Files, new HybridClock(default),
            SyncState.Open(_store, Files, options.Durability, partitions, report, incarnation: 0));
        // The turn log records the transactions that ran on a single shard.
        InterruptedWrites = TurnLog.ReadUnwritten(_store, Files, _gcWatermarks);
        foreach ((_, PrepareMessage? part) in PreparedLog.Read(_store, Files))
        {
            if (part is null)
                RecordDamage(new Damage("", 0, "a prepared transaction cannot be read"));
            else
                PreparedBatches.Add(part);
        }
        _storageNames = ReadStorageNames(partitions)
            .ToLookup(static pair => Convert.ToHexString(pair.Key), static pair => pair.StorageName);
    }

    /// <summary>A read-only view of the log's files as they were at the backup's end offset.</summary>
    internal PastLog Files { get; }

    /// <summary>This shard's share of each write batch that is prepared but unresolved at the end of the log.</summary>
    internal List<PrepareMessage> PreparedBatches { get; } = [];

    /// <summary>
    /// The remaining writes of a single-shard transaction, if the log ends in the middle of its rows.
    /// </summary>
    internal IReadOnlyList<BatchKey> InterruptedWrites { get; } = [];

    public SavedShard Shard { get; }

    /// <summary>The damage found so far. Reading rows may add to it.</summary>
    public IReadOnlyList<Damage> Damages => _damages;

    public void Dispose() => _store?.Dispose();

    /// <summary>
    /// Returns whether the partition maps to this shard. The node is not necessarily one of its replicas.
    /// </summary>
    internal bool CoversPartition(int partition) => partition % Shard.Shards == Shard.Shard;

    /// <summary>
    /// Returns the partition's GC watermark, or 0 if it is unknown. A write at or below this timestamp that this
    /// replica lacks has been deleted.
    /// </summary>
    internal ulong GcWatermarkOf(int partition) => _damages.Count == 0 ? _gcWatermarks!.InEffect(partition) : 0;

    internal PartitionCounts Counts(byte keyspace, ushort partition) => _store?.Counts(keyspace, partition) ?? default;

    /// <summary>
    /// Returns the batches of the legacy commit protocol that this replica had accepted but did not know to be
    /// finished.
    /// </summary>
    internal IEnumerable<LegacyBatch> LegacyBatchesOf(ushort partition) => _legacyBatches[partition];

    /// <summary>Returns a key's row, or null if the key has no readable record.</summary>
    internal SavedRow? Find(in RecordKey key) => TryFind(key, out RecordView record) ? RowOf(record) : null;

    /// <summary>
    /// Returns the names under which this log may store the chunks of a key, encoded as in <see cref="OwnerRecord"/>.
    /// There are several if the log ends during a rename or soon after it.
    /// </summary>
    internal IEnumerable<byte[]> StorageNamesOf(byte[] key) =>
        (_storageNames?[Convert.ToHexString(key)] ?? []).Append(key);

    internal byte[]? FindChunk(in RecordKey key) => TryFind(key, out RecordView record) ? record.Row.ToArray() : null;

    /// <summary>Looks only at the key directory, so a rare hash collision makes it true for a missing record.</summary>
    internal bool Has(in RecordKey key) =>
        _store?.Find(key, null, out _, out _) is FindOutcome.Found or FindOutcome.Cold;

    /// <summary>Enumerates a partition's rows in ascending order of key hash.</summary>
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
                RecordDamage(_store.LastDamage);
            foreach ((ulong Hash, byte[] Key, SavedRow Row) found in batch.Rows)
                yield return found;
            from = end;
        }
        while (from != 0);
    }

    private IEnumerable<(byte[] Key, byte[] StorageName)> ReadStorageNames(int partitions)
    {
        for (ushort partition = 0; partition < partitions; partition++)
        {
            foreach (OwnerRecord record in OwnerRecord.ReadAll(_store!, Files, partition, out _))
            {
                yield return (record.Key, record.StorageName);
                yield return (record.PreviousKey, record.StorageName);
            }
        }
        foreach (BatchKey key in PreparedBatches.SelectMany(static part => part.Keys))
        {
            if (key.Entry.Origin is { } origin)
                yield return (OwnerRecord.Encode(key.RecordKey), origin.StorageName);
        }
    }

    private bool TryFind(in RecordKey key, out RecordView record)
    {
        record = default;
        FindOutcome outcome = _store is null ? FindOutcome.NotFound : ShardRecovery.Find(_store, Files, key, out record, out _);
        if (outcome == FindOutcome.Damaged)
            RecordDamage(_store!.LastDamage);
        return outcome == FindOutcome.Found;
    }

    private SavedRow? RowOf(in RecordView record)
    {
        SavedRow? row = SavedRow.Of(record);
        if (row is null)
            RecordDamage(new Damage("", record.Offset, "a record is not a valid row"));
        return row;
    }

    /// <summary>
    /// Records only the first damage in each file, because a file that becomes unreadable may fail once for every
    /// record.
    /// </summary>
    private void RecordDamage(Damage? found)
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
