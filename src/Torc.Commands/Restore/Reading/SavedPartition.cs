// Reconstructs one partition from the node logs in a backup. It computes the state on which the nodes would eventually
// have converged:
//
// - The rows of all replicas are merged, along with the hints that fallback nodes stored.
// - A write that a replica lacks at or below its GC watermark (up to which tombstones were collected) counts as
//   deleted, unless the replica that has the write has reached that watermark too (docs/internals/tombstones.md).
// - Writes below the flush watermark, which is the version of the last FLUSHDB, are dropped.
// - Committed transactions are completed: by SavedCommits, or by BatchRecovery for the legacy commit protocol.
//
// The replicas are merged in key hash order, so only a few rows of each are in memory.

using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;

namespace Torc.Commands.Restore.Reading;

internal sealed class SavedPartition
{
    /// <param name="Hash">The key's hash.</param>
    /// <param name="Key">The row's key.</param>
    /// <param name="Row">One source's version of the row.</param>
    /// <param name="Replica">The log that stores the row, or null if it comes from a hint or a write batch.</param>
    private readonly record struct SourceRow(ulong Hash, byte[] Key, SavedRow Row, SavedLog? Replica);

    private readonly ushort _partition;
    private readonly SavedLog[] _logs, _replicas;
    private readonly Action<byte, byte[]> _onLost;
    private readonly List<(byte Keyspace, SourceRow Row)> _batchRows = [];
    private readonly List<(byte Keyspace, ulong Hash, byte[] Name, SavedLog Log)> _hints = [];

    /// <param name="map">The cluster map at the time of the backup.</param>
    /// <param name="logs">The logs of all nodes.</param>
    /// <param name="partition">The partition to reconstruct.</param>
    /// <param name="unapplied">The partition's committed writes that some log has not applied.</param>
    /// <param name="onLost">
    /// Called with the keyspace and the key of each value that needs a chunk that no log has.
    /// </param>
    public SavedPartition(
        ClusterMap map, IEnumerable<SavedLog> logs, ushort partition, IEnumerable<UnappliedWrite> unapplied,
        Action<byte, byte[]> onLost)
    {
        (_partition, _onLost) = (partition, onLost);
        _logs = [.. logs.Where(log => log.CoversPartition(partition))];
        _replicas = Array.FindAll(_logs, log => map.IsReplica(partition, log.Shard.Node));
        foreach (SavedLog log in _logs)
        {
            foreach ((_, byte[] name, _) in log.Rows(KeyspaceSettings.HintsId, partition))
            {
                if (HintStore.TryReadName(name, out _, out byte keyspace, out ReadOnlySpan<byte> key))
                    _hints.Add((keyspace, StableHash.Hash64(key), name, log));
            }
        }
        // Several replicas log the same batch. Identify it by its ID and the hash of its first key.
        IEnumerable<LegacyBatch> batches = _logs.SelectMany(log => log.LegacyBatchesOf(partition))
            .OrderByDescending(static batch => batch.Newest)
            .DistinctBy(static batch => (batch.Id, batch.Entries[0].DbKeyHash));
        foreach (LegacyBatch batch in batches.Reverse())
            RecoverLegacyBatch(batch);
        foreach ((SavedLog log, BatchKey key) in unapplied)
            Apply(key.Entry, log.Find(key.RecordKey) ?? SavedRow.Absent);
    }

