using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Converts collections that are on disk as a single record into trees of pages, because otherwise every read of one
/// element would read the entire record.
/// </summary>
/// <remarks>
/// A collection that one command has written is an ordinary log record, and leaves memory with its part of the log. Its
/// key is queued here until then. Records leave memory in log order, so only the head of the queue has to be checked.
/// The queue is bounded and not persisted. A key that was dropped from it is detected on its second read from disk.
/// </remarks>
internal sealed class ColdRecords(ShardForChunks shard, PagedRows paging)
{
    /// <summary>The maximum number of concurrent conversions. More would delay requests.</summary>
    private const int RunningMax = 8;
    // Running conversions, and the queue of written keys, may each use the memory budget divided by these numbers.
    private const int RunningBudgetDivisor = 16;
    private const int QueueBudgetDivisor = 64;
    private const int EntryOverheadBytes = 80;
    private const int GrowthFactorMax = 2; // of a value that has been chunked since it was queued
    private const int RereadsMax = 64;
    private const int SkippedPerCallMax = 256;

    private readonly Queue<Entry> _written = new();
    private readonly Queue<Entry> _reread = new();
    private readonly List<(ChunkOwner Owner, long Bytes)> _running = [];
    private readonly RereadFilter _filter = new();
    private long _writtenEntryBytes;

    public bool IsRunning => _running.Count > 0;

    /// <summary>Called when a pageable collection has been stored as one record.</summary>
    public void OnWritten(in RecordKey key, Version version, long length)
    {
        AddWritten(new Entry(key.Keyspace, key.Partition, key.Key.ToArray(), version, length));
        while (_written.Count > 1 && _writtenEntryBytes > shard.Store.LargeRows.BytesMax / QueueBudgetDivisor)
            TakeWritten();
    }

    /// <summary>
    /// Called when a pageable collection has been read as one record: from disk, or without a disk read because it is
    /// too long to be kept as a large row.
    /// </summary>
    public void OnRead(in RecordKey key, Version version, long length, ColdRead? read)
    {
        if ((read is null || _filter.RecordAndCheckRepeat(key, read)) && _reread.Count < RereadsMax)
            _reread.Enqueue(new Entry(key.Keyspace, key.Partition, key.Key.ToArray(), version, length));
    }

    /// <summary>
    /// Starts the next conversion, if one is due. This may invalidate spans that point into the store's records, so the
    /// caller must hold none.
    /// </summary>
    public void Advance()
    {
        _running.RemoveAll(static running => !running.Owner.IsRunning<PendingIo>());
        long budget = paging.Memory.BytesMax;
        if (_running.Count == RunningMax || shard.Store.LargeRows.Bytes > budget || shard.Chunks.SpaceError is not null
            || _running.Sum(static running => running.Bytes) > budget / RunningBudgetDivisor)
            return;
        while (_reread.TryDequeue(out Entry reread))
        {
            if (TryStart(reread, mayStayInMemory: true))
                return;
        }
        for (int skipped = 0; skipped < SkippedPerCallMax && _written.TryPeek(out Entry first); skipped++)
        {
            // Stop if the oldest record is still in memory at its original log position, or a task is running for its
            // key.
            long? residentEnd = shard.Store.ResidentEndOf(first.Key, first.Version.ToNumber());
            if (residentEnd <= first.LogOffset || shard.Chunks.IsBusy(first.Key))
                return;
            TakeWritten();
            if (residentEnd is not null)
                AddWritten(first); // compaction has moved it to the end of the log
            else if (TryStart(first, mayStayInMemory: false))
                return;
        }
    }

    private void AddWritten(in Entry entry)
    {
        _written.Enqueue(entry with { LogOffset = shard.Store.AppendedOffset });
        _writtenEntryBytes += EntryOverheadBytes + entry.Name.Length;
    }

    private Entry TakeWritten()
    {
        Entry entry = _written.Dequeue();
        _writtenEntryBytes -= EntryOverheadBytes + entry.Name.Length;
        return entry;
    }

    private bool TryStart(in Entry entry, bool mayStayInMemory)
    {
        FindOutcome found = shard.Store.Find(entry.Key, null, out RecordView record, out _);
        bool isDue = found == FindOutcome.Cold || (found == FindOutcome.Found && !record.IsLarge
            && (record.Row.Length > shard.Store.LargeRows.RowBytesMax || ChunkManifest.IsManifest(record.Row)));
        if (shard.Chunks.IsBusy(entry.Key) || !isDue)
            return false;
        ChunkOwner owner = shard.Chunks.OwnerOf(entry.Key);
        owner.Start(new Conversion(owner, entry.Length, mayStayInMemory));
        _running.Add((owner, entry.Length));
        return true;
    }

    private readonly record struct Entry(byte Keyspace, ushort Partition, byte[] Name, Version Version, long Length)
    {
        /// <summary>The end of the log when the entry was queued.</summary>
        public long LogOffset { get; init; }

        public RecordKey Key => new(Keyspace, Partition, Name);
    }

    /// <summary>
    /// Loads the record into an in-memory collection (a large row), and starts to write that as a tree of pages.
    /// </summary>
    private sealed class Conversion(ChunkOwner owner, long length, bool mayStayInMemory) : PendingIo(owner.Shard)
    {
        protected override IEnumerable<PendingIoWait> Run()
        {
            while (Shard.Rows.ConvertToLargeRow(owner.Key, CompletedRead) is { } cold)
            {
                cold.UsesPool = true;
                yield return new PendingIoWait(cold);
            }
            if (HasBeenChunked())
                Shard.Chunks.Load(owner.Key);
            CompletedRead?.Release();
            // A long row is first split into chunks.
            while (owner.IsRunning<RowCheckpoint>() || owner.IsRunning<RowLoad>())
                yield return PendingIoWait.NextTickOrLogWrite;
            PagedRows paging = Shard.Paging;
            if (owner.Row is LargeRow { IsPaged: false } row && paging.MayPage(owner.Key, row)
                && (!mayStayInMemory || paging.Memory.IsUnderPressure))
                paging.Page(owner, row);
        }

        /// <summary>
        /// Whether the record has been replaced by the manifest of about the same value, as happens when another
        /// replica has begun to page it.
        /// </summary>
        private bool HasBeenChunked() => owner.Row is null
            && Shard.Rows.Read(owner.Key, CompletedRead, Shard.Outbox, out _, out _) == FindOutcome.Found
            && owner.Row is { IsLoaded: false, IsPaged: false } row && row.Length <= GrowthFactorMax * length
            && Shard.Paging.MayPage(owner.Key, row);
    }
}
