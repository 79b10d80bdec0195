// Rows whose values are split into chunks (docs/internals/large-collections.md).
//
// Such a row is stored and sent as its manifest (ChunkManifest), so writes, repairs and moves treat it like any other
// row. Two rules make that safe:
//
//   - A manifest is stored only after all its chunks. Until they have been fetched from other replicas (ChunkFetch),
//     the write waits in LocalRows as it would for log space.
//   - A command sees the value only when it is loaded (RowLoad). Until then the command waits too.
//
// Chunks are immutable. ChunkSweep deletes those that no row refers to. A manifest lists the chunks of a checkpoint (a
// snapshot of the value), followed by a journal of the edits since then. The newest edits (the tail) are stored inline
// until they are sealed into chunks. A paged row keeps its checkpoint as trees whose nodes are read on demand.

using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

internal sealed class ChunkedRows(ShardForChunks shard)
{
    /// <summary>The room that a record needs in addition to its key and value, some request IDs included.</summary>
    public const int RecordOverheadBytes = 512;

    public const string LoadingError =
        "LOADING the value of this key is being loaded from disk or from another node; try again in a moment";

    /// <summary>
    /// The size limit of a row that is not paged, because its offsets have 31 bits and buffers grow by doubling.
    /// </summary>
    private const int RowBytesMax = 1 << 30;

    /// <summary>
    /// The chunk IDs of a checkpoint take at most 1/N of a record. The journal may have twice as many IDs, and its
    /// inline tail needs the remaining space.
    /// </summary>
    private const int IdSpaceDivisor = 16;

    /// <summary>The maximum size of a record header.</summary>
    private const int HeaderBytes = 40;

    public const int KeyBytesMax = ushort.MaxValue - ChunkOwner.KeyOffset;

    private PendingIo? _sweep, _lastCheckpoint;
    private long _sweepMicros;

    // Each owner tracks one key's stored chunks and running tasks.
    public IEnumerable<ChunkOwner> Owners => Table.All;

    public OwnerTable Table { get; } = new(shard);

    /// <summary>
    /// Set while the new row of either key of a <see cref="ValueHandover"/> is stored. The owner already has the chunks
    /// of the moved value, and the row that is replaced no longer has any under its key.
    /// </summary>
    public ChunkOwner? MovedOwner { get; set; }

    public Chunker Splitter => new(ChunkBytes);

    /// <summary>
    /// The size from which a large row is chunked. It stays chunked until it shrinks to half this size. Without a disk,
    /// chunks double a row's memory, so rows are chunked as late as possible.
    /// </summary>
    public int BytesMin =>
        Math.Min(shard.IsPersistent ? shard.Options.ChunkedRowBytesMin : int.MaxValue, shard.RecordBytesMax / 2);

    /// <summary>
    /// The reason why the log is out of space, or null if it will accept writes, possibly after a wait.
    /// </summary>
    public ApplyOutcome? SpaceError =>
        shard.Store.IsDiskFull ? ApplyOutcome.DiskFull : shard.Store.IsMemoryFull ? ApplyOutcome.MemoryFull : null;

    /// <summary>
    /// On a full disk, checkpoints run one at a time, because together they might all run out of room.
    /// </summary>
    private bool IsReserveTaken => shard.Store.IsDiskFull && _lastCheckpoint is { IsOver: false };

    /// <summary>A paged row gets a checkpoint while that would still fit if the disk became full.</summary>
    private long DirtyBytesMax => Math.Max(shard.Store.CheckpointRoomBytes, shard.RecordBytesMax) / 4;

    private int ChunkBytes => Math.Min(shard.Options.ChunkBytes, shard.RecordBytesMax / IdSpaceDivisor);

    /// <summary>Returns the size limit of the key's row, allowing for chunking where possible. Thread-safe.</summary>
    public int BytesMaxOf(ReadOnlySpan<byte> key) =>
        MayChunk(key)
            ? (int)Math.Clamp(
                (long)shard.RecordBytesMax / IdSpaceDivisor / ChunkId.Bytes * ChunkBytes,
                shard.RecordBytesMax, RowBytesMax)
            : shard.RecordBytesMax;

