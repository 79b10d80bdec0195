using System.Buffers.Binary;

namespace Torc.Core.Rows.Large;

/// <summary>
/// A counted B-tree over the pages of a large collection, in element order. Each branch records the number of elements
/// and bytes under each child, so finding a rank or a byte offset takes one step per level. A full branch is split in
/// two, and an empty branch is removed.
/// </summary>
internal sealed class PageTree(RowKind kind)
{
    private Branch _root = new();

    /// <summary>
    /// The page whose offset was determined last, until an earlier page may have changed. A command first finds its
    /// page and then changes it by offset, and consecutive pushes all go to the same page.
    /// </summary>
    private Page? _recent;
    private int _recentOffset;

    /// <summary>The number of elements.</summary>
    public int Count { get; private set; }

    /// <summary>The total length of the packed elements in bytes.</summary>
    public int Length { get; private set; }

    public Page? First => _root.Size == 0 ? null : FirstOf(_root);

    public Page? Last { get; private set; }

    /// <summary>Returns the page that contains a rank, and makes the rank relative to that page.</summary>
    public Page AtRank(ref int rank)
    {
        if (rank != Count - 1 || Last is not { Count: > 0 } last)
            return Descend(ref rank, byCount: true);
        rank = last.Count - 1;
        return last;
    }

    /// <summary>Returns the page that contains a byte offset, and makes the offset relative to that page.</summary>
    public Page AtOffset(ref int offset)
    {
        if (_recent is not { } page || (uint)(offset - _recentOffset) >= (uint)page.Length)
        {
            if (Length - offset <= Page.BytesMax && Last is { } last && offset >= Length - last.Length)
            {
                offset -= Length - last.Length;
                return last;
            }
            int within = offset;
            page = Descend(ref within, byCount: false);
            _recent = page;
            _recentOffset = offset - within;
        }
        offset -= _recentOffset;
        return page;
    }

    /// <summary>The number of branches above each page.</summary>
    public int Height
    {
        get
        {
            int height = 1;
            for (Branch branch = _root; branch.Children[0] is Branch lower; branch = lower)
                height++;
            return height;
        }
    }

    /// <summary>
    /// Like <see cref="AtOffset"/>, but only prefetches the page. It returns the base type because even a cast would
    /// stall on the cache miss.
    /// </summary>
    public PageTreeNode PrefetchAtOffset(ref int offset, int height)
    {
        PageTreeNode node = _root;
        for (; height > 0; height--)
        {
            var branch = (Branch)node;
            node = branch.Children[Branch.IndexOf(branch.Lengths, branch.Size, ref offset)];
        }
        CpuCache.Prefetch(node, PageTreeNode.PrefetchBytes);
        return node;
    }

    /// <summary>Returns the bytes from an offset to the end of its page.</summary>
    public ReadOnlySpan<byte> BytesFrom(int offset)
    {
        Page page = AtOffset(ref offset);
        return page.Packed[offset..];
    }

    /// <summary>Returns the bytes of all pages for a snapshot, and makes the pages copy-on-write.</summary>
    public List<ReadOnlyMemory<byte>> Freeze(int pages)
    {
        var pieces = new List<ReadOnlyMemory<byte>>(pages);
        for (Page? page = First; page is not null; page = Next(page))
            pieces.Add(page.Freeze());
        return pieces;
    }

    /// <summary>Like the other overload, for the bytes in a range.</summary>
    public List<ReadOnlyMemory<byte>> Freeze(ContentRange range)
    {
        List<ReadOnlyMemory<byte>> pieces = [];
        int at = (int)range.Start, left = (int)range.Length;
        for (Page? page = left == 0 ? null : AtOffset(ref at); left > 0; page = Next(page))
        {
            pieces.Add(page!.Freeze().Slice(at, Math.Min(page.Length - at, left)));
            left -= pieces[^1].Length;
            at = 0;
        }
        return pieces;
    }

