namespace Torc.Search.Vectors;

/// <summary>
/// The search of a <see cref="NeighborGraph"/> for the nodes nearest to a vector, level by level and one node at a time.
/// The graph may change between two calls.
/// </summary>
/// <remarks>This is the HNSW search. Its breadth (ef) is the number of nearest nodes that it keeps.</remarks>
internal sealed class GraphWalk
{
    private readonly NeighborGraph _graph;
    private readonly byte[] _target;
    private readonly int _breadth;
    private readonly int _fullBreadthLevel;
    private readonly Func<int, bool>? _filter;
    private readonly HashSet<int> _visited = [];
    private readonly PriorityQueue<int, double> _toExpand = new();

    /// <summary>The nearest nodes so far, keyed by negated distance so that the farthest is on top.</summary>
    private readonly PriorityQueue<int, double> _found = new();

    /// <param name="fullBreadthLevel">
    /// The highest level that is searched at full breadth. Higher levels keep only the nearest node.
    /// </param>
    /// <param name="filter">An optional filter. On level 0, nodes that fail it are traversed but not returned.</param>
    public GraphWalk(NeighborGraph graph, byte[] target, int breadth, int fullBreadthLevel, Func<int, bool>? filter)
    {
        (_graph, _target, _breadth, _fullBreadthLevel, _filter) = (graph, target, breadth, fullBreadthLevel, filter);
        (int entry, Level) = graph.Entry;
        Visit(entry);
    }

    /// <summary>The current graph level, which is negative once the search has finished.</summary>
    public int Level { get; private set; }

    /// <summary>
    /// Whether the search of this level is complete, because no remaining candidate can improve the result.
    /// </summary>
    public bool IsLevelDone => !_toExpand.TryPeek(out _, out double nearest) || nearest > CutoffDistance;

    public int Visited => _visited.Count;

    private int Breadth => Level > _fullBreadthLevel ? 1 : _breadth;

    private double CutoffDistance => _found.Count >= Breadth && _found.TryPeek(out _, out double farthest) ? -farthest : double.PositiveInfinity;

    /// <summary>
    /// Visits the neighbors of the nearest candidate. Returns the number of distances computed, plus one.
    /// </summary>
    public int Advance()
    {
        int before = _visited.Count;
        foreach (int neighbor in _graph.Neighbors(_toExpand.Dequeue(), Level))
            Visit(neighbor);
        return 1 + _visited.Count - before;
    }

    /// <summary>Returns the nodes found on this level, nearest first.</summary>
    public (double Distance, int Id)[] Found() => [.. _found.UnorderedItems.Select(item => (-item.Priority, item.Element)).Order()];

    public void Descend()
    {
        if (--Level < 0)
            return;
        (double Distance, int Id)[] entries = Found();
        _visited.Clear();
        _toExpand.Clear();
        _found.Clear();
        foreach ((_, int id) in entries)
            Visit(id);
    }

    private void Visit(int id)
    {
        if (id < 0 || !_graph.IsLinked(id) || !_visited.Add(id))
            return;
        double distance = _graph.Vectors.Distance(_target, id);
        if (_found.Count >= Breadth && distance >= CutoffDistance)
            return;
        _toExpand.Enqueue(id, distance);
        if (Level == 0 && _filter is not null && !_graph.MayPassFilter(id, _filter))
            return;
        _found.Enqueue(id, -distance);
        if (_found.Count > Breadth)
            _found.Dequeue();
    }
}
