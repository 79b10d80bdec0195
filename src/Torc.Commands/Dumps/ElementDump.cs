using Torc.Core.Cells;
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
        long leastMs = kind == RowKind.Hash ? LeastDeadline(elements) : 0;
        if (leastMs != 0)
            to.WriteInt64(leastMs);
        DumpWriter.Number(to, (ulong)elements.Count());
        while (elements.MoveNext())
        {
            if (leastMs != 0)
                DumpWriter.Number(to, elements.DeadlineMs == 0 ? 0 : (ulong)(elements.DeadlineMs - leastMs + 1));
            WriteElement(to, kind, elements);
        }
    }

    /// <summary>Writes the current element without its expiry time.</summary>
    public static void WriteElement(ByteWriter to, RowKind kind, scoped in ElementReader elements)
    {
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
        to.WriteByte((byte)DumpType.ValkeyHashWithDeadlines);
        DumpWriter.Number(to, (ulong)fields.Count());
        while (fields.MoveNext())
        {
            DumpWriter.Text(to, fields.Name);
            DumpWriter.Text(to, fields.Value);
            to.WriteInt64(fields.DeadlineMs == 0 ? -1 : fields.DeadlineMs);
        }
    }

    /// <summary>Returns the earliest expiry time of any field, or 0 if no field has a TTL.</summary>
    public static long LeastDeadline(ElementReader fields)
    {
        long least = 0;
        while (fields.MoveNext())
        {
            if (fields.DeadlineMs != 0 && (least == 0 || fields.DeadlineMs < least))
                least = fields.DeadlineMs;
        }
        return least;
    }

    /// <summary>
    /// Reads a collection in the given encoding, and converts it to Torc's stored format. Returns false if it is
    /// malformed or empty.
    /// </summary>
    public static bool TryRead(ref DumpReader parts, DumpType type, RowKind kind, ByteWriter value)
    {
        var elements = new ElementTable(kind, default, 0);
        bool isRead = TryReadElements(ref parts, type, kind, ref elements) && elements.Count > 0;
        if (isRead)
            elements.Pack(value);
        elements.Dispose();
        return isRead;
    }

    /// <summary>Whether the dump is well formed and has no elements.</summary>
    public static bool IsEmpty(ref DumpReader parts, DumpType type, RowKind kind)
    {
        var elements = new ElementTable(kind, default, 0);
        bool isEmpty = TryReadElements(ref parts, type, kind, ref elements) && elements.Count == 0;
        elements.Dispose();
        return isEmpty;
    }

    private static bool TryReadElements(ref DumpReader parts, DumpType type, RowKind kind, ref ElementTable elements)
    {
        bool isRead = type is DumpType.List or DumpType.Set or DumpType.Hash or DumpType.HashWithDeadlines
            or DumpType.ValkeyHashWithDeadlines or DumpType.SortedSet or DumpType.OldSortedSet
            ? TryReadPlain(ref parts, type, kind, ref elements)
            : TryReadPacked(ref parts, type, kind, ref elements);
        return isRead && parts.IsComplete;
    }

    private static bool TryReadPlain(ref DumpReader parts, DumpType type, RowKind kind, ref ElementTable elements)
    {
        bool isNew = true, hasDeadlines = type == DumpType.HashWithDeadlines;
        ulong leastMs = hasDeadlines ? parts.FixedNumber() : 0;
        for (int left = parts.Count(); left > 0 && isNew && !parts.Failed; left--)
        {
            ulong afterLeast = hasDeadlines ? parts.Number() : 0;
            byte[] name = parts.Text(), fieldValue = kind == RowKind.Hash ? parts.Text() : [];
            double score = kind != RowKind.SortedSet ? 0
                : type == DumpType.SortedSet ? BitConverter.UInt64BitsToDouble(parts.FixedNumber())
                : ReadScore(ref parts);
            long deadlineMs = afterLeast == 0 ? 0 : unchecked((long)(leastMs + afterLeast - 1));
            if (type == DumpType.ValkeyHashWithDeadlines && (long)parts.FixedNumber() is not -1 and long expiryMs)
                deadlineMs = Math.Max(expiryMs, 1);
            isNew = TryAdd(ref elements, kind, name, fieldValue, score, deadlineMs);
        }
        return isNew;
    }

    private static bool TryReadPacked(ref DumpReader parts, DumpType type, RowKind kind, ref ElementTable elements)
    {
        var items = new List<byte[]>();
        if (type == DumpType.ListPackHashWithDeadlines)
            parts.FixedNumber(); // skip the earliest expiry time, which can be derived from the fields
        if (!TryReadItems(ref parts, type, items))
            return false;
        int step = type == DumpType.ListPackHashWithDeadlines ? 3 : kind is RowKind.Hash or RowKind.SortedSet ? 2 : 1;
        bool isRight = items.Count % step == 0;
        for (int at = 0; at < items.Count && isRight; at += step)
        {
            double score = 0;
            long deadlineMs = 0;
            isRight = (kind != RowKind.SortedSet || ArgumentText.TryDouble(items[at + 1], out score))
                && (step < 3 || ArgumentText.TryInteger(items[at + 2], out deadlineMs))
                && TryAdd(ref elements, kind, items[at], kind == RowKind.Hash ? items[at + 1] : [], score, deadlineMs);
        }
        return isRight;
    }

    private static bool TryReadItems(ref DumpReader parts, DumpType type, List<byte[]> items)
    {
        if (type == DumpType.ZipMap)
            return PackedItems.TryReadZipMap(parts.Text(), items);
        if (type == DumpType.IntegerSet)
            return PackedItems.TryReadIntegers(parts.Text(), items);
        if (type is DumpType.ZipList or DumpType.ZipListHash or DumpType.ZipListSortedSet)
            return PackedItems.TryReadZipList(parts.Text(), items);
        if (type is not (DumpType.ZipLists or DumpType.ListPacks))
            return PackedItems.TryReadListPack(parts.Text(), items);
        bool isRight = true;
        for (int left = parts.Count(); left > 0 && isRight && !parts.Failed; left--)
        {
            // 2 is a listpack node, and 1 is a plain node with one large element
            bool isPacked = type == DumpType.ZipLists || parts.Number() == 2;
            byte[] some = parts.Text();
            if (!isPacked)
                items.Add(some);
            else
                isRight = type == DumpType.ZipLists ? PackedItems.TryReadZipList(some, items) : PackedItems.TryReadListPack(some, items);
        }
        return isRight;
    }

    private static double ReadScore(ref DumpReader parts)
    {
        byte length = parts.Byte();
        return length switch
        {
            255 => double.NegativeInfinity,
            254 => double.PositiveInfinity,
            _ => ArgumentText.TryDouble(parts.Take(length), out double score) ? score : double.NaN,
        };
    }

    private static bool TryAdd(ref ElementTable elements, RowKind kind, byte[] name, byte[] value, double score, long deadlineMs)
    {
        if (double.IsNaN(score) || deadlineMs < 0 || (kind != RowKind.List && elements.Find(name) >= 0))
            return false;
        elements.Add(name, value, score, deadlineMs);
        return true;
    }
}