    /// <summary>
    /// Whether an edit is within the size limits. Either the resulting row must fit in a record, or the edit must leave
    /// room in a record for the manifest. Metadata alone may take a chunked row beyond its limit, because a command
    /// that shrinks the value adds a request ID, and so does a read that must rewrite the row.
    /// </summary>
    public bool MayGrow(ReadOnlySpan<byte> key, LargeEdit edit) =>
        (edit.Manifest is null && edit.Length + key.Length + HeaderBytes <= shard.RecordBytesMax)
        || (edit.DifferenceFitsIn((shard.RecordBytesMax / 2) - key.Length)
            && (edit.Row.IsPaged || edit.Length + key.Length + HeaderBytes <= BytesMaxOf(key)
                || edit is { Manifest: not null, Grows: false }));

    /// <summary>Whether a row is too close to the record size to take optional metadata. Thread-safe.</summary>
    /// <param name="key">The row's key.</param>
    /// <param name="rowBytes">The row's length.</param>
    /// <param name="isLarge">Whether it is a large row, which is split into chunks if its key allows that.</param>
    public bool FillsRecord(ReadOnlySpan<byte> key, long rowBytes, bool isLarge) =>
        rowBytes + key.Length + RecordOverheadBytes > shard.RecordBytesMax && !(isLarge && MayChunk(key));

    /// <summary>A cheap test that implies <see cref="MayGrow"/>, for an edit that is not encoded yet.</summary>
    public bool HasAmpleRoom(ReadOnlySpan<byte> key, long rowBytes, long addedBytes) =>
        addedBytes + key.Length + RecordOverheadBytes <= shard.RecordBytesMax / 2
        && rowBytes + key.Length + RecordOverheadBytes <= BytesMaxOf(key);

    /// <summary>
    /// Checks whether an edit can be logged now. Returns Stalled if it must wait for memory, or for a checkpoint to
    /// shorten the row's record.
    /// </summary>
    public ApplyOutcome Admit(in RecordKey key, LargeEdit edit)
    {
        if (!MayGrow(key.Key, edit))
            return ApplyOutcome.TooLarge;
        if (MustWaitForMemory(edit))
            return ApplyOutcome.Stalled;
        if (CheckRoomForPages(key, edit.Row) is not ApplyOutcome.Applied and var shortage)
            return shortage;
        long rowBytes = edit.Manifest is { } manifest
            ? manifest.EncodedBytes + edit.Row.Summary.Length + edit.Difference.Length
            : edit.Length;
        bool fits = rowBytes + key.Key.Length + HeaderBytes <= shard.RecordBytesMax;
        return fits ? ApplyOutcome.Applied : MakeRoom(key, edit.Row);
    }

    /// <summary>
    /// Whether an edit would grow a row while memory is full. A paged row never waits, because it can append the edit
    /// to its journal and apply it to its pages later.
    /// </summary>
    public bool MustWaitForMemory(LargeEdit edit) =>
        shard.Paging.Memory.IsFull && edit.Row is { IsPaged: false, IsLoaded: true } && edit.Length > edit.Row.Length;

    /// <summary>
    /// Keeps the changed nodes of a paged row from outgrowing the reserve of a full disk, because only a checkpoint can
    /// release their memory and the row's garbage. If they already have, edits continue until memory is full too.
    /// </summary>
    public ApplyOutcome CheckRoomForPages(in RecordKey key, LargeRow row)
    {
        if (!shard.Store.IsDiskFull || shard.Store.ReservedSpace.IsUsingReservation
            || row.Paged is not { } paged || paged.DirtyBytes <= shard.Store.CheckpointRoomBytes / 2)
            return ApplyOutcome.Applied;
        ChunkOwner owner = OwnerOf(key);
        if (owner.IsCheckpointing || Checkpoint(owner, row) is not null || IsReserveTaken || shard.Store.IsFreeingSpace)
            return ApplyOutcome.Stalled;
        bool isMemoryFull = shard.Store.LargeRows.Bytes > shard.Paging.Memory.BytesMax;
        return isMemoryFull ? ApplyOutcome.DiskFull : ApplyOutcome.Applied;
    }

    /// <summary>Whether the request needs the value of a row that is not loaded.</summary>
    public bool NeedsLoad(Request request, in RowView row) =>
        !row.IsLoaded && request is { Owner: null or FieldSteps, Kind: not CommandKind.Write }
        && !request.Spec.Has(CommandTraits.MetadataOnly) && !ChunkedGetPlan.AppliesTo(shard, request, row)
        && !HoldCommands.DefersLoad(request, shard.View.Map!);

