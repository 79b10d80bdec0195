using Torc.Core.Rows.Large;

namespace Torc.Core.Rows;

/// <summary>
/// The header of a hash. A small hash with field TTLs stores an expiry time after every field, as
/// <see cref="ElementReader"/> shows. A large one is <i>indexed</i> instead, from cluster level 10 on:
/// <code>
///  header     varint: 2 * fields + 1 + 2^41 | varint deadlines | varint earliest | latest | expired up to
///  field      varint length | name | only with a TTL: 0x80 0x00, expiry i64 | varint length | value
///  deadline   varint length | name | 0x81 0x00, expiry i64
/// </code>
/// The fields are followed by one <i>deadline</i> for each field that has a TTL, ordered by expiry time and then as
/// <see cref="NameOrder"/> orders names. The marks are overlong varints, so they cannot be the length of a value.
/// </summary>
/// <remarks>
/// A field without a TTL has the same bytes as in any other hash, so the first and the last TTL change only one field
/// and the header. Deadlines are ordinary elements instead of a separate structure, so pages, trees, edits,
/// transactions and repair need no code for them. The header alone says whether the key exists and when it has to be
/// examined next, even while the elements are on disk.
/// </remarks>
/// <param name="Fields">The number of stored fields, including expired ones.</param>
/// <param name="Deadlines">The number of deadlines, which is 0 unless the hash is indexed.</param>
/// <param name="EarliestMs">The expiry time of the first deadline.</param>
/// <param name="LatestMs">The expiry time of the last deadline.</param>
/// <param name="ExpiredUpToMs">
/// The time of the last write that had to leave expired fields behind, or 0 if none are left. Those fields stay
/// expired on a node with a slower clock, as if the write had removed them.
/// </param>
public readonly record struct HashHeader(
    int Fields, int Deadlines = 0, long EarliestMs = 0, long LatestMs = 0, long ExpiredUpToMs = 0)
{
    internal const ulong IndexFlag = 1UL << 41;

    private const int NumbersMax = 5;

    public bool IsIndexed => Deadlines > 0;

    /// <summary>The number of fields and deadlines.</summary>
    public int Elements => Fields + Deadlines;

    /// <summary>Returns the default value unless the row is a hash. The row need not be loaded.</summary>
    public static HashHeader Of(scoped in RowView row) =>
        row.Kind == RowKind.Hash ? Read(row.WithoutElements.Value) : default;

    /// <summary>Decodes the start of a valid hash, which is empty for a missing key.</summary>
    public static HashHeader Read(ReadOnlySpan<byte> value) => value.IsEmpty ? default
        : TryRead(ref value, out HashHeader header) ? header
        : throw new InvariantException("the header of a hash cannot be decoded");

    /// <summary>The time by which fields count as expired. As for a reader, 0 means that none does.</summary>
    public long ClockAt(long wallMs) => wallMs == 0 ? 0 : Math.Max(wallMs, ExpiredUpToMs);

    public bool HasExpiredFields(long wallMs) => IsIndexed && EarliestMs <= ClockAt(wallMs);

    public bool IsFullyExpired(long wallMs) => IsIndexed && Deadlines == Fields && LatestMs <= ClockAt(wallMs);

    /// <summary>Returns an encoded header in which the fields that have expired by now stay expired.</summary>
    public static ReadOnlySpan<byte> WithFinalExpiry(ReadOnlySpan<byte> encoded, long wallMs) =>
        Read(encoded) is var header && header.HasExpiredFields(wallMs)
            ? (header with { ExpiredUpToMs = header.ClockAt(wallMs) })
                .Encode(NameOrder.IsOrderedByName(RowKind.Hash, encoded))
            : encoded;

    /// <summary>Takes the header off the front of untrusted bytes.</summary>
    internal static bool TryRead(scoped ref ReadOnlySpan<byte> from, out HashHeader header)
    {
        bool isRead = Varint.TryRead(ref from, out ulong first);
        header = new HashHeader((int)(first >> 1));
        if (!isRead || (first & IndexFlag) == 0)
            return isRead;
        if (!Varint.TryRead(ref from, out ulong deadlines) || !Varint.TryRead(ref from, out ulong earliestMs)
            || !Varint.TryRead(ref from, out ulong latestMs) || !Varint.TryRead(ref from, out ulong expiredUpToMs))
            return false;
        ulong fields = (first & ~(IndexFlag | NameOrder.HeaderFlag)) >> 1;
        header = new HashHeader((int)fields, (int)deadlines, (long)earliestMs, (long)latestMs, (long)expiredUpToMs);
        return (first & 1) != 0 && deadlines > 0 && deadlines <= fields && fields + deadlines <= int.MaxValue
            && earliestMs > 0 && earliestMs <= latestMs && (expiredUpToMs == 0 || expiredUpToMs >= earliestMs);
    }

    internal byte[] Encode(bool isOrderedByName)
    {
        Span<byte> bytes = stackalloc byte[NumbersMax * Varint.BytesMax];
        ulong flags = (IsIndexed ? IndexFlag | 1 : 0) | (isOrderedByName ? NameOrder.HeaderFlag : 0);
        int length = Varint.Write(bytes, ((ulong)Fields << 1) | flags);
        if (!IsIndexed)
            return bytes[..length].ToArray();
        foreach (long number in (ReadOnlySpan<long>)[Deadlines, EarliestMs, LatestMs, ExpiredUpToMs])
            length += Varint.Write(bytes[length..], (ulong)number);
        return bytes[..length].ToArray();
    }
}
