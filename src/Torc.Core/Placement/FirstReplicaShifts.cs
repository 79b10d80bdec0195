namespace Torc.Core.Placement;

/// <summary>
/// Balances how often each node is the first (preferred) replica, by reordering the replicas along a chain of
/// partitions. Nodes are identified by index.
/// </summary>
internal sealed class FirstReplicaShifts
{
    private readonly int[] _firsts;
    private readonly List<int[]>[] _setsOf; // by node
    private readonly (int From, int[]? Set)[] _reachedBy; // by node

    /// <param name="partitions">The replicas of each partition, which are reordered in place.</param>
    /// <param name="firsts">How often each node is first, which is updated in place.</param>
    public FirstReplicaShifts(int[][] partitions, int[] firsts)
    {
        _firsts = firsts;
        _setsOf = Array.ConvertAll(firsts, _ => new List<int[]>());
        _reachedBy = new (int, int[]?)[firsts.Length];
        foreach (int[] set in partitions)
        {
            foreach (int node in set)
                _setsOf[node].Add(set);
        }
    }

    /// <summary>
    /// Makes a node first in one partition fewer (if <paramref name="away"/>) or one more. The nearest node that
    /// satisfies <paramref name="isChainEnd"/> gets the opposite change.
    /// </summary>
    public bool TryShift(int node, Predicate<int> isChainEnd, bool away)
    {
        if (FindChain(node, isChainEnd, away) is not { } end)
            return false;
        _firsts[end] += away ? 1 : -1;
        _firsts[node] += away ? -1 : 1;
        for (int at = end; at != node; at = _reachedBy[at].From)
            PreferenceOrder.MakeFirst(_reachedBy[at].Set, away ? at : _reachedBy[at].From);
        return true;
    }

    /// <summary>Searches breadth first, and returns the last node of the chain.</summary>
    private int? FindChain(int node, Predicate<int> isChainEnd, bool away)
    {
        Array.Clear(_reachedBy);
        var frontier = new Queue<int>([node]);
        while (frontier.TryDequeue(out int at))
        {
            foreach (int[] set in _setsOf[at])
            {
                if ((set[0] == at) != away)
                    continue;
                foreach (int next in away ? set.AsSpan(1) : set.AsSpan(0, 1))
                {
                    if (next == node || _reachedBy[next].Set is not null)
                        continue;
                    _reachedBy[next] = (at, set);
                    if (isChainEnd(next))
                        return next;
                    frontier.Enqueue(next);
                }
            }
        }
        return null;
    }
}
