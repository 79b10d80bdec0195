using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Torc.Core.Cells;
using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Counting;
using Torc.Core.Cells.Large;
using Torc.Core.Cells.Trees;
using Torc.Core.Feeds;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// What a write handler receives. The handler writes its reply, and makes at most one change, which this type encodes
/// as a delta. A handler that changes nothing only replies.
/// </summary>
/// <remarks>
/// Every route creates a context, fills in <see cref="Found"/> and calls <see cref="Run"/>. The row is not an argument,
/// so that storage can read it straight into the context. The handler of a <see cref="CommandKind.Write"/> must not
/// depend on the row, because only the local replica was read.
/// </remarks>
public ref struct WriteContext
{
    /// <summary>As in Redis.</summary>
    private const int LongestString = 512 << 20;

    /// <summary>Zeros in front of what is written are left out when they are above this part of a record.</summary>
    private const int GapOneIn = 4;

    private readonly ByteWriter _delta;
    private readonly Shard _shard;
    private readonly WriteMode _mode;
    private RowView _row;
    private Version _stamp;

    internal WriteContext(Shard shard, Request request, WriteMode mode, Instant now, ByteWriter delta, ByteWriter reply)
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

    public bool IsLive { readonly get; private set; }

    /// <summary>A longer value is sure to be refused by the store: checked before one is built.</summary>
    public readonly int ValueBytesMax => _shard.RecordBytesMax;

    /// <summary>The options of the node that runs the handler.</summary>
    public readonly NodeOptions Options => _shard.Options;

    internal readonly FeedTable Feeds => _shard.View.Map?.Feeds ?? FeedTable.None;

    internal readonly bool IsPaged => _row.Large is LargeRow { IsPaged: true };

    /// <summary>The size limit of this key's collection, unless it is paged.</summary>
    internal readonly int RowBytesMax => _shard.Chunks.BytesMaxOf(Request.Key);

    /// <summary>Null: the change may not be the stub of a row in parts.</summary>
    internal readonly ChunkedRows? Chunks => _mode is WriteMode.OnlyReplica or WriteMode.FullRow ? _shard.Chunks : null;

    /// <summary>How long <see cref="UpdateRange"/> may make the string.</summary>
    public readonly int StringBytesMax => Math.Min(LongestString, Chunks?.BytesMaxOf(Request.Key) ?? Math.Max(ValueBytesMax, IsLive && Row.Large is not null ? Row.ValueLength + (ValueBytesMax / 2) : 0));

    public bool Changed { readonly get; private set; }

    /// <summary>The change depends on the value that was read: running it twice would apply it twice.</summary>
    public bool IsRelative { readonly get; private set; }

    /// <summary>The command answers what the key held: that counts as a look-up, as a read does.</summary>
    public bool IsLookUp { readonly get; set; }

    /// <summary>The change only updates times or counters, so INFO does not count it, as in Redis.</summary>
    internal bool IsBookkeeping { readonly get; set; }

    /// <summary>
    /// What keyspace notifications call the change, where the command alone does not tell; 0: what they call the
    /// command's.
    /// </summary>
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

    /// <summary>A change writes all of the row anew, and not only what differs.</summary>
    public readonly bool WritesFullRow => _mode is WriteMode.FullRow or WriteMode.Transaction;

    /// <summary>
    /// The change of a large row may be an <see cref="Edit"/>. Otherwise such a row is put together, and written anew
    /// like any other.
    /// </summary>
    public readonly bool AllowsEdits => _mode != WriteMode.Delta;

    /// <summary>
    /// Not 0: other coordinators may count at the same time, and are not asked. So a number gets what is added, and not
    /// the sum (<see cref="Totals"/>).
    /// </summary>
    public ulong CountsAbove { get; init; }

    /// <summary>The change, when it is one of some elements of a large row.</summary>
    public LargeEdit? Edit { readonly get; private set; }

    /// <summary>The greatest version in the delta.</summary>
    public Version DeltaVersion { readonly get; private set; }

    /// <summary>The version of the change.</summary>
    internal readonly Version Stamp => _stamp;

    /// <summary>In a transaction, <see cref="Stamp"/> is provisional, and unique only together with this.</summary>
    internal ulong StampSalt { readonly get; set; }

    /// <summary>The row looks missing, but has an expired value that the key's feeds have not been told of.</summary>
    internal bool HidesExpiredValue { readonly get; set; }

    public readonly CommandBuffer Arguments => Request.Arguments;

    [UnscopedRef]
    public readonly ref readonly RowView Row => ref _row;

    [UnscopedRef]
    internal ref RowView Found => ref _row;

    /// <summary>Runs the command's handler on the row. Every write of every command goes through here.</summary>
    /// <param name="stamp">The version that the change gets.</param>
    /// <param name="faults">The page faults of the earlier attempts.</param>
    internal WriteResult Run(Version stamp, scoped in PageFaults faults = default)
    {
        _stamp = stamp;
        IsLive = _row.IsLive(Now.WallMs);
        WriteResult result = default;
        if (_mode != WriteMode.Transaction && _shard.Diverted.IsCovered(Request))
            Reply.Error(Request.Kind == CommandKind.Write ? DivertedWrites.UnknownError : DivertedWrites.RefusedError);
        else if (_row.Large is LargeRow { Paged: { } paged })
            result.Fault = RunOn(paged, faults);
        else
            Request.Spec.OnWrite!(ref this);
        result.Statistics = new WriteStatistics(IsLookUp ? IsLive : null, Changed && !IsBookkeeping, Expired);
        result.IsRelative = IsRelative;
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

    /// <summary>
    /// SET: replaces whatever the key holds. <paramref name="deadlineMs"/>: Unix time in ms, 0 for none.
    /// </summary>
    public void SetString(scoped ReadOnlySpan<byte> value, long deadlineMs)
    {
        Check.That(!Changed);
        DeltaVersion = ChunkManifest.IsStub(value) && Request.Spec.Name == InternalCommands.SetLong
            ? ChunkManifest.Renew(_delta, value, _stamp, RowKind.String, deadlineMs)
            : RowWriter.String(_delta, _stamp, value, deadlineMs);
        Changed = true;
    }

    /// <summary>
    /// Replaces what the key holds by a value of any kind, whose bytes are to be written behind what the buffer has.
    /// </summary>
    public ByteWriter SetValue(RowKind kind, long deadlineMs)
    {
        Check.That(!Changed);
        DeltaVersion = RowWriter.BeginValue(_delta, _stamp, kind, deadlineMs);
        Changed = true;
        return _delta;
    }

    /// <summary>The same for a string with attributes.</summary>
    internal ByteWriter SetItem(ItemAttributes attributes, long deadlineMs, bool isRelative)
    {
        Check.That(!Changed);
        DeltaVersion = RowWriter.BeginValue(_delta, _stamp, RowKind.String, deadlineMs, attributes);
        (Changed, IsRelative) = (true, isRelative);
        return _delta;
    }

    /// <summary>The change is a row of this version, whose bytes are to be written into the buffer.</summary>
    internal ByteWriter SetRow(Version version)
    {
        Check.That(!Changed);
        (DeltaVersion, Changed) = (version, true);
        return _delta;
    }

    /// <summary>The same for a value in parts, which the copies have or can fetch.</summary>
    internal void SetManifest(RowKind kind, long deadlineMs, scoped ReadOnlySpan<byte> stub)
    {
        Check.That(!Changed);
        DeltaVersion = ChunkManifest.Renew(_delta, stub, _stamp, kind, deadlineMs);
        Changed = true;
    }

    /// <summary>Another value for a live key, whose deadline stays; or a new key.</summary>
    public ByteWriter UpdateValue(RowKind kind)
    {
        IsRelative = true;
        return SetValue(kind, IsLive ? Row.DeadlineMs : 0);
    }

    /// <summary>
    /// APPEND, INCR, SET KEEPTTL on a live string: a new value, expiry untouched. On a key that is not live: as SET.
    /// </summary>
    public void UpdateString(scoped ReadOnlySpan<byte> value)
    {
        IsRelative = true;
        if (!IsLive || WritesFullRow)
        {
            SetString(value, IsLive ? Row.DeadlineMs : 0);
            return;
        }
        Check.That(!Changed);
        if (Row.HasTotals)
        {
            // All of the row, and marked as made on top of what was there: an increment in it is not to be made again.
            using var made = new ByteWriter();
            RowWriter.String(made, _stamp, value, Row.DeadlineMs);
            bool isRow = RowView.TryDecode(_stamp, made.Written, out RowView whole);
            Check.That(isRow);
            RowWriter.WithChanges(_delta, whole, default);
            DeltaVersion = _stamp;
            Changed = true;
            return;
        }
        DeltaVersion = RowWriter.StringCell(_delta, _stamp, Row.BaseVersion, value);
        Changed = true;
    }

    /// <summary>Stores a string that was computed from the old value, together with a new expiry time.</summary>
    public void UpdateString(scoped ReadOnlySpan<byte> value, long deadlineMs)
    {
        IsRelative = true;
        SetString(value, deadlineMs);
    }

    /// <summary>
    /// SETRANGE, SETBIT, APPEND: some bytes of a string, or of a new one. Zeros fill what is missing in front of them.
    /// </summary>
    public void UpdateRange(int offset, scoped ReadOnlySpan<byte> part)
    {
        if (offset - (IsLive ? Row.ValueLength : 0) > ValueBytesMax / GapOneIn && Chunks?.BytesMaxOf(Request.Key) > ValueBytesMax)
        {
            ChunkManifest.WriteExtended(_delta, IsLive ? Row : RowView.Absent, _stamp, offset, part);
            (DeltaVersion, Changed, IsRelative) = (_stamp, true, true);
            return;
        }
        // A journal may not take so much.
        bool isWrittenAnew = part.Length > ValueBytesMax / GapOneIn && Math.Max(Row.ValueLength, offset + part.Length) < ValueBytesMax - ChunkedRows.HeadBytes;
        if (!isWrittenAnew && TryLarge(RowKind.String, out LargeRow? large))
        {
            SetEdit(large.Overwrite(_stamp, Row.DeadlineMs, offset, part));
            return;
        }
        ReadOnlySpan<byte> old = IsLive ? Row.Value : default;
        int length = Math.Max(old.Length, offset + part.Length);
        using var value = new ByteWriter(length);
        Span<byte> bytes = value.GetSpan(length)[..length];
        old.CopyTo(bytes);
        bytes[old.Length..].Clear();
        part.CopyTo(bytes[offset..]);
        IsRelative = true;
        if (AllowsEdits) // of a row that one write made
            SetString(bytes, IsLive ? Row.DeadlineMs : 0);
        else
            UpdateString(bytes);
    }

    /// <summary>INCR and its kin: the number that the key holds, and what was added.</summary>
    public void UpdateNumber(scoped ReadOnlySpan<byte> sum, scoped ReadOnlySpan<byte> increment)
    {
        if (CountsAbove == 0)
        {
            UpdateString(sum);
            return;
        }
        Check.That(!Changed);
        DeltaVersion = Totals.Add(_delta, _stamp, Row, IsLive, CountsAbove, increment);
        Changed = IsRelative = true;
    }

    /// <summary>
    /// The packed elements of the collection that the key holds, none when it is not there. False, with the error
    /// written: the key holds another kind.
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
    /// The same, to be changed; <see cref="Store"/> or <see cref="ElementTable.Dispose"/> has to follow.
    /// </summary>
    public readonly bool TryElements(RowKind kind, out ElementTable elements)
    {
        bool isRight = TryElements(kind, out ReadOnlySpan<byte> packed);
        elements = isRight ? new ElementTable(kind, packed, Now.WallMs) : default;
        return isRight;
    }

    /// <summary>
    /// The same for a command that looks at elements by name or by rank: of a large row it does not see the others.
    /// </summary>
    public readonly bool TryPartialElements(RowKind kind, out ElementTable elements)
    {
        if (!TryLarge(kind, out LargeRow? large))
            return TryElements(kind, out elements);
        elements = new ElementTable(large);
        return true;
    }

    /// <summary>The row that the key holds, if it is a large one that may be changed by an edit.</summary>
    public readonly bool TryLarge(RowKind kind, [NotNullWhen(true)] out LargeRow? large)
    {
        large = AllowsEdits && IsLive && _row.Kind == kind ? _row.Large as LargeRow : null;
        return large is not null;
    }

    /// <summary>
    /// Elements of a large row in a range of ranks give way to others. Its last one takes the key with it.
    /// </summary>
    public void Replace(LargeRow large, int rank, int removed, scoped ReadOnlySpan<byte> added, int addedCount)
    {
        if (removed == large.Count && addedCount == 0)
            Delete();
        else
            SetEdit(large.Replace(_stamp, Row.DeadlineMs, rank, removed, added, addedCount));
    }

    /// <summary>
    /// The value is what a <see cref="ValuePatch"/> makes of that of the row, whether or not its time has come.
    /// </summary>
    public void Patch(RowKind kind, long deadlineMs, scoped ReadOnlySpan<byte> patch)
    {
        IsRelative = true;
        if (AllowsEdits && _row.Large is LargeRow large)
            SetEdit(large.Patch(_stamp, deadlineMs, patch));
        else
            ValuePatch.Apply(kind, Row.Value, patch, SetValue(kind, deadlineMs));
    }

    /// <summary>Applies <see cref="LargeRow.Push"/>.</summary>
    public void Push(LargeRow large, bool atHead, scoped ReadOnlySpan<byte> element) =>
        SetEdit(large.Push(_stamp, Row.DeadlineMs, atHead, element));

    /// <summary>Applies <see cref="LargeRow.Rotate"/>, and returns the element that moves.</summary>
    public ReadOnlySpan<byte> Rotate(LargeRow large, bool fromHead)
    {
        SetEdit(large.Rotate(_stamp, Row.DeadlineMs, fromHead, out ReadOnlySpan<byte> element));
        return element;
    }

    /// <summary>Of a large row only a range of ranks is kept.</summary>
    public void RetainRange(LargeRow large, int rank, int count) => SetEdit(large.Keep(_stamp, Row.DeadlineMs, rank, count));

    /// <summary>The collection is these elements now, and ends with its last one. Its deadline stays.</summary>
    public void Store(RowKind kind, ref ElementTable elements)
    {
        if (elements.Count > 0 && elements.IsPartial)
            SetEdit(elements.PackEdit(_stamp, Row.DeadlineMs));
        else if (elements.Count > 0)
            elements.Pack(UpdateValue(kind));
        else if (IsLive)
            Delete();
        elements.Dispose();
    }

    /// <summary>The same when there was a change; else nothing happened.</summary>
    public void StoreIf(bool changed, RowKind kind, ref ElementTable elements)
    {
        if (changed)
            Store(kind, ref elements);
        else
            elements.Dispose();
    }

    /// <summary>Gives a live key another deadline (Unix time in ms; 0: none).</summary>
    public void SetDeadline(long deadlineMs)
    {
        Check.That(!Changed && IsLive);
        if (TryLarge(Row.Kind, out LargeRow? large))
        {
            SetEdit(large.Renew(_stamp, deadlineMs));
            IsRelative = false;
            return;
        }
        if (WritesFullRow && Row.HasValue)
        {
            (DeltaVersion, Changed) = (RowWriter.WithDeadline(_delta, _stamp, Row, deadlineMs), true);
            return;
        }
        DeltaVersion = Row.HasDeadline && Row.HasValue && !Row.HasTotals
            ? RowWriter.Renewed(_delta, _stamp, Row, deadlineMs)
            : RowWriter.Expiry(_delta, _stamp, Row.BaseVersion, Row.Kind, deadlineMs);
        Changed = true;
    }

    /// <summary>Deletes a live key that the command has given a TTL in the past.</summary>
    public void DeleteForPastTtl()
    {
        Delete();
        if (Request.Dialect.PastTtlIsExpiry)
            Expired = new ExpiredParts(Fields: 0, EndsKey: true);
    }

    public void Delete()
    {
        Check.That(!Changed);
        DeltaVersion = RowWriter.Tombstone(_delta, _stamp);
        Changed = true;
    }

    /// <summary>
    /// Makes an expired row a delete of what it holds; stamps nothing (docs/internals/formats/row.md).
    /// </summary>
    public void CollapseExpired()
    {
        Check.That(!Changed && Row.HasEnded(Now.WallMs));
        DeltaVersion = RowWriter.Collapsed(_delta, Row);
        Changed = true;
    }

    /// <summary>Applies <see cref="LargeRow.OrderByName"/>.</summary>
    internal void OrderByName(LargeRow large) => SetEdit(large.OrderByName(_stamp, Row.DeadlineMs));

    [MethodImpl(MethodImplOptions.NoInlining)]
    private PageFaultException? RunOn(PagedValue paged, scoped in PageFaults faults)
    {
        using PageFaults.Scope scope = faults.Enter(paged.Cache, Reply);
        try
        {
            Request.Spec.OnWrite!(ref this);
            if (Edit is not null && !paged.HasRoomFor(Edit))
                throw new PageFaultException(PageFault.TooLarge);
            return null;
        }
        catch (PageFaultException fault)
        {
            Changed = IsRelative = IsLookUp = false;
            Edit = null;
            Expired = default;
            return scope.Abandon(fault);
        }
    }

    [DoesNotReturn]
    private static void ThrowUndecodable(Request request) =>
        throw new InvariantException($"the delta of {request.Spec.Name} does not decode");

    private void SetEdit(LargeEdit edit)
    {
        Check.That(!Changed);
        Edit = edit;
        DeltaVersion = _stamp;
        Changed = IsRelative = true;
    }
}