    /// <summary>Returns the number of elements and bytes before a page.</summary>
    public static (int Rank, int Offset) PositionOf(Page page)
    {
        int rank = 0, offset = 0;
        for (PageTreeNode node = page; node.Parent is { } branch; node = branch)
        {
            rank += Branch.Sum(branch.Counts, node.IndexInParent);
            offset += Branch.Sum(branch.Lengths, node.IndexInParent);
        }
        return (rank, offset);
    }

    /// <summary>The number of bytes in front of a page.</summary>
    public int OffsetOf(Page page)
    {
        if (page == _recent)
            return _recentOffset;
        if (page == Last)
            return Length - page.Length;
        int offset = 0;
        for (PageTreeNode node = page; node.Parent is { } branch; node = branch)
            offset += Branch.Sum(branch.Lengths, node.IndexInParent);
        _recent = page;
        _recentOffset = offset;
        return offset;
    }

    /// <summary>Returns the following page, or null after the last page.</summary>
    public static Page? Next(Page page)
    {
        for (PageTreeNode node = page; node.Parent is { } branch; node = branch)
        {
            if (node.IndexInParent + 1 < branch.Size)
                return FirstOf(branch.Children[node.IndexInParent + 1]);
        }
        return null;
    }

    /// <summary>
    /// For a sorted set, returns the last page whose first member does not sort after a score and a name, or the first
    /// page if there is no such page.
    /// </summary>
    public Page Search(double score, scoped ReadOnlySpan<byte> name)
    {
        PageTreeNode node = _root;
        while (node is Branch branch)
        {
            int low = 1, high = branch.Size;
            while (low < high)
            {
                int middle = (low + high) >>> 1;
                if (branch.Scores[middle] == score)
                    PrefetchNextProbes(branch, low, middle, high);
                if (StartsAfter(branch, middle, score, name))
                    high = middle;
                else
                    low = middle + 1;
            }
            node = branch.Children[low - 1];
        }
        return (Page)node;
    }

    /// <summary>
    /// Inserts an empty page after another page, or at the start if <paramref name="after"/> is null.
    /// </summary>
    public void Insert(Page? after, Page page)
    {
        Branch branch = after?.Parent ?? _root;
        if (after is null)
        {
            while (branch is { Size: > 0 } && branch.Children[0] is Branch lower)
                branch = lower;
        }
        InsertAt(branch, after is null ? 0 : after.IndexInParent + 1, page);
        if (after == Last)
            Last = page;
    }

    /// <summary>Removes an empty page.</summary>
    public void Remove(Page page)
    {
        _recent = null;
        PageTreeNode node = page;
        while (node.Parent is { } branch)
        {
            bool wasFirst = node.IndexInParent == 0;
            branch.Remove(node.IndexInParent);
            if (branch.Size > 0)
            {
                if (wasFirst)
                    PropagateFirstScore(branch);
                break;
            }
            node = branch;
        }
        while (_root is { Size: 1 } && _root.Children[0] is Branch only)
        {
            _root = only;
            _root.Parent = null;
        }
        if (page == Last)
            Last = _root.Size == 0 ? null : LastOf(_root);
    }

    /// <summary>Adds the change in a page's element count and length to the totals of its ancestors.</summary>
    public void Update(Page page, int count, int length)
    {
        if (page != _recent && page != Last)
            _recent = null;
        Count += count;
        Length += length;
        for (PageTreeNode node = page; node.Parent is { } branch; node = branch)
        {
            branch.Counts[node.IndexInParent] += count;
            branch.Lengths[node.IndexInParent] += length;
        }
        if (kind == RowKind.SortedSet && page.Length > 0)
            SetFirstScore(page, BinaryPrimitives.ReadDoubleLittleEndian(page.Packed));
    }

    private static Page FirstOf(PageTreeNode node)
    {
        while (node is Branch branch)
            node = branch.Children[0];
        return (Page)node;
    }

