using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Computes how many replicas each node should hold. Shares follow the weights, unless that would put more replicas of
/// a partition in one data center or rack than necessary. Rounding ties favor the nodes that currently hold the most,
/// to avoid needless moves.
/// </summary>
internal static class NodeShares
{
    /// <param name="nodes">All members. Departing nodes get a share of 0.</param>
    /// <param name="partitions">Number of partitions.</param>
    /// <param name="copies">The number of replicas per partition.</param>
    /// <param name="held">The number of replicas that each node currently holds.</param>
    public static int[] Of(NodeInfo[] nodes, int partitions, int copies, int[] held)
    {
        int[] open = [.. Enumerable.Range(0, nodes.Length).Where(node => !nodes[node].IsGoing)];
        NodeInfo[] staying = [.. open.Select(node => nodes[node])];
        long[] present = [.. open.Select(node => (long)held[node])];
        int[] divided = Apportionment.Divide(
            partitions * copies,
            [.. staying.Select(node => (long)node.Weight)],
            [.. staying.Select(_ => (long)partitions)],
            present);
        FailureDomain? root = copies > 0 ? FailureDomain.TreeOf(staying) : null;
        root?.Assume(divided);
        if (root?.KeepsApart(partitions) == false)
        {
            root.Remember(present);
            root.Share(partitions * copies, partitions);
            root.Collect(divided);
        }
        var shares = new int[nodes.Length];
        for (int index = 0; index < open.Length; index++)
            shares[open[index]] = divided[index];
        return shares;
    }
}
