using Torc.Node;
using Torc.Node.Replication.Shards;

namespace Torc.Simulator.Batches;

/// <summary>
/// How often each write route was taken, by the labels of the route table in docs/ARCHITECTURE.md. A route that no run
/// takes is not checked, however many seeds pass.
/// </summary>
public sealed class RouteCounts
{
    private readonly OrderedDictionary<string, long> _counts =
        new(new WriteCounters().Routes.Select(static each => KeyValuePair.Create(each.Route, 0L)));

    public long this[string route] => _counts[route];

    public IEnumerable<string> NeverTaken =>
        _counts.Where(static each => each.Value == 0).Select(static each => each.Key);

    /// <summary>Adds the writes of one process of a node.</summary>
    public void Add(TorcNode node)
    {
        foreach ((string route, long count) in WriteCounters.Of(node.Shards).Routes)
            _counts[route] += count;
    }

    public void Add(RouteCounts other)
    {
        foreach ((string route, long count) in other._counts)
            _counts[route] += count;
    }

    public override string ToString() =>
        string.Join('\n', _counts.Select(static each => $"  {each.Key,-14}{each.Value,10}"));
}
