using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Dumps;

/// <summary>
/// Dumps and loads lists, sets, hashes and sorted sets. It writes the plain encodings, which every Redis version reads,
/// and also reads Redis's compact encodings.
/// </summary>
internal static class ElementDump
{
    public static void Write(ByteWriter to, RowKind kind, ReadOnlySpan<byte> packed, long wallMs)
    {
        var elements = new ElementReader(kind, packed, wallMs);
        long earliestMs = kind == RowKind.Hash ? EarliestExpiry(elements) : 0;
        if (earliestMs != 0)
            to.WriteInt64(earliestMs);
        DumpWriter.Number(to, (ulong)elements.Count());
        while (elements.MoveNext())
            WriteElement(to, kind, elements, earliestMs);
    }

    /// <summary>
    /// Writes the current element. In a hash with field TTLs, its expiry time is relative to the earliest one, which is
    /// otherwise 0.
    /// </summary>
    public static void WriteElement(ByteWriter to, RowKind kind, scoped in ElementReader elements, long earliestMs)
    {
        if (earliestMs != 0)
            DumpWriter.Number(to, elements.ExpiryMs == 0 ? 0 : (ulong)(elements.ExpiryMs - earliestMs + 1));
        DumpWriter.Text(to, elements.Name);
        if (kind == RowKind.Hash)
            DumpWriter.Text(to, elements.Value);
        else if (kind == RowKind.SortedSet)
            to.WriteUInt64(BitConverter.DoubleToUInt64Bits(elements.Score));
    }

    /// <summary>Writes the type and a hash in which an expiry time, or -1, follows each field's value.</summary>
    public static void WriteValkeyHash(ByteWriter to, ReadOnlySpan<byte> packed)
    {
        var fields = new ElementReader(RowKind.Hash, packed, wallMs: 0);
        to.WriteByte((byte)DumpType.ValkeyHashWithTtls);
        DumpWriter.Number(to, (ulong)fields.Count());
        while (fields.MoveNext())
            WriteValkeyField(to, fields);
    }

    public static void WriteValkeyField(ByteWriter to, scoped in ElementReader field)
    {
        DumpWriter.Text(to, field.Name);
        DumpWriter.Text(to, field.Value);
        to.WriteInt64(field.ExpiryMs == 0 ? -1 : field.ExpiryMs);
    }

    /// <summary>Returns the earliest expiry time of any field, or 0 if no field has a TTL.</summary>
    public static long EarliestExpiry(ElementReader fields)
    {
        long earliest = 0;
        while (fields.MoveNext())
        {
            if (fields.ExpiryMs != 0 && (earliest == 0 || fields.ExpiryMs < earliest))
                earliest = fields.ExpiryMs;
        }
        return earliest;
    }

    /// <summary>
    /// Reads a collection in the given encoding, and converts it to Torc's stored format. Returns false if it is
    /// malformed or empty.
    /// </summary>
    public static bool TryRead(ref DumpReader dump, DumpType type, RowKind kind, ByteWriter value)
    {
        var elements = new ElementTable(kind, default, 0);
        bool isRead = TryReadElements(ref dump, type, kind, ref elements) && elements.Count > 0;
        if (isRead)
            elements.Pack(value);
        elements.Dispose();
        return isRead;
    }

    /// <summary>Whether the dump is well formed and has no elements.</summary>
    public static bool IsEmpty(ref DumpReader dump, DumpType type, RowKind kind)
    {
        var elements = new ElementTable(kind, default, 0);
        bool isEmpty = TryReadElements(ref dump, type, kind, ref elements) && elements.Count == 0;
        elements.Dispose();
        return isEmpty;
    }

    private static bool TryReadElements(ref DumpReader dump, DumpType type, RowKind kind, ref ElementTable elements)
    {
        bool isRead = type is DumpType.List or DumpType.Set or DumpType.Hash or DumpType.HashWithTtls
            or DumpType.ValkeyHashWithTtls or DumpType.SortedSet or DumpType.OldSortedSet
            ? TryReadPlain(ref dump, type, kind, ref elements)
            : TryReadPacked(ref dump, type, kind, ref elements);
        return isRead && dump.IsComplete;
    }

