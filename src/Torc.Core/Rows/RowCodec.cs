using System.Runtime.CompilerServices;

namespace Torc.Core.Rows;

/// <summary>
/// The encoding of a row on the wire, on disk and for hashing (docs/internals/formats/row.md). A row has a base (the
/// version and type of its last full overwrite), an expiry, and cells that hold the value. Its greatest version,
/// <c>max</c>, is stored separately, and versions equal to max are omitted. Integers are little-endian, and a varint is
/// LEB128 in its shortest form.
/// <code>
///  flags     base version      expiry version    expiry time      extension      request IDs   cells
/// +--------+-----------------+-----------------+----------------+--------------+-------------+------------------+
/// | 1 byte | 16, if explicit | 16, if explicit | varint, if any | if kind is 6 | if any      | short or general |
/// +--------+-----------------+-----------------+----------------+--------------+-------------+------------------+
///  flags:  bits 0-2 kind of the base
///          bits 3-4 base version: 0 none, 1 = max, 2 explicit, 3 = max and the row has request IDs
///          bits 5-6 expiry version: 0 none, 1 = max, 2 = base version, 3 explicit     bit 7 general form
///
///  short form    the remaining bytes are the value of the only cell, which has the base's kind, no sub-key and
///                version max. A delete has no cells and no further bytes.
///  general form  varint count, then each cell in ascending order of (kind, sub-key):
/// +--------+------------------+----------------+---------+------------------------+--------+
/// | 1 byte | 16, if explicit  | varint length  | sub-key | varint length, unless  | value  |
/// |        | cell version     |                |         | tombstone              |        |
/// +--------+------------------+----------------+---------+------------------------+--------+
///  cell flags:  bits 0-2 kind of the cell     bit 3 tombstone
///               bits 4-5 version: 0 = max, 1 = base version, 2 explicit     bits 6-7 times 8 are added to the kind
///  version:     timestamp u64, actor (the writing process) u64
///  extension:   a varint. If odd, it is kind * 2 + 1, for a kind above 7. If even, it is flags * 8 + marks * 2,
///               for a string with memcached attributes, and a nonzero CAS u64 follows.
///  request IDs: varint length, then RowRequestIds. The general form stores them as a cell of kind 0 instead,
///               with the version of the write that recorded them.
/// </code>
/// A SET without a TTL costs one byte beyond its value. The encoding is canonical, because the first applicable form
/// and tag must be used, nothing that the base supersedes is kept, and some component has version max. An absent row
/// has version None and no bytes. A fixed layout would decode slightly faster, but size matters more because rows
/// dominate memory and disk use.
/// </summary>
internal static class RowCodec
{
    public const byte KindMask = 0x07;
    public const int BaseTagShift = 3;
    public const int ExpiryTagShift = 5;
    public const byte GeneralForm = 0x80;

    public const int BaseNone = 0, BaseAtMax = 1, BaseExplicit = 2, BaseAtMaxWithRequestIds = 3;
    public const int ExpiryNone = 0, ExpiryAtMax = 1, ExpiryAtBase = 2, ExpiryExplicit = 3;

    /// <summary>
    /// The flags byte after a plain SET: a string at version max with no expiry. The value follows directly.
    /// </summary>
    public const byte PlainString = (byte)RowKind.String | BaseAtMax << BaseTagShift;

    public const byte CellTombstone = 0x08;
    public const int CellTagShift = 4;
    public const int CellAtMax = 0, CellAtBase = 1, CellExplicit = 2;

    /// <summary>In the kind bits of the flags, this value means that the extension holds the actual kind.</summary>
    private const int ExtendedKind = (int)RowKind.Counter; // free for this use, because only cells have that kind

    private const int FirstHighKind = KindMask + 1, LastKind = (int)RowKind.Array;

    /// <summary>The flags of a cell hold bits 3 and 4 of its kind in bits 6 and 7.</summary>
    private const int CellHighKind = 0xC0, CellHighKindShift = 3;

    /// <summary>The width of the marks, which are memcached's stale and recache flags.</summary>
    private const int MarkBits = 2;

    public static bool IsExtended(byte flags) => (flags & KindMask) == ExtendedKind;

