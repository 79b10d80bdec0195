using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// The <see cref="RangeSnapshot"/> of a paged value. It is a second tree with the same root, which stays as it is
/// because the value begins a new copy-on-write generation.
/// </summary>
internal sealed class TreeRange : RangeSnapshot
{
    private readonly PagedTree _tree;
    private readonly NodeCache _cache;
    private readonly ContentRange _range;
    private long _start, _end; // the part that has not been read
    private (int Rank, int End) _lastLeaf; // that was read by rank
    private int _leavesInOrder;

    public TreeRange(PagedValue value, ContentRange range, INodeSource source)
    {
        PagedTree tree = range.IsByName && value.Side.Layout.Order == TreeOrder.Name ? value.Side : value.Main;
        Check.That(!value.Nodes.IsDraft && range.End <= tree.Length);
        value.Nodes.Generation++;
        _tree = new PagedTree(tree.Layout, default, new TreeNodes(value.Cache, source)) { State = tree.State };
        _cache = value.Cache;
        _range = range;
        RetainedBytes = value.DirtyBytes + value.FrozenBytes;
    }

    public override long RetainedBytes { get; }

    public override bool TryRead(out ReadOnlySpan<byte> packed)
    {
        packed = default;
        if (_start == _end)
            return false;
        Leaf leaf = _tree.AtOffset(_range.IsReversed ? _end - 1 : _start);
        int from = (int)Math.Max(_start - leaf.Offset, 0), to = (int)Math.Min(_end - leaf.Offset, leaf.Packed.Length);
        packed = leaf.Packed[from..to];
        if (_range.IsReversed)
            _end -= packed.Length;
        else
            _start += packed.Length;
        return true;
    }

    /// <summary>Reads ahead only as far as the caller has read in order, so that a jump costs one leaf.</summary>
    public override ReadOnlySpan<byte> ReadFrom(int rank, out long offset)
    {
        if (rank < _lastLeaf.Rank || rank > _lastLeaf.End)
            _leavesInOrder = 0;
        NodeAccess access = _cache.Access;
        _cache.Access = access with { ReadAhead = Math.Min(access.ReadAhead, _leavesInOrder) };
        try
        {
            Leaf leaf = _tree.AtRank(rank);
            _leavesInOrder += rank == _lastLeaf.End ? 1 : 0;
            _lastLeaf = (leaf.Rank, leaf.Rank + leaf.Count);
            ReadOnlySpan<byte> rest = Skip(_tree.Layout.Kind, leaf.Packed, rank - leaf.Rank);
            offset = leaf.Offset + leaf.Packed.Length - rest.Length;
            return rest;
        }
        finally
        {
            _cache.Access = access;
        }
    }

    public override void Rewind()
    {
        _start = _range.Start;
        _end = _range.End;
    }

    public override void Dispose() => _tree.State = default;
}
