using System.Buffers.Binary;

namespace Torc.Core.Cells.Large;

/// <summary>
/// The pages of a large collection in the order of their elements. Each branch counts the elements and bytes in its parts, so a rank, or a place among the bytes, is found in as many
/// steps as the tree is high. A full branch is divided in two; an empty one goes.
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

    /// <summary>Of elements.</summary>
    public int Count { get; private set; }

    /// <summary>Of all packed elements, in bytes.</summary>
    public int Length { get; private set; }

    public Page? First => _root.Size == 0 ? null : FirstOf(_root);

    public Page? Last { get; private set; }

    /// <summary>The page with the element of a rank, which becomes the rank within it.</summary>
    public Page AtRank(ref int rank)
    {
        if (rank != Count - 1 || Last is not { Count: > 0 } last)
            return Descend(ref rank, byCount: true);
        rank = last.Count - 1;
        return last;
    }

    /// <summary>The page with a byte, whose place becomes that within it.</summary>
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
            for (Branch branch = _root; branch.Parts[0] is Branch lower; branch = lower)
                height++;
            return height;
        }
    }

    /// <summary>Like <see cref="AtOffset"/>, but only prefetches the page, which even a cast would wait for.</summary>
    public TreePart PrefetchAtOffset(ref int offset, int height)
    {
        TreePart part = _root;
        for (; height > 0; height--)
        {
            var branch = (Branch)part;
            part = branch.Parts[Branch.IndexOf(branch.Lengths, branch.Size, ref offset)];
        }
        CpuCache.Prefetch(part, TreePart.ObjectBytes);
        return part;
    }

    /// <summary>From a byte to the end of its page.</summary>
    public ReadOnlySpan<byte> From(int offset)
    {
        Page page = AtOffset(ref offset);
        return page.Packed[offset..];
    }

    /// <summary>See <see cref="LargeContent.Freeze"/>.</summary>
    public List<ReadOnlyMemory<byte>> Freeze(int pages)
    {
        var pieces = new List<ReadOnlyMemory<byte>>(pages);
        for (Page? page = First; page is not null; page = Next(page))
            pieces.Add(page.Freeze());
        return pieces;
    }

    /// <summary>Elements and bytes in front of a page.</summary>
    public static (int Rank, int Offset) PlaceOf(Page page)
    {
        int rank = 0, offset = 0;
        for (TreePart part = page; part.Parent is { } branch; part = branch)
        {
            rank += Branch.Sum(branch.Counts, part.At);
            offset += Branch.Sum(branch.Lengths, part.At);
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
        for (TreePart part = page; part.Parent is { } branch; part = branch)
            offset += Branch.Sum(branch.Lengths, part.At);
        _recent = page;
        _recentOffset = offset;
        return offset;
    }

    /// <summary>The page behind another.</summary>
    public static Page? Next(Page page)
    {
        for (TreePart part = page; part.Parent is { } branch; part = branch)
        {
            if (part.At + 1 < branch.Size)
                return FirstOf(branch.Parts[part.At + 1]);
        }
        return null;
    }

    /// <summary>Of a sorted set: the last page whose first member is not behind a score and a name. The first page, when there is none.</summary>
    public Page Search(double score, scoped ReadOnlySpan<byte> name)
    {
        TreePart part = _root;
        while (part is Branch branch)
        {
            int low = 1, high = branch.Size;
            while (low < high)
            {
                int middle = (low + high) >>> 1;
                if (branch.Scores[middle] == score)
                    PrefetchNextProbes(branch, low, middle, high);
                if (IsBehind(branch, middle, score, name))
                    high = middle;
                else
                    low = middle + 1;
            }
            part = branch.Parts[low - 1];
        }
        return (Page)part;
    }

    /// <summary>Puts an empty page behind another one; with none, in front of all.</summary>
    public void Insert(Page? after, Page page)
    {
        Branch branch = after?.Parent ?? _root;
        if (after is null)
        {
            while (branch is { Size: > 0 } && branch.Parts[0] is Branch lower)
                branch = lower;
        }
        InsertAt(branch, after is null ? 0 : after.At + 1, page);
        if (after == Last)
            Last = page;
    }

    /// <summary>Takes an empty page out.</summary>
    public void Remove(Page page)
    {
        _recent = null;
        TreePart part = page;
        while (part.Parent is { } branch)
        {
            bool wasFirst = part.At == 0;
            branch.Remove(part.At);
            if (branch.Size > 0)
            {
                if (wasFirst)
                    RaiseScore(branch);
                break;
            }
            part = branch;
        }
        while (_root is { Size: 1 } && _root.Parts[0] is Branch only)
        {
            _root = only;
            _root.Parent = null;
        }
        if (page == Last)
            Last = _root.Size == 0 ? null : LastOf(_root);
    }

    /// <summary>A page has changed.</summary>
    public void Update(Page page, int count, int length)
    {
        if (page != _recent && page != Last)
            _recent = null;
        Count += count;
        Length += length;
        for (TreePart part = page; part.Parent is { } branch; part = branch)
        {
            branch.Counts[part.At] += count;
            branch.Lengths[part.At] += length;
        }
        if (kind == RowKind.SortedSet && page.Length > 0)
            NoteScore(page, BinaryPrimitives.ReadDoubleLittleEndian(page.Packed));
    }

    private static Page FirstOf(TreePart part)
    {
        while (part is Branch branch)
            part = branch.Parts[0];
        return (Page)part;
    }

    private static Page LastOf(TreePart part)
    {
        while (part is Branch branch)
            part = branch.Parts[branch.Size - 1];
        return (Page)part;
    }

    private Page Descend(ref int at, bool byCount)
    {
        TreePart part = _root;
        while (part is Branch branch)
            part = branch.Parts[Branch.IndexOf(byCount ? branch.Counts : branch.Lengths, branch.Size, ref at)];
        return (Page)part;
    }

    /// <summary>Equal scores are ordered by names, which are on the pages. Either half may be searched next.</summary>
    private static void PrefetchNextProbes(Branch branch, int low, int middle, int high)
    {
        CpuCache.Prefetch(branch.Parts[(low + middle) >>> 1], TreePart.ObjectBytes);
        CpuCache.Prefetch(branch.Parts[Math.Min((middle + 1 + high) >>> 1, high - 1)], TreePart.ObjectBytes);
    }

    private bool IsBehind(Branch branch, int at, double score, scoped ReadOnlySpan<byte> name)
    {
        if (branch.Scores[at] != score)
            return branch.Scores[at] > score;
        PackedElement first = default;
        Page page = FirstOf(branch.Parts[at]);
        first.MoveNext(kind, page.Packed);
        return first.Name(page.Packed).SequenceCompareTo(name) > 0;
    }

    private void InsertAt(Branch branch, int at, TreePart part)
    {
        if (branch.IsFull)
        {
            Branch other = Divide(branch, at);
            if (at > branch.Size)
                (branch, at) = (other, at - branch.Size);
        }
        branch.Insert(at, part);
    }

    /// <summary>Makes room. What grows at its end leaves full branches behind.</summary>
    private Branch Divide(Branch branch, int at)
    {
        int from = at == branch.Size ? branch.Size - 1 : branch.Size / 2;
        if (branch.Parent is null)
        {
            _root = new Branch();
            _root.Insert(0, branch);
            (_root.Counts[0], _root.Lengths[0], _root.Scores[0]) = (Count, Length, branch.Scores[0]);
        }
        var other = new Branch();
        InsertAt(branch.Parent!, branch.At + 1, other);
        branch.MoveTo(other, from);
        Branch above = other.Parent!, own = branch.Parent!;
        int count = Branch.Sum(other.Counts, other.Size), length = Branch.Sum(other.Lengths, other.Size);
        (above.Counts[other.At], above.Lengths[other.At], above.Scores[other.At]) = (count, length, other.Scores[0]);
        own.Counts[branch.At] -= count;
        own.Lengths[branch.At] -= length;
        if (above != own)
            MoveUp(own, above, count, length);
        return other;
    }

    /// <summary>What was divided has its halves in two branches now: so much of one is in the other.</summary>
    private static void MoveUp(Branch from, Branch to, int count, int length)
    {
        for (; from != to; (from, to) = (from.Parent!, to.Parent!))
        {
            from.Parent!.Counts[from.At] -= count;
            from.Parent.Lengths[from.At] -= length;
            to.Parent!.Counts[to.At] += count;
            to.Parent.Lengths[to.At] += length;
        }
    }

    private void RaiseScore(Branch branch)
    {
        if (kind == RowKind.SortedSet)
            NoteScore(branch.Parts[0], branch.Scores[0]);
    }

    private static void NoteScore(TreePart part, double score)
    {
        for (; part.Parent is { } branch; part = branch)
        {
            branch.Scores[part.At] = score;
            if (part.At > 0)
                return;
        }
    }
}