    /// <summary>Whether the cells fit the short form: exactly the value at max, and none for a delete.</summary>
    public static bool IsShort(scoped in RowHead head, int cellCount, bool isValueAtMax) =>
        head.Kind == RowKind.None ? cellCount == 0 : cellCount == 1 && isValueAtMax;

    public static void WriteHead(ByteWriter to, scoped in RowHead head, bool isShort)
    {
        int baseTag = head.Base.IsNone ? BaseNone : head.Base == head.Max ? BaseAtMax : BaseExplicit;
        int expiryTag = head.Expiry.IsNone ? ExpiryNone
            : head.Expiry == head.Max ? ExpiryAtMax
            : head.Expiry == head.Base ? ExpiryAtBase
            : ExpiryExplicit;
        Check.Deep(head.Kind != RowKind.Counter && (head.Attributes.IsNone || head.Kind == RowKind.String));
        bool isHighKind = (int)head.Kind >= FirstHighKind;
        to.WriteByte((byte)((head.Attributes.IsNone && !isHighKind ? (int)head.Kind : ExtendedKind)
            | baseTag << BaseTagShift | expiryTag << ExpiryTagShift | (isShort ? 0 : GeneralForm)));
        if (baseTag == BaseExplicit)
            WriteVersion(to, head.Base);
        if (expiryTag == ExpiryExplicit)
            WriteVersion(to, head.Expiry);
        if (expiryTag != ExpiryNone)
            Varint.Write(to, (ulong)head.ExpiryMs);
        if (isHighKind)
            Varint.Write(to, (ulong)head.Kind << 1 | 1);
        if (head.Attributes.IsNone)
            return;
        Varint.Write(to, ((ulong)head.Attributes.Flags << MarkBits | (byte)head.Attributes.Marks) << 1);
        to.WriteUInt64(head.Attributes.Cas);
    }

    public static void WriteCell(ByteWriter to, scoped in RowHead head, scoped in RowCell cell)
    {
        int tag = cell.Version == head.Max ? CellAtMax : cell.Version == head.Base ? CellAtBase : CellExplicit;
        to.WriteByte((byte)(((int)cell.Kind & KindMask) | (((int)cell.Kind << CellHighKindShift) & CellHighKind)
            | (cell.IsTombstone ? CellTombstone : 0) | tag << CellTagShift));
        if (tag == CellExplicit)
            WriteVersion(to, cell.Version);
        Varint.Write(to, (ulong)cell.SubKey.Length);
        to.Write(cell.SubKey);
        if (cell.IsTombstone)
            return;
        Varint.Write(to, (ulong)cell.Value.Length);
        to.Write(cell.Value);
    }

    /// <summary>Reads everything before the cells. Returns false if the encoding is not canonical.</summary>
    public static bool TryReadHead(scoped ref ByteReader from, Version max, out RowHead head, out bool isGeneral, out ReadOnlySpan<byte> requestIds)
    {
        requestIds = default;
        byte flags = from.ReadByte();
        var kind = (RowKind)(flags & KindMask);
        int baseTag = (flags >> BaseTagShift) & 3, expiryTag = (flags >> ExpiryTagShift) & 3;
        isGeneral = (flags & GeneralForm) != 0;
        head = default;

        Version baseVersion = baseTag switch { BaseAtMax or BaseAtMaxWithRequestIds => max, BaseExplicit => ReadVersion(ref from), _ => Version.None };
        bool valid = baseTag switch
        {
            BaseNone => kind == RowKind.None,
            BaseAtMax => true,
            BaseExplicit => IsExplicit(baseVersion, max),
            _ => !isGeneral,
        };
        Version expiry = expiryTag switch
        {
            ExpiryAtMax => max,
            ExpiryAtBase => baseVersion,
            ExpiryExplicit => ReadVersion(ref from),
            _ => Version.None,
        };
        ulong expiryMs = expiryTag == ExpiryNone ? 0 : Varint.Read(ref from);
        ItemAttributes item = default;
        valid &= !IsExtended(flags) || TryReadExtension(ref from, out kind, out item);
        head = new RowHead(max, baseVersion, kind, expiry, (long)expiryMs, item);
        valid &= expiryTag switch
        {
            ExpiryAtMax => !head.Supersedes(max),
            ExpiryAtBase => baseTag == BaseExplicit && kind != RowKind.None,
            ExpiryExplicit => IsExplicit(expiry, max) && expiry != baseVersion && !head.Supersedes(expiry),
            _ => true,
        };
        if (baseTag == BaseAtMaxWithRequestIds)
            requestIds = Varint.ReadBytes(ref from);
        return valid && expiryMs <= long.MaxValue && !from.Failed;
    }

