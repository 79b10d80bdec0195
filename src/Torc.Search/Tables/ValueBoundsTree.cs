// The ordered index of a column is a tree over document numbers, in which each node has the least and the
// greatest value below it. A best-first walk finds the first K documents of either order in about K blocks.
//
// Invariant: a node's bounds include the value of every document below it. They may be too wide, because a write only
// widens bounds, and usually stops at the leaf. A query recomputes the bounds of each leaf that it visits, so a deleted
// value causes at most one needless visit.
//
// A B-tree sorted by value was rejected. Every write would move an entry, and a query that runs in steps could meet a
// changed document twice.

namespace Torc.Search.Tables;

/// <summary>Records the special values in a range of documents, which its minimum and maximum do not reveal.</summary>
[Flags]
internal enum ValueFlags : byte
{
    None = 0,
    Missing = 1,
    NonInteger = 2,

    /// <summary>A value that the index does not hold.</summary>
    Unindexed = 4,
}

/// <summary>Bounds the values of a range of documents.</summary>
internal readonly record struct ValueBounds(double Min, double Max, ValueFlags ValueFlags)
{
    public static ValueBounds Empty => Of(ValueFlags.None);

    public bool HasNumbers => Min <= Max;

    public static ValueBounds Of(ValueFlags flags) => new(double.PositiveInfinity, double.NegativeInfinity, flags);

    public static ValueBounds Of(double value) => new(value, value, double.IsInteger(value) ? 0 : ValueFlags.NonInteger);

    public bool Has(ValueFlags flags) => (ValueFlags & flags) != 0;

    public bool Covers(in ValueBounds other) => Min <= other.Min && Max >= other.Max && (other.ValueFlags & ~ValueFlags) == 0;

    public ValueBounds Union(in ValueBounds other) =>
        new(Math.Min(Min, other.Min), Math.Max(Max, other.Max), ValueFlags | other.ValueFlags);
}

internal sealed class ValueBoundsTree
{
    /// <summary>The number of documents per leaf, which fill one 64-bit word of a query's bitmap.</summary>
    public const int BlockSize = 64;

    public const int Fanout = 16;

    /// <summary>Leaves are at level 0. One node at this level spans all document numbers.</summary>
    public const int RootLevel = 7;

    private readonly ValueBounds[][] _levels = [.. Enumerable.Repeat<ValueBounds[]>([], RootLevel + 1)];

    public ValueBounds this[int level, int node] => node < _levels[level].Length ? _levels[level][node] : ValueBounds.Empty;

    public void Prefetch(int id)
    {
        if (id / BlockSize < _levels[0].Length)
            Paging.Prefetch(ref _levels[0][id / BlockSize]);
    }

    public void Widen(int id, in ValueBounds value)
    {
        for (int level = 0, node = id / BlockSize; level <= RootLevel; level++, node /= Fanout)
        {
            ref ValueBounds bounds = ref At(level, node);
            if (bounds.Covers(value))
                return;
            bounds = bounds.Union(value);
        }
    }

    /// <summary>Replaces the bounds of a block with its exact ones.</summary>
    public void Tighten(int block, ValueBounds exact)
    {
        for (int level = 0, node = block; level <= RootLevel && this[level, node] != exact; level++)
        {
            At(level, node) = exact;
            node /= Fanout;
            for (int sibling = node * Fanout; sibling < (node + 1) * Fanout; sibling++)
                exact = exact.Union(this[level, sibling]);
        }
    }

    private ref ValueBounds At(int level, int node)
    {
        int length = _levels[level].Length;
        if (node >= length)
        {
            Array.Resize(ref _levels[level], Math.Max(node + 1, 2 * length));
            _levels[level].AsSpan(length).Fill(ValueBounds.Empty);
        }
        return ref _levels[level][node];
    }
}
