using Torc.Search.Indexing;
using Torc.Search.Tables;

namespace Torc.Search.Running;

/// <summary>
/// Ranks ranges of document IDs by their minimum and maximum values, for a query with ORDER BY and LIMIT.
/// </summary>
internal interface IRanking
{
    /// <summary>
    /// Returns a range's priority, or null if none of its documents can match. The lowest rank is visited first. Once
    /// <see cref="Excludes"/> rejects a range, the walk ends, so it must also reject all ranges with the same or a
    /// higher rank. Ranges ranked negative infinity are exempt from this rule.
    /// </summary>
    double? Rank(in ValueBounds range);

    /// <summary>Whether no document within these bounds can change the result.</summary>
    bool Excludes(in ValueBounds range);
}

/// <summary>
/// Chooses the blocks of documents that a query visits, in best-first order. Each block is chosen at most once. The
/// index may change between calls, because bounds that were read earlier still cover every unchanged document.
/// </summary>
/// <remarks>
/// The index is a tree of value bounds whose leaves, at level 0, are blocks of consecutive documents.
/// </remarks>
internal sealed class OrderedWalk
{
    private const int WorkPerNode = 60;

    private readonly OrderedIndex _index;
    private readonly IRanking _ranking;
    private readonly Matches _matches;
    private readonly PriorityQueue<(int Level, int Node, ValueBounds Bounds), double> _frontier = new();

    public OrderedWalk(OrderedIndex index, IRanking ranking, Matches matches)
    {
        _index = index;
        _ranking = ranking;
        _matches = matches;
        Add(ValueBoundsTree.RootLevel, 0);
    }

    /// <summary>The first document number of the next block, or null if no other block can change the result.</summary>
    public int? NextBlock()
    {
        while (_frontier.TryDequeue(out (int Level, int Node, ValueBounds Bounds) next, out double rank))
        {
            if (_ranking.Excludes(next.Bounds))
            {
                if (rank > double.NegativeInfinity)
                    _frontier.Clear();
                continue;
            }
            _matches.ChargeWork(WorkPerNode);
            if (next.Level == 0)
            {
                _index.RecomputeBounds(next.Node, _matches.IndexContents.Documents.UsedIds);
                return next.Node * ValueBoundsTree.BlockSize;
            }
            for (int child = 0; child < ValueBoundsTree.Fanout; child++)
                Add(next.Level - 1, next.Node * ValueBoundsTree.Fanout + child);
        }
        return null;
    }

    private void Add(int level, int node)
    {
        ValueBounds bounds = _index.Tree[level, node];
        if (_ranking.Rank(bounds) is double rank)
            _frontier.Enqueue((level, node, bounds), rank);
    }
}
