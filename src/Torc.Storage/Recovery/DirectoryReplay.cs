using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Torc.Storage.Directory;
using Torc.Storage.Memory;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>
/// Rebuilds the key directories during recovery, with the last record of each key in log order. A Forget or Drop record
/// cancels the records of a key or partition before the offset that it contains, so it remains correct when compaction
/// moves it to a later position.
/// <para>
/// For each partition, the entries of all segment indexes are collected and sorted by hash, and the survivors are bulk
/// loaded into the directory. Hashes can collide, so keys must be compared, but only among adjacent entries with the
/// same hash. Inserting records one by one would cost a random access to the directory and another to the older entry's
/// key, and would resize the directory repeatedly.
/// </para>
/// The entries are collected in batches that fit into <c>bytesMax</c>, with one pass over the indexes for each batch.
/// Indexes that do not fit into memory together are read from disk in every pass.
/// </summary>
internal sealed unsafe class DirectoryReplay(SegmentTable segments, PartitionTable partitions, long bytesMax)
    : IDisposable
{
    /// <summary>
    /// While the indexes are in memory, passes are cheap, so batches stay smaller than they could be.
    /// </summary>
    private const long PreferredBatchBytes = 128L << 20;

    private const int PreferredBatches = 8;

    /// <summary>Keeps the number of entries in a batch within an <c>int</c>.</summary>
    private const long BatchBytesMax = 32L << 30;

    private const int PrefetchAhead = 12;

    private readonly List<(Segment Segment, SegmentIndex? Kept, Func<SegmentIndex>? Read)> _sources = [];
    private readonly PartitionReplay?[]?[] _replays = new PartitionReplay?[byte.MaxValue + 1][];
    private readonly List<PartitionReplay> _ordered = [];
    private readonly List<ReplayEntry> _alive = []; // the surviving puts with the current hash
    private readonly List<long> _lastEdits = []; // the address of each survivor's last edit, or -1
    private readonly ReplaySort _sort = new(segments);
    private long _keptBytes; // the size of the indexes that stay in memory
    private bool _copiesKeys; // set if an index is freed after each pass, so entries cannot point into it

    /// <summary>The keys whose put record is followed by edits (diffs), which still have to be applied.</summary>
    public List<EditedKey> Edited { get; } = [];

    /// <summary>Adds the next segment in log order, and takes ownership of its index.</summary>
    public void Add(Segment segment, SegmentIndex index)
    {
        _sources.Add((segment, index, null));
        _keptBytes += index.File.Length;
        Count(segment, index);
    }

    /// <summary>
    /// Adds the next segment without keeping its index. Each call of <paramref name="read"/> must return the same
    /// records.
    /// </summary>
    public void Add(Segment segment, Func<SegmentIndex> read)
    {
        _sources.Add((segment, null, read));
        _copiesKeys = true;
        using SegmentIndex index = read();
        Count(segment, index);
    }

    public void Run()
    {
        _ordered.Sort(static (left, right) => (left.Keyspace, left.Partition).CompareTo((right.Keyspace, right.Partition)));
        long roomBytes = Math.Clamp(bytesMax - _keptBytes, 1, BatchBytesMax);
        long preferredBytes = _copiesKeys
            ? roomBytes
            : Math.Min(roomBytes, Math.Max(PreferredBatchBytes, _ordered.Sum(BatchBytesOf) / PreferredBatches));
        for (int from = 0; from < _ordered.Count;)
        {
            long batchBytes = BatchBytesOf(_ordered[from]);
            long sortBytes = SortBytesOf(_ordered[from]);
            long slices = (batchBytes + sortBytes + roomBytes - 1) / roomBytes;
            int to = from + 1;
            for (; slices <= 1 && to < _ordered.Count; to++)
            {
                batchBytes += BatchBytesOf(_ordered[to]);
                sortBytes = Math.Max(sortBytes, SortBytesOf(_ordered[to]));
                if (batchBytes + sortBytes > preferredBytes)
                    break;
            }
            if (slices > 1)
                ReplayInSlices(_ordered[from], (ulong)slices);
            else
                Replay(_ordered.GetRange(from, to - from));
            from = to;
        }
    }

    public void Dispose()
    {
        foreach ((_, SegmentIndex? kept, _) in _sources)
            kept?.Dispose();
        _sources.Clear();
    }

    private long BatchBytesOf(PartitionReplay replay) => ReplayBatch.BytesFor(replay, _copiesKeys);

    private static long SortBytesOf(PartitionReplay replay) =>
        (long)replay.Records * (sizeof(ReplayEntry) + sizeof(DirectoryEntry));

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // Recovery ends before tiered JIT would optimize this.
    private void Count(Segment segment, SegmentIndex index)
    {
        foreach (ref readonly IndexRecord record in index.Records)
        {
            PartitionReplay replay = ReplayOf(record.Keyspace, record.Partition);
            if (record.Kind is RecordKind.Forget or RecordKind.Drop)
                segment.AddControlRecord(record.Size, RemovalRange.Of(record.Version));
            if (record.Kind == RecordKind.Drop)
            {
                // A Drop record stores its log offset in the version field.
                replay.DropOffset = Math.Max(replay.DropOffset, (long)record.Version.Low);
                continue;
            }
            replay.Records++;
            replay.KeyBytes += record.KeyLength;
            replay.ForgetRecords += record.Kind == RecordKind.Forget ? 1 : 0;
        }
    }

    private PartitionReplay ReplayOf(byte keyspace, ushort partition)
    {
        PartitionReplay?[]? replays = _replays[keyspace];
        return replays != null && partition < replays.Length && replays[partition] is { } replay ? replay : AddReplay(keyspace, partition);
    }

    private PartitionReplay AddReplay(byte keyspace, ushort partition)
    {
        ref PartitionReplay?[]? replays = ref _replays[keyspace];
        if (replays == null || partition >= replays.Length)
            Array.Resize(ref replays, Math.Max(16, (partition + 1) * 2));
        var replay = new PartitionReplay(keyspace, partition);
        _ordered.Add(replay);
        return replays[partition] = replay;
    }

    private void Replay(List<PartitionReplay> replays)
    {
        int longest = replays.Max(static replay => replay.Records);
        using var batch = new ReplayBatch(replays, _copiesKeys);
        using var sorted = new NativeBuffer((long)longest * sizeof(ReplayEntry));
        using var memory = new NativeBuffer((long)longest * sizeof(DirectoryEntry));
        var survivors = new Span<DirectoryEntry>(memory.Pointer, longest);
        Collect(batch, 0, ulong.MaxValue);
        foreach (PartitionReplay replay in replays)
            Fill(replay, survivors[..SelectSurvivors(replay, batch, sorted, survivors)]);
    }

    /// <summary>Replays a partition that is too large for one batch, in ascending ranges of hashes.</summary>
    private void ReplayInSlices(PartitionReplay replay, ulong slices)
    {
        using var memory = new NativeBuffer((long)replay.Records * sizeof(DirectoryEntry));
        var survivors = new Span<DirectoryEntry>(memory.Pointer, replay.Records);
        int count = 0;
        ulong width = ulong.MaxValue / slices;
        for (ulong slice = 0; slice < slices; slice++)
        {
            using var batch = new ReplayBatch([replay], _copiesKeys);
            Collect(batch, slice * width, slice == slices - 1 ? ulong.MaxValue : ((slice + 1) * width) - 1);
            using var sorted = new NativeBuffer((long)(replay.NextIndex - replay.StartIndex) * sizeof(ReplayEntry));
            count += SelectSurvivors(replay, batch, sorted, survivors[count..]);
        }
        Fill(replay, survivors[..count]);
    }

    private void Collect(ReplayBatch batch, ulong firstHash, ulong lastHash)
    {
        foreach ((Segment segment, SegmentIndex? kept, Func<SegmentIndex>? read) in _sources)
        {
            using SegmentIndex? loaded = read?.Invoke();
            Collect(segment, kept ?? loaded!, batch, firstHash, lastHash);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Collect(Segment segment, SegmentIndex index, ReplayBatch batch, ulong firstHash, ulong lastHash)
    {
        foreach (ref readonly IndexRecord record in index.Records)
        {
            PartitionReplay replay = ReplayOf(record.Keyspace, record.Partition);
            // The next index is negative for a partition that is not in this batch.
            if (replay.NextIndex < 0 || record.Kind == RecordKind.Drop || record.Hash < firstHash || record.Hash > lastHash)
                continue;
            if (record.Kind != RecordKind.Forget)
            {
                if (segment.BaseOffset + record.Offset < replay.DropOffset)
                    continue;
                if (record.Version > replay.VersionMax)
                    replay.VersionMax = record.Version;
            }
            batch.Add(replay, segments.AddressOf(segment, record.Offset), record, index.KeyPointer(record));
        }
    }

    private void Fill(PartitionReplay replay, ReadOnlySpan<DirectoryEntry> survivors)
    {
        if (!replay.HasEntries)
            return;
        PartitionState partition = partitions.GetOrAdd(replay.Keyspace, replay.Partition);
        partition.Directory.BulkLoad(survivors);
        partition.NoteVersion(replay.VersionMax);
    }

    /// <summary>Writes the partition's surviving entries in order of hash, and returns their number.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int SelectSurvivors(PartitionReplay replay, ReplayBatch batch, NativeBuffer scratch, Span<DirectoryEntry> survivors)
    {
        ReadOnlySpan<ReplayEntry> entries = batch.Take(replay);
        if (entries.IsEmpty)
            return 0;
        replay.HasEntries = true;
        var sorted = new Span<ReplayEntry>(scratch.Pointer, entries.Length);
        _sort.Sort(entries, sorted);
        PartitionState partition = partitions.GetOrAdd(replay.Keyspace, replay.Partition);
        int count = 0;
        for (int from = 0; from < sorted.Length;)
        {
            int to = from + 1;
            while (to < sorted.Length && sorted[to].Hash == sorted[from].Hash)
                to++;
            PrefetchKeys(sorted, from + PrefetchAhead);
            if (to == from + 1)
            {
                if (sorted[from].Kind == RecordKind.Put)
                    survivors[count++] = Keep(partition, sorted[from]);
            }
            else
            {
                Resolve(sorted[from..to], batch);
                for (int index = 0; index < _alive.Count; index++)
                {
                    survivors[count++] = Keep(partition, _alive[index]);
                    if (_lastEdits[index] >= 0)
                        Edited.Add(new EditedKey(_alive[index].Hash, _alive[index].Address, _lastEdits[index]));
                }
            }
            from = to;
        }
        return count;
    }

    /// <summary>Prefetches the keys of adjacent entries with the same hash, because they will be compared.</summary>
    private static void PrefetchKeys(ReadOnlySpan<ReplayEntry> sorted, int index)
    {
        if (!Sse.IsSupported || index >= sorted.Length || sorted[index].Hash != sorted[index - 1].Hash)
            return;
        Sse.Prefetch0(sorted[index].KeyPointer);
        Sse.Prefetch0(sorted[index - 1].KeyPointer);
    }

    /// <summary>
    /// Replays the records with one hash in log order to find the survivors. The result is almost always the last
    /// record of a single key.
    /// </summary>
    private void Resolve(ReadOnlySpan<ReplayEntry> group, ReplayBatch batch)
    {
        _alive.Clear();
        _lastEdits.Clear();
        foreach (ReplayEntry entry in group)
        {
            int known = _alive.Count - 1;
            while (known >= 0 && !_alive[known].Key.SequenceEqual(entry.Key))
                known--;
            if (entry.Kind == RecordKind.Forget)
            {
                if (known < 0 || LogOffsetOf(_alive[known]) >= batch.RemovalOffsetOf(entry))
                    continue;
                _alive.RemoveAt(known);
                _lastEdits.RemoveAt(known);
            }
            else if (known >= 0)
            {
                bool isEdit = entry.Kind == RecordKind.Edit;
                _alive[known] = isEdit ? _alive[known] : entry;
                _lastEdits[known] = isEdit ? entry.Address : -1;
            }
            else if (entry.Kind == RecordKind.Put)
            {
                _alive.Add(entry);
                _lastEdits.Add(-1);
            }
        }
    }

    private long LogOffsetOf(in ReplayEntry entry) => segments.SegmentAt(entry.Address, out int offset).BaseOffset + offset;

    private DirectoryEntry Keep(PartitionState partition, in ReplayEntry entry)
    {
        segments.SegmentAt(entry.Address, out _).AddLive(entry.Size);
        partition.Add(entry.Flags, entry.Size, version: 0);
        return new DirectoryEntry(entry.Hash, entry.Address);
    }
}