    /// <summary>Enumerates the keys that have a value, including expired keys.</summary>
    /// <param name="keyspace">The storage keyspace, which differs from the database number after SWAPDB.</param>
    /// <param name="inMemoryBytesMax">See <see cref="SavedCluster.InMemoryBytesMax"/>.</param>
    public IEnumerable<SavedValue> Values(byte keyspace, int inMemoryBytesMax)
    {
        SavedRow flushWatermark = FlushWatermarkOf(keyspace);
        List<IEnumerator<SourceRow>> sources =
        [
            .. _logs.Select(log => log.Rows(keyspace, _partition).Select(row => new SourceRow(row.Hash, row.Key, row.Row, log)).GetEnumerator()),
            HintsOf(keyspace).GetEnumerator(),
            BatchRows(keyspace).OrderBy(static row => row.Hash).GetEnumerator(),
        ];
        sources.RemoveAll(static source => !source.MoveNext());
        for (List<SourceRow> rows = []; sources.Count > 0; rows.Clear())
        {
            ulong hash = sources.Min(static source => source.Current.Hash);
            sources.RemoveAll(source => !CollectRowsWithHash(source, hash, rows));
            while (rows.Count > 0)
            {
                byte[] key = rows[0].Key;
                List<SourceRow> keyRows = rows.FindAll(row => row.Key.AsSpan().SequenceEqual(key));
                rows.RemoveAll(row => row.Key.AsSpan().SequenceEqual(key));
                if (ValueOf(keyspace, key, keyRows, flushWatermark, inMemoryBytesMax) is { } value)
                    yield return value;
            }
        }
    }

    /// <returns>False if the source is exhausted.</returns>
    private static bool CollectRowsWithHash(IEnumerator<SourceRow> source, ulong hash, List<SourceRow> rows)
    {
        while (source.Current.Hash == hash)
        {
            rows.Add(source.Current);
            if (!source.MoveNext())
                return false;
        }
        return true;
    }

    private IEnumerable<SourceRow> BatchRows(byte keyspace) => _batchRows.Where(row => row.Keyspace == keyspace).Select(static row => row.Row);

    private IEnumerable<SourceRow> HintsOf(byte keyspace)
    {
        foreach ((_, ulong hash, byte[] name, SavedLog log) in _hints.Where(hint => hint.Keyspace == keyspace).OrderBy(static hint => hint.Hash))
        {
            HintStore.TryReadName(name, out _, out _, out ReadOnlySpan<byte> key);
            if (log.Find(new RecordKey(KeyspaceSettings.HintsId, _partition, name)) is { } row)
                yield return new SourceRow(hash, key.ToArray(), row, null);
        }
    }

    private SavedRow FlushWatermarkOf(byte keyspace) =>
        keyspace == KeyspaceSettings.SystemId
            ? SavedRow.Absent
            : SavedRow.Of(RowView.Tombstone(Find(KeyspaceSettings.SystemId, [keyspace]).View().BaseVersion));

    private SavedRow Find(byte keyspace, byte[] key)
    {
        List<SourceRow> rows = [.. BatchRows(keyspace).Where(row => row.Key.AsSpan().SequenceEqual(key))];
        foreach (SavedLog log in _logs)
        {
            if (log.Find(new RecordKey(keyspace, _partition, key)) is { } row)
                rows.Add(new SourceRow(0, key, row, log));
        }
        return Merge(keyspace, rows, FlushWatermarkOf(keyspace));
    }

    private SavedRow Merge(byte keyspace, List<SourceRow> rows, SavedRow flushWatermark)
    {
        ulong deletedUpTo = 0;
        foreach (SavedLog replica in keyspace == KeyspaceSettings.SystemId ? [] : _replicas)
        {
            if (!rows.Exists(row => row.Replica == replica))
                deletedUpTo = Math.Max(deletedUpTo, replica.GcWatermarkOf(_partition));
        }
        SavedRow merged = SavedRow.Absent;
        foreach (SourceRow candidate in rows)
        {
            bool mayBeDeleted = (candidate.Replica?.GcWatermarkOf(_partition) ?? 0) < deletedUpTo;
            merged = merged.MergedWith(mayBeDeleted ? candidate.Row.MergedWith(SavedRow.Of(RowView.Tombstone(GcWatermarks.VersionOf(deletedUpTo)))) : candidate.Row);
        }
        return merged.MergedWith(flushWatermark);
    }