    /// <summary>Whether the key's chunks are being loaded or fetched, so that its requests must wait.</summary>
    public bool IsLoading(in RecordKey key) => Find(key) is { IsDamaged: false } owner
        && (owner.IsRunning<RowLoad>() || owner.IsRunning<ChunkFetch>());

    /// <summary>Whether a request with this deadline may have spent its time waiting for the key's chunks.</summary>
    public bool HasDelayed(in RecordKey key, long deadlineMicros) =>
        deadlineMicros <= Find(key)?.IoDelayUntilMicros;

    /// <summary>Whether a fetch of the key's chunks is running that delays messages from the given node.</summary>
    public bool IsFetching(in RecordKey key, ushort sender) => Find(key)?.FetchThatDelays(sender) is not null;

    /// <summary>Returns the fetch for which the sender's messages wait, unless it already has every chunk.</summary>
    public ChunkFetch? TransferOf(in RecordKey key, ushort sender) =>
        Find(key)?.FetchThatDelays(sender) is { IsTransferring: true } fetch ? fetch : null;

    /// <summary>The key's oldest fetch that still lacks chunks.</summary>
    public ChunkFetch? TransferOf(in RecordKey key) =>
        Find(key)?.Tasks.OfType<ChunkFetch>().FirstOrDefault(static fetch => fetch.IsTransferring);

    public bool IsDamaged(in RecordKey key) => Find(key) is { IsDamaged: true };

    // Whether any task, such as a load, fetch or checkpoint, is running for the key.
    public bool IsBusy(in RecordKey key) => Find(key) is { } owner && owner.IsRunning<PendingIo>();

    public bool NeedsIdleCheckpoint(LargeRow row) => row.IsPaged
        ? row.IsLoaded && TreeCheckpoint.FreedBytes(row) > ChunkBytes
        : RowCheckpoint.IsDueWhenIdle(row);

    public void NoteUse(in RecordKey key, LargeCollection large)
    {
        // A paged row has no Replay, which applies its journal to its trees, until it is opened.
        if (large.Row is { Replay: null, IsPaged: true })
        {
            shard.Paging.Open(key, large.Row);
            if (IsDamaged(key)) // the row was unloaded since, and must not look intact to repair
                large.Row.Suspend();
        }
        large.NoteAccess(shard);
        large.Row.FlattenedBytesMax = Math.Max(FullValueLimit.BytesMax, shard.RecordBytesMax);
    }

    public void Load(in RecordKey key)
    {
        ChunkOwner owner = OwnerOf(key);
        if (!owner.IsRunning<RowLoad>())
            owner.Start(new RowLoad(owner));
    }

    /// <summary>Whether an incoming row can be stored. Stalled means that its chunks are being fetched.</summary>
    /// <param name="key">The row's key.</param>
    /// <param name="manifest">Its manifest.</param>
    /// <param name="replaced">The row that the key has now.</param>
    public ApplyOutcome EnsureChunks(in RecordKey key, ChunkManifest manifest, in RowView replaced)
    {
        ChunkOwner owner = OwnerOf(key);
        if (owner == MovedOwner)
        {
            owner.MarkInUse(manifest);
            return ApplyOutcome.Applied;
        }
        TreeRoots? current = owner.IsDamaged ? null : replaced.Large?.Manifest?.Trees;
        bool hasTrees = manifest.Trees is null || manifest.Trees == current || owner.Trees.HasComplete(manifest.Trees);
        if (hasTrees && manifest.Trees is not null)
            owner.Trees.AddLease(manifest.Trees, ChunkSweep.ReleasedGraceMs(shard));
        if (hasTrees && manifest.AllChunks.All(owner.Chunks.ContainsKey))
        {
            owner.MarkInUse(manifest);
            return ApplyOutcome.Applied;
        }
        // A fetch has recently failed, so do not try again yet. LacksBase means that the chunks are unavailable.
        if (owner.Refusal?.Covers(manifest, shard.Now) == true)
            return SpaceError ?? ApplyOutcome.LacksBase;
        if (owner.FetchThatDelays(shard.View.Self) is null)
        {
            owner.Start(new ChunkFetch(owner, [.. manifest.AllChunks], hasTrees ? null : manifest.Trees, current)
            {
                IsLocalOnly = owner.IsRunning<ChunkFetch>(), // the running fetch asks another data center
            });
        }
        return ApplyOutcome.Stalled;
    }

