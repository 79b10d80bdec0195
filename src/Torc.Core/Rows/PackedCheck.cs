using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows;

/// <summary>
/// Validates that untrusted bytes are a correctly packed collection or stream. All other code trusts stored values, and
/// treats a malformed value as a bug.
/// </summary>
public static class PackedCheck
{
    /// <param name="kind">A collection type, or <see cref="RowKind.Stream"/>.</param>
    /// <param name="packed">The untrusted bytes.</param>
    public static bool IsValid(RowKind kind, ReadOnlyMemory<byte> packed)
    {
        try
        {
            return !packed.IsEmpty && (kind == RowKind.Stream ? IsValidStream(new StreamView(packed.Span)) : AreValidElements(kind, packed));
        }
        catch (InvariantException)
        {
            return false; // The readers throw this exception instead of reading out of bounds.
        }
    }

    private static bool AreValidElements(RowKind kind, ReadOnlyMemory<byte> packed)
    {
        var header = new ByteReader(packed.Span);
        HashHeader hash = kind == RowKind.Hash ? HashHeader.Read(packed.Span) : default;
        bool isUnindexed = !hash.IsIndexed && ElementReader.HasExpiries(packed.Span);
        bool isByName = NameOrder.IsOrderedByName(kind, packed.Span) && !isUnindexed;
        ulong flags = (isByName ? NameOrder.HeaderFlag : 0) | (hash.IsIndexed ? HashHeader.IndexFlag : 0);
        ulong declaredCount = (Varint.Read(ref header) - flags) >> 1;
        var elements = new ElementReader(kind, packed.Span, 0);
        List<(ulong Hash, int Start, int Length)> names = [];
        ElementReader previous = default;
        ulong count = 0;
        for (; elements.MoveNext(); count++, previous = elements)
        {
            bool isInOrder = kind != RowKind.SortedSet || count == 0 || previous.Score < elements.Score
                || (previous.Score == elements.Score && previous.Name.SequenceCompareTo(elements.Name) < 0);
            isInOrder &= !isByName || count == 0 || NameOrder.Compare(previous.Name, elements.Name) < 0;
            if (!isInOrder || double.IsNaN(elements.Score) || elements.IsDeadline
                || (elements.ExpiryMs != 0 && !hash.IsIndexed && !isUnindexed))
                return false;
            if (ElementReader.HasUniqueNames(kind))
                names.Add((StableHash.Hash64(elements.Name), elements.Ranges.NameStart, elements.Ranges.NameLength));
        }
        return count > 0 && count == declaredCount && (kind == RowKind.Hash || !isUnindexed)
            && (hash.IsIndexed ? AreValidDeadlines(hash, packed.Span) : elements.NextOffset == packed.Length)
            && AreDistinct(names, packed);
    }

    /// <summary>Checks that an indexed hash has exactly the deadlines and the header that its fields imply.</summary>
    private static bool AreValidDeadlines(HashHeader header, ReadOnlySpan<byte> packed)
    {
        var deadlines = new DeadlineList();
        var fields = new ElementReader(RowKind.Hash, packed, 0);
        while (fields.MoveNext())
        {
            if (fields.ExpiryMs != 0)
                deadlines.Add(fields.Name, fields.ExpiryMs);
        }
        bool isSame = deadlines.Sort(header.Fields) == header with { ExpiredUpToMs = 0 };
        using var expected = new ByteWriter();
        deadlines.WriteTo(expected);
        return isSame && packed[fields.NextOffset..].SequenceEqual(expected.Written);
    }

    private static bool AreDistinct(List<(ulong Hash, int Start, int Length)> names, ReadOnlyMemory<byte> packed)
    {
        names.Sort(Compare);
        for (int next = 1; next < names.Count; next++)
        {
            if (Compare(names[next - 1], names[next]) == 0)
                return false;
        }
        return true;

        int Compare((ulong Hash, int Start, int Length) left, (ulong Hash, int Start, int Length) right) =>
            left.Hash != right.Hash
                ? left.Hash.CompareTo(right.Hash)
                : packed.Span.Slice(left.Start, left.Length).SequenceCompareTo(packed.Span.Slice(right.Start, right.Length));
    }

    private static bool IsValidStream(in StreamView stream)
    {
        StreamId last = StreamId.Zero;
        int count = 0;
        long lastBlock = 0, start = 0;
        while (start < stream.Blocks.Length)
        {
            StreamBlock block = stream.Blocks.At(start);
            if (!IsValidBlock(block, ref last))
                return false;
            (count, lastBlock, start) = (count + block.Count, start, block.End);
        }
        return count == stream.Count && lastBlock == stream.LastBlockOffset && start == stream.Blocks.Length
            && last <= stream.LastId && AreValidGroups(stream);
    }

    private static bool AreValidGroups(in StreamView stream)
    {
        var audit = new PendingAudit(stream.Groups.Length);
        for (long start = stream.Blocks.Length; start < stream.Blocks.Length + stream.PendingLength;)
        {
            StreamBlock block = stream.Blocks.At(start);
            if (!audit.TryAccept(block))
                return false;
            start = block.End;
        }
        return audit.TryEnd(stream.GroupList);
    }

    /// <param name="block">The stream block to validate.</param>
    /// <param name="last">On entry, the last ID before the block. On return, the last ID in the block.</param>
    internal static bool IsValidBlock(in StreamBlock block, ref StreamId last)
    {
        if (block.FirstId <= last)
            return false;
        var entries = new StreamEntries(block, StreamId.Zero, StreamId.Max);
        int count = 0;
        for (; entries.MoveNext(); count++, last = entries.Id)
        {
            if (entries.Id <= last || entries.Id < block.FirstId)
                return false;
            for (StreamFields fields = entries.Fields; fields.Remaining > 0;)
                fields.MoveNext();
        }
        return count > 0 && count == block.Count;
    }
}
