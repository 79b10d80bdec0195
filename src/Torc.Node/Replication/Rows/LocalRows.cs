// This node's replica of a shard's rows: the row model on top of the store's opaque records. Every write ends here,
// whether it comes from a local operation (MutationOperation), from another coordinator or a hint (ReplicaRequests), or
// from a repair. A write is checked against Promises, merged with the stored row, and appended to the log (ShardStore).
// Rows are merged instead of overwritten, so writes can arrive twice or in any order.
//
// A promise, as in Paxos, commits this replica to rejecting older writes of a key. The outbox collects the output of
// the shard's current turn (batch of inputs), and its barrier is the log offset that must be durable before that output
// is sent. A delta is a write, encoded as a partial row. The GC watermark is the timestamp up to which tombstones may
// have been collected.
//
// Invariants:
//
//   - Callers see every row merged with a delete at its partition's flush watermark (FlushWatermarks), so FLUSHDB
//     does not have to visit each key. A row that the watermark covers is never stored.
//   - A row, its hash in the Merkle tree (RowTrees), its index entries (RowObservers) and its entry in the
//     DeadlineQueue change in one step. No other code writes replicated rows.
//   - A key without a record is treated as deleted at the GC watermark (GcWatermarks) when a write arrives, so a
//     delayed old write cannot bring back a key whose tombstone was collected.
//
// A key's only replica needs no tombstones if it is stored in memory, because no older version can come back from
// anywhere. It forgets deleted keys immediately.

using System.Runtime.CompilerServices;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.Feeds.Relay;
using Torc.Node.Replication.LocalReads;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;
using Torc.Storage.Deadlines;

namespace Torc.Node.Replication.Rows;