    private static Page LastOf(PageTreeNode node)
    {
        while (node is Branch branch)
            node = branch.Children[branch.Size - 1];
        return (Page)node;
    }

    private Page Descend(ref int at, bool byCount)
    {
        PageTreeNode node = _root;
        while (node is Branch branch)
            node = branch.Children[Branch.IndexOf(byCount ? branch.Counts : branch.Lengths, branch.Size, ref at)];
        return (Page)node;
    }

    /// <summary>
    /// Prefetches both possible next probes of the binary search, because equal scores are ordered by name and the
    /// names are on the pages.
    /// </summary>
    private static void PrefetchNextProbes(Branch branch, int low, int middle, int high)
    {
        CpuCache.Prefetch(branch.Children[(low + middle) >>> 1], PageTreeNode.PrefetchBytes);
        CpuCache.Prefetch(branch.Children[Math.Min((middle + 1 + high) >>> 1, high - 1)], PageTreeNode.PrefetchBytes);
    }

    private bool StartsAfter(Branch branch, int at, double score, scoped ReadOnlySpan<byte> name)
    {
        if (branch.Scores[at] != score)
            return branch.Scores[at] > score;
        PackedElement first = default;
        Page page = FirstOf(branch.Children[at]);
        first.MoveNext(kind, page.Packed);
        return first.Name(page.Packed).SequenceCompareTo(name) > 0;
    }

    private void InsertAt(Branch branch, int at, PageTreeNode node)
    {
        if (branch.IsFull)
        {
            Branch other = Split(branch, at);
            if (at > branch.Size)
                (branch, at) = (other, at - branch.Size);
        }
        branch.Insert(at, node);
    }

    /// <summary>
    /// Splits a full branch. An insert at the end moves only the last child, so appends leave nearly full branches.
    /// </summary>
    private Branch Split(Branch branch, int at)
    {
        int from = at == branch.Size ? branch.Size - 1 : branch.Size / 2;
        if (branch.Parent is null)
        {
            _root = new Branch();
            _root.Insert(0, branch);
            (_root.Counts[0], _root.Lengths[0], _root.Scores[0]) = (Count, Length, branch.Scores[0]);
        }
        var other = new Branch();
        InsertAt(branch.Parent!, branch.IndexInParent + 1, other);
        branch.MoveTo(other, from);
        Branch otherParent = other.Parent!, parent = branch.Parent!;
        int count = Branch.Sum(other.Counts, other.Size), length = Branch.Sum(other.Lengths, other.Size);
        (otherParent.Counts[other.IndexInParent], otherParent.Lengths[other.IndexInParent], otherParent.Scores[other.IndexInParent]) = (count, length, other.Scores[0]);
        parent.Counts[branch.IndexInParent] -= count;
        parent.Lengths[branch.IndexInParent] -= length;
        if (otherParent != parent)
            TransferCounts(parent, otherParent, count, length);
        return other;
    }

    /// <summary>
    /// Transfers counts between ancestors after a split whose halves ended up under different parents.
    /// </summary>
    private static void TransferCounts(Branch from, Branch to, int count, int length)
    {
        for (; from != to; (from, to) = (from.Parent!, to.Parent!))
        {
            from.Parent!.Counts[from.IndexInParent] -= count;
            from.Parent.Lengths[from.IndexInParent] -= length;
            to.Parent!.Counts[to.IndexInParent] += count;
            to.Parent.Lengths[to.IndexInParent] += length;
        }
    }

    private void PropagateFirstScore(Branch branch)
    {
        if (kind == RowKind.SortedSet)
            SetFirstScore(branch.Children[0], branch.Scores[0]);
    }

    private static void SetFirstScore(PageTreeNode node, double score)
    {
        for (; node.Parent is { } branch; node = branch)
        {
            branch.Scores[node.IndexInParent] = score;
            if (node.IndexInParent > 0)
                return;
        }
    }
}
