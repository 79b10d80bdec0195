using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// The chunks that this node stores for one key, and the <see cref="PendingIo"/> tasks that are running for that key.
/// Each chunk is a record in the key's partition, named <c>id 20 | keyspace u8 | storage name</c>. The storage name is
/// the key, unless a rename has given the chunks to another key (<see cref="OwnerTable"/>).
/// </summary>
internal sealed class ChunkOwner(ShardForChunks shard, byte keyspace, ushort partition, byte[] name) : IChunkStore
{
    /// <summary>A request is about to time out when it has less than the timeout divided by this number left.</summary>
    private const int RenewalDivisor = 8;

    public const int KeyOffset = ChunkId.Bytes + 1;

    /// <summary>A special retention time for a chunk that the key's row referred to at the last check.</summary>
    public const long InUse = long.MaxValue;

    private const int RefusedGracePeriods = 3;

    private readonly List<PendingIo> _tasks = [];

    private (byte Keyspace, byte[] Name)? _key; // null if the key is the storage name
    private OwnedTrees? _trees;
    private int _pins;
    private long _refusedUntilMicros;

    public ShardForChunks Shard => shard;

    public OwnedTrees Trees => _trees ??= new OwnedTrees(this); // the key's page trees, for a paged collection

    /// <summary>There are no chunks, tasks or leases to keep track of.</summary>
    public bool IsIdle => Chunks.Count == 0 && !IsDamaged && _trees is not { IsIdle: false } && !IsRunning<PendingIo>()
        && shard.Now.MonotonicMicros >= IoDelayUntilMicros && !NeedsIdleCheckpoint && !IsPinned;

    /// <summary>Whether this object, and its <see cref="OwnerRecord"/> if it has one, can be dropped.</summary>
    public bool MayBeForgotten => IsIdle && (IsUnused || (IsNamedAfterKey && !IsRecorded));

    /// <summary>
    /// The last <see cref="ChunkSweep"/> found this owner idle and its row not chunked, and nothing has used it since.
    /// </summary>
    public bool IsUnused { get; set; }

    /// <summary>Whether no key has this owner, so that it has no row. <see cref="Key"/> is then its last key.</summary>
    public bool IsDetached { get; set; } = true;

    /// <summary>Whether the log has an <see cref="OwnerRecord"/> for the storage name.</summary>
    public bool IsRecorded { get; set; }

    public bool IsNamedAfterKey => _key is null;

    /// <summary>Whether a <see cref="ValueHandover"/> is under way, during which no garbage is marked.</summary>
    public bool IsPinned => _pins > 0;

    public IEnumerable<PendingIo> Tasks => _tasks.Where(static task => !task.IsOver);

    /// <summary>
    /// Whether a snapshot of the row is being written. At most one such checkpoint runs at a time, because each
    /// replaces the manifest (the row's list of chunks) that it began with.
    /// </summary>
    public bool IsCheckpointing => IsRunning<RowCheckpoint>() || IsRunning<TreeCheckpoint>();

    /// <summary>
    /// Whether a long fetch keeps the key from being swept. Its garbage must then not slow down the store's writers,
    /// because the fetch also writes, and would wait for space that is freed only after it has ended.
    /// </summary>
    public bool HasLongFetch => _tasks.Exists(static task => task is ChunkFetch { IsOver: false, IsLong: true });

    ChunkOwner IChunkStore.Owner => this;

    bool IChunkStore.HoldsTreeNodes => false;

    public ushort Partition => partition;

    public RecordKey Key => _key is { } key ? new(key.Keyspace, partition, key.Name) : StorageName;

    public RecordKey StorageName => new(keyspace, partition, name);

    /// <summary>
    /// The chunks that are known to be stored here, each with the time until which it is retained if the row does not
    /// refer to it.
    /// </summary>
    public Dictionary<ChunkId, long> Chunks { get; } = [];

    /// <summary>When <see cref="ChunkSweep"/>, which deletes unreferenced chunks, next checks this key.</summary>
    public long NextSweepMicros { get; set; }

    public ChunkReaders Readers { get; } = new(shard);

    /// <summary>
    /// Set after a <see cref="ChunkFetch"/> from other replicas has failed. It says which incoming rows to refuse, and
    /// for how long, instead of fetching again.
    /// </summary>
    public FetchRefusal? Refusal { get; set; }

