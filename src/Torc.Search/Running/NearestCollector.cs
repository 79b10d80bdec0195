using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Tables;
using Torc.Search.Vectors;

namespace Torc.Search.Running;

/// <summary>
/// Implements KNN by passing only the nearest matches to another collector. Without an HNSW graph, it compares all
/// matches. With a graph, it first records the matches, and then searches the graph unless they are few. Vectors that
/// are not linked into the graph yet are compared directly, and so are all matches if the graph search finds fewer than
/// K.
/// </summary>
/// <remarks>
/// A query runs in short steps, and charges its estimated cost to the current step in work units of about 10 ns.
/// </remarks>
internal sealed class NearestCollector : Collector
{
    private const int BytesPerCandidate = 48;

    /// <summary>The approximate number of nodes that a graph search visits per result.</summary>
    private const int VisitsPerResult = 16;

    private readonly KnnClause _nearest;
    private readonly Collector _inner;
    private readonly VectorField _field;
    private readonly NeighborGraph? _graph;

    /// <summary>The matches, when a graph is used and the query has a filter.</summary>
    private readonly BitSet? _allowed;
    private readonly BitSet _compared = new();

    /// <summary>A heap of the nearest documents so far, with the farthest of them on top.</summary>
    private readonly PriorityQueue<int, (double Distance, ulong High, ulong Low)> _best =
        new(Comparer<(double, ulong, ulong)>.Create((x, y) => y.CompareTo(x)));
    private IEnumerator<bool>? _finishSteps;

    public NearestCollector(KnnClause nearest, Collector inner, Matches matches)
    {
        (_nearest, _inner, _field) = (nearest, inner, (VectorField)matches.IndexContents.Fields[nearest.Target.Field.Number]);
        _graph = nearest.IsExact ? null : _field.Graph;
        _allowed = _graph is not null && matches.Query.Root is not AllClause ? new BitSet() : null;
    }

    public override Partial Result => _inner.Result;

    public override bool IsFull => _graph is not null && _allowed is null;

    public override int Collect(ReadOnlySpan<int> ids, Matches matches)
    {
        for (int index = 0; index < ids.Length; index++)
        {
            if (_allowed is null)
                Compare(ids[index], matches);
            else
                _allowed.Add(ids[index]);
            if (matches.IsBudgetSpent)
                return index + 1;
        }
        matches.ChargeWork(ids.Length / 3);
        return ids.Length;
    }

    public override bool Finish(Matches matches) => !(_finishSteps ??= FinishSteps(matches).GetEnumerator()).MoveNext();

    /// <summary>
    /// Finds the nearest documents and passes them on. Yields whenever the query must pause until its next step.
    /// </summary>
    private IEnumerable<bool> FinishSteps(Matches matches)
    {
        if (_nearest.Count > matches.Limits.ResultsMax)
            throw matches.Limits.TooManyResults();
        foreach (bool _ in _graph is null ? [] : Search(_graph, matches))
        {
            if (matches.IsBudgetSpent)
                yield return true;
        }
        while (_best.TryPeek(out int id, out _) && !_inner.IsFull)
        {
            bool isConsumed = !matches.IsMatch(id) || !_field.DocumentsWithValue.Contains(id) || _inner.Collect([id], matches) == 1;
            matches.ChargeWork(20);
            if (isConsumed)
                _best.Dequeue();
            if (!isConsumed || matches.IsBudgetSpent)
                yield return true;
        }
        while (!_inner.Finish(matches))
            yield return true;
    }

    /// <summary>Searches the graph, and yields at every point where the search can be paused.</summary>
    private IEnumerable<bool> Search(NeighborGraph graph, Matches matches)
    {
        Func<int, bool> filter = _allowed is null ? matches.IsMatch : _allowed.Contains;
        int breadth = Math.Max(_nearest.EfRuntime, _nearest.Count);
        long candidates = _allowed?.Count ?? _field.DocumentsWithValue.Count;

        // A graph search keeps only nodes that pass the filter, so it visits more nodes the more selective the filter
        // is.
        bool usesGraph = candidates * (double)candidates > (double)breadth * VisitsPerResult * graph.Count;
        for (int id = usesGraph ? graph.Unlinked.Next(0) : Paging.EndOfIds; id != Paging.EndOfIds; id = graph.Unlinked.Next(id + 1))
        {
            foreach (bool _ in CompareDuplicates(graph, id, filter, matches))
                yield return true;
        }
        int found = 0;
        for (GraphWalk? walk = usesGraph ? new(graph, _nearest.Target.Vector, breadth, 0, filter) : null; walk is { Level: >= 0 }; walk.Descend())
        {
            while (!walk.IsLevelDone && walk.Visited < candidates)
            {
                matches.ChargeWork(walk.Advance() * (_field.Vectors.WorkPerDistance + 6));
                yield return true;
            }
            foreach ((_, int id) in walk.Level == 0 && walk.IsLevelDone ? walk.Found() : [])
            {
                foreach (bool passesFilter in CompareDuplicates(graph, id, filter, matches))
                {
                    found += passesFilter ? 1 : 0;
                    yield return true;
                }
            }
        }
        foreach (bool pause in found < _nearest.Count ? CompareAll(_allowed ?? _field.DocumentsWithValue, filter, matches) : [])
            yield return pause;
    }

    /// <summary>
    /// Compares the documents that share a graph node because their vectors are duplicates, stopping after K identical
    /// ones. Yields whether each document passed the filter.
    /// </summary>
    private IEnumerable<bool> CompareDuplicates(NeighborGraph graph, int node, Func<int, bool> filter, Matches matches)
    {
        int identical = 0;
        foreach (int id in graph.WithDuplicates(node).TakeWhile(_ => identical < _nearest.Count))
        {
            bool passesFilter = filter(id);
            if (passesFilter)
            {
                identical += _field.Vectors[id].SequenceEqual(_field.Vectors[node]) ? 1 : 0;
                CompareOnce(id, matches);
            }
            matches.ChargeWork(4);
            yield return passesFilter;
        }
    }

    private IEnumerable<bool> CompareAll(BitSet ids, Func<int, bool> filter, Matches matches)
    {
        for (int id = ids.Next(0); id != Paging.EndOfIds; id = ids.Next(id + 1))
        {
            if (filter(id))
                CompareOnce(id, matches);
            matches.ChargeWork(4);
            yield return true;
        }
    }

    private void CompareOnce(int id, Matches matches)
    {
        if (_compared.Add(id))
            Compare(id, matches);
    }

    private void Compare(int id, Matches matches)
    {
        double distance = matches.Distance(id, 0);
        if (double.IsNaN(distance) || (_best.Count == _nearest.Count
            && (!_best.TryPeek(out _, out (double Distance, ulong, ulong) worst) || distance > worst.Distance)))
            return;
        DocumentVersion version = matches.Version(id);
        if (_best.Count == _nearest.Count)
        {
            _best.EnqueueDequeue(id, (distance, version.High, version.Low));
            return;
        }
        matches.ChargeMemory(BytesPerCandidate);
        _best.Enqueue(id, (distance, version.High, version.Low));
    }
}