    private static bool TryReadPlain(ref DumpReader dump, DumpType type, RowKind kind, ref ElementTable elements)
    {
        bool isValid = true, hasTtls = type == DumpType.HashWithTtls;
        ulong earliestMs = hasTtls ? dump.FixedNumber() : 0;
        for (int left = dump.Count(); left > 0 && isValid && !dump.Failed; left--)
        {
            ulong relativeExpiry = hasTtls ? dump.Number() : 0;
            byte[] name = dump.Text(), fieldValue = kind == RowKind.Hash ? dump.Text() : [];
            double score = kind != RowKind.SortedSet ? 0
                : type == DumpType.SortedSet ? BitConverter.UInt64BitsToDouble(dump.FixedNumber())
                : ReadScore(ref dump);
            long expiresAtMs = relativeExpiry == 0 ? 0 : unchecked((long)(earliestMs + relativeExpiry - 1));
            if (type == DumpType.ValkeyHashWithTtls && (long)dump.FixedNumber() is not -1 and long expiryMs)
                expiresAtMs = Math.Max(expiryMs, 1);
            isValid = TryAdd(ref elements, kind, name, fieldValue, score, expiresAtMs);
        }
        return isValid;
    }

    private static bool TryReadPacked(ref DumpReader dump, DumpType type, RowKind kind, ref ElementTable elements)
    {
        var items = new List<byte[]>();
        if (type == DumpType.ListPackHashWithTtls)
            dump.FixedNumber(); // skip the earliest expiry time, which can be derived from the fields
        if (!TryReadItems(ref dump, type, items))
            return false;
        int step = type == DumpType.ListPackHashWithTtls ? 3 : kind is RowKind.Hash or RowKind.SortedSet ? 2 : 1;
        bool isValid = items.Count % step == 0;
        for (int at = 0; at < items.Count && isValid; at += step)
        {
            double score = 0;
            long expiresAtMs = 0;
            isValid = (kind != RowKind.SortedSet || ArgumentText.TryDouble(items[at + 1], out score))
                && (step < 3 || ArgumentText.TryInteger(items[at + 2], out expiresAtMs))
                && TryAdd(ref elements, kind, items[at], kind == RowKind.Hash ? items[at + 1] : [], score, expiresAtMs);
        }
        return isValid;
    }

    private static bool TryReadItems(ref DumpReader dump, DumpType type, List<byte[]> items)
    {
        if (type == DumpType.ZipMap)
            return PackedItems.TryReadZipMap(dump.Text(), items);
        if (type == DumpType.IntegerSet)
            return PackedItems.TryReadIntegers(dump.Text(), items);
        if (type is DumpType.ZipList or DumpType.ZipListHash or DumpType.ZipListSortedSet)
            return PackedItems.TryReadZipList(dump.Text(), items);
        if (type is not (DumpType.ZipLists or DumpType.ListPacks))
            return PackedItems.TryReadListPack(dump.Text(), items);
        bool isValid = true;
        for (int left = dump.Count(); left > 0 && isValid && !dump.Failed; left--)
            isValid = TryReadListNode(ref dump, type, items);
        return isValid;
    }

    /// <summary>Reads the elements of one node of a quicklist.</summary>
    public static bool TryReadListNode(ref DumpReader dump, DumpType type, List<byte[]> items)
    {
        if (type == DumpType.ZipLists)
            return PackedItems.TryReadZipList(dump.Text(), items);
        // 2 is a listpack node, and 1 is a plain node with one large element
        if (dump.Number() == 2)
            return PackedItems.TryReadListPack(dump.Text(), items);
        items.Add(dump.Text());
        return true;
    }

    /// <summary>Reads a score stored as text. The lengths 254 and 255 stand for the infinities.</summary>
    private static double ReadScore(ref DumpReader dump)
    {
        byte length = dump.Byte();
        return length switch
        {
            255 => double.NegativeInfinity,
            254 => double.PositiveInfinity,
            _ => ArgumentText.TryDouble(dump.Take(length), out double score) ? score : double.NaN,
        };
    }

    private static bool TryAdd(ref ElementTable elements, RowKind kind, byte[] name, byte[] value, double score, long expiresAtMs)
    {
        if (double.IsNaN(score) || expiresAtMs < 0 || (kind != RowKind.List && elements.Find(name) >= 0))
            return false;
        elements.Add(name, value, score, expiresAtMs);
        return true;
    }
}