    /// <summary>
    /// A request whose deadline is before this time may have spent its time waiting for the row's I/O. Instead of
    /// timing out, it gets a new deadline or a LOADING error.
    /// </summary>
    public long IoDelayUntilMicros { get; private set; }

    /// <summary>Whether the row's chunks are unreadable, both here and on the other replicas.</summary>
    public bool IsDamaged { get; private set; }

    /// <summary>When the sweep last marked the chunks that the row refers to.</summary>
    public long MarkedMicros { get; set; }

    /// <summary>The row's version at the last <see cref="ChunkSweep"/>.</summary>
    public Version SeenVersion { get; set; }

    /// <summary>The transaction that had locked the key at the last <see cref="ChunkSweep"/>, if any.</summary>
    public object? SeenLockHolder { get; set; }

    /// <summary>Whether the last <see cref="ChunkSweep"/> found that a checkpoint would free space.</summary>
    public bool NeedsIdleCheckpoint { get; set; }

    /// <summary>The chunks that hold no current data.</summary>
    public GarbageShare Garbage { get; } = new(shard);

    /// <summary>
    /// Whether a checkpoint or a journal seal has to give up, because the store has just refused one of the key's
    /// records. Waiting would not help, because the key's garbage may not be collected before the task ends.
    /// </summary>
    public bool IsOutOfSpace =>
        shard.Store.IsMemoryFull || (shard.Store.IsDiskFull && shard.Now.MonotonicMicros < _refusedUntilMicros);

    /// <summary>
    /// The key's row if it is stored as a large row, or null. Reading this property briefly pins the row in memory.
    /// </summary>
    public LargeRow? Row
    {
        get
        {
            FindRow(null, out RecordView record, out _);
            var large = record.Large as LargeCollection;
            large?.Pin(shard);
            return large?.Row;
        }
    }

    public void SetKey(in RecordKey key) =>
        _key = key.Keyspace == keyspace && key.Key.SequenceEqual(name) ? null : (key.Keyspace, key.Key.ToArray());

    /// <summary>Finds the record of the row that these chunks belong to.</summary>
    public FindOutcome FindRow(ColdRead? finished, out RecordView record, out ColdRead? cold)
    {
        record = default;
        cold = null;
        return IsDetached ? FindOutcome.NotFound : shard.Store.Find(Key, finished, out record, out cold);
    }

    public void Pin()
    {
        _pins++;
        IsUnused = false;
    }

    public void Unpin() => _pins--;

    public bool IsRunning<T>()
        where T : PendingIo
    {
        _tasks.RemoveAll(static task => task.IsOver);
        return _tasks.Exists(static task => task is T);
    }

    public ChunkFetch? FetchThatDelays(ushort sender)
    {
        foreach (PendingIo task in _tasks)
        {
            if (task is ChunkFetch { IsOver: false } fetch && fetch.DelaysMessagesFrom(sender))
                return fetch;
        }
        return null;
    }

    /// <summary>
    /// Called after a load or fetch has succeeded, so that the requests that waited for it do not time out.
    /// </summary>
    public void OnChunksLoaded() => IoDelayUntilMicros = shard.Deadline(shard.Options.OperationTimeoutMs);

    /// <summary>
    /// Gives the requests that wait for the row more time, if any is about to time out. Those of other nodes go
    /// back to be sent again, which is a last resort, because they fail if a later write of their client gets through
    /// first. The caller must not hold a record view.
    /// </summary>
    public void RenewWaitingRequests()
    {
        if (shard.KeyGate.HolderOf(Promises.DbKeyHashOf(Key)) is { IsParked: true } holder)
            holder.RenewQueue(RenewalDivisor);
    }

    /// <summary>
    /// Called when a page has been read, or a checkpoint has advanced, to keep waiting requests from timing out. It
    /// does nothing unless a request has waited for more than a timer tick, because this object cannot be dropped
    /// before IoDelayUntilMicros (see IsIdle).
    /// </summary>
    public void OnProgress()
    {
        long soonMicros = shard.Deadline(shard.Options.OperationTimeoutMs - shard.Options.TickIntervalMs);
        // Find the request at the head of the key's queue (its gate), if it is waiting for I/O (parked).
        if (shard.KeyGate.HolderOf(Promises.DbKeyHashOf(Key)) is { IsParked: true } holder
            && holder.DeadlineMicros < soonMicros)
            OnChunksLoaded();
    }