    public static bool HasRequestIds(byte flags) => ((flags >> BaseTagShift) & 3) == BaseAtMaxWithRequestIds;

    /// <summary>Returns the flags that the row would have without its request IDs.</summary>
    public static byte WithoutRequestIds(byte flags) =>
        HasRequestIds(flags) ? (byte)(flags - ((BaseAtMaxWithRequestIds - BaseAtMax) << BaseTagShift)) : flags;

    /// <summary>Whether a version follows the flags of a cell.</summary>
    public static bool HasExplicitVersion(byte cellFlags) =>
        (cellFlags & ~CellHighKind) >> CellTagShift == CellExplicit;

    public static bool IsGeneral(byte flags) => (flags & GeneralForm) != 0;

    public static bool HasExpiry(byte flags) => ((flags >> ExpiryTagShift) & 3) != ExpiryNone;

    /// <summary>The base version of a row that is known to be canonical.</summary>
    public static Version BaseOf(ReadOnlySpan<byte> row, Version max)
    {
        int baseTag = (row[0] >> BaseTagShift) & 3;
        if (baseTag != BaseExplicit)
            return baseTag == BaseNone ? Version.None : max;
        var from = new ByteReader(row[1..]);
        return ReadVersion(ref from);
    }

    /// <summary>
    /// Reads one cell. Returns false if it is not canonical. The caller must check the order of cells.
    /// </summary>
    public static bool TryReadCell(scoped ref ByteReader from, scoped in RowHead head, out RowCell cell)
    {
        byte flags = from.ReadByte();
        var kind = (RowKind)((flags & KindMask) | ((flags & CellHighKind) >> CellHighKindShift));
        int tag = (flags & ~CellHighKind) >> CellTagShift;
        bool isTombstone = (flags & CellTombstone) != 0;
        Version version = tag switch
        {
            CellAtMax => head.Max,
            CellAtBase => head.Base,
            CellExplicit => ReadVersion(ref from),
            _ => Version.None,
        };
        bool valid = tag switch
        {
            CellAtMax => true,
            CellAtBase => !head.Base.IsNone && head.Base != head.Max,
            CellExplicit => IsExplicit(version, head.Max) && version != head.Base,
            _ => false,
        };
        ReadOnlySpan<byte> subKey = Varint.ReadBytes(ref from);
        ReadOnlySpan<byte> value = isTombstone ? default : Varint.ReadBytes(ref from);
        cell = new RowCell(kind, subKey, version, isTombstone, value);
        valid &= !head.Supersedes(version) && (int)kind <= LastKind;
        valid &= kind != RowKind.None || (subKey.IsEmpty && !isTombstone && RowRequestIds.IsValid(value));
        valid &= kind != RowKind.String || (subKey.IsEmpty && !isTombstone);
        return valid && !from.Failed;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool IsExplicit(Version version, Version max) => !version.IsNone && version < max;

    private static bool TryReadExtension(scoped ref ByteReader from, out RowKind kind, out ItemAttributes item)
    {
        ulong first = Varint.Read(ref from), rest = first >> 1;
        if ((first & 1) != 0)
        {
            (kind, item) = ((RowKind)rest, default);
            // Only a cell can be a Sibling (one coordinator's concurrent values), so it is invalid for a row.
            return rest is >= FirstHighKind and <= LastKind and not (int)RowKind.Sibling;
        }
        (kind, item) = (RowKind.String, new ItemAttributes(from.ReadUInt64(), (uint)(rest >> MarkBits), (ItemMarks)(rest & ((1 << MarkBits) - 1))));
        return !item.IsNone && rest >> MarkBits <= uint.MaxValue;
    }

    private static Version ReadVersion(scoped ref ByteReader from)
    {
        ulong stamp = from.ReadUInt64();
        return new Version(stamp, from.ReadUInt64());
    }

    private static void WriteVersion(ByteWriter to, Version version)
    {
        to.WriteUInt64(version.Stamp);
        to.WriteUInt64(version.ActorValue);
    }
}
