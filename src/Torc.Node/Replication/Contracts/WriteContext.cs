using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Counters;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// What a write handler receives. The handler writes its reply, and makes at most one change, which this type encodes
/// as a delta. A handler that changes nothing only replies. A large row is changed by an edit, which names only the
/// affected elements. It may be stored as chunks that a manifest lists, or be paged (stored as trees that load on
/// demand).
/// </summary>
/// <remarks>
/// Every write path creates a context, fills in <see cref="MutableRow"/> and calls <see cref="Run"/>. The row is not an
/// argument, so that storage can read it straight into the context. The handler of a <see cref="CommandKind.Write"/>
/// must not depend on the row, because only the local replica was read.
/// </remarks>
public ref struct WriteContext
{
    /// <summary>The maximum length of a string, as in Redis.</summary>
    private const int LongestString = 512 << 20;

    /// <summary>
    /// The zero padding before a written range is not stored if it exceeds 1/N of the maximum record size.
    /// </summary>
    private const int GapDivisor = 4;

    /// <summary>
    /// An edit also removes this many expired fields for each field that it touches, so that writers cannot outrun
    /// expiry.
    /// </summary>
    private const int ExpiredFieldsPerChange = 2;

    private readonly ByteWriter _delta;
    private readonly ShardForHandlers _shard;
    private readonly WriteMode _mode;
    private RowView _row;
    private Version _stamp;
    private bool _startsTtl;

    internal WriteContext(
        ShardForHandlers shard, Request request, WriteMode mode, Instant now, ByteWriter delta, ByteWriter reply)
    {
        _shard = shard;
        _mode = mode;
        _delta = delta;
        Request = request;
        Now = now;
        Reply = reply;
    }

    public readonly Request Request { get; }

    public readonly Instant Now { get; }

    public readonly ByteWriter Reply { get; }

    public bool IsLive { readonly get; private set; } // the key exists and has not expired

    /// <summary>The store refuses longer values, so a handler can check this limit before it builds one.</summary>
    public readonly int ValueBytesMax => _shard.RecordBytesMax;

    /// <summary>The options of the node that runs the handler.</summary>
    public readonly NodeOptions Options => _shard.Options;

    internal readonly FeedTable Feeds => _shard.View.Map?.Feeds ?? FeedTable.None;

    /// <summary>Whether the fields of a large hash may have TTLs (<see cref="HashHeader"/>).</summary>
    public readonly bool MayIndexFieldTtls => _shard.View.Map?.Level >= ClusterLevel.IndexedFieldTtls;

    /// <summary>Moving pending entries into blocks makes a stream longer, so a full store would refuse XACK.</summary>
    internal readonly bool MayWritePendingBlocks =>
        _shard.View.Map?.Level >= ClusterLevel.PendingBlocks && !IsStoreFull;

    internal readonly bool MayWriteFragments => _shard.View.Map?.Level >= ClusterLevel.JsonFragments;

    internal readonly bool MayCountSamples => _shard.View.Map?.Level >= ClusterLevel.SampleCounts;

    /// <summary>Whether the store accepts only writes that do not make a value longer.</summary>
    internal readonly bool IsStoreFull => _shard.Store.IsDiskFull || _shard.Store.IsMemoryFull;

    internal readonly bool IsInTransaction => _mode == WriteMode.Transaction;

    internal readonly bool IsPaged => _row.Large is LargeRow { IsPaged: true };

    /// <summary>The size limit of this key's collection, unless it is paged.</summary>
    internal readonly int RowBytesMax => _shard.Chunks.BytesMaxOf(Request.Key);

    /// <summary>The shard's chunked rows, or null if this write may not produce a chunk manifest.</summary>
    internal readonly ChunkedRows? Chunks => _mode is WriteMode.OnlyReplica or WriteMode.FullRow ? _shard.Chunks : null;

    /// <summary>Lets <see cref="UpdateRange"/> produce a chunk manifest in a transaction too.</summary>
    internal bool MayExtendInChunks { readonly get; set; }

    private readonly ChunkedRows? StringChunks => MayExtendInChunks ? _shard.Chunks : Chunks;

    /// <summary>How long <see cref="UpdateRange"/> may make the string.</summary>
    private readonly int StringBytesMax => Math.Min(
        LongestString,
        StringChunks?.BytesMaxOf(Request.Key)
        ?? Math.Max(ValueBytesMax, IsLive && Row.Large is not null ? Row.ValueLength + (ValueBytesMax / 2) : 0));

    public bool Changed { readonly get; private set; }

    /// <summary>The change depends on the value that was read: running it twice would apply it twice.</summary>
    public bool DependsOnOldValue { readonly get; private set; }

    /// <summary>The command returns the key's old value, so it counts as a keyspace hit or miss.</summary>
    public bool CountsHitOrMiss { readonly get; set; }

    /// <summary>The change only updates times or counters, so INFO does not count it, as in Redis.</summary>
    internal bool IsBookkeeping { readonly get; set; }

    /// <summary>The keyspace notification for the write, or 0 for the command's default notification.</summary>
    internal byte Event { readonly get; set; }

    /// <summary>A second notification that follows <see cref="Event"/>, or 0.</summary>
    internal byte NextEvent { readonly get; set; }

    /// <summary>
    /// What the command has removed by giving it a TTL in the past, if that counts as an expiry
    /// (<see cref="Dialect.PastTtlIsExpiry"/>).
    /// </summary>
    internal ExpiredParts Expired { readonly get; set; }

    /// <summary>The command gave an expiry time with the value, so an <c>expire</c> notification follows.</summary>
    internal bool SetsExpiry { readonly get; set; }

    /// <summary>Whether the write must contain the entire row, rather than only the difference.</summary>
    public readonly bool WritesFullRow => _mode is WriteMode.FullRow or WriteMode.Transaction;

    /// <summary>
    /// Whether a large row may be changed by an <see cref="Edit"/>. Otherwise it is assembled and rewritten like any
    /// other row.
    /// </summary>
    public readonly bool AllowsEdits => _mode != WriteMode.Delta;

    /// <summary>
    /// Nonzero if other nodes may increment the key concurrently. The counter then keeps a separate total per node
    /// (<see cref="Totals"/>), as a CRDT does. The value is the lowest timestamp that a new counter may have. An older
    /// row could be mistaken for one whose tombstone has been garbage-collected.
    /// </summary>
    public ulong CounterStampMin { get; init; }

    /// <summary>The timestamp up to which the totals of this node's earlier runs may be archived, or 0.</summary>
    internal ulong ArchiveStampMax { get; init; }

    /// <summary>The timestamp up to which the local replica has every write, or 0.</summary>
    internal readonly ulong CompleteUpTo => _shard.CompleteUpTo(Request.Partition);

    /// <summary>The write, if it changes only some elements of a large row.</summary>
    public LargeEdit? Edit { readonly get; private set; }

    /// <summary>The greatest version in the delta.</summary>
    public Version DeltaVersion { readonly get; private set; }

    /// <summary>The version of the change.</summary>
    internal readonly Version Stamp => _stamp;

    /// <summary>
    /// Different transactions can see the same provisional <see cref="Stamp"/>. A handler that derives a unique value
    /// from it, such as a memcached CAS token, must mix in this salt.
    /// </summary>
    internal ulong StampSalt { readonly get; set; }

    /// <summary>
    /// The row appears to be missing, but has an expired value that has not been reported to the key's change feeds
    /// yet.
    /// </summary>
    internal bool HidesExpiredValue { readonly get; set; }

    public readonly CommandBuffer Arguments => Request.Arguments;

    [UnscopedRef]
    public readonly ref readonly RowView Row => ref _row;

    /// <summary>Lets the caller fill in <see cref="Row"/> before the handler runs.</summary>
    [UnscopedRef]
    internal ref RowView MutableRow => ref _row;

    /// <summary>Runs the command's handler on the row. Every write of every command goes through here.</summary>
    /// <param name="stamp">The version that the change gets.</param>
    /// <param name="faults">The page faults of the earlier attempts.</param>
    internal WriteResult Run(Version stamp, scoped in PageFaults faults = default)
    {
        _stamp = stamp;
        IsLive = _row.IsLive(Now.EarliestMs);
        WriteResult result = default;
        int replyStart = Reply.Length;
        // Only transactions record changes for a change feed, so any other write of a key that a feed covers fails.
        if (_mode != WriteMode.Transaction && _shard.DivertedWrites.IsCoveredByFeed(Request))
            Reply.Error(Request.Kind == CommandKind.Write ? DivertedWrites.UnknownOutcomeError : DivertedWrites.RefusedError);
        else if (_row.Large is LargeRow large)
            result.Fault = RunOn(large, faults);
        else
            Request.Spec.OnWrite!(ref this);
        result.IsTtlRefused = _startsTtl && Changed && !Now.IsTimeKnown && !UnknownTime.MayStartTtl(Request);
        if (result.IsTtlRefused)
            RefuseTtl(replyStart);
        result.Statistics = new WriteStatistics(CountsHitOrMiss ? IsLive : null, Changed && !IsBookkeeping, Expired);
        result.DependsOnOldValue = DependsOnOldValue;
        if (!Changed)
            return result;
        result.IsChanged = true;
        result.Version = DeltaVersion;
        result.Edit = Edit;
        if (Edit is not null)
            Edit.View(DeltaVersion, out result.Delta);
        else if (!RowView.TryDecode(DeltaVersion, _delta.Written, out result.Delta))
            ThrowUndecodable(Request);
        // The notifications depend on the old row, which applying the delta may overwrite.
        if (_mode == WriteMode.Transaction || _shard.WantedEvents != KeyEventKinds.None)
            result.Events = KeyEvents.Of(this, result.Delta);
        return result;
    }

    /// <summary>Makes <see cref="CompleteUpTo"/> rise eventually, even if the partition has no tombstones.</summary>
    internal readonly void RequestWatermark() => _shard.RequestWatermark(Request.Partition);

    /// <summary>Returns the deadline for a TTL that starts now. It has passed if the TTL is not positive.</summary>
    public long DeadlineAfter(long ttlMs)
    {
        _startsTtl |= ttlMs > 0;
        return (ttlMs > 0 ? Now.LatestMs : Now.EarliestMs) + ttlMs;
    }

    /// <summary>
    /// SET: replaces whatever the key holds. <paramref name="expiryMs"/>: Unix time in ms, 0 for none.
    /// </summary>
    public void SetString(scoped ReadOnlySpan<byte> value, long expiryMs)
    {
        Check.That(!Changed);
        DeltaVersion = ChunkManifest.IsManifest(value) && Request.Spec.Name == InternalCommands.SetChunked
            ? ChunkManifest.CopyWithNewVersion(_delta, value, _stamp, RowKind.String, expiryMs)
            : RowWriter.String(_delta, _stamp, value, expiryMs);
        Changed = true;
    }

    /// <summary>
    /// Replaces the key's value with a value of any type. The caller appends the value to the returned buffer.
    /// </summary>
    public ByteWriter SetValue(RowKind kind, long expiryMs)
    {
        Check.That(!Changed);
        DeltaVersion = RowWriter.BeginValue(_delta, _stamp, kind, expiryMs);
        Changed = true;
        return _delta;
    }

    /// <summary>
    /// Like <see cref="SetValue"/>, for a string with memcached attributes. A relative write is one that depends on the
    /// old value.
    /// </summary>
    internal ByteWriter SetMemcachedItem(ItemAttributes attributes, long expiryMs, bool isRelative)
    {
        Check.That(!Changed);
        DeltaVersion = RowWriter.BeginValue(_delta, _stamp, RowKind.String, expiryMs, attributes);
        (Changed, DependsOnOldValue) = (true, isRelative);
        return _delta;
    }

    /// <summary>Writes a raw row of the given version. The caller encodes the row into the returned buffer.</summary>
    internal ByteWriter SetRow(Version version)
    {
        Check.That(!Changed);
        (DeltaVersion, Changed) = (version, true);
        return _delta;
    }

    /// <summary>Replaces the key's value with a chunked value, whose chunks the replicas have or can fetch.</summary>
    internal void SetManifest(RowKind kind, long expiryMs, scoped ReadOnlySpan<byte> manifest)
    {
        Check.That(!Changed);
        DeltaVersion = ChunkManifest.CopyWithNewVersion(_delta, manifest, _stamp, kind, expiryMs);
        Changed = true;
    }

    /// <summary>Like <see cref="SetValue"/>, but an existing key keeps its expiry time.</summary>
    public ByteWriter UpdateValue(RowKind kind)
    {
        DependsOnOldValue = true;
        return SetValue(kind, IsLive ? Row.ExpiryMs : 0);
    }

    /// <summary>
    /// Stores a new string and keeps the expiry time, as APPEND, INCR and SET KEEPTTL do. On a missing key it acts like
    /// SET.
    /// </summary>
    public void UpdateString(scoped ReadOnlySpan<byte> value)
    {
        DependsOnOldValue = true;
        if (!IsLive || WritesFullRow)
        {
            SetString(value, IsLive ? Row.ExpiryMs : 0);
            return;
        }
        Check.That(!Changed);
        if (Row.HasCounterTotals)
        {
            // The new value already includes the counter's per-node totals, so a merge must not add them again. A merge
            // skips them if the row has a request ID list, which marks the result of a read-modify-write. So write a
            // full row with an empty list.
            using var encoded = new ByteWriter();
            RowWriter.String(encoded, _stamp, value, Row.ExpiryMs);
            bool isRow = RowView.TryDecode(_stamp, encoded.Written, out RowView fullRow);
            Check.That(isRow);
            RowWriter.WithRequestIds(_delta, fullRow, default);
            DeltaVersion = _stamp;
            Changed = true;
            return;
        }
        // Write only the value, as an update on top of the row's last full write, so the expiry time is unchanged.
        DeltaVersion = RowWriter.StringCell(_delta, _stamp, Row.BaseVersion, value);
        Changed = true;
    }

    /// <summary>Stores a string that was computed from the old value, together with a new expiry time.</summary>
    public void UpdateString(scoped ReadOnlySpan<byte> value, long expiryMs)
    {
        DependsOnOldValue = true;
        SetString(value, expiryMs);
    }

    /// <summary>
    /// Checks that <see cref="UpdateRange"/> may grow the string to a length. Otherwise writes an error and returns
    /// false.
    /// </summary>
    public readonly bool MayGrowString(long length)
    {
        if (length <= StringBytesMax)
            return true;
        if (length > LongestString)
        {
            Reply.Error(CommandErrors.StringTooLong);
            return false;
        }
        string advice = _mode == WriteMode.Transaction ? "grow it in smaller steps, or raise" : "raise";
        Reply.LimitError($"{CommandErrors.StringOverLimit}: this command can grow it to {StringBytesMax} bytes; "
            + $"{advice} segment-bytes");
        return false;
    }

    /// <summary>
    /// Overwrites a byte range of a string, as SETRANGE, SETBIT and APPEND do. A missing or shorter string is padded
    /// with zeros.
    /// </summary>
    public void UpdateRange(int offset, scoped ReadOnlySpan<byte> range)
    {
        if (offset - (IsLive ? Row.ValueLength : 0) > ValueBytesMax / GapDivisor
            && StringChunks?.BytesMaxOf(Request.Key) > ValueBytesMax)
        {
            ChunkManifest.WriteExtended(_delta, IsLive ? Row : RowView.Absent, _stamp, offset, range);
            (DeltaVersion, Changed, DependsOnOldValue) = (_stamp, true, true);
            return;
        }
        // A large range may not fit in the row's journal of edits, so rewrite the string if it fits in a record.
        bool isRewritten = range.Length > ValueBytesMax / GapDivisor
            && Math.Max(Row.ValueLength, offset + range.Length) < ValueBytesMax - ChunkedRows.RecordOverheadBytes;
        if (!isRewritten && TryGetLargeRow(RowKind.String, out LargeRow? large))
        {
            SetEdit(large.Overwrite(_stamp, Row.ExpiryMs, offset, range));
            return;
        }
        ReadOnlySpan<byte> old = IsLive ? Row.Value : default;
        int length = Math.Max(old.Length, offset + range.Length);
        using var value = new ByteWriter(length);
        Span<byte> bytes = value.GetSpan(length)[..length];
        old.CopyTo(bytes);
        bytes[old.Length..].Clear();
        range.CopyTo(bytes[offset..]);
        DependsOnOldValue = true;
        if (AllowsEdits) // write a full row, because later edits cannot build on a row merged from deltas
            SetString(bytes, IsLive ? Row.ExpiryMs : 0);
        else
            UpdateString(bytes);
    }

    /// <summary>Stores the result of INCR or a similar command, given both the new value and the increment.</summary>
    public void UpdateNumber(scoped ReadOnlySpan<byte> sum, scoped ReadOnlySpan<byte> increment)
    {
        if (CounterStampMin == 0)
        {
            UpdateString(sum);
            return;
        }
        Check.That(!Changed);
        if (IsLive && Totals.HasEarlierRuns(Row, _stamp.Actor))
            RequestWatermark();
        DeltaVersion = Totals.Add(_delta, _stamp, Row, IsLive, CounterStampMin, increment, ArchiveStampMax);
        Changed = DependsOnOldValue = true;
    }

    /// <summary>
    /// Gets the packed elements of the key's collection, which are empty if the key is missing. Writes an error and
    /// returns false if the key has another type or is too large.
    /// </summary>
    public readonly bool TryElements(RowKind kind, out ReadOnlySpan<byte> packed)
    {
        packed = default;
        if (IsLive && _row.Kind != kind)
        {
            Reply.Error(CommandErrors.WrongType);
            return false;
        }
        if (IsLive && !FullValueLimit.Fits(_row, Reply))
            return false;
        if (IsLive)
            packed = _row.Value;
        return true;
    }

    /// <summary>
    /// Opens the key's collection for modification. The caller must call <see cref="Store"/> or
    /// <see cref="ElementTable.Dispose"/>.
    /// </summary>
    public readonly bool TryElements(RowKind kind, out ElementTable elements)
    {
        bool isRightType = TryElements(kind, out ReadOnlySpan<byte> packed);
        elements = isRightType ? new ElementTable(kind, packed, Now.EarliestMs) : default;
        return isRightType;
    }

    /// <summary>
    /// Opens the key's collection for access by name or rank. For a large collection, the table holds only the elements
    /// that have been looked up.
    /// </summary>
    public readonly bool TryOpenElements(RowKind kind, out ElementTable elements)
    {
        if (!TryGetLargeRow(kind, out LargeRow? large))
            return TryElements(kind, out elements);
        elements = new ElementTable(large, Now.EarliestMs);
        return true;
    }

    /// <summary>Gets the key's row if it is a large row of this type that may be changed by an edit.</summary>
    public readonly bool TryGetLargeRow(RowKind kind, [NotNullWhen(true)] out LargeRow? large)
    {
        large = AllowsEdits && IsLive && _row.Kind == kind ? _row.Large as LargeRow : null;
        return large is not null;
    }

    /// <summary>Replaces a range of elements in a large row. Removing the last element deletes the key.</summary>
    public void Replace(LargeRow large, int rank, int removed, scoped ReadOnlySpan<byte> added, int addedCount)
    {
        if (removed == large.Count && addedCount == 0)
            Delete();
        else
            SetEdit(large.Replace(_stamp, Row.ExpiryMs, rank, removed, added, addedCount));
    }

    /// <summary>Applies a <see cref="ValuePatch"/> to the row's value, even if the row has expired.</summary>
    public void Patch(RowKind kind, long expiryMs, scoped ReadOnlySpan<byte> patch)
    {
        DependsOnOldValue = true;
        if (AllowsEdits && _row.Large is LargeRow large)
            SetEdit(large.Patch(_stamp, expiryMs, patch));
        else
            ValuePatch.Apply(kind, Row.Value, patch, SetValue(kind, expiryMs));
    }

    /// <summary>Adds an element at the head or the tail of a large list.</summary>
    public void Push(LargeRow large, bool atHead, scoped ReadOnlySpan<byte> element) =>
        SetEdit(large.Push(_stamp, Row.ExpiryMs, atHead, element));

    /// <summary>Moves an element from one end of a large list to the other, and returns it.</summary>
    public ReadOnlySpan<byte> Rotate(LargeRow large, bool fromHead)
    {
        SetEdit(large.Rotate(_stamp, Row.ExpiryMs, fromHead, out ReadOnlySpan<byte> element));
        return element;
    }

    /// <summary>Trims a large row to a range of elements.</summary>
    public void RetainRange(LargeRow large, int rank, int count) => SetEdit(large.Trim(_stamp, Row.ExpiryMs, rank, count));

    /// <summary>
    /// Stores the elements and keeps the expiry time, or deletes the key if no element is left. Disposes of the table.
    /// </summary>
    public void Store(RowKind kind, ref ElementTable elements)
    {
        if (elements.Count > 0 && elements.IsPartial)
            StoreEdit(ref elements, ExpiredFieldsPerChange * elements.SlotCount);
        else if (elements.Count > 0)
            elements.Pack(UpdateValue(kind), ShouldIndex(elements));
        else if (IsLive)
            Delete();
        elements.Dispose();
    }

    /// <summary>
    /// Whether to pack a hash with its deadlines, which it needs to become a large row. They take space, so a hash that
    /// fills a record stays as it is, unless a transaction can store it in chunks.
    /// </summary>
    public readonly bool ShouldIndex(scoped in ElementTable fields) =>
        fields.IndexedBytes() is > 0 and long bytes && bytes >= _shard.Store.LargeBytesMin && MayIndexFieldTtls
        && bytes + Request.Key.Length + ChunkedRows.RecordOverheadBytes
            <= (_mode == WriteMode.Transaction ? RowBytesMax : ValueBytesMax);

    /// <summary>
    /// Removes the expired fields of a live hash, and returns their number. A large hash loses at most
    /// <paramref name="largeCountMax"/> of them.
    /// </summary>
    internal int RemoveExpiredFields(int largeCountMax)
    {
        if (!TryGetLargeRow(RowKind.Hash, out LargeRow? large))
        {
            UpdateValue(RowKind.Hash).Write(Expirations.UnexpiredValue(Row, Now.EarliestMs));
            return Expirations.Find(Row, Now.EarliestMs).Fields;
        }
        var fields = new ElementTable(large, Now.EarliestMs);
        StoreEdit(ref fields, largeCountMax);
        fields.Dispose();
        return Edit!.Expired.Fields;
    }

    /// <summary>
    /// Calls <see cref="Store"/> if the elements have changed, and otherwise only disposes of the table.
    /// </summary>
    public void StoreIf(bool changed, RowKind kind, ref ElementTable elements)
    {
        if (changed)
            Store(kind, ref elements);
        else
            elements.Dispose();
    }

    /// <summary>Sets the expiry time of a live key, in Unix milliseconds, or removes it with 0.</summary>
    public void SetExpiry(long expiryMs)
    {
        Check.That(!Changed && IsLive);
        if (TryGetLargeRow(Row.Kind, out LargeRow? large))
        {
            SetEdit(large.WithVersionAndExpiry(_stamp, expiryMs));
            DependsOnOldValue = false;
            return;
        }
        if (WritesFullRow && Row.HasValue)
        {
            (DeltaVersion, Changed) = (RowWriter.WithExpiry(_delta, _stamp, Row, expiryMs), true);
            return;
        }
        // A replica of an active-active database needs the request IDs that come with the value to detect lost writes.
        bool needsValue = Row.HasExpiry || Request.Policy == KeyspacePolicy.ActiveActive;
        DeltaVersion = needsValue && Row.HasValue && !Row.HasCounterTotals
            ? RowWriter.ChangeExpiry(_delta, _stamp, Row, expiryMs)
            : RowWriter.Expiry(_delta, _stamp, Row.BaseVersion, Row.Kind, expiryMs);
        Changed = true;
    }

    /// <summary>Deletes a live key that the command has given a TTL in the past.</summary>
    public void DeleteForPastTtl()
    {
        Delete();
        if (Request.Dialect.PastTtlIsExpiry)
            Expired = new ExpiredParts(Fields: 0, IsWholeKey: true);
    }

    public void Delete()
    {
        Check.That(!Changed);
        DeltaVersion = RowWriter.Tombstone(_delta, _stamp);
        Changed = true;
    }

    /// <summary>
    /// Replaces an expired row with a tombstone that takes no new timestamp, so that it cannot delete a newer write
    /// that this replica has not seen (docs/internals/formats/row.md).
    /// </summary>
    public void ReplaceExpiredWithTombstone()
    {
        Check.That(!Changed && Row.IsFullyExpired(Now.EarliestMs));
        DeltaVersion = RowWriter.ExpiredTombstone(_delta, Row);
        Changed = true;
    }

    /// <summary>Sorts a large hash or set by the hashes of its element names, so that it can be paged.</summary>
    internal void OrderByName(LargeRow large) => SetEdit(large.OrderByName(_stamp, Row.ExpiryMs));

    [MethodImpl(MethodImplOptions.NoInlining)]
    private PageFaultException? RunOn(LargeRow large, scoped in PageFaults faults)
    {
        using PageFaults.HandlerScope scope = faults.EnterHandler(large, Options.Paging, Reply);
        if (large.Paged?.Cache is { Access.EarlierReplyBytes: null } cache) // a transaction may be reading other nodes
            cache.BeginEpoch();
        try
        {
            Request.Spec.OnWrite!(ref this);
            if (Edit is not null && large.Paged?.HasRoomFor(Edit) == false)
                throw new PageFaultException(PageFault.TooLarge);
            return null;
        }
        catch (PageFaultException fault)
        {
            DiscardChange();
            return scope.Abandon(fault);
        }
    }

    private void RefuseTtl(int replyStart)
    {
        DiscardChange();
        Reply.Truncate(replyStart);
        Reply.Error(UnknownTime.ErrorFor(Request));
    }

    private void DiscardChange()
    {
        Changed = DependsOnOldValue = CountsHitOrMiss = false;
        Edit = null;
        Expired = default;
        _delta.Clear(); // the caller may write the unchanged row into the same buffer
    }

    [DoesNotReturn]
    private static void ThrowUndecodable(Request request) =>
        throw new InvariantException($"the delta of {request.Spec.Name} does not decode");

    private void StoreEdit(scoped ref ElementTable elements, int expiredCountMax)
    {
        elements.RemoveExpired(expiredCountMax);
        SetEdit(elements.PackEdit(_stamp, Row.ExpiryMs));
    }

    private void SetEdit(LargeEdit edit)
    {
        Check.That(!Changed);
        Edit = edit;
        DeltaVersion = _stamp;
        Changed = DependsOnOldValue = true;
    }
}
