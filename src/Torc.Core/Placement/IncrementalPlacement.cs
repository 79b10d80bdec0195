using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>Which replicas a topology change may move for balance, in addition to the required moves.</summary>
internal enum MoveScope
{
    /// <summary>Replicas move only to joining nodes, never between existing nodes.</summary>
    ToJoining,

    /// <summary>Only replicas that must move anyway, or that return to a node that has the data.</summary>
    Displaced,

    /// <summary>Any replica whose move brings a node closer to its share.</summary>
    Any,
}

/// <summary>
/// Adapts the current replica sets to a topology change, with as few moves as possible. It first drops departing and
/// surplus replicas, and fills the gaps with the nodes that are furthest below their share. It then separates replicas
/// that share a failure domain. Finally it moves single replicas from nodes above their share to nodes below it, as
/// long as the scope allows that and no set becomes less spread out.
/// </summary>
/// <remarks>
/// Matching a fresh <see cref="ReplicaPlacement"/> to the current one would move far more data, because two balanced
/// plans for nearly the same nodes have little in common. Nodes are identified by index, which also breaks all ties, so
/// every machine computes the same plan.
/// </remarks>
internal sealed class IncrementalPlacement
{
    /// <summary>The longest chain of moves that evens out one replica.</summary>
    private const int ChainMax = 4;

    /// <summary>
    /// Two nodes should share less than this percentage of their partitions. When one of them leaves, the other can
    /// take over only the unshared partitions, and it needs some of those to reach its new share.
    /// </summary>
    private const int SharedPercentMax = 75;

    private readonly NodeInfo[] _nodes;
    private readonly bool[] _eligible;
    private readonly int _replicaCount;
    private readonly int[][] _original;
    private readonly List<int>[] _sets;
    private readonly int[] _held;
    private readonly int[] _shares; // replicas that each node should hold
    private readonly int[] _firstReplicaCounts;
    private readonly bool[] _isChanged;
    private readonly ReplicaSpread _spread;
    private readonly SharedPartitions _shared;
    private MoveScope _scope;

    /// <param name="nodes">
    /// The members of the cluster, or of a separately planned data center, with their new states and weights.
    /// </param>
    /// <param name="replicas">The node indices of each partition's current replicas, in order of preference.</param>
    /// <param name="replicaCount">
    /// The number of replicas per partition, which must not exceed the number of remaining nodes.
    /// </param>
    public IncrementalPlacement(NodeInfo[] nodes, int[][] replicas, int replicaCount)
    {
        _nodes = nodes;
        _eligible = [.. nodes.Select(node => !node.IsDeparting)];
        _replicaCount = replicaCount;
        _original = replicas;
        _sets = [.. replicas.Select(members => members.ToList())];
        _held = new int[nodes.Length];
        _firstReplicaCounts = new int[nodes.Length];
        _isChanged = new bool[replicas.Length];
        foreach (int[] members in replicas.Where(members => members.Length > 0))
            _firstReplicaCounts[members[0]]++;
        foreach (int node in replicas.SelectMany(members => members))
            _held[node]++;
        _spread = new ReplicaSpread(nodes, _eligible, replicaCount);
        _shared = new SharedPartitions(replicas, nodes.Length);
        _shares = NodeShares.Of(nodes, replicas.Length, replicaCount, _held);
    }

    /// <summary>Returns the node indices of each partition's new replicas, in no particular order.</summary>
    /// <param name="scope">The replicas that may move for balance.</param>
    public List<int>[] Run(MoveScope scope)
    {
        for (int partition = 0; partition < _sets.Length; partition++)
        {
            DropExcess(partition);
            FillGaps(partition);
        }
        for (int partition = 0; partition < _sets.Length; partition++)
            Separate(partition);
        if (scope == MoveScope.Any)
            Balance(MoveScope.Displaced); // first, because these moves copy no additional data
        Balance(scope);
        return _sets;
    }

    private void Balance(MoveScope scope)
    {
        _scope = scope;
        while (TryBalanceOne())
        {
        }
    }

    private int Deficit(int node) => _shares[node] - _held[node];

    private void DropExcess(int partition)
    {
        List<int> set = _sets[partition];
        foreach (int node in set.Where(node => !_eligible[node]).ToArray())
            Change(partition, node, -1);
        while (set.Count > _replicaCount)
            Change(partition, set.OrderBy(node => _spread.Penalty(set, without: node)).ThenBy(Deficit).ThenByDescending(node => node).First(), -1);
    }

    private void FillGaps(int partition)
    {
        List<int> set = _sets[partition];
        while (set.Count < _replicaCount)
            Change(partition, -1, Candidates(set).OrderBy(node => _spread.Penalty(set, with: node)).ThenByDescending(Deficit).ThenBy(node => node).First());
    }

    /// <summary>
    /// Separates replicas that share a rack or a data center. It ignores the scope, because failure domains take
    /// priority over balance.
    /// </summary>
    private void Separate(int partition)
    {
        List<int> set = _sets[partition];
        for (int penalty = _spread.Penalty(set); penalty > 0;)
        {
            (int Penalty, int Node, int Other) best = set
                .SelectMany(_ => Candidates(set), (node, other) => (Penalty: _spread.Penalty(set, node, other), Node: node, Other: other))
                .OrderBy(swap => swap.Penalty)
                .ThenBy(swap => _nodes[swap.Other].State == NodeState.Joining ? 0 : 1)
                .ThenByDescending(swap => Deficit(swap.Other) - Deficit(swap.Node))
                .ThenBy(swap => swap.Node).ThenBy(swap => swap.Other)
                .FirstOrDefault((penalty, -1, -1));
            if (best.Penalty >= penalty)
                return;
            penalty = best.Penalty;
            Change(partition, best.Node, best.Other);
        }
    }

