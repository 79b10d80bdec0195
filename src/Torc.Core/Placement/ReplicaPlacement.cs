using System.Runtime.InteropServices;
using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Chooses the replica set of every partition in two steps. First, each node gets its number of replicas by weight
/// (<see cref="Apportionment"/>). Then the partitions are assigned one by one, down the tree of data centers, racks and
/// nodes. With L partitions left, a domain that still needs T replicas takes floor(T/L) or ceil(T/L) of the current
/// partition's replicas. This keeps the domains balanced, and gives a node at most one replica of a partition. An
/// <see cref="IFillOrder"/> decides which domains round up.
/// </summary>
/// <remarks>
/// Failure domains take priority over weights. A domain's share is capped if it would otherwise hold more replicas of a
/// partition than necessary, so that losing a rack of large machines does not lose data. Consistent hashing with random
/// tokens was rejected, because it balances poorly and does not account for racks by itself.
/// </remarks>
internal sealed class ReplicaPlacement
{
    private readonly PlacementPart _part; // the nodes to place replicas on: one data center, or the whole cluster
    private readonly int _partitions;
    private readonly int _replicaCount;
    private readonly FailureDomain? _root; // null if these nodes store no replicas
    private readonly int[] _byWeight;
    private int[][] _chosen = [];

    public ReplicaPlacement(PlacementPart part, int partitions)
    {
        _part = part;
        _partitions = partitions;
        _replicaCount = part.ReplicaCount;
        _root = part.ReplicaCount > 0 ? FailureDomain.TreeOf(part.Nodes) : null;
        long[] caps = [.. part.Nodes.Select(_ => (long)partitions)];
        _byWeight = Apportionment.Divide(partitions * _replicaCount, [.. part.Nodes.Select(node => (long)node.Weight)], caps);
    }

    /// <summary>
    /// Returns each partition's replicas as distinct indices into the part's nodes, in no particular order.
    /// </summary>
    public int[][] Choose(byte level)
    {
        if (_root is null)
            return _chosen = [.. Enumerable.Range(0, _partitions).Select(_ => Array.Empty<int>())];
        _root.SetShares(_byWeight);
        if (!_root.CanSpreadReplicas(_partitions))
            _root.DivideAmongChildren(_partitions * _replicaCount, _partitions);
        IFillOrder order =
            level >= ClusterLevel.RingPlacement ? new RingOrder(_root, _replicaCount) : new ScatteredOrder(_partitions);
        _chosen = new int[_partitions][];
        for (int partition = 0; partition < _partitions; partition++)
        {
            var members = new List<int>(_replicaCount);
            Fill(_root, _replicaCount, partition, order, members);
            _chosen[partition] = [.. members];
        }
        return _chosen;
    }

    /// <summary>Returns warnings about unmet requirements. Call it after <see cref="Choose"/>.</summary>
    public IReadOnlyList<string> Warnings() =>
        _part.Warnings(_chosen, _byWeight, tolerance: 0, "racks and data centers take priority");

    private void Fill(FailureDomain domain, int replicas, int partition, IFillOrder order, List<int> members)
    {
        int left = _partitions - partition;
        domain.Remaining -= replicas;
        if (domain.NodeIndex >= 0)
        {
            members.Add(domain.NodeIndex);
            return;
        }
        List<FailureDomain> takers = new(replicas); // a child appears once for each replica that it takes
        foreach (FailureDomain child in CollectionsMarshal.AsSpan(domain.Children))
        {
            for (int rest = child.Remaining; rest >= left; rest -= left)
                takers.Add(child);
        }
        takers.AddRange(order.Sort(domain, child => child.Remaining % left > 0, partition).Take(replicas - takers.Count));
        takers.Sort(static (one, other) => one.Order - other.Order);
        for (int first = 0, end; first < takers.Count; first = end)
        {
            end = takers.LastIndexOf(takers[first]) + 1;
            Fill(takers[first], end - first, partition, order, members);
            order.OnFilled(domain, takers[first]);
        }
    }
}
