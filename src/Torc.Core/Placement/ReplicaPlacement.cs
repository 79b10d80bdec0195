using System.Runtime.InteropServices;
using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Chooses the set of replicas of every partition, in two steps. First each node gets its number of replicas by
/// weight (<see cref="Apportionment"/>). Then the partitions are filled one after another down the tree of data centres, racks and
/// nodes: with L partitions to go, a domain that still has to hold T replicas takes floor(T/L) or ceil(T/L) of this
/// one. That keeps every domain as even as whole numbers allow, and a node at 0 or 1. An <see cref="IFillOrder"/>
/// decides which domains round up.
/// </summary>
/// <remarks>
/// Weights give way to failure domains: when shares by weight would put more replicas of one partition into a rack
/// or data centre than need be, the domains' shares are capped first. Losing a rack must not lose data because its
/// machines are bigger. Consistent hashing with random tokens was not taken: it is uneven, and racks are an
/// afterthought to it.
/// </remarks>
internal sealed class ReplicaPlacement
{
    private readonly PlacementPart _part;
    private readonly int _partitions;
    private readonly int _copies;
    private readonly FailureDomain? _root; // null: nothing is placed
    private readonly int[] _byWeight;
    private int[][] _chosen = [];

    public ReplicaPlacement(PlacementPart part, int partitions)
    {
        _part = part;
        _partitions = partitions;
        _copies = part.Copies;
        _root = part.Copies > 0 ? FailureDomain.TreeOf(part.Nodes) : null;
        long[] caps = [.. part.Nodes.Select(_ => (long)partitions)];
        _byWeight = Apportionment.Divide(partitions * _copies, [.. part.Nodes.Select(node => (long)node.Weight)], caps);
    }

    /// <summary>Per partition the indices of its nodes in the part, each once, in no particular order.</summary>
    public int[][] Choose(byte level)
    {
        if (_root is null)
            return _chosen = [.. Enumerable.Range(0, _partitions).Select(_ => Array.Empty<int>())];
        _root.Assume(_byWeight);
        if (!_root.KeepsApart(_partitions))
            _root.Share(_partitions * _copies, _partitions);
        IFillOrder order =
            level >= ClusterLevel.RingPlacement ? new RingOrder(_root, _copies) : new ScatteredOrder(_partitions);
        _chosen = new int[_partitions][];
        for (int partition = 0; partition < _partitions; partition++)
        {
            var members = new List<int>(_copies);
            Fill(_root, _copies, partition, order, members);
            _chosen[partition] = [.. members];
        }
        return _chosen;
    }

    /// <summary>What the plan could not give, after <see cref="Choose"/>.</summary>
    public IReadOnlyList<string> Warnings() =>
        _part.Warnings(_chosen, _byWeight, tolerance: 0, "racks and data centers take priority");

    private void Fill(FailureDomain domain, int copies, int partition, IFillOrder order, List<int> members)
    {
        int left = _partitions - partition;
        domain.Left -= copies;
        if (domain.NodeIndex >= 0)
        {
            members.Add(domain.NodeIndex);
            return;
        }
        List<FailureDomain> takers = new(copies); // once for each replica
        foreach (FailureDomain child in CollectionsMarshal.AsSpan(domain.Children))
        {
            for (int rest = child.Left; rest >= left; rest -= left)
                takers.Add(child);
        }
        takers.AddRange(order.Sort(domain, child => child.Left % left > 0, partition).Take(copies - takers.Count));
        takers.Sort(static (one, other) => one.Order - other.Order);
        for (int first = 0, end; first < takers.Count; first = end)
        {
            end = takers.LastIndexOf(takers[first]) + 1;
            Fill(takers[first], end - first, partition, order, members);
            order.OnFilled(domain, takers[first]);
        }
    }
}