    public void OnEdited(in RecordKey key, LargeEdit edit, bool isLogged)
    {
        if (isLogged && edit.Row.IsPaged)
            shard.Paging.EditedBytes += edit.Difference.Length;
        Maintain(key, edit.Row);
    }

    public bool MayPage(in RecordKey key, in RowView row) => shard.Paging.MayPage(key, row);

    /// <summary>
    /// Called when a large row has been written as a single record, which makes it a candidate for paging.
    /// </summary>
    public void OnWrittenAsOneRecord(in RecordKey key, in RowView row)
    {
        if (MayPage(key, row))
            shard.Paging.ColdRecords.OnWritten(key, row.MaxVersion, row.Length);
    }

    /// <summary>Called when a large row has been read as a single record, because it is on disk or too long.</summary>
    public void OnReadAsOneRecord(in RecordKey key, in RowView row, ColdRead? read)
    {
        if (MayPage(key, row))
            shard.Paging.ColdRecords.OnRead(key, row.MaxVersion, row.Length, read);
    }

    /// <summary>Starts any sealing, paging, checkpoint or load that a large row needs after a change.</summary>
    public void Maintain(in RecordKey key, LargeRow row)
    {
        if (row is { Journal: null, IsOrderedByName: false } && (row.Length < BytesMin || !MayChunk(key)))
            return;
        if (row.Journal?.Tail.Length >= Splitter.BytesMax && OwnerOf(key) is var sealing && !sealing.IsRunning<JournalSeal>())
            sealing.Start(new JournalSeal(sealing, row));
        if (!row.IsPaged && shard.Paging.MustPage(key, row))
            shard.Paging.Page(OwnerOf(key), row);
        if (IsCheckpointDue(key, row))
            Checkpoint(OwnerOf(key), row);
        // Unsorted is set while a collection's elements are being sorted by name in preparation for paging.
        if (row is { IsLoaded: false, Kind: not RowKind.String }
            && (row.IsPaged || row.Unsorted is not null || !shard.Paging.Memory.IsReleasingRows))
            Load(key); // this replica may become the key's coordinator at any time, and then needs the value
    }

    /// <summary>
    /// Handles an edit that would make the row or its manifest too long for a record: starts shortening the record, and
    /// returns the edit's outcome.
    /// </summary>
    public ApplyOutcome MakeRoom(in RecordKey key, LargeRow row)
    {
        if (!OwnerOf(key).IsRunning<JournalSeal>())
            Checkpoint(OwnerOf(key), row);
        return SpaceError ?? ApplyOutcome.Stalled;
    }

    /// <summary>Starts a checkpoint and returns it, or returns null if none can start now.</summary>
    public PendingIo? Checkpoint(ChunkOwner owner, LargeRow row)
    {
        if (!row.IsLoaded)
            Load(owner.Key);
        bool canRun = row.IsPaged
            ? row.Replay is { IsBroken: false } && !owner.IsOutOfSpace && !owner.IsDamaged && HasRoomFor(row.Paged)
            : row.IsLoaded && !(shard.Store.IsDiskFull && (owner.IsOutOfSpace || ShouldWaitForRoom(row)));
        if (!canRun || owner.IsCheckpointing || IsReserveTaken)
            return null;
        PendingIo checkpoint = row.IsPaged ? new TreeCheckpoint(owner, row) : new RowCheckpoint(owner, row);
        owner.Start(checkpoint);
        _lastCheckpoint = checkpoint;
        return checkpoint;
    }

    /// <summary>Called when the key's record has been replaced or deleted.</summary>
    public void OnReplaced(in RecordKey key, LargeValue? before, LargeValue? after = null)
    {
        before = MovedOwner is null ? before : null;
        if ((before?.Manifest?.Trees ?? after?.Manifest?.Trees) is not null)
            OwnerOf(key).Trees.OnReplaced(before?.Manifest?.Trees, after?.Manifest?.Trees);
        if (Find(key) is not { } owner)
            return;
        if (owner.IsDamaged)
            // The damaged row's trees are unknown, so only a scan of the partition can find and delete their nodes.
            shard.Paging.Scrub.Request(key.Partition);
        if ((before?.Manifest ?? after?.Manifest) is not null)
            owner.OnReplaced(before, after as LargeRow ?? (after as LargeEdit)?.Row);
        owner.NextSweepMicros = 0;
        owner.ClearDamage();
        if (AreFreedEagerly)
            _sweepMicros = 0;
    }