    public void Start(PendingIo task)
    {
        IsUnused = false;
        _tasks.Add(task.Start());
    }

    /// <summary>
    /// Like <see cref="Start"/>, but runs the task at once. The caller must not hold a record view, because the task
    /// may change the store.
    /// </summary>
    public void RunNow(PendingIo task)
    {
        _tasks.RemoveAll(static task => task.IsOver);
        _tasks.Add(task);
        IsUnused = false;
        task.Resume(null);
    }

    /// <summary>Appends the record of <see cref="Row"/> to the log again.</summary>
    public bool TryRewrite() =>
        FindRow(null, out RecordView record, out _) == FindOutcome.Found
        && IsStored(shard.Store.Rewrite(record.Location), WritePurpose.Checkpoint);

    /// <summary>Returns false if the task has to wait before it stores a chunk or a tree node.</summary>
    public bool TryRecordName(PendingIo task, out PendingIoWait wait)
    {
        bool isDone = shard.Chunks.Table.TryRecord(this, task.CompletedRead, out ColdRead? cold);
        wait = new PendingIoWait(cold);
        return isDone;
    }

    /// <summary>Stores a chunk or a tree node. They never change, so all their records have version 1.</summary>
    public bool TryStore(PendingIo task, in RecordKey key, ReadOnlySpan<byte> bytes) =>
        IsStored(shard.Store.Put(key, default, RecordFlags.None, Unsigned128.One, bytes, task.Purpose), task.Purpose);

    /// <summary>Updates the store's memory accounting for <see cref="Row"/>.</summary>
    public void UpdateMemoryUsage()
    {
        FindRow(null, out RecordView record, out _);
        shard.Store.LargeRows.UpdateMemoryUsage(record.Location);
    }

    /// <summary>The row cannot be loaded, so it counts as a corrupt record.</summary>
    public void OnUnreadable()
    {
        bool isNewDamage = !IsDamaged;
        IsDamaged = true;
        NextSweepMicros = 0;
        // A lease protects another version of the row's trees from deletion. Such a version may share the unreadable
        // node, so an incoming row that uses it must first be checked for missing nodes.
        _trees?.DistrustLeases();
        if (isNewDamage && shard.IsMemberOf(partition))
            shard.OnDamagedRecord(partition);
    }

    /// <summary>The row has been loaded after all, or replaced.</summary>
    public void ClearDamage()
    {
        IsDamaged = false;
        _trees?.MissingNode = null;
    }

    /// <summary>Registers a stored chunk, and retains it long enough for a row that refers to it to arrive.</summary>
    public void Retain(ChunkId chunk)
    {
        Chunks[chunk] = shard.Deadline(ChunkSweep.UnusedGraceMs(shard));
        NextSweepMicros = 0;
    }

    /// <summary>Marks the chunks of a current or incoming manifest as in use.</summary>
    public void MarkInUse(ChunkManifest manifest)
    {
        foreach (ChunkId chunk in manifest.AllChunks.Where(Chunks.ContainsKey))
            Chunks[chunk] = InUse;
        NextSweepMicros = 0;
    }

    /// <summary>
    /// Reports the key's garbage to the store. Only the row's content counts as data. Chunks that are waiting for their
    /// row, or that a reader retains beyond their grace period, count with the journal, because they may stay long.
    /// </summary>
    /// <param name="row">The key's row, if it is a large row.</param>
    /// <param name="used">The chunks that the row and its running checkpoint refer to.</param>
    public void MeasureGarbage(LargeRow? row, HashSet<ChunkId> used)
    {
        long storedBytes = row?.Manifest?.Trees?.Main.Length ?? 0, releasedBytes = 0;
        long soonMicros = shard.Deadline(ChunkSweep.ReleasedGraceMs(shard));
        foreach ((ChunkId chunk, long until) in Chunks)
        {
            storedBytes += chunk.Length;
            bool isFreedSoon = until < shard.Now.MonotonicMicros
                ? !Readers.MayNeed(chunk)
                : until <= soonMicros || until == InUse;
            releasedBytes += isFreedSoon && !used.Contains(chunk) ? chunk.Length : 0;
        }
        Garbage.JournalBytes = Math.Max(0, storedBytes - releasedBytes - (row?.ContentLength ?? 0));
        Garbage.ReleasedBytes = releasedBytes;
    }

