using System.Runtime.CompilerServices;
using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Counting;
using Torc.Core.Cells.Large;

namespace Torc.Core.Cells;

/// <summary>
/// A row, read in place: a view over (greatest version, bytes) that holds no heap objects. Every view is canonical,
/// because <see cref="TryDecode"/> is the only door for bytes from outside. A delta is a row too, a partial one.
/// </summary>
/// <remarks>
/// Each request passes one along, and most look at a member or two of a row that a plain SET left. So a view is a few words that decode each member when it is asked for.
/// Fill it in place: to copy it right after it was written stalls the processor, which waits for the stores.
/// Of a large row it has only what stands in front of the elements, and <see cref="Large"/>. Members that need them put the row together, which takes its time.
/// </remarks>
public ref struct RowView
{
    /// <summary>Only a paged row can be longer. This is above every limit that a length is compared with.</summary>
    private const int LengthMax = 3 << 29;

    private ReadOnlySpan<byte> _encoded;

    internal RowView(Version max, ReadOnlySpan<byte> encoded, LargeValue? large = null)
    {
        MaxVersion = max;
        _encoded = encoded;
        Large = large;
    }

    /// <summary>The row of a key that was never written: version None and no bytes.</summary>
    public static RowView Absent => default;

    /// <summary>A delete: covers every version up to and including <paramref name="version"/>. Version None gives <see cref="Absent"/>.</summary>
    public static RowView Tombstone(Version version) => version.IsNone ? default : new RowView(version, RowWriter.TombstoneBytes);

    public readonly RowHead Head
    {
        get
        {
            if (_encoded.IsEmpty)
                return default;
            Read(out RowHead head, out _, out _);
            return head;
        }
    }

    /// <summary>The bytes that travel and are stored beside <see cref="MaxVersion"/>.</summary>
    public readonly ReadOnlySpan<byte> Encoded => Large is null ? _encoded : Large.Encoded;

    /// <summary>Its value is stored in parts, and <see cref="Encoded"/> is a stub (<see cref="ChunkManifest"/>).</summary>
    public readonly bool IsChunked => Large?.Parts is not null;

    /// <summary>Its value can be looked at: it is not in parts alone.</summary>
    public readonly bool IsLoaded => Large is not LargeRow { IsLoaded: false };

    /// <summary>The bytes of the row in one piece, but at most <see cref="LengthMax"/>.</summary>
    public readonly int Length => Large is null ? _encoded.Length : (int)Math.Min(Large.Length, LengthMax);

    /// <summary>The bytes of <see cref="Value"/>, but at most <see cref="LengthMax"/>.</summary>
    public readonly int ValueLength
    {
        get
        {
            if (Large is null)
                return Value.Length;
            Read(out _, out ByteReader header, out _);
            return (int)Math.Min(Large.Length - _encoded.Length + header.Remaining, LengthMax);
        }
    }

    /// <summary>The memory that the row takes here. Of a paged row, this counts the part on disk too.</summary>
    public readonly long MemoryBytes =>
        Large is LargeRow large ? (large.IsPaged ? large.Length : large.MemoryBytes) : Length;

    /// <summary>Where the elements are when the row is not kept in one piece; nearly always null.</summary>
    public LargeValue? Large { readonly get; private set; }

    /// <summary>Of a large row what stands in front of its elements: a row with the same versions and digest, whose value is not to be looked at.</summary>
    public readonly RowView WithoutElements => new(MaxVersion, _encoded);

    /// <summary>Greatest version anywhere in the row.</summary>
    public Version MaxVersion { readonly get; private set; }

    public readonly Version BaseVersion => _encoded.IsEmpty ? Version.None : RowCodec.BaseOf(_encoded, MaxVersion);

    public readonly Version ExpiryVersion => Head.Expiry;

    /// <summary>Greatest version of the base and the cells: of what the key holds, whenever that is to end.</summary>
    public readonly Version ContentVersion
    {
        get
        {
            Version greatest = BaseVersion;
            foreach (RowCell cell in CellHeads)
                greatest = Version.Max(greatest, cell.Version);
            return greatest;
        }
    }

    public readonly RowKind Kind => _encoded.IsEmpty ? RowKind.None : RowCodec.IsExtended(_encoded[0]) ? Head.Kind : (RowKind)(_encoded[0] & RowCodec.KindMask);

    /// <summary>None once another value was written on the base that had them.</summary>
    public readonly ItemAttributes Attributes => !_encoded.IsEmpty && RowCodec.IsExtended(_encoded[0]) && (IsWhole || ContentVersion == BaseVersion) ? Head.Item : default;

    /// <summary>Unix milliseconds; 0 when the row does not expire.</summary>
    public readonly long DeadlineMs => _encoded.IsEmpty || !RowCodec.HasExpiry(_encoded[0]) ? 0
        : SimpleRow.Is(_encoded) ? SimpleRow.DeadlineOf(_encoded)
        : Head.DeadlineMs;

    /// <summary>What <see cref="RowChanges"/> reads: the changes that this version names, mostly none.</summary>
    public readonly ReadOnlySpan<byte> Changes
    {
        get
        {
            TryFindChanges(out ReadOnlySpan<byte> changes);
            return changes;
        }
    }

    /// <summary>
    /// It was written on top of what a quorum had, and names the changes in it that may run again, perhaps none. A plain write does not: it looked at no old row.
    /// </summary>
    public readonly bool NamesChanges =>
        !IsAbsent && (RowCodec.HasChanges(_encoded[0]) || (!IsShort && TryFindChanges(out _)));

    /// <summary>One write made all of it: nothing of the row is older than its version.</summary>
    public readonly bool IsWhole => !_encoded.IsEmpty && BaseVersion == MaxVersion;

    /// <summary>No versions at all. A tombstone is not absent.</summary>
    public readonly bool IsAbsent => _encoded.IsEmpty;

    /// <summary>The base is a delete, or missing.</summary>
    public readonly bool IsDeleted => Kind == RowKind.None;

    /// <summary>The row can expire some day: what a sweep must look at.</summary>
    public readonly bool HasDeadline => DeadlineMs != 0 && Kind != RowKind.None;

    public readonly int CellCount
    {
        get
        {
            CellEnumerator cells = CellHeads;
            return cells.Left;
        }
    }

    public readonly bool HasValue => IsShort ? Kind != RowKind.None : TryFindValueCell(out _);

    /// <summary>A key whose value is not here: a change of its expiry arrived, the write that it followed did not. Not a miss.</summary>
    public readonly bool LacksValue => !IsShort && Kind != RowKind.None && !HasVisibleCell();

    /// <summary>Fields of this hash end by themselves (<see cref="ElementReader.HasDeadlines"/>).</summary>
    public readonly bool HasFieldDeadlines => Large is null && Kind == RowKind.Hash && ElementReader.HasDeadlines(Value);

    /// <summary>
    /// True if the value may already include the change of this version, so that a command like INCR must not run again.
    /// False only after a newer SET or DEL with nothing on top. With a newer value on top, that value's writer had not seen the SET or DEL, and may have seen the change.
    /// A row that names changes was made on top of what was there. With a newer expiry on top, the value may be the old one: <see cref="RowWriter.Renewed"/> gives it a new base.
    /// </summary>
    public readonly bool MayBeBuiltOn(Version change) => BaseVersion <= change || NamesChanges || ValueVersion > BaseVersion || ExpiryVersion > BaseVersion;

    public readonly Version ValueVersion
    {
        get
        {
            if (IsShort)
                return Kind == RowKind.None ? Version.None : MaxVersion;
            TryFindValueCell(out RowCell cell);
            return cell.Version;
        }
    }

    /// <summary>The string's bytes, or the packed elements of a collection; empty without any. Meaningful to users only while <see cref="IsLive"/>.</summary>
    public readonly ReadOnlySpan<byte> Value
    {
        get
        {
            if (IsPlainString && Large is null)
                return _encoded[1..];
            return Large is null && SimpleRow.TrySplit(_encoded, out _, out ReadOnlySpan<byte> value)
                ? value
                : DecodeValue();
        }
    }

    /// <summary>Several coordinators have counted this number, each for itself (<see cref="Totals"/>).</summary>
    public readonly bool HasTotals => !IsShort && Kind == RowKind.String && HasCounterCell();

    /// <summary>Of the latest cell with concurrent values (<see cref="Siblings.SiblingSet"/>); nearly always none.</summary>
    public readonly Version SiblingsVersion
    {
        get
        {
            Version newest = Version.None;
            foreach (RowCell cell in IsShort ? default : CellHeads)
                newest = cell.Kind == RowKind.Sibling ? Version.Max(newest, cell.Version) : newest;
            return newest;
        }
    }

    public readonly CellEnumerator Cells => Large is null ? new(this) : new(new RowView(MaxVersion, Large.Whole));

    /// <summary>The same without the bytes of large values.</summary>
    private readonly CellEnumerator CellHeads => new(this);

    /// <summary>What a plain SET leaves, nearly always.</summary>
    public readonly bool IsPlainString => !_encoded.IsEmpty && _encoded[0] == RowCodec.PlainString;

    private readonly bool IsShort => _encoded.IsEmpty || !RowCodec.IsGeneral(_encoded[0]);

    /// <summary>
    /// A hash of every version, the kind and the deadline, not of the values: two rows have the same digest when they
    /// hold the same writes. 0 for the absent row only. Cells are added up, so a large row can keep its sum.
    /// </summary>
    public readonly ulong Digest => IsAbsent ? 0 : SimpleRow.Is(_encoded) ? SimpleDigest() : GeneralDigest();

    /// <summary>Reads a row that may be hostile: false unless the bytes are the one encoding of some row with greatest version <paramref name="max"/>.</summary>
    public static bool TryDecode(Version max, ReadOnlySpan<byte> bytes, out RowView row)
    {
        if (max.IsNone || bytes.IsEmpty)
        {
            row = default;
            return max.IsNone && bytes.IsEmpty;
        }
        if (!max.IsValid || (bytes[0] != RowCodec.PlainString && !SimpleRow.IsValid(bytes)
            && !IsCanonical(max, bytes)))
        {
            row = default;
            if (ChunkManifest.IsStub(bytes))
                LargeRow.OfStub(max, bytes)?.View(max, out row);
            return !row.IsAbsent;
        }
        Unsafe.SkipInit(out row);
        row.MaxVersion = max;
        row._encoded = bytes;
        row.Large = null;
        return true;
    }

    /// <summary>
    /// Like <see cref="TryDecode"/>, for a row from this node's own store. Its request IDs were checked before it was
    /// stored, and their readers stop at a malformed entry, so they are not walked again.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryDecodeStored(Version max, ReadOnlySpan<byte> bytes, out RowView row)
    {
        if (!max.IsValid || (bytes is not [RowCodec.PlainString, ..] && !SimpleRow.TrySplit(bytes, out _, out _)))
            return TryDecode(max, bytes, out row);
        Unsafe.SkipInit(out row);
        row.MaxVersion = max;
        row._encoded = bytes;
        row.Large = null;
        return true;
    }

    /// <summary>Holds a value at this wall clock: a kind, not expired, and the cells that the kind needs.</summary>
    public readonly bool IsLive(long wallMs)
    {
        if (IsPlainString)
            return true;
        return Kind != RowKind.None && !HasEnded(wallMs) && (IsShort || HasVisibleCell());
    }

    /// <summary>Has a kind, and its deadline is reached at this wall clock.</summary>
    public readonly bool IsExpired(long wallMs) => HasDeadline && DeadlineMs <= wallMs;

    /// <summary>It is expired, or a hash of which all fields are.</summary>
    public readonly bool HasEnded(long wallMs) => IsExpired(wallMs) || (HasFieldDeadlines && !ElementReader.HasLive(Value, wallMs));

    /// <summary>Views bytes that <see cref="TryDecode"/> has accepted before, without checking them again.</summary>
    public static RowView OfDecoded(Version max, ReadOnlySpan<byte> bytes) =>
        ChunkManifest.IsStub(bytes) && TryDecode(max, bytes, out RowView row) ? row : new RowView(max, bytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong DigestOf(RowKind kind, Version baseVersion, Version expiry, long deadlineMs, ulong cells)
    {
        ulong hash = StableHash.Combine((ulong)kind + 1, baseVersion.Stamp);
        hash = StableHash.Combine(hash, baseVersion.ActorValue);
        hash = StableHash.Combine(hash, expiry.Stamp);
        hash = StableHash.Combine(hash, expiry.ActorValue);
        hash = StableHash.Combine(hash, (ulong)deadlineMs);
        hash = StableHash.Combine(hash, cells);
        return hash == 0 ? 1 : hash;
    }

    private readonly ulong SimpleDigest()
    {
        ulong cells = RowCell.DigestOfWhole(Kind, MaxVersion);
        if (RowCodec.HasChanges(_encoded[0]))
            cells += RowCell.DigestOfWhole(RowKind.None, MaxVersion);
        Version expiry = RowCodec.HasExpiry(_encoded[0]) ? MaxVersion : Version.None;
        return DigestOf(Kind, MaxVersion, expiry, SimpleRow.DeadlineOf(_encoded), cells);
    }

    [MethodImpl(MethodImplOptions.NoInlining)] // its large frame would be cleared for simple rows too
    private readonly ulong GeneralDigest()
    {
        ulong sum = 0;
        foreach (RowCell cell in CellHeads)
            sum += cell.Digest();
        RowHead head = Head;
        return DigestOf(head.Kind, head.Base, head.Expiry, head.DeadlineMs, sum);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static bool IsCanonical(Version max, ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        if (!RowCodec.TryReadHead(ref from, max, out RowHead head, out bool isGeneral, out ReadOnlySpan<byte> changes))
            return false;
        if (RowCodec.HasChanges(bytes[0]) && !RowChanges.IsValid(changes))
            return false;
        bool reachesMax = head.Base == max || head.Expiry == max;
        if (isGeneral)
            return IsCanonicalGeneral(ref from, head, reachesMax);
        return head.Kind != RowKind.None || (from.Remaining == 0 && reachesMax);
    }

    private static bool IsCanonicalGeneral(scoped ref ByteReader from, scoped in RowHead head, bool reachesMax)
    {
        ulong count = Varint.Read(ref from);
        if (from.Failed || count > (ulong)from.Remaining)
            return false;
        RowCell previous = default, value = default, changes = default;
        for (ulong index = 0; index < count; index++)
        {
            if (!RowCodec.TryReadCell(ref from, head, out RowCell cell))
                return false;
            if (index > 0 && RowCell.ComparePlaces(previous, cell) >= 0)
                return false;
            reachesMax |= cell.Version == head.Max;
            if (cell.IsValueOf(head.Kind))
                value = cell;
            else if (cell.Kind == RowKind.None)
                changes = cell;
            previous = cell;
        }
        bool hasChangesOfAll = !changes.Version.IsNone && changes.Version == head.Max && head.Base == head.Max;
        bool fitsShort = RowCodec.IsShort(head, (int)count - (hasChangesOfAll ? 1 : 0), value.Version == head.Max);
        return from.Complete && reachesMax && !fitsShort;
    }

    /// <summary>The head, and what follows it. The bytes were found valid when the view was made.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly void Read(out RowHead head, out ByteReader rest, out ReadOnlySpan<byte> changes)
    {
        rest = new ByteReader(_encoded);
        RowCodec.TryReadHead(ref rest, MaxVersion, out head, out _, out changes);
    }

    private readonly bool TryFindChanges(out ReadOnlySpan<byte> changes)
    {
        changes = default;
        if (IsPlainString || _encoded.IsEmpty)
            return false;
        return SimpleRow.TrySplit(_encoded, out changes, out _)
            ? RowCodec.HasChanges(_encoded[0])
            : TryDecodeChanges(out changes);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly bool TryDecodeChanges(out ReadOnlySpan<byte> changes)
    {
        changes = default;
        if (RowCodec.HasChanges(_encoded[0]))
        {
            Read(out _, out _, out changes);
            return true;
        }
        if (IsShort)
            return false;
        CellEnumerator cells = CellHeads;
        if (!cells.MoveNext() || cells.Current.Kind != RowKind.None)
            return false;
        changes = cells.Current.Value;
        return true;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly bool TryFindValueCell(out RowCell found)
    {
        RowKind kind = Kind;
        foreach (RowCell cell in CellHeads)
        {
            if (!cell.IsValueOf(kind))
                continue;
            found = cell;
            return true;
        }
        found = default;
        return false;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly bool HasVisibleCell()
    {
        foreach (RowCell cell in CellHeads)
        {
            if (cell.Kind == Kind && !cell.IsTombstone)
                return true;
        }
        return false;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly bool HasCounterCell()
    {
        foreach (RowCell cell in CellHeads)
        {
            if (cell.Kind == RowKind.Counter)
                return true;
        }
        return false;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly ReadOnlySpan<byte> DecodeValue()
    {
        if (Large is not null)
        {
            Read(out _, out ByteReader header, out _);
            return Large.Whole[(_encoded.Length - header.Remaining)..];
        }
        if (IsShort && Kind != RowKind.None)
        {
            Read(out _, out ByteReader rest, out _);
            return rest.TakeRest();
        }
        TryFindValueCell(out RowCell cell);
        return HasTotals ? Totals.AddAll(this, cell.Value) : cell.Value;
    }

    /// <summary>Visits the cells in their canonical order, without allocation. What a row names of its changes comes as a cell of kind None, unless it is a delete, which covers that.</summary>
    public ref struct CellEnumerator
    {
        private readonly RowHead _head;
        private readonly bool _isShort;
        private ReadOnlySpan<byte> _changes;
        private bool _namesChanges;
        private ByteReader _from;
        private RowCell _current;

        internal CellEnumerator(scoped in RowView row)
        {
            if (row.IsAbsent)
                return;
            row.Read(out _head, out _from, out _changes);
            _isShort = row.IsShort;
            _namesChanges = _head.Kind != RowKind.None && RowCodec.HasChanges(row._encoded[0]);
            Left = _isShort ? (_head.Kind == RowKind.None ? 0 : 1) + (_namesChanges ? 1 : 0) : (int)Varint.Read(ref _from);
        }

        /// <summary>Cells not visited yet.</summary>
        internal int Left { get; private set; }

        public readonly RowCell Current => _current;

        public readonly CellEnumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            if (Left == 0)
                return false;
            Left--;
            if (_namesChanges)
            {
                _current = new RowCell(RowKind.None, default, _head.Max, false, _changes);
                _namesChanges = false;
            }
            else if (_isShort)
                _current = new RowCell(_head.Kind, default, _head.Max, false, _from.TakeRest());
            else
                Check.That(RowCodec.TryReadCell(ref _from, _head, out _current));
            return true;
        }
    }
}
