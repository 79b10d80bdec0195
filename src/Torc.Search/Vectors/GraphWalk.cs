namespace Torc.Search.Vectors;

/// <summary>
/// The search of a <see cref="NeighbourGraph"/> for the nodes nearest to a vector, level by level and one node at a time.
/// The graph may change between two calls.
/// </summary>
internal sealed class GraphWalk
{
    private readonly NeighbourGraph _graph;
    private readonly byte[] _target;
    private readonly int _breadth;
    private readonly int _broadFrom;
    private readonly Func<int, bool>? _admits;
    private readonly HashSet<int> _visited = [];
    private readonly PriorityQueue<int, double> _toExpand = new();

    /// <summary>By their negated distance: the farthest is on top.</summary>
    private readonly PriorityQueue<int, double> _found = new();

    /// <param name="broadFrom">Above this level only the one nearest node is looked for.</param>
    /// <param name="admits">Nodes that it refuses are walked through on the lowest level, and not found.</param>
    public GraphWalk(NeighbourGraph graph, byte[] target, int breadth, int broadFrom, Func<int, bool>? admits)
    {
        (_graph, _target, _breadth, _broadFrom, _admits) = (graph, target, breadth, broadFrom, admits);
        (int entry, Level) = graph.Entry;
        Visit(entry);
    }

    /// <summary>Below 0 when the walk is over.</summary>
    public int Level { get; private set; }

    /// <summary>Nothing nearer is to be found on this level.</summary>
    public bool IsSettled => !_toExpand.TryPeek(out _, out double nearest) || nearest > Horizon;

    public int Visited => _visited.Count;

    private int Breadth => Level > _broadFrom ? 1 : _breadth;

    private double Horizon => _found.Count >= Breadth && _found.TryPeek(out _, out double farthest) ? -farthest : double.PositiveInfinity;

    /// <summary>Looks at the neighbours of one node; returns how many distances that took, and at least one.</summary>
    public int Advance()
    {
        int before = _visited.Count;
        foreach (int neighbour in _graph.Neighbours(_toExpand.Dequeue(), Level))
            Visit(neighbour);
        return 1 + _visited.Count - before;
    }

    /// <summary>The nearest first.</summary>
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
        if (_found.Count >= Breadth && distance >= Horizon)
            return;
        _toExpand.Enqueue(id, distance);
        if (Level == 0 && _admits is not null && !_graph.MayAdmit(id, _admits))
            return;
        _found.Enqueue(id, -distance);
        if (_found.Count > Breadth)
            _found.Dequeue();
    }
}