    /// <summary>
    /// Whether the chunks of a deleted value are freed without a grace period. A memory-only cache would otherwise
    /// evict other keys to keep them.
    /// </summary>
    public bool AreFreedEagerly => !shard.IsPersistent && shard.Store.Cache.Evicts;

    /// <summary>Called when a partition's rows have been flushed or dropped.</summary>
    public void OnEmptied(ushort partition)
    {
        shard.Paging.Scrub.Request(partition);
        foreach (ChunkOwner owner in Owners.Where(owner => owner.Key.Partition == partition))
            owner.NextSweepMicros = Math.Min(owner.NextSweepMicros, shard.Deadline(ChunkSweep.IntervalMs));
    }

    public void OnTick()
    {
        shard.Paging.OnTick();
        if (_lastCheckpoint is { IsOver: true })
            _lastCheckpoint = null; // it refers to its row
        if (_sweep is not null && (!_sweep.IsOver || shard.Now.MonotonicMicros < _sweepMicros))
            return;
        _sweepMicros = shard.Deadline(ChunkSweep.IntervalMs);
        Table.PruneRelations();
        if (_sweep is not null && Table.IsEmpty)
            return;
        _sweep = new ChunkSweep(shard, discovers: _sweep is null);
        _sweep.Resume(null);
    }

    public ChunkOwner OwnerOf(in RecordKey key) => Table.Of(key);

    /// <summary>
    /// Whether a chunked row should become one record again. A value that was renamed within its partition stays
    /// chunked while its next rename would split it again.
    /// </summary>
    public bool IsTooShortForChunks(in RecordKey key, LargeRow row) => row.Length < BytesMin / 2
        && !(Find(key) is { IsRecorded: true } or { IsPinned: true }
            && RecordSplit.IsWanted(shard, row.Kind, 2 * (int)row.Length));

    private bool IsCheckpointDue(in RecordKey key, LargeRow row) => row.IsPaged
        ? row.Paged is not null && TreeCheckpoint.IsDue(row, FreedBytesMin(row), DirtyBytesMax, shard.Paging.Options)
        : (row.Journal is not null || (row.Length >= BytesMin && MayChunk(key)))
            && (IsTooShortForChunks(key, row) || RowCheckpoint.IsDue(row, BytesMin, shard.Store.IsDiskFull));

    /// <summary>The garbage of a small paged row stays in proportion to the row, because there may be many.</summary>
    private long FreedBytesMin(LargeRow row) =>
        Math.Min(BytesMin, shard.Store.IsDiskFull ? ChunkBytes : Math.Max(ChunkBytes, row.Length / 2));

    /// <summary>
    /// Whether the checkpoint of an unpaged row on a full disk should wait. It may have to write the entire value,
    /// which is likely for a hash or set. It should leave room for removals if earlier garbage is about to be freed,
    /// and is otherwise tried as a last resort.
    /// </summary>
    private bool ShouldWaitForRoom(LargeRow row)
    {
        long roomBytes = shard.Store.CheckpointRoomBytes;
        return shard.Store.IsFreeingSpace
            ? row.Length > roomBytes - shard.RecordBytesMax
            : row.Kind is RowKind.Hash or RowKind.Set && row.Length > roomBytes && roomBytes > shard.RecordBytesMax;
    }

    /// <summary>The records of changed nodes are somewhat larger than the nodes.</summary>
    private bool HasRoomFor(PagedValue? paged) =>
        !shard.Store.IsDiskFull || paged?.DirtyBytes * 3 / 2 <= shard.Store.CheckpointRoomBytes;

    private ChunkOwner? Find(in RecordKey key) => Table.Find(key);

    /// <summary>
    /// Whether the key's row may be chunked. A change feed's outbox (its undelivered entries for a key) stays one
    /// record, because it is short-lived and transactions need all of it.
    /// </summary>
    public bool MayChunk(in RecordKey key) => key.Keyspace != KeyspaceSettings.OutboxId && MayChunk(key.Key);

    public bool MayChunk(ReadOnlySpan<byte> key) =>
        shard.View.Map?.Level >= ClusterLevel.Collections && shard.Store.LargeBytesMin < int.MaxValue
            && key.Length <= Math.Min(KeyBytesMax, shard.RecordBytesMax / IdSpaceDivisor);
}
