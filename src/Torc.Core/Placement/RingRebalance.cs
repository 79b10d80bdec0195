using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Plans the move from any placement to the one that a new cluster of the same nodes would have: a ring, in which each
/// partition is stored on neighboring nodes. Nodes are identified by index.
/// </summary>
/// <remarks>
/// Two choices leave the ring's balance and failure domains as they are, and are used to copy less. Nodes with the same
/// rack and weight can exchange their positions, and any partition can get any of the ring's replica sets. Finding the
/// best positions is as hard as the traveling salesman problem, so a few greedy arrangements are compared. For each of
/// them, <see cref="SetAssignment"/> finds the best assignment of partitions.
/// </remarks>
internal sealed class RingRebalance
{
    /// <summary>Limits the planning time: the greedy arrangements have at most this many partitions in total.</summary>
    private const int SearchedPartitionsMax = 4_096;

    /// <summary>
    /// A placement is not worth changing if its nodes have at most this many times as many peers as they would in the
    /// ring.
    /// </summary>
    private const double PeersTolerance = 1.05;

    private readonly NodeInfo[] _nodes;
    private readonly List<PlacementPart> _parts; // separately planned data centers, or the whole cluster
    private readonly int[][] _current;
    private readonly int[][] _ring; // sets of positions; in a new cluster, position i has node i
    private readonly SharedPartitions _sharedNow;
    private readonly SharedPartitions _sharedInRing;

    /// <param name="draft">A map without a change in progress.</param>
    /// <param name="current">The replicas of each partition, in order of preference.</param>
    public RingRebalance(ClusterMapDraft draft, int[][] current)
    {
        _nodes = draft.Nodes;
        _parts = PlacementPart.Of(_nodes, draft.WantedReplicas);
        _current = current;
        _ring = Planner.Choose(_parts, current.Length, draft.Level, out _);
        PreferenceOrder.Arrange(_ring, _nodes.Length, draft.Level);
        _sharedNow = new SharedPartitions(current, _nodes.Length);
        _sharedInRing = new SharedPartitions(_ring, _nodes.Length);
    }

    /// <summary>Returns the new replicas of each partition, in order of preference.</summary>
    public int[][] Plan()
    {
        if (IsAsGoodAsRing())
            return _current;
        int[] byIndex = [.. Enumerable.Range(0, _nodes.Length)];
        int[] positions = [.. _ring.SelectMany(set => set).Distinct()];
        return byIndex
            .Where(node => Fits(node, positions[0]))
            .Take(Math.Max(1, SearchedPartitionsMax / _ring.Length))
            .Select(first => Arrange(positions, first))
            .Prepend(byIndex)
            .Select(nodeAt => Array.ConvertAll(_ring, set => Array.ConvertAll(set, position => nodeAt[position])))
            .Select(sets => SetAssignment.Solve(_current, sets))
            .MinBy(sets => sets.Zip(_current, (target, current) => target.Count(node => !current.Contains(node))).Sum())!;
    }

    /// <summary>Gives each position in turn to the node that already shares the most with its neighbors.</summary>
    /// <returns>The node at each position.</returns>
    private int[] Arrange(int[] positions, int first)
    {
        var nodeAt = new int[_nodes.Length];
        nodeAt[positions[0]] = first;
        List<int> unplaced = [.. Enumerable.Range(0, _nodes.Length).Where(node => node != first)];
        foreach ((int placed, int position) in positions.Index().Skip(1))
        {
            int[] neighbors = [.. positions.Take(placed).Where(other => _sharedInRing.Between(position, other) > 0)];
            nodeAt[position] = unplaced.Where(node => Fits(node, position)).MaxBy(Overlap);
            unplaced.Remove(nodeAt[position]);

            int Overlap(int node)
            {
                int sum = 0;
                foreach (int other in neighbors)
                    sum += Math.Min(_sharedInRing.Between(position, other), _sharedNow.Between(nodeAt[other], node));
                return sum;
            }
        }
        return nodeAt;
    }

    private bool Fits(int node, int position) => _nodes[node].Weight == _nodes[position].Weight
        && _nodes[node].Rack == _nodes[position].Rack && _nodes[node].DataCenter == _nodes[position].DataCenter;

    /// <summary>
    /// Whether the current placement is good enough to keep. This is true for every arrangement of the ring, so a
    /// second rebalance moves nothing.
    /// </summary>
    private bool IsAsGoodAsRing() =>
        IsBalanced(set => set) && IsBalanced(set => set.Take(1)) && _parts.TrueForAll(IsSpread)
        && PeerCounts.Of(_current) <= PeerCounts.Of(_ring) * PeersTolerance;

    /// <summary>Whether each node has as many of the selected replicas as in the ring, apart from rounding.</summary>
    private bool IsBalanced(Func<int[], IEnumerable<int>> select)
    {
        var excess = new int[_nodes.Length];
        foreach (int node in _current.SelectMany(select))
            excess[node]++;
        foreach (int node in _ring.SelectMany(select))
            excess[node]--;
        return Array.TrueForAll(excess, replicas => Math.Abs(replicas) <= 1);
    }

    /// <summary>
    /// Checks the replica counts and failure domains, because a canceled change or a replaced node can leave too few
    /// replicas, or too many in one rack.
    /// </summary>
    private bool IsSpread(PlacementPart part)
    {
        var spread = new ReplicaSpread(part.Nodes, Array.ConvertAll(part.Nodes, _ => true), part.ReplicaCount);
        int[][] sets = part.Restrict(_current);
        return Array.TrueForAll(sets, set => set.Length == part.ReplicaCount)
            && sets.Sum(set => spread.Penalty([.. set])) <= part.Restrict(_ring).Sum(set => spread.Penalty([.. set]));
    }
}