    /// <summary>
    /// Called when the key's row has been replaced, and either row is chunked. The garbage is reported at once, because
    /// a client can write many values before the next sweep.
    /// </summary>
    public void OnReplaced(LargeValue? before, LargeRow? after)
    {
        IsUnused = false;
        HashSet<ChunkId> used = [.. after?.Manifest?.AllChunks ?? []];
        if (before?.Manifest is { } manifest)
        {
            // Since the last sweep, a fetch may have given them the long retention of chunks that have no row yet.
            MarkInUse(manifest);
            if (before is LargeRow { Kind: RowKind.String } && !used.IsSupersetOf(manifest.AllChunks))
                Readers.OnStringReplaced(manifest);
        }
        MeasureGarbage(after, used);
    }

    /// <summary>
    /// Returns false if the chunk is cold (only on disk), so that the task must wait for a read and retry.
    /// </summary>
    public bool TryView(PendingIo task, ChunkId id, out ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        FindOutcome found = shard.Store.Find(KeyOf(id), task.CompletedRead, out RecordView record, out ColdRead? cold);
        bytes = found == FindOutcome.Found ? record.Row : default;
        wait = new PendingIoWait(cold);
        if (found == FindOutcome.Found && !Chunks.ContainsKey(id))
            Retain(id);
        else if (found is FindOutcome.NotFound or FindOutcome.Damaged && Chunks.Remove(id))
            NextSweepMicros = 0;
        return found != FindOutcome.Cold;
    }

    public bool TryPut(PendingIo task, ChunkId id, ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        if (!TryRecordName(task, out wait))
            return false;
        if (!Chunks.ContainsKey(id))
        {
            RecordKey key = KeyOf(id);
            FindOutcome found = shard.Store.Find(key, task.CompletedRead, out _, out ColdRead? cold);
            wait = new PendingIoWait(cold);
            if (found == FindOutcome.Cold || !TryStore(task, key, bytes))
                return false;
            Garbage.JournalBytes += bytes.Length; // until MeasureGarbage finds that the row has grown
        }
        Retain(id);
        return true;
    }

    /// <summary>If the row does not use the chunk, the reader has another version, whose chunks are kept.</summary>
    public void OnRead(ChunkId id)
    {
        if (Chunks.TryGetValue(id, out long until) && until != InUse)
            Readers.OnRead(id);
    }

    /// <summary>Deletes a chunk. Returns false if the task must wait and retry.</summary>
    public bool TryDeleteChunk(PendingIo task, ChunkId chunk, out PendingIoWait wait)
    {
        RecordKey key = KeyOf(chunk);
        ColdRead? cold = null;
        bool isGone = shard.Store.TryForgetWithoutBlocking(key, chunk.Length)
            || (shard.Store.Find(key, task.CompletedRead, out _, out cold) != FindOutcome.Cold
                && shard.Store.Forget(key) == PutOutcome.Done);
        wait = new PendingIoWait(cold);
        if (isGone && Chunks.Remove(chunk))
            Garbage.ReleasedBytes = Math.Max(0, Garbage.ReleasedBytes - chunk.Length);
        return isGone;
    }

    /// <summary>Returns the key of the record that stores a chunk under a storage name.</summary>
    public static RecordKey KeyOf(ChunkId chunk, scoped in RecordKey name) =>
        new(KeyspaceSettings.ChunksId, name.Partition, (byte[])[.. chunk.ToArray(), name.Keyspace, .. name.Key]);

    /// <summary>
    /// A refused checkpoint is not repeated until the records that it left behind have been collected, and removals
    /// have had some time to use that space.
    /// </summary>
    private bool IsStored(PutOutcome outcome, WritePurpose purpose)
    {
        if (outcome == PutOutcome.DiskFull && purpose == WritePurpose.Checkpoint)
            _refusedUntilMicros = shard.Deadline(RefusedGracePeriods * ChunkSweep.ReleasedGraceMs(shard));
        return outcome == PutOutcome.Done;
    }

    private RecordKey KeyOf(ChunkId chunk) => KeyOf(chunk, StorageName);
}
