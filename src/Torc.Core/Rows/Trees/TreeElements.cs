using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Finds the elements of a collection whose B+ trees are loaded from disk on demand. An element's location is its byte
/// offset in the main tree. The side tree indexes a sorted set's members by name.
/// </summary>
internal sealed class TreeElements(PagedTree main, PagedTree side, TreeNodes nodes) : ElementContent
{
    public override RowKind Kind => main.Layout.Kind;

    public override int Count => main.Count;

    public override long Length => main.Length;

    public override long MemoryBytes => 0;

    public override ulong HashSum => main.HashSum;

    public override bool IsOrderedByName => main.Layout.Order == TreeOrder.Name;

    /// <summary>Finds an element by its name, and also by its score if the tree is ordered by scores.</summary>
    public static bool TryFindIn(PagedTree tree, double score, scoped ReadOnlySpan<byte> name, out FoundElement found)
    {
        Leaf leaf = tree.Search(tree.Layout.KeyOf(score, name), name);
        PackedElement element = default;
        for (int rank = leaf.Rank; element.MoveNext(tree.Layout.Kind, leaf.Packed); rank++)
        {
            if (!element.HasName(leaf.Packed, name))
                continue;
            found = new FoundElement(leaf.Packed[element.Start..element.End], leaf.Offset + element.Start, rank);
            return true;
        }
        found = default;
        return false;
    }

    /// <summary>Returns the rank and the byte offset at which an element would be inserted.</summary>
    public static (int Rank, long Offset) InsertionPoint(PagedTree tree, double score, scoped ReadOnlySpan<byte> name) =>
        InsertionPoint(tree, tree.Layout.KeyOf(score, name), name);

    public override void CheckMemory(long bytes) => nodes.Cache.CheckCollectedMemory(bytes);

    public override ReadOnlySpan<byte> BytesFrom(long offset)
    {
        Leaf leaf = main.AtOffset(offset);
        return leaf.Packed[(int)(offset - leaf.Offset)..];
    }

    public override long PageStartOf(long offset) => main.AtOffset(offset).Offset;

    /// <summary>The elements from a rank to the end of its leaf.</summary>
    public ReadOnlySpan<byte> FromRank(int rank)
    {
        Leaf leaf = main.AtRank(rank);
        return leaf.Packed[PackedElement.At(Kind, leaf.Packed, 0, rank - leaf.Rank).Start..];
    }

    public override bool TryFind(scoped ReadOnlySpan<byte> name, out FoundElement found)
    {
        if (Kind != RowKind.SortedSet)
            return TryFindIn(main, 0, name, out found);
        return TryFindIn(side, 0, name, out found)
            && TryFindIn(main, default(PackedElement).Score(found.Packed), name, out found);
    }

    /// <summary>
    /// Looks up a score in the side tree. A draft (a transaction's uncommitted changes) leaves removed members there,
    /// so it must check the main tree too.
    /// </summary>
    public bool TryGetScore(scoped ReadOnlySpan<byte> member, out double score)
    {
        bool exists = nodes.IsDraft ? TryFind(member, out FoundElement found) : TryFindIn(side, 0, member, out found);
        score = exists ? default(PackedElement).Score(found.Packed) : 0;
        return exists;
    }

    public override FoundElement Find(int rank)
    {
        Leaf leaf = main.AtRank(rank);
        PackedElement element = PackedElement.At(Kind, leaf.Packed, 0, rank - leaf.Rank);
        return new FoundElement(leaf.Packed[element.Start..element.End], leaf.Offset + element.Start, rank);
    }

    public override long OffsetOfLocation(long location) => location;

    public override (int Rank, long Offset) InsertionPoint(double score, scoped ReadOnlySpan<byte> name) =>
        InsertionPoint(main, score, name);

    public override (int Rank, long Offset) InsertionPoint(TreeKey key, scoped ReadOnlySpan<byte> name) =>
        InsertionPoint(main, key, name);

    public override long BulkInsertionOffset(double score, scoped ReadOnlySpan<byte> name) =>
        InsertionPoint(main, main.Layout.KeyOf(score, name), name, skipsCache: !nodes.IsDraft).Offset;

    /// <summary>
    /// For a time series, returns the ranks of the sample blocks in the leaf that covers a timestamp.
    /// </summary>
    public (int First, int Count) RanksAround(long time)
    {
        Leaf leaf = main.Search(new TreeKey((ulong)Math.Max(time, 0), 0), default);
        return (leaf.Rank, leaf.Count);
    }

    public override ulong Scan(ulong cursor, int wanted, ByteWriter packed, out int count)
    {
        PagedTree tree = Kind == RowKind.SortedSet ? side : main;
        count = 0;
        if (!NameOrder.TryKeyOfCursor(cursor, out ulong key))
            return 0;
        for (long offset = InsertionPoint(tree, new TreeKey(key, 0), default).Offset; offset < tree.Length;)
        {
            Leaf leaf = tree.AtOffset(offset);
            var element = new PackedElement { End = (int)(offset - leaf.Offset) };
            while (element.MoveNext(Kind, leaf.Packed))
            {
                if (element.IsDeadline(leaf.Packed))
                    return 0;
                ulong next = NameOrder.CursorOf(element.Name(leaf.Packed));
                if (count >= wanted && next != cursor)
                    return next;
                cursor = next;
                if (tree == side && nodes.IsDraft && !TryFind(element.Name(leaf.Packed), out _))
                    continue;
                packed.Write(leaf.Packed[element.Start..element.End]);
                count++;
            }
            if (packed.Length > nodes.Cache.CommandBytesMax / 2)
                wanted = 0; // COUNT is only a hint
            offset = leaf.Offset + leaf.Packed.Length;
        }
        return 0;
    }

    private static (int Rank, long Offset) InsertionPoint(
        PagedTree tree, in TreeKey key, scoped ReadOnlySpan<byte> name, bool skipsCache = false)
    {
        Leaf leaf = tree.Search(key, name, skipsCache);
        PackedElement element = default;
        int rank = leaf.Rank;
        for (; element.MoveNext(tree.Layout.Kind, leaf.Packed); rank++)
        {
            int order = tree.Layout.Compare(tree.Layout.KeyOf(element, leaf.Packed), key);
            if (order > 0 || (order == 0 && element.Name(leaf.Packed).SequenceCompareTo(name) >= 0))
                break;
        }
        return (rank, leaf.Offset + element.Start);
    }
}
