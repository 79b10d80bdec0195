using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// An element of the hierarchy cluster, data center, rack and node, with the number of replicas that remain to be
/// placed in it.
/// </summary>
internal sealed class FailureDomain
{
    private FailureDomain(int order, int nodeIndex, long weight, List<FailureDomain> children)
    {
        Order = order;
        NodeIndex = nodeIndex;
        Weight = nodeIndex >= 0 ? weight : children.Sum(child => child.Weight);
        NodeCount = nodeIndex >= 0 ? 1 : children.Sum(child => child.NodeCount);
        Children = children;
    }

    /// <summary>The lowest node index in this domain, which orders siblings deterministically.</summary>
    public int Order { get; }

    /// <summary>The node's index, or -1 if this domain is not a single node.</summary>
    public int NodeIndex { get; }

    public long Weight { get; }

    public int NodeCount { get; }

    public List<FailureDomain> Children { get; }

    public int Remaining { get; set; }

    /// <summary>The number of replicas that the domain currently stores, as set by <see cref="SetCurrent"/>.</summary>
    public long Current { get; private set; }

    public static FailureDomain TreeOf(NodeInfo[] nodes)
    {
        var indices = Enumerable.Range(0, nodes.Length);
        return Of(indices.GroupBy(index => nodes[index].DataCenter)
            .Select(center => Of(center.GroupBy(index => nodes[index].Rack)
                .Select(rack => Of(rack.Select(index => new FailureDomain(index, index, nodes[index].Weight, [])))))));
    }

    /// <summary>Sets the number of replicas to place on each node, and sums them for the enclosing domains.</summary>
    public void SetShares(int[] replicasPerNode)
    {
        foreach (FailureDomain child in Children)
            child.SetShares(replicasPerNode);
        Remaining = NodeIndex >= 0 ? replicasPerNode[NodeIndex] : Children.Sum(child => child.Remaining);
    }

    public void SetCurrent(long[] currentPerNode)
    {
        foreach (FailureDomain child in Children)
            child.SetCurrent(currentPerNode);
        Current = NodeIndex >= 0 ? currentPerNode[NodeIndex] : Children.Sum(child => child.Current);
    }

    /// <summary>Copies each node's remaining share into an array.</summary>
    public void CopySharesTo(int[] replicasPerNode)
    {
        foreach (FailureDomain child in Children)
            child.CopySharesTo(replicasPerNode);
        if (NodeIndex >= 0)
            replicasPerNode[NodeIndex] = Remaining;
    }

    /// <summary>
    /// Whether the shares let each partition's replicas be spread as widely as possible at every level.
    /// </summary>
    public bool CanSpreadReplicas(int partitions)
    {
        if (NodeIndex >= 0)
            return true;
        long[] caps = Caps(Remaining, partitions);
        return Children.Zip(caps).All(pair => pair.First.Remaining <= pair.Second && pair.First.CanSpreadReplicas(partitions));
    }

    /// <summary>
    /// Divides replicas among the children by weight, within the caps that keep a partition's replicas apart.
    /// </summary>
    public void DivideAmongChildren(int replicas, int partitions)
    {
        Remaining = replicas;
        if (NodeIndex >= 0)
            return;
        int[] shares = Apportionment.Divide(replicas, [.. Children.Select(child => child.Weight)], Caps(replicas, partitions),
            [.. Children.Select(child => child.Current)]);
        for (int index = 0; index < shares.Length; index++)
            Children[index].DivideAmongChildren(shares[index], partitions);
    }

    /// <summary>
    /// Returns each child's maximum share. It allows the fewest replicas per partition that still fit the total, and
    /// never more than the child has nodes.
    /// </summary>
    private long[] Caps(int replicas, int partitions)
    {
        for (int perPartition = 1; ; perPartition++)
        {
            long[] caps = [.. Children.Select(child => (long)Math.Min(perPartition, child.NodeCount) * partitions)];
            if (caps.Sum() >= replicas)
                return caps;
            Check.That(perPartition <= NodeCount);
        }
    }

    private static FailureDomain Of(IEnumerable<FailureDomain> children)
    {
        List<FailureDomain> sorted = [.. children.OrderBy(child => child.Order)];
        return new FailureDomain(sorted[0].Order, -1, 0, sorted);
    }
}