    private void Apply(BatchEntry entry, SavedRow stored)
    {
        RowView before = stored.View();
        BatchEntry full = entry;
        // The entry may be a patch. To patch a chunked value, its chunks must be loaded first.
        if (!entry.IsPatchFor(before) || before.Large?.Manifest is not { Trees: null })
            full = entry.WithFullRow(before);
        else if (Load(entry.Keyspace, entry.Key, before) is { } value)
            full = entry.AppliedTo(value);
        else
            _onLost(entry.Keyspace, entry.Key);
        if (full.IsPatch)
            return; // the row that the patch applies to has been replaced or flushed
        var row = new SavedRow(entry.Stamp, full.Row);
        _batchRows.Add((entry.Keyspace, new SourceRow(StableHash.Hash64(entry.Key), entry.Key, row, null)));
    }

    private void RecoverLegacyBatch(LegacyBatch batch)
    {
        ulong gcWatermark = _replicas.Select(replica => replica.GcWatermarkOf(_partition)).DefaultIfEmpty().Max();
        SavedRow[] rows = [.. batch.Entries.Select(entry => Find(entry.Keyspace, entry.Key))];
        BatchRecovery.RowState[] found = [.. batch.Entries.Select((entry, index) => BatchRecovery.Classify(batch.Id, entry, rows[index].View(), gcWatermark))];
        if (BatchRecovery.IsObsolete(found))
            return;
        foreach ((int index, BatchEntry part) in batch.Entries.Index().Where(part => found[part.Index] == BatchRecovery.RowState.Older))
            Apply(part, rows[index]);
    }

    /// <summary>
    /// Merges a key's rows and reads its value. Replicas may have chunked the same row differently, so if chunks of the
    /// newest row are missing, the next row is tried.
    /// </summary>
    private SavedValue? ValueOf(byte keyspace, byte[] key, List<SourceRow> rows, SavedRow flushWatermark, int inMemoryBytesMax)
    {
        for (Version unreadable = Version.None; ;)
        {
            SavedRow merged = Merge(keyspace, rows, flushWatermark);
            RowView row = merged.View();
            SavedValue? value = row.IsLive(0) ? Read(keyspace, key, row, inMemoryBytesMax) : null;
            if (value is null && row.IsChunked && rows.RemoveAll(candidate => candidate.Row.Bytes == merged.Bytes) > 0)
            {
                unreadable = Version.Max(unreadable, merged.Version);
                continue;
            }
            if (merged.Version < unreadable)
                _onLost(keyspace, key);
            return value;
        }
    }

    /// <summary>
    /// Reads a row's value, or returns null if chunks are missing. A value that is returned in one piece loses the flag
    /// that marks it as sorted for disk storage (<see cref="NameOrder"/>), because older nodes cannot read that flag.
    /// </summary>
    private SavedValue? Read(byte keyspace, byte[] key, in RowView row, int inMemoryBytesMax)
    {
        byte[]? bytes;
        if (row.Large is LargeRow { IsPaged: true } paged)
        {
            SavedTrees? trees = SavedTrees.Open(paged, new SavedChunks(_logs, keyspace, _partition, key));
            if (trees is not null && paged.Header.Length + paged.ContentLength > inMemoryBytesMax)
                return new SavedValue(key, ValueHead.Of(row), paged.Header.ToArray()) { PagedContent = trees };
            bytes = trees?.Flatten();
        }
        else
        {
            bytes = row.IsChunked ? Load(keyspace, key, row) : ValueHead.ValueOf(row).ToArray();
        }
        if (NameOrder.IsOrderedByName(row.Kind, bytes))
            bytes = NameOrder.WithoutFlag(row.Kind, bytes).ToArray();
        return bytes is null ? null : new SavedValue(key, ValueHead.Of(row), bytes);
    }

    private byte[]? Load(byte keyspace, byte[] key, in RowView row)
    {
        byte[] bytes = new byte[row.ValueLength];
        int filled = 0;
        var value = new ChunkedValue(row, piece =>
        {
            if (piece.Length <= bytes.Length - filled)
                piece.CopyTo(bytes.AsSpan(filled));
            filled += piece.Length;
        });
        var chunks = new SavedChunks(_logs, keyspace, _partition, key);
        foreach (ChunkId chunk in value.Chunks)
        {
            if (chunks.FindChunk(chunk) is not { } found)
                return null;
            value.AddChunk(found);
        }
        return value.TryEnd() && filled == bytes.Length ? bytes : null;
    }
}
