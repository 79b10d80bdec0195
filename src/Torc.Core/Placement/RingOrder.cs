namespace Torc.Core.Placement;

/// <summary>
/// Arranges the nodes in a ring and gives each partition to neighbors, so that a node has the same few peers in a
/// cluster of any size (copysets). Messages are batched per peer, so fewer peers mean fewer socket calls per request.
/// </summary>
/// <remarks>
/// A node takes consecutive partitions until it has its share, and then the next node in the ring takes over. The first
/// nodes take only part of their share at the start and the rest at the end, which closes the ring. Five nodes with
/// three replicas get the sets 012, 123, 234, 340 and 401.
/// <para>
/// Disjoint groups of nodes would have even fewer peers. But when a node left, the rest of its group could take none
/// of its partitions, so the cluster could not be balanced by moving only those.
/// </para>
/// </remarks>
internal sealed class RingOrder : IFillOrder
{
    private readonly int[] _positions; // by node index
    private readonly int[] _deferred; // by node index: the replicas that the node takes at the end
    private readonly Dictionary<FailureDomain, SortedList<int, FailureDomain>> _unfilled = []; // children by rank

    /// <param name="root">The tree of failure domains, before any replica has been placed.</param>
    /// <param name="replicas">The number of replicas of a partition.</param>
    public RingOrder(FailureDomain root, int replicas)
    {
        _positions = new int[root.NodeCount];
        _deferred = new int[root.NodeCount];
        foreach ((int position, FailureDomain node) in Interleave(root).Index())
        {
            _positions[node.NodeIndex] = position;
            _deferred[node.NodeIndex] = node.Remaining * Math.Max(0, replicas - 1 - position) / replicas;
        }
    }

    public IEnumerable<FailureDomain> Sort(FailureDomain parent, Func<FailureDomain, bool> isEligible, int partition) =>
        UnfilledOf(parent).Values.Where(isEligible);

    public void OnFilled(FailureDomain parent, FailureDomain child)
    {
        SortedList<int, FailureDomain> siblings = UnfilledOf(parent);
        if (child.Remaining > 0 && siblings.ContainsKey(RankOf(child)))
            return; // ranks are unique among siblings, so the child's rank has not changed
        siblings.RemoveAt(siblings.IndexOfValue(child));
        if (child.Remaining > 0)
            siblings.Add(RankOf(child), child);
    }

    private SortedList<int, FailureDomain> UnfilledOf(FailureDomain parent) => _unfilled.GetValueOrDefault(parent)
        ?? (_unfilled[parent] = new(parent.Children.Where(child => child.Remaining > 0).ToDictionary(RankOf)));

    /// <summary>Spaces the nodes of each child evenly, so that neighbors are in different domains.</summary>
    private static IEnumerable<FailureDomain> Interleave(FailureDomain domain) => domain.NodeIndex >= 0
        ? [domain]
        : domain.Children
            .SelectMany(child => Interleave(child).Select((node, index) =>
                (Node: node, Offset: (2L * index + 1) * int.MaxValue / child.NodeCount)))
            .OrderBy(spaced => spaced.Offset)
            .Select(spaced => spaced.Node);

    /// <summary>The position of the domain's next node. Deferred replicas come after a full turn of the ring.</summary>
    private int RankOf(FailureDomain domain)
    {
        if (domain.NodeIndex < 0)
            return UnfilledOf(domain).GetKeyAtIndex(0);
        return _positions[domain.NodeIndex] + (domain.Remaining > _deferred[domain.NodeIndex] ? 0 : _positions.Length);
    }
}
