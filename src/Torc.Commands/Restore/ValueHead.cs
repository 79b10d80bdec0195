using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Siblings;

namespace Torc.Commands.Restore;

/// <summary>
/// A key's metadata, without its value or version:
/// <code>kind u8 | expiry in Unix ms i64, 0 for none | only for a memcached item: CAS u64, flags u32, marks u8</code>
/// A string with concurrent values has the kind Sibling here, and its bytes are those values as blobs, oldest first.
/// </summary>
public readonly record struct ValueHead(RowKind Kind, long ExpiryMs, ItemAttributes Attributes = default)
{
    public static ValueHead Of(in RowView row) => HasSiblings(row) ? new(RowKind.Sibling, row.ExpiryMs) : new(row.Kind, row.ExpiryMs, row.Attributes);

    /// <summary>Returns the value's bytes in the form that matches the metadata from <see cref="Of"/>.</summary>
    public static ReadOnlySpan<byte> ValueOf(scoped in RowView row)
    {
        if (!HasSiblings(row))
            return row.Value;
        using var all = new ByteWriter();
        SiblingSet.Of(row, isLive: true).Values.ForEach(value => all.WriteBlob(value.Value));
        return all.Written.ToArray();
    }

    /// <summary>
    /// Splits a value of the kind Sibling into its concurrent values. Returns null if it is malformed.
    /// </summary>
    public static List<byte[]>? SiblingsIn(ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        var values = new List<byte[]>();
        while (from is { Failed: false, Remaining: > 0 })
            values.Add(from.ReadBlob().ToArray());
        return from.IsFullyRead && values.Count > 1 ? values : null;
    }

    public static bool TryRead(ReadOnlySpan<byte> bytes, out ValueHead head)
    {
        var reader = new ByteReader(bytes);
        head = new ValueHead((RowKind)reader.ReadByte(), reader.ReadInt64());
        if (head.Kind == RowKind.String && reader.Remaining > 0)
        {
            head = head with { Attributes = new ItemAttributes(reader.ReadUInt64(), reader.ReadUInt32(), (ItemMarks)reader.ReadByte()) };
            if (head.Attributes.IsNone || head.Attributes.Marks > (ItemMarks.Stale | ItemMarks.Claimed))
                return false;
        }
        return reader.IsFullyRead && head.ExpiryMs >= 0 && Enum.IsDefined(head.Kind) && head.Kind is not (RowKind.None or RowKind.Counter);
    }

    public byte[] Encode()
    {
        using var to = new ByteWriter();
        to.WriteByte((byte)Kind);
        to.WriteInt64(ExpiryMs);
        if (!Attributes.IsNone)
        {
            to.WriteUInt64(Attributes.Cas);
            to.WriteUInt32(Attributes.Flags);
            to.WriteByte((byte)Attributes.Marks);
        }
        return to.Written.ToArray();
    }

    /// <summary>
    /// Returns the earliest expiry time of the key or any hash field, or <see cref="long.MaxValue"/> if there is none.
    /// </summary>
    public long EarliestExpiryMs(ReadOnlySpan<byte> value)
    {
        long fieldExpiryMs = HasFieldExpiries(value) ? Expirations.EarliestFieldMs(value) : long.MaxValue;
        return Math.Min(ExpiryMs == 0 ? long.MaxValue : ExpiryMs, fieldExpiryMs);
    }

    /// <summary>Returns whether the value can be stored in chunks.</summary>
    public bool MayBeChunked(ReadOnlySpan<byte> value) => Attributes.IsNone && DataTypes.Find(Kind)?.MayBeChunked(value) == true;

    /// <summary>
    /// Returns whether untrusted bytes are a valid stored value of this kind. A hash or set must not be flagged as
    /// already sorted for disk storage (<see cref="NameOrder"/>).
    /// </summary>
    public bool IsValidValue(ReadOnlyMemory<byte> value) =>
        Kind == RowKind.Sibling ? SiblingsIn(value.Span) is not null
        : !NameOrder.IsOrderedByName(Kind, value.Span) && DataTypes.Of(Kind).IsValid(value);

    private static bool HasSiblings(scoped in RowView row) =>
        row.Kind == RowKind.String && !row.SiblingsVersion.IsNone
        && SiblingSet.Of(row, isLive: true).Values.Count > 1;

    public bool HasFieldExpiries(ReadOnlySpan<byte> value) =>
        Kind == RowKind.Hash && ElementReader.HasExpiries(value);
}