    private IEnumerable<int> Candidates(List<int> set) =>
        Enumerable.Range(0, _nodes.Length).Where(node => _eligible[node] && !set.Contains(node));

    /// <summary>Brings one node one replica closer to its share. Returns false if no such move exists.</summary>
    private bool TryBalanceOne()
    {
        int[] lacking = [.. Enumerable.Range(0, _nodes.Length)
            .Where(node => _eligible[node] && Deficit(node) > 0 && MayTake(node))
            .OrderByDescending(Deficit).ThenBy(node => node)];
        foreach (int node in lacking)
        {
            if (TryTakeFromFullest(node) || (_scope != MoveScope.ToJoining && TryTakeByChain(node)))
                return true;
        }
        return false;
    }

    private bool MayTake(int node) => _scope != MoveScope.ToJoining || _nodes[node].State == NodeState.Joining;

    private bool MayMove(int partition, int from, int to) => _scope switch
    {
        MoveScope.ToJoining => _nodes[from].State != NodeState.Joining,
        MoveScope.Displaced => !_original[partition].Contains(from) || _original[partition].Contains(to),
        _ => true,
    };

    private bool CanTake(int partition, int node, int from) =>
        !_sets[partition].Contains(node) && MayMove(partition, from, node)
        && _spread.Penalty(_sets[partition], from, node) <= _spread.Penalty(_sets[partition]);

    /// <summary>
    /// Moves one replica from the node that is furthest above its share. It prefers partitions that help to balance the
    /// first (preferred) replicas, and then those that keep the number of peers low.
    /// </summary>
    private bool TryTakeFromFullest(int node)
    {
        (int Partition, int From) best = (-1, -1);
        (int Excess, int FirstPlace, int Affinity) bestRank = (1, int.MinValue, 0);
        for (int partition = 0; partition < _sets.Length; partition++)
        {
            if (_sets[partition].Contains(node))
                continue;
            foreach (int from in _sets[partition])
            {
                if (-Deficit(from) < bestRank.Excess)
                    continue;
                var rank = (-Deficit(from), FirstReplicaGain(partition, from), AffinityGain(partition, node, from));
                if (rank.CompareTo(bestRank) <= 0 || !CanTake(partition, node, from))
                    continue;
                best = (partition, from);
                bestRank = rank;
            }
        }
        if (best.From >= 0)
            Change(best.Partition, best.From, node);
        return best.From >= 0;
    }

    /// <summary>
    /// Rates a move's effect on the balance of first replicas, which can change only in partitions that move. Returns 1
    /// if the current first replica is first too often, or else -1 if the move would remove that replica.
    /// </summary>
    private int FirstReplicaGain(int partition, int from)
    {
        if (_isChanged[partition] || _original[partition] is not [int first, ..])
            return 0;
        return _firstReplicaCounts[first] * _replicaCount > _shares[first] ? 1 : first == from ? -1 : 0;
    }

    /// <summary>How much better a node fits the partition's other replicas than the node it would replace.</summary>
    private int AffinityGain(int partition, int node, int from)
    {
        int gain = 0;
        foreach (int other in _sets[partition])
            gain += other == from ? 0 : Affinity(node, other, added: 1) - Affinity(from, other, added: 0);
        return gain;
    }

    /// <summary>Grows with the partitions that two nodes share, and is negative if they share too many.</summary>
    private int Affinity(int node, int other, int added)
    {
        int shared = _shared.Between(node, other) + added;
        return shared * 100 < Math.Min(_shares[node], _shares[other]) * SharedPercentMax ? shared : -shared;
    }

    /// <summary>
    /// Finds and applies the shortest chain of moves in which each node takes a replica from the next, ending at a node
    /// that is above its share.
    /// </summary>
    private bool TryTakeByChain(int node)
    {
        var reachedBy = new Dictionary<int, (int Taker, int Partition, int Length)> { [node] = (-1, -1, 0) };
        var frontier = new Queue<int>([node]);
        while (frontier.TryDequeue(out int taker))
        {
            int length = reachedBy[taker].Length + 1;
            for (int partition = 0; partition < _sets.Length && length <= ChainMax; partition++)
            {
                foreach (int from in _sets[partition])
                {
                    if (reachedBy.ContainsKey(from) || !CanTake(partition, taker, from) || IsOnChain(reachedBy, taker, partition))
                        continue;
                    reachedBy[from] = (taker, partition, length);
                    frontier.Enqueue(from);
                    if (Deficit(from) >= 0)
                        continue;
                    for (int at = from; at != node; at = reachedBy[at].Taker)
                        Change(reachedBy[at].Partition, at, reachedBy[at].Taker);
                    return true;
                }
            }
        }
        return false;
    }

    /// <summary>
    /// Whether the chain already changes a partition. A second change would invalidate the checks of its replica set.
    /// </summary>
    private static bool IsOnChain(Dictionary<int, (int Taker, int Partition, int Length)> reachedBy, int node, int partition)
    {
        for (int at = node; at >= 0; at = reachedBy[at].Taker)
        {
            if (reachedBy[at].Partition == partition)
                return true;
        }
        return false;
    }

    private void Change(int partition, int dropped, int added)
    {
        if (!_isChanged[partition] && _original[partition].Length > 0)
            _firstReplicaCounts[_original[partition][0]]--;
        _isChanged[partition] = true;
        _shared.Add(_sets[partition], -1);
        if (dropped >= 0)
        {
            _sets[partition].Remove(dropped);
            _held[dropped]--;
        }
        if (added >= 0)
        {
            _sets[partition].Add(added);
            _held[added]++;
        }
        _shared.Add(_sets[partition], 1);
    }
}