internal sealed class LocalRows(
    ShardStore store, FlushWatermarks flushWatermarks, RowTrees trees, GcWatermarks gcWatermarks, SyncState syncState,
    Promises promises, ReplacedRequests replaced, AwaitedKeys awaited, ChunkedRows chunks,
    KeyLocks locks, ReplacedWrites replacedWrites)
{
    private bool _isReplicated; // the write being applied is already on other nodes
    private bool _isOnlyReplica; // the key being evicted has no other replica
    private long _evictedOffset; // the log offset after the last eviction that left no tombstone
    private readonly DamagedRecords _damaged = new();
    private readonly ByteWriter _joined = new(); // a row merged with its flush watermark
    private readonly ByteWriter _merged = new();

    public ChunkedRows Chunks => chunks;

    /// <summary>Null unless a client tracks keys.</summary>
    public IKeyListener? Listener { get; set; }

    /// <summary>Tracks newly stored tombstones for garbage collection.</summary>
    public required TombstoneLists TombstoneLists { private get; init; }

    public required RowObservers Observers { get; init; }

    public required ConflictDetector Conflicts { private get; init; }

    /// <summary>Tells the peers that answer reads by themselves when a row is about to change.</summary>
    public required IssuedGrants Grants { private get; init; }

    /// <summary>Tracks the rows of undelivered change feed entries, which are unrelated to the turn's outbox.</summary>
    public required OutboxTracker Outboxes { get; init; }

    /// <summary>Removes the queued deadlines of keys that are flushed or dropped.</summary>
    public required DeadlinePurge DeadlinePurge { private get; init; }

    /// <summary>Is notified of writes, for the keys that clients WATCH.</summary>
    public required WatchedWrites Watched { get; init; }

    /// <summary>The ID of the local client whose write is being stored, or 0.</summary>
    public long WriterClientId { get; set; }

    /// <summary>Rows with a lower timestamp do not count as new keys for <see cref="ExpiryBackpressure"/>.</summary>
    public ulong RecentStampMin { get; set; }

    /// <summary>Deletes leave no tombstone, because there is no other replica and no log on disk.</summary>
    public bool SkipsTombstones { get; set; }

    /// <summary>
    /// Whether all nodes run a release that can read <see cref="RecordFlags.HasFieldDeadlines"/> in the log.
    /// </summary>
    public bool MayFlagFieldExpiries { get; set; }

    /// <summary>Releases the buffers of large rows. No view of a row may be in use.</summary>
    public void TrimBuffers(int retainedBytesMax)
    {
        _joined.ClearAndTrim(retainedBytesMax);
        _merged.ClearAndTrim(retainedBytesMax);
    }

    /// <summary>Whether any replicated row of the partition is stored here.</summary>
    public bool HasRowsIn(ushort partition)
    {
        for (int index = 0; index < RowTrees.KeyspaceCount; index++)
        {
            if (store.Counts(RowTrees.KeyspaceAt(index), partition).Records > 0)
                return true;
        }
        return false;
    }

    /// <summary>
    /// Drops all replicated rows of a partition, with one log record for each database. Returns false if the log
    /// accepts no writes now.
    /// </summary>
    public bool TryDrop(ushort partition)
    {
        for (int index = 0; index < RowTrees.KeyspaceCount; index++)
        {
            byte keyspace = RowTrees.KeyspaceAt(index);
            if (store.DropPartition(keyspace, partition) != PutOutcome.Done)
                return false;
            trees.OnDropped(keyspace, partition);
            Observers.OnEmptied(keyspace, partition);
            DeadlinePurge.OnEmptied(keyspace, partition);
        }
        chunks.OnEmptied(partition);
        return true;
    }

    /// <summary>
    /// Reads the local row. NotFound also yields a row: the absent row, or the flush watermark's tombstone. The view
    /// points into the store, and is valid until the next call on the store.
    /// </summary>
    public FindOutcome Read(scoped in RecordKey key, ColdRead? finished, Outbox outbox, out RowView row, out ColdRead? cold) =>
        Read(key, finished, outbox, out row, out _, out cold);

    /// <summary>
    /// Reads the local row and also returns its record, which saves a second lookup when the row is written in the same
    /// turn.
    /// </summary>
    /// <param name="key">The row's key.</param>
    /// <param name="finished">The disk read that the caller waited for, if any.</param>
    /// <param name="outbox">The outbox, whose barrier is raised to cover the record.</param>
    /// <param name="row">The row.</param>
    /// <param name="record">The record that holds the row.</param>
    /// <param name="cold">The disk read to wait for, if the outcome is Cold.</param>
    /// <param name="forRangeUpdate">
    /// Some bytes of the value will change, so a long string is worth splitting into blocks.
    /// </param>
    public FindOutcome Read(
        scoped in RecordKey key, ColdRead? finished, Outbox outbox, out RowView row, out RecordView record,
        out ColdRead? cold, bool forRangeUpdate = false)
    {
        FindOutcome outcome = store.Find(key, finished, out record, out cold);
        if (outcome != FindOutcome.Found || !_damaged.IsEmpty || !TryDecodeSmall(record, out row))
            return ReadSlowPath(key, outcome, finished, outbox, out row, ref record, ref cold, forRangeUpdate);
        outbox.RequireDurable(record.EndOffset);
        ApplyFlushWatermark(key, ref row, outbox);
        return FindOutcome.Found;
    }

    /// <summary>
    /// Reads a row between turns, without waiting for the disk or changing how the row is stored. The row may not be
    /// durable yet. Returns false if it needs an ordinary read.
    /// </summary>
    public bool TryPeek(scoped in RecordKey key, out RowView row)
    {
        row = RowView.Absent;
        FindOutcome outcome = store.Find(key, null, out RecordView record, out _);
        bool isPlain = outcome == FindOutcome.NotFound || (outcome == FindOutcome.Found && _damaged.IsEmpty
            && (record.Large is null ? TryDecodeSmall(record, out row) : TryDecode(record, out row) && !row.IsChunked));
        Version flushed = flushWatermarks.Of(key.Keyspace, key.Partition).Version;
        if (!isPlain || flushed.IsNone || row.BaseVersion > flushed)
            return isPlain;
        row = RowView.Tombstone(flushed);
        return outcome == FindOutcome.NotFound;
    }

    /// <summary>
    /// Decodes a row unless it is, or should become, a large row: an in-memory structure that can be edited without
    /// being copied.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryDecodeSmall(scoped in RecordView record, out RowView row)
    {
        ReadOnlySpan<byte> bytes = record.Row;
        if (!record.IsLarge && bytes.Length < store.LargeBytesMin && !ChunkManifest.IsManifest(bytes))
            return RowView.TryDecodeStored(Version.FromNumber(record.Version), bytes, out row);
        row = default;
        return false;
    }

    /// <summary>Completes a read whose record is missing, on disk, large or damaged.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private FindOutcome ReadSlowPath(
        scoped in RecordKey key, FindOutcome outcome, ColdRead? finished, Outbox outbox, out RowView row,
        scoped ref RecordView record, scoped ref ColdRead? cold, bool forRangeUpdate)
    {
        if (outcome == FindOutcome.Found)
        {
            outbox.RequireDurable(record.EndOffset);
            bool isRow = TryDecode(record, out row);
            bool shouldEnlarge = row.Large is null
                ? record.Row.Length >= store.LargeBytesMin && row.Kind != RowKind.Json
                && (forRangeUpdate || row.Kind != RowKind.String)
                : record.Large is null;
            shouldEnlarge &= isRow && IsDataKeyspace(key.Keyspace);
            if (shouldEnlarge && store.TryConvertToLarge(key, record))
            {
                store.Find(key, finished, out record, out cold);
                isRow = TryDecode(record, out row);
                if (row.Large is LargeRow { Manifest: null } enlarged)
                    chunks.Maintain(key, enlarged);
            }
            else if (shouldEnlarge && (finished is not null || row.Length > store.LargeRows.RowBytesMax))
            {
                chunks.OnReadAsOneRecord(key, row, finished);
            }
            if (row.IsChunked && record.Large is LargeCollection used)
                chunks.NoteUse(key, used);
            if (!isRow || IsDamaged(key, ref row))
                outcome = FindOutcome.Damaged;
            else if (!_damaged.IsEmpty)
                OnRead(key, record);
        }
        else
        {
            row = RowView.Absent;
            outbox.RequireDurable(_evictedOffset);
        }
        if (outcome == FindOutcome.Damaged)
            outcome = OnDamaged(key);
        if (outcome is FindOutcome.Found or FindOutcome.NotFound)
            ApplyFlushWatermark(key, ref row, outbox);
        return outcome;
    }

    /// <summary>
    /// Turns a record into a large row, so that it can be split into pages that load separately. It does so even if the
    /// record is on disk or memory is short. Returns the disk read to wait for, if any.
    /// </summary>
    public ColdRead? ConvertToLargeRow(scoped in RecordKey key, ColdRead? finished)
    {
        if (store.Find(key, finished, out RecordView record, out ColdRead? cold) != FindOutcome.Found)
            return cold;
        if (!record.IsLarge && TryDecode(record, out RowView row) && chunks.MayPage(key, row))
            store.TryConvertToLarge(key, record, isForPaging: true);
        if (chunks.OwnerOf(key).Row is { } large)
            chunks.Maintain(key, large);
        return null;
    }

    /// <summary>A row with unreadable chunks is treated like an unreadable record.</summary>
    private bool IsDamaged(scoped in RecordKey key, ref RowView row)
    {
        if (row.IsLoaded || !chunks.IsDamaged(key))
            return false;
        row = RowView.Absent;
        return true;
    }

    public static bool TryDecode(scoped in RecordView record, out RowView row)
    {
        if (record.Large is not LargeCollection large)
            return RowView.TryDecodeStored(Version.FromNumber(record.Version), record.Row, out row);
        large.Row.View(Version.FromNumber(record.Version), out row);
        return true;
    }

    private void ApplyFlushWatermark(scoped in RecordKey key, ref RowView row, Outbox outbox)
    {
        FlushWatermark watermark = flushWatermarks.Of(key.Keyspace, key.Partition);
        if (!watermark.Version.IsNone)
            MergeFlushKeepingRequestIds(key, watermark, ref row, outbox);
    }

    /// <summary>
    /// Merges a row with its flush watermark. If that erases the row's list of applied request IDs, the list is kept in
    /// memory, so that retries are still detected.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void MergeFlushKeepingRequestIds(scoped in RecordKey key, FlushWatermark watermark, ref RowView row, Outbox outbox)
    {
        ReadOnlySpan<byte> changes = row.RequestIds;
        Join(watermark, ref row, outbox);
        if (!changes.IsEmpty && !row.HasRequestIds)
            replaced.Add(key, changes);
    }

    /// <summary>
    /// Applies a delta that other replicas already have. It may use the store's reserve, because refusing it would
    /// leave the replicas different.
    /// </summary>
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished, Outbox outbox)
    {
        _isReplicated = true;
        ApplyResult applied = Apply(key, delta, finished, outbox);
        _isReplicated = false;
        return applied;
    }

    /// <summary>Applies a delta that other replicas already have to a row that was just read.</summary>
    public ApplyResult ApplyReplicated(
        in RecordKey key, in RowView delta, in RowView current, in RecordLocation place, Outbox outbox)
    {
        _isReplicated = true;
        ApplyResult applied = Apply(key, delta, current, place, outbox);
        _isReplicated = false;
        return applied;
    }

    /// <summary>
    /// Merges a delta into the local row, and appends the result if it differs. A corrupt row counts as absent.
    /// </summary>
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished, Outbox outbox)
    {
        FindOutcome found = Read(key, finished, outbox, out RowView current, out RecordView record, out ColdRead? cold);
        if (found == FindOutcome.Cold)
            return new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold);
        if (found == FindOutcome.Damaged)
            return MergeWithFlushWatermark(key, delta, record.Location, outbox) with { WasDamaged = true };
        return Apply(key, delta, current, record.Location, outbox);
    }

    /// <summary>
    /// Merges a delta into a row that the caller has just read. <paramref name="current"/> and <paramref name="place"/>
    /// must come from a read of this key in this turn, with no other call on this object since. After a corrupt read,
    /// pass the absent row and the returned place.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public ApplyResult Apply(
        in RecordKey key, in RowView delta, in RowView current, in RecordLocation place, Outbox outbox) =>
        SimplyReplaces(key, delta, current)
            ? new ApplyResult(Store(key, place, current, delta, outbox), true, delta.MaxVersion, false, null)
            : CheckAndMerge(key, delta, current, place, outbox);

    /// <summary>
    /// The usual case, in which a merge would yield the delta: a newer write replaces an entire row, and neither a
    /// promise nor a watermark stands in its way.
    /// </summary>
    private bool SimplyReplaces(in RecordKey key, in RowView delta, in RowView current) =>
        !current.IsAbsent && delta.IsSingleVersion && delta.MaxVersion > current.MaxVersion && IsDataKeyspace(key.Keyspace)
        && promises.IsEmpty && delta.MaxVersion.Stamp > gcWatermarks.InEffect(key.Partition);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private ApplyResult CheckAndMerge(
        in RecordKey key, in RowView delta, in RowView current, in RecordLocation place, Outbox outbox)
    {
        if (IsPromised(key, delta, current, outbox, out ApplyResult refused))
            return refused;
        ulong gcWatermark = gcWatermarks.InEffect(key.Partition);
        if (gcWatermark != 0 && delta.BaseVersion.Stamp <= gcWatermark && IsBelowGcWatermark(key, delta, current, gcWatermark))
        {
            outbox.RequireDurable(gcWatermarks.EndOffset);
            RowView collected = RowView.Tombstone(GcWatermarks.VersionOf(gcWatermark));
            ApplyFlushWatermark(key.Keyspace, key.Partition, ref collected, outbox);
            return Merge(key, delta, collected, RowView.Absent, place, outbox);
        }
        return current.IsAbsent
            ? MergeWithFlushWatermark(key, delta, place, outbox)
            : Merge(key, delta, current, current, place, outbox);
    }

    /// <summary>
    /// Whether the delta would add something older than this replica has promised to accept (<see cref="Promises"/>).
    /// </summary>
    private bool IsPromised(in RecordKey key, in RowView delta, in RowView current, Outbox outbox, out ApplyResult refused)
    {
        // Each coordinator's total in a CRDT counter merges in any order, so promises do not apply to totals.
        bool isFree = promises.IsEmpty || delta.HasCounterTotals
            || (delta.MaxVersion <= (delta.IsDeleted ? LastingVersionOf(current) : current.MaxVersion)
            && !(IsEviction(delta, current) && promises.ProtectsValueOf(key)));
        Version promised = isFree ? Version.None : promises.Of(key);
        refused = new ApplyResult(ApplyOutcome.RejectedByPromise, false, promised, false, null);
        // Nor do they apply to a write that another data center has already acknowledged by itself.
        if (promised <= delta.MaxVersion || Conflicts.IsRemote(key.Keyspace, delta))
            return false;
        outbox.RequireDurable(promises.EndOffset);
        return true;
    }

    /// <summary>
    /// Returns the version below which the row rejects writes by itself, so that it needs no promise. In an
    /// active-active database, a newer TTL does not keep an older delete from replacing the row.
    /// </summary>
    private static Version LastingVersionOf(in RowView row) =>
        row.HasOnlyNewerExpiry && Lineage.IsIn(row) ? row.BaseVersion : row.MaxVersion;

    private static bool IsEviction(in RowView delta, in RowView current) =>
        delta.MaxVersion == current.MaxVersion && IsTombstone(delta) && !IsTombstone(current);

    /// <summary>
    /// Merges into an absent or corrupt row. Unlike a row that was read, it is not yet merged with the flush watermark.
    /// </summary>
    private ApplyResult MergeWithFlushWatermark(in RecordKey key, in RowView delta, in RecordLocation place, Outbox outbox)
    {
        RowView watermark = RowView.Absent;
        ApplyFlushWatermark(key.Keyspace, key.Partition, ref watermark, outbox);
        return Merge(key, delta, watermark, watermark, place, outbox);
    }

    /// <summary>
    /// Merges a row that a repair has fetched from a peer. The peer may have missed deletes at or below
    /// <paramref name="untrustedBelow"/>, so such an old row is accepted only if this replica has the key; 0 accepts
    /// rows of any age. A tombstone that would only be collected again is ignored, unless
    /// <paramref name="copiesOldTombstones"/> is set.
    /// </summary>
    public ApplyResult Restore(
        in RecordKey key, in RowView fetched, ulong untrustedBelow, ColdRead? finished, Outbox outbox,
        bool copiesOldTombstones = false)
    {
        FindOutcome found = Read(key, finished, outbox, out RowView current, out RecordView record, out ColdRead? cold);
        if (found == FindOutcome.Cold)
            return new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold);
        bool isDamaged = found == FindOutcome.Damaged;
        if (!IsDataKeyspace(key.Keyspace) || !(isDamaged || HasNoRecord(key, current)))
            return isDamaged
                ? MergeWithFlushWatermark(key, fetched, record.Location, outbox) with { WasDamaged = true }
                : Apply(key, fetched, current, record.Location, outbox);
        if (IsPromised(key, fetched, current, outbox, out ApplyResult refused))
            return refused;
        ulong watermark = gcWatermarks.InEffect(key.Partition);
        bool isCollected = fetched.MaxVersion.Stamp <= watermark && IsTombstone(fetched) && !copiesOldTombstones;
        if (fetched.MaxVersion.Stamp <= untrustedBelow || isCollected)
            return new ApplyResult(ApplyOutcome.Applied, false, current.MaxVersion, false, null);
        if (untrustedBelow != 0 && !isDamaged)
            return Apply(key, fetched, current, record.Location, outbox);
        return MergeWithFlushWatermark(key, fetched, record.Location, outbox);
    }

    /// <summary>
    /// Drops the key's data at or below a timestamp, because the other replicas have deleted it and collected the
    /// tombstone. Newer parts of the row stay. Returns false if the caller must try again later.
    /// </summary>
    public bool TryPrune(in RecordKey key, ulong below, ColdRead? finished, Outbox outbox, out bool changed)
    {
        changed = false;
        FindOutcome found = Read(key, finished, outbox, out RowView row, out RecordView record, out _);
        if (found is not (FindOutcome.Found or FindOutcome.NotFound))
            return false;
        if (found == FindOutcome.NotFound || row.BaseVersion.Stamp > below)
            return true;
        changed = true;
        RowView deleted = RowView.Tombstone(GcWatermarks.VersionOf(below));
        return row.MaxVersion.Stamp <= below || !KeepsValue(row, deleted)
            ? TryForget(key, row.MaxVersion, row.Digest, finished, outbox)
            : Apply(key, deleted, row, record.Location, outbox).Outcome == ApplyOutcome.Applied;
    }

    private bool KeepsValue(in RowView row, in RowView delete)
    {
        _merged.Clear();
        MergeOutcome outcome = RowMerge.Merge(row, delete, _merged, out Version max);
        return outcome == MergeOutcome.Combined
            ? RowView.TryDecode(max, _merged.Written, out RowView merged) && merged.HasValue
            : outcome == MergeOutcome.KeptLeft;
    }

    /// <summary>
    /// Removes a record that the GC watermark has made unnecessary, and its hash in the tree, unless the row has
    /// changed. Returns false if the caller must try again later.
    /// </summary>
    public bool TryForget(in RecordKey key, Version version, ulong digest, ColdRead? finished, Outbox outbox)
    {
        FindOutcome found = Read(key, finished, outbox, out RowView row, out _, out _);
        if (found == FindOutcome.NotFound || (found == FindOutcome.Found && (row.MaxVersion != version || row.Digest != digest)))
            return true;
        if (found != FindOutcome.Found)
            return false;
        trees.ReadHash(key, row, out RowHashInput before);
        replaced.AddUnexpired(key, row.RequestIds);
        long deadlineMs = Expirations.EarliestMs(row);
        if (store.Forget(key) != PutOutcome.Done)
            return false;
        store.Deadlines.Change(key, deadlineMs, DeadlineQueue.None);
        outbox.RequireDurable(store.AppendedOffset);
        trees.OnRowRemoved(key, before);
        chunks.OnReplaced(key, row.Large);
        Observers.OnRemoved(key);
        return true;
    }

    /// <summary>
    /// Finds a row without converting it to a large row or starting a disk read. A deleted row counts as not found.
    /// </summary>
    public FindOutcome FindValue(
        scoped in RecordKey key, ColdRead? finished, Outbox outbox, out RowView row, out RecordLocation place)
    {
        row = default;
        FindOutcome found = store.Find(key, finished, out RecordView record, out _);
        place = record.Location;
        if (found != FindOutcome.Found)
            return found;
        if (!TryDecode(record, out row) || IsDamaged(key, ref row))
            return FindOutcome.Damaged;
        ApplyFlushWatermark(key, ref row, outbox);
        return row.Kind == RowKind.None ? FindOutcome.NotFound : FindOutcome.Found;
    }

    /// <summary>
    /// Replaces the row from <see cref="FindValue"/> with a tombstone of the same version, so that any newer write
    /// survives the eviction. A single-node cluster stores no tombstone. Returns false if the key cannot be evicted
    /// now.
    /// </summary>
    public bool TryEvict(
        in RecordKey key, in RowView row, in RecordLocation place, in RowView delete, bool isAlone, Outbox outbox)
    {
        _isOnlyReplica = isAlone;
        bool isDone = !promises.ProtectsValueOf(key) && Store(key, place, row, delete, outbox) == ApplyOutcome.Applied;
        _isOnlyReplica = false;
        if (isDone && isAlone)
            _evictedOffset = store.AppendedOffset;
        return isDone;
    }

    /// <summary>
    /// Stores a row merged with its flush watermark. Returns false if the caller must try again later.
    /// </summary>
    public bool TryApplyFlushWatermark(in RecordKey key, ColdRead? finished, Outbox outbox)
    {
        FindOutcome found = Read(key, finished, outbox, out RowView row, out RecordView record, out _);
        return found switch
        {
            FindOutcome.Found => row.Large is not null || row.Encoded.SequenceEqual(record.Row)
                || Store(key, record.Location, row, row, outbox) == ApplyOutcome.Applied,
            FindOutcome.Cold => false,
            _ => true,
        };
    }

    /// <summary>Whether the row is a delete that covers all of its data.</summary>
    public static bool IsTombstone(in RowView row) => row.Kind == RowKind.None && !row.BaseVersion.IsNone;

    /// <summary>
    /// Whether the row may be a tombstone left by expiry or eviction, which keep the version of the removed value. A
    /// tombstone with request IDs comes from a client's command instead.
    /// </summary>
    public static bool MayBeExpiredOrEvicted(in RowView row) => IsTombstone(row) && !row.HasRequestIds;

    private static bool IsDataKeyspace(byte keyspace) => keyspace < KeyspaceSettings.DataKeyspacesMax;

    /// <summary>
    /// Whether the row is what a key without a record reads as: absent, or the flush watermark's tombstone.
    /// </summary>
    private bool HasNoRecord(in RecordKey key, in RowView current) =>
        current.IsAbsent || IsFlushTombstone(key.Keyspace, key.Partition, current);

    public bool IsFlushTombstone(byte keyspace, ushort partition, in RowView row) =>
        IsTombstone(row) && row.MaxVersion == flushWatermarks.Of(keyspace, partition).Version;

    /// <summary>
    /// Whether the delta must be treated as deleted up to the GC watermark, because the key's tombstone may have been
    /// collected. A replica that is catching up may simply not have received the key yet, so it does this only if the
    /// entire delta is that old.
    /// </summary>
    private bool IsBelowGcWatermark(in RecordKey key, in RowView delta, in RowView current, ulong watermark) =>
        IsDataKeyspace(key.Keyspace) && HasNoRecord(key, current)
        && (delta.MaxVersion.Stamp <= watermark || syncState.IsInSync(key.Partition)
            || syncState.LocallyInSyncFlags[key.Partition]);

    /// <summary>Merges the delta and stores the result.</summary>
    /// <param name="key">The row's key.</param>
    /// <param name="delta">The change to merge.</param>
    /// <param name="current">The current row.</param>
    /// <param name="counted">
    /// The row whose hash is in the Merkle tree. It is absent if the current row only stands in for a collected
    /// tombstone.
    /// </param>
    /// <param name="place">The position of the current record in the store.</param>
    /// <param name="outbox">The outbox, whose barrier is raised to cover the new record.</param>
    private ApplyResult Merge(
        in RecordKey key, in RowView delta, in RowView current, in RowView counted, in RecordLocation place,
        Outbox outbox)
    {
        _merged.Clear();
        Version newest = FlushWatermarks.IsWatermarkKey(key.Keyspace, key.Key)
            ? NewestIn(FlushWatermarks.KeyspaceOf(key.Key), key.Partition)
            : Version.None;
        MergeOutcome merge = RowMerge.Merge(current, delta, _merged, out Version max);
        if (merge == MergeOutcome.KeptLeft)
        {
            NotifyWatchers(key, delta.MaxVersion); // WATCH must see the write even if a newer flush hides it
            return new ApplyResult(
                ApplyOutcome.Applied, RowMerge.ContainsWrite(current, delta), Version.Max(newest, current.MaxVersion),
                false, null);
        }

        if (merge == MergeOutcome.TookRight)
            return StoreMerged(key, place, counted, delta, isReflected: true, newest, outbox);
        if (!RowView.TryDecode(max, _merged.Written, out RowView merged))
            throw new InvariantException("a merge of two rows does not decode");
        // Never store the implied delete alone. It would spread to replicas on which the key is alive, because they got
        // its old value from a node that was left out of the watermark.
        if (counted.IsAbsent && !current.IsAbsent && !merged.HasValue)
            return new ApplyResult(ApplyOutcome.Applied, false, current.MaxVersion, false, null);
        return StoreMerged(key, place, counted, merged, RowMerge.ContainsWrite(merged, delta), newest, outbox);
    }

    private ApplyResult StoreMerged(
        in RecordKey key, in RecordLocation place, in RowView counted, in RowView merged, bool isReflected,
        Version newest, Outbox outbox)
    {
        ApplyOutcome outcome = Store(key, place, counted, merged, outbox);
        if (outcome == ApplyOutcome.Applied && FlushWatermarks.IsWatermarkKey(key.Keyspace, key.Key))
        {
            RaiseFlushWatermark(FlushWatermarks.KeyspaceOf(key.Key), key.Partition, merged.BaseVersion);
            Listener?.OnFlushed(outbox);
        }
        return new ApplyResult(outcome, isReflected, Version.Max(newest, merged.MaxVersion), false, null);
    }

    /// <summary>
    /// The version that a flush must exceed: that of every stored row, and of every promised write that builds on a row
    /// read before the flush.
    /// </summary>
    private Version NewestIn(byte keyspace, ushort partition) =>
        !IsDataKeyspace(keyspace) ? Version.None : Version.Max(
            Version.FromNumber(store.Counts(keyspace, partition).VersionMax),
            Version.Max(promises.Newest, locks.Newest));

    /// <summary>Merges a row with its flush watermark. The result may point into a buffer of this object.</summary>
    public void ApplyFlushWatermark(byte keyspace, ushort partition, ref RowView row, Outbox outbox)
    {
        FlushWatermark watermark = flushWatermarks.Of(keyspace, partition);
        if (!watermark.Version.IsNone)
            Join(watermark, ref row, outbox);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Join(FlushWatermark watermark, ref RowView row, Outbox outbox)
    {
        outbox.RequireDurable(watermark.EndOffset);
        RowView tombstone = RowView.Tombstone(watermark.Version);
        _joined.Clear();
        MergeOutcome outcome = RowMerge.Merge(row, tombstone, _joined, out Version max);
        if (outcome == MergeOutcome.TookRight)
            row = tombstone;
        else if (outcome == MergeOutcome.Combined && !RowView.TryDecode(max, _joined.Written, out row))
            throw new InvariantException("a row merged with its flush watermark does not decode");
    }

    /// <summary>
    /// Called when the partition has caught up with its peers, and found no new corruption while doing so.
    /// </summary>
    public void OnCaughtUp(ushort partition)
    {
        _damaged.OnCaughtUp(partition);
        Observers.OnCaughtUp(partition);
        Watched.OnInterrupted();
    }

    /// <summary>Decodes a record for a scan. If this returns false, call <see cref="OnUnreadable"/>.</summary>
    public bool TryDecodeScanned(byte keyspace, ushort partition, in RecordView record, out RowView row)
    {
        if (!TryDecode(record, out row)
            || (!row.IsLoaded && IsDamaged(new RecordKey(keyspace, partition, record.Hash, record.Key), ref row)))
            return false;
        if (!_damaged.IsEmpty)
            OnRead(new RecordKey(keyspace, partition, record.Hash, record.Key), record);
        return true;
    }

    public bool KnowsOfDamage => !_damaged.IsEmpty;

    /// <summary>
    /// Reports an unreadable record at a log offset. Returns true if it is a new discovery, in which case the replica
    /// must catch up before it counts again.
    /// </summary>
    public bool OnUnreadable(long offset) => _damaged.Add(offset);

    /// <summary>
    /// Discards the partition's Merkle tree if this record was unreadable before, because the tree may lack its hash.
    /// </summary>
    private void OnRead(in RecordKey key, in RecordView record)
    {
        if (!_damaged.OnRead(key, record.Offset))
            return;
        trees.OnReadable(key.Keyspace, key.Partition);
        Observers.OnReadable(key.Keyspace, key.Partition);
    }

    private FindOutcome OnDamaged(in RecordKey key)
    {
        if (_damaged.IsLost(key))
            return FindOutcome.NotFound;
        _damaged.Add(key);
        trees.OnDamaged(key.Keyspace, key.Partition);
        return FindOutcome.Damaged;
    }

    /// <summary>
    /// Applies a flush watermark that was just stored, or that a scan has found. It may have been unreadable when the
    /// shard was opened.
    /// </summary>
    public void RaiseFlushWatermark(byte keyspace, ushort partition, Version version)
    {
        Version before = flushWatermarks.Of(keyspace, partition).Version;
        flushWatermarks.Raise(keyspace, partition, version, store.AppendedOffset);
        if (flushWatermarks.Of(keyspace, partition).Version == before)
            return;
        Grants.OnFlushed(keyspace, partition);
        trees.OnFlushWatermarkRaised(keyspace, partition);
        Observers.OnEmptied(keyspace, partition);
        DeadlinePurge.OnEmptied(keyspace, partition);
        chunks.OnEmptied(partition);
    }

    private ApplyOutcome Store(in RecordKey key, in RecordLocation place, in RowView current, in RowView row, Outbox outbox)
    {
        if (locks.Blocks(key))
            return ApplyOutcome.Stalled;
        if (Grants.Count > 0)
            Grants.Revoke(key.Partition, Promises.DbKeyHashOf(key));
        trees.ReadHash(key, current, out RowHashInput before);
        trees.ReadHash(key, row, out RowHashInput after);
        bool isData = IsDataKeyspace(key.Keyspace), isTombstone = IsTombstone(row);
        bool forgets = _isOnlyReplica || (SkipsTombstones && isData && isTombstone && row.MaxVersion == row.BaseVersion);
        bool isObserved = Observers.Observes(key.Keyspace);
        bool hasSameContent = isObserved && HaveSameContent(current, row);
        LostWrites lost = Conflicts.IsActiveActive(key.Keyspace)
            ? Conflicts.FindLostWrites(key, current, row)
            : default;
        if (lost.Count > 0) // another data center's write drops the request IDs, as a plain write does
            replaced.Add(key, current.RequestIds);
        if (forgets || current.HasRequestIds)
            RememberRequests(key, current, row, forgets);
        else if (isData && current.Kind is RowKind.String or RowKind.None && !current.IsAbsent
            && row.BaseVersion != current.BaseVersion)
            RememberWrite(key, current.BaseVersion);
        ulong changeId = Listener is null ? 0 : ChangeIdOf(key, current, row);
        long oldDeadlineMs = Expirations.EarliestMs(current);
        long newDeadlineMs = forgets ? DeadlineQueue.None : Expirations.EarliestMs(row);
        ApplyOutcome outcome = forgets ? ApplyOutcomes.Of(store.Forget(key))
            : row.Large is null ? Put(key, place, row, PurposeOf(current, row))
            : StoreLarge(key, place, current, row);
        outbox.RequireDurable(store.AppendedOffset);
        if (outcome == ApplyOutcome.Applied)
        {
            trees.OnRowStored(key, before, after);
            Conflicts.Report(key, lost);
            if (isObserved)
                Observers.OnStored(key, row, hasSameContent);
            if (key.Keyspace == KeyspaceSettings.OutboxId)
                Outboxes.OnRow(key, row);
            if (key.Keyspace != KeyspaceSettings.HintsId) // a hint stays until it is delivered, whatever its TTL
                store.Deadlines.Change(key, oldDeadlineMs, newDeadlineMs, row.MaxVersion.Stamp < RecentStampMin);
            // Release the old row's chunks, unless this write edited that same row in place.
            if (row.Large is not LargeEdit edit || edit.Row != current.Large)
                chunks.OnReplaced(key, current.Large, row.Large);
            promises.OnWritten(key, LastingVersionOf(row));
            awaited.OnStored(key, row.Kind);
            NotifyWatchers(key, row.MaxVersion);
            _damaged.OnStored(key);
            if (isData && !isTombstone)
                store.Cache.CountUse(key.Hash);
            else if (isData && !forgets)
                TombstoneLists.OnStored(key, row);
            if (Listener is { } listener && key.Keyspace < KeyspaceSettings.UserKeyspacesMax)
                listener.OnStored(key.Key, changeId, WriterClientId, outbox);
        }
        return outcome;
    }

    /// <summary>
    /// A row that merges several writes does not say which of them has just arrived, so the previous row counts too.
    /// </summary>
    private static ulong ChangeIdOf(in RecordKey key, in RowView current, in RowView row) => StableHash.Combine(
        Promises.DbKeyHashOf(key), row.IsSingleVersion ? row.Digest : StableHash.Combine(current.Digest, row.Digest));

    /// <summary>Whether this replica may lack committed writes of a key.</summary>
    public bool IsCatchingUp(in RecordKey key) => !syncState.IsInSync(key.Partition)
        && !(Conflicts.IsActiveActive(key.Keyspace) && syncState.LocallyInSyncFlags[key.Partition]);

    private void RememberWrite(in RecordKey key, Version replacedVersion)
    {
        if (syncState.IsInSync(key.Partition))
            replacedWrites.Add(key, replacedVersion);
        else
            replacedWrites.Forget(key.Partition, replacedVersion.Stamp);
    }

    /// <summary>Keeps the request IDs that the key's row is about to lose.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void RememberRequests(in RecordKey key, in RowView current, in RowView row, bool forgets)
    {
        if (current.HasRequestIds)
            replaced.OnOverwritten(key, current.RequestIds, row, IsCatchingUp(key));
        if (forgets)
            replaced.Add(key, row.RequestIds);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static bool HaveSameContent(in RowView left, in RowView right) =>
        left.ContentVersion == right.ContentVersion;

    private void NotifyWatchers(in RecordKey key, Version written)
    {
        if (Watched.Count > 0 && written != flushWatermarks.Of(key.Keyspace, key.Partition).Version)
            Watched.OnWritten(key, written);
    }

    private WritePurpose PurposeOf(in RowView current, in RowView row) => !_isReplicated ? WritePurpose.Ordinary
        : store.IsDiskFull ? Removals.PurposeOf(current, row) : WritePurpose.Replicated;

    private ApplyOutcome Put(in RecordKey key, in RecordLocation place, in RowView row, WritePurpose purpose)
    {
        RecordFlags flags = row.IsPlainString ? RecordFlags.None : FlagsOf(row);
        ReadOnlySpan<byte> encoded = row.Encoded;
        PutOutcome outcome = store.Put(key, place, flags, row.MaxVersion.ToNumber(), encoded, purpose);
        if (encoded.Length >= store.LargeBytesMin && outcome == PutOutcome.Done && IsDataKeyspace(key.Keyspace))
            chunks.OnWrittenAsOneRecord(key, row);
        return ApplyOutcomes.Of(outcome);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private ApplyOutcome StoreLarge(in RecordKey key, in RecordLocation place, in RowView current, in RowView row)
    {
        if (row.Large is not LargeEdit edit || !IsEditOf(key, place, edit))
            return row.Large!.Manifest is { } manifest
                && chunks.EnsureChunks(key, manifest, current) is var failure and not ApplyOutcome.Applied
                ? failure
                : Put(key, place, row, PurposeOf(current, row));
        if (!chunks.MayGrow(key.Key, edit))
            return ApplyOutcome.TooLarge;
        if (!_isReplicated && chunks.MustWaitForMemory(edit))
            return ApplyOutcome.Stalled;
        if (chunks.CheckRoomForPages(key, edit.Row) is not ApplyOutcome.Applied and var shortage)
            return shortage;
        WritePurpose purpose = PurposeOf(current, row);
        PutOutcome put = store.Edit(place, FlagsOf(row), row.MaxVersion.ToNumber(), edit.Difference, purpose);
        chunks.OnEdited(key, edit, put == PutOutcome.Done);
        return put == PutOutcome.TooLarge ? chunks.MakeRoom(key, edit.Row) : ApplyOutcomes.Of(put);
    }

    /// <summary>Whether the edit applies to the stored row, and the result is still a large row.</summary>
    private bool IsEditOf(in RecordKey key, in RecordLocation place, LargeEdit edit) =>
        (edit.Length >= store.LargeBytesMin / 2 || edit.Manifest is not null)
        && store.LargeAt(key, place) is LargeCollection large && large.Row == edit.Row;

    [MethodImpl(MethodImplOptions.NoInlining)]
    private RecordFlags FlagsOf(in RowView row)
    {
        RecordFlags flags = RecordFlags.None;
        if (row.Kind == RowKind.None || row.LacksValue)
            flags |= RecordFlags.Tombstone;
        if (row.HasExpiry)
            flags |= RecordFlags.HasDeadline;
        if (row.HasFieldExpiries)
            flags |= RecordFlags.HasDeadline | (MayFlagFieldExpiries ? RecordFlags.HasFieldDeadlines : RecordFlags.None);
        return flags;
    }
}
