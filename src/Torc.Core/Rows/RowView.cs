using System.Runtime.CompilerServices;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Counters;
using Torc.Core.Rows.Large;

namespace Torc.Core.Rows;

/// <summary>
/// An allocation-free view of a row, which consists of its greatest version and its encoded bytes. A row has a base
/// (the version and type of its last full overwrite), an expiry, and separately versioned cells that hold the value. A
/// delta is a partial row. Every view is canonical, because untrusted bytes enter only through <see cref="TryDecode"/>.
/// </summary>
/// <remarks>
/// Most requests read only one or two members, so a view is a few machine words and decodes each member on demand.
/// Initialize it in place, because copying it right after it was written causes a store-forwarding stall.
/// For a large row, the view holds only the bytes before the elements, and <see cref="Large"/>. Members that need the
/// elements flatten the row, which is slow.
/// </remarks>
public ref struct RowView
{
    /// <summary>
    /// The cap on reported lengths (1.5 GiB), which exceeds every limit that they are compared with. Only a paged row,
    /// which is loaded from disk on demand, can be longer.
    /// </summary>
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

    /// <summary>The bytes that are sent and stored along with <see cref="MaxVersion"/>.</summary>
    public readonly ReadOnlySpan<byte> Encoded => Large is null ? _encoded : Large.Encoded;

    /// <summary>
    /// Whether the value is stored in chunks, in which case <see cref="Encoded"/> is a <see cref="ChunkManifest"/>.
    /// </summary>
    public readonly bool IsChunked => Large?.Manifest is not null;

    /// <summary>
    /// Whether the value can be read. This is false for a chunked row whose content has not been loaded.
    /// </summary>
    public readonly bool IsLoaded => Large is not LargeRow { IsLoaded: false };

    /// <summary>The length of the flattened row, capped at <see cref="LengthMax"/>.</summary>
    public readonly int Length => Large is null ? _encoded.Length : (int)Math.Min(Large.Length, LengthMax);

    /// <summary>The length of <see cref="Value"/>, capped at <see cref="LengthMax"/>.</summary>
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

    /// <summary>The row's memory use on this node. For a paged row, this includes the data on disk.</summary>
    public readonly long MemoryBytes =>
        Large is LargeRow large ? (large.IsPaged ? large.Length : large.MemoryBytes) : Length;

    /// <summary>The storage of a row that is too large to keep contiguously, or null for an ordinary row.</summary>
    public LargeValue? Large { readonly get; private set; }

    /// <summary>
    /// For a large row, a view of only the bytes before the elements. It has the same versions and digest, but its
    /// value is only the header.
    /// </summary>
    public readonly RowView WithoutElements => new(MaxVersion, _encoded);

    /// <summary>Greatest version anywhere in the row.</summary>
    public Version MaxVersion { readonly get; private set; }

    public readonly Version BaseVersion => _encoded.IsEmpty ? Version.None : RowCodec.BaseOf(_encoded, MaxVersion);

    public readonly Version ExpiryVersion => Head.Expiry;

    /// <summary>The greatest version of the base and the cells, ignoring the expiry.</summary>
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

    /// <summary>
    /// The memcached attributes. They no longer apply after the value has been modified on the same base.
    /// </summary>
    public readonly ItemAttributes Attributes =>
        !_encoded.IsEmpty && RowCodec.IsExtended(_encoded[0]) && (IsSingleVersion || ContentVersion == BaseVersion)
        ? Head.Attributes : default;

    /// <summary>Unix milliseconds; 0 when the row does not expire.</summary>
    public readonly long ExpiryMs => _encoded.IsEmpty || !RowCodec.HasExpiry(_encoded[0]) ? 0
        : SimpleRow.IsSimple(_encoded) ? SimpleRow.ExpiryMsOf(_encoded)
        : Head.ExpiryMs;

    /// <summary>
    /// The IDs of recent requests, recorded to detect retries (see <see cref="RowRequestIds"/>). Usually empty.
    /// </summary>
    public readonly ReadOnlySpan<byte> RequestIds
    {
        get
        {
            TryFindRequestIds(out ReadOnlySpan<byte> requestIds);
            return requestIds;
        }
    }

    /// <summary>
    /// Whether the row has a (possibly empty) list of request IDs, which means that a read-modify-write built it on a
    /// quorum read. A plain write has no such list, because it does not read the old row.
    /// </summary>
    public readonly bool HasRequestIds =>
        !IsAbsent && (RowCodec.HasRequestIds(_encoded[0]) || (!IsShort && TryFindRequestIds(out _)));

    /// <summary>Whether a single write produced the entire row, so that all components have the same version.</summary>
    public readonly bool IsSingleVersion => !_encoded.IsEmpty && BaseVersion == MaxVersion;

    /// <summary>Whether the row is the result of one write, and of a later change of only its TTL.</summary>
    public readonly bool HasOnlyNewerExpiry => !IsAbsent && !IsSingleVersion && ContentVersion == BaseVersion;

    /// <summary>Whether there is no row at all. A tombstone is not absent.</summary>
    public readonly bool IsAbsent => _encoded.IsEmpty;

    /// <summary>The base is a delete, or missing.</summary>
    public readonly bool IsDeleted => Kind == RowKind.None;

    /// <summary>Whether the key has a TTL, so that the expiry sweep must check it.</summary>
    public readonly bool HasExpiry => ExpiryMs != 0 && Kind != RowKind.None;

    public readonly int CellCount
    {
        get
        {
            CellEnumerator cells = CellHeads;
            return cells.Left;
        }
    }

    public readonly bool HasValue => IsShort ? Kind != RowKind.None : TryFindValueCell(out _);

    /// <summary>
    /// Whether this replica has received a TTL change but not the write that created the value. The caller must not
    /// treat the key as missing.
    /// </summary>
    public readonly bool LacksValue => !IsShort && Kind != RowKind.None && !HasVisibleCell();

    /// <summary>Whether this is a hash with field TTLs (<see cref="ElementReader.HasExpiries"/>).</summary>
    public readonly bool HasFieldExpiries => Kind == RowKind.Hash && ElementReader.HasExpiries(WithoutElements.Value);

    /// <summary>Whether this is a hash whose field TTLs keep it in one piece (<see cref="HashHeader"/>).</summary>
    public readonly bool HasUnindexedExpiries =>
        Large is null && Kind == RowKind.Hash && ElementReader.HasUnindexedExpiries(Value);

    /// <summary>
    /// Whether the value may already include the write with this version, so that a command such as INCR must not be
    /// repeated. It is false only after a newer plain SET or DEL that nothing has modified since.
    /// A value that is newer than the base may come from a writer that missed the SET or DEL but saw this write. A row
    /// with request IDs was built on the previous row. With an expiry that is newer than the base, the value may be the
    /// old one, because <see cref="RowWriter.ChangeExpiry"/> gives it a new base.
    /// </summary>
    public readonly bool MayBeBuiltOn(Version write) => BaseVersion <= write || HasRequestIds || ValueVersion > BaseVersion || ExpiryVersion > BaseVersion;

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

    /// <summary>
    /// The string's bytes or the collection's packed elements, or empty if there is no value. Return it to a client
    /// only if the row <see cref="IsLive"/>.
    /// </summary>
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

    /// <summary>Whether this is a counter with per-coordinator totals (<see cref="Totals"/>).</summary>
    public readonly bool HasCounterTotals => !IsShort && Kind == RowKind.String && HasCounterCell();

    /// <summary>
    /// The version of the newest cell with concurrent values (<see cref="Siblings.SiblingSet"/>), or None.
    /// </summary>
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

    public readonly CellEnumerator Cells => Large is null ? new(this) : new(new RowView(MaxVersion, Large.Flattened));

    /// <summary>Like <see cref="Cells"/>, but omits the content of a large value.</summary>
    private readonly CellEnumerator CellHeads => new(this);

    /// <summary>Whether this is the common result of a plain SET: a string with no TTL or other metadata.</summary>
    public readonly bool IsPlainString => !_encoded.IsEmpty && _encoded[0] == RowCodec.PlainString;

    /// <summary>
    /// Whether the row uses the short encoding, which has just one value. The general encoding has a list of cells.
    /// </summary>
    private readonly bool IsShort => _encoded.IsEmpty || !RowCodec.IsGeneral(_encoded[0]);

    /// <summary>
    /// A hash of all versions, the kind and the expiry time, but not the values. Rows that hold the same writes have
    /// the same digest, and only the absent row has digest 0. The cell hashes are summed, which allows incremental
    /// updates.
    /// </summary>
    public readonly ulong Digest => IsAbsent ? 0 : SimpleRow.IsSimple(_encoded) ? SimpleDigest() : GeneralDigest();

    /// <summary>
    /// Decodes untrusted bytes. Returns false unless they are the canonical encoding of a row whose greatest version is
    /// <paramref name="max"/>.
    /// </summary>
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
            if (ChunkManifest.IsManifest(bytes))
                LargeRow.FromManifest(max, bytes)?.View(max, out row);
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

    /// <summary>
    /// Whether the key exists at this time: it is neither deleted nor expired, and its value is present.
    /// </summary>
    public readonly bool IsLive(long wallMs)
    {
        if (IsPlainString)
            return true;
        return Kind != RowKind.None && !IsFullyExpired(wallMs) && (IsShort || HasVisibleCell());
    }

    /// <summary>Whether the key is not deleted and its expiry time has been reached.</summary>
    public readonly bool IsExpired(long wallMs) => HasExpiry && ExpiryMs <= wallMs;

    /// <summary>Whether the key has expired, or is a hash whose fields have all expired.</summary>
    public readonly bool IsFullyExpired(long wallMs) =>
        IsExpired(wallMs) || (HasFieldExpiries && !ElementReader.HasLiveField(WithoutElements.Value, wallMs));

    /// <summary>Views bytes that <see cref="TryDecode"/> has accepted before, without checking them again.</summary>
    public static RowView FromValidated(Version max, ReadOnlySpan<byte> bytes) =>
        ChunkManifest.IsManifest(bytes) && TryDecode(max, bytes, out RowView row) ? row : new RowView(max, bytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong DigestOf(RowKind kind, Version baseVersion, Version expiry, long expiryMs, ulong cells)
    {
        ulong hash = StableHash.Combine((ulong)kind + 1, baseVersion.Stamp);
        hash = StableHash.Combine(hash, baseVersion.ActorValue);
        hash = StableHash.Combine(hash, expiry.Stamp);
        hash = StableHash.Combine(hash, expiry.ActorValue);
        hash = StableHash.Combine(hash, (ulong)expiryMs);
        hash = StableHash.Combine(hash, cells);
        return hash == 0 ? 1 : hash;
    }

    private readonly ulong SimpleDigest()
    {
        ulong cells = RowCell.DigestOfValueCell(Kind, MaxVersion);
        if (RowCodec.HasRequestIds(_encoded[0]))
            cells += RowCell.DigestOfValueCell(RowKind.None, MaxVersion);
        Version expiry = RowCodec.HasExpiry(_encoded[0]) ? MaxVersion : Version.None;
        return DigestOf(Kind, MaxVersion, expiry, SimpleRow.ExpiryMsOf(_encoded), cells);
    }

    [MethodImpl(MethodImplOptions.NoInlining)] // inlining would zero its large stack frame for simple rows too
    private readonly ulong GeneralDigest()
    {
        ulong sum = 0;
        foreach (RowCell cell in CellHeads)
            sum += cell.Digest();
        RowHead head = Head;
        return DigestOf(head.Kind, head.Base, head.Expiry, head.ExpiryMs, sum);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static bool IsCanonical(Version max, ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        if (!RowCodec.TryReadHead(ref from, max, out RowHead head, out bool isGeneral, out ReadOnlySpan<byte> requestIds))
            return false;
        if (RowCodec.HasRequestIds(bytes[0]) && !RowRequestIds.IsValid(requestIds))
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
        RowCell previous = default, value = default, requestIds = default;
        for (ulong index = 0; index < count; index++)
        {
            if (!RowCodec.TryReadCell(ref from, head, out RowCell cell))
                return false;
            if (index > 0 && RowCell.CompareKeys(previous, cell) >= 0)
                return false;
            reachesMax |= cell.Version == head.Max;
            if (cell.IsValueOf(head.Kind))
                value = cell;
            else if (cell.Kind == RowKind.None)
                requestIds = cell;
            previous = cell;
        }
        bool hasRequestIdsAtMax = !requestIds.Version.IsNone && requestIds.Version == head.Max && head.Base == head.Max;
        bool fitsShort = RowCodec.IsShort(head, (int)count - (hasRequestIdsAtMax ? 1 : 0), value.Version == head.Max);
        return from.IsFullyRead && reachesMax && !fitsShort;
    }

    /// <summary>
    /// Decodes the head, and returns a reader for the rest. The bytes were validated when the view was created.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly void Read(out RowHead head, out ByteReader rest, out ReadOnlySpan<byte> requestIds)
    {
        rest = new ByteReader(_encoded);
        RowCodec.TryReadHead(ref rest, MaxVersion, out head, out _, out requestIds);
    }

    private readonly bool TryFindRequestIds(out ReadOnlySpan<byte> requestIds)
    {
        requestIds = default;
        if (IsPlainString || _encoded.IsEmpty)
            return false;
        return SimpleRow.TrySplit(_encoded, out requestIds, out _)
            ? RowCodec.HasRequestIds(_encoded[0])
            : TryDecodeRequestIds(out requestIds);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private readonly bool TryDecodeRequestIds(out ReadOnlySpan<byte> requestIds)
    {
        requestIds = default;
        if (RowCodec.HasRequestIds(_encoded[0]))
        {
            Read(out _, out _, out requestIds);
            return true;
        }
        if (IsShort)
            return false;
        CellEnumerator cells = CellHeads;
        if (!cells.MoveNext() || cells.Current.Kind != RowKind.None)
            return false;
        requestIds = cells.Current.Value;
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
            return Large.Flattened[(_encoded.Length - header.Remaining)..];
        }
        if (IsShort && Kind != RowKind.None)
        {
            Read(out _, out ByteReader rest, out _);
            return rest.TakeRest();
        }
        TryFindValueCell(out RowCell cell);
        return HasCounterTotals ? Totals.AddAll(this, cell.Value) : cell.Value;
    }

    /// <summary>
    /// Enumerates the cells in canonical order, without allocating. The row's request IDs appear as a cell of kind
    /// None, except in a delete, whose base would supersede that cell.
    /// </summary>
    public ref struct CellEnumerator
    {
        private readonly RowHead _head;
        private readonly bool _isShort;
        private ReadOnlySpan<byte> _requestIds;
        private bool _hasRequestIds;
        private ByteReader _from;
        private RowCell _current;

        internal CellEnumerator(scoped in RowView row)
        {
            if (row.IsAbsent)
                return;
            row.Read(out _head, out _from, out _requestIds);
            _isShort = row.IsShort;
            _hasRequestIds = _head.Kind != RowKind.None && RowCodec.HasRequestIds(row._encoded[0]);
            Left = _isShort ? (_head.Kind == RowKind.None ? 0 : 1) + (_hasRequestIds ? 1 : 0) : (int)Varint.Read(ref _from);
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
            if (_hasRequestIds)
            {
                _current = new RowCell(RowKind.None, default, _head.Max, false, _requestIds);
                _hasRequestIds = false;
            }
            else if (_isShort)
                _current = new RowCell(_head.Kind, default, _head.Max, false, _from.TakeRest());
            else
                Check.That(RowCodec.TryReadCell(ref _from, _head, out _current));
            return true;
        }
    }
}
