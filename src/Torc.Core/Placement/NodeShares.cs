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
    /// <param name="replicaCount">The number of replicas per partition.</param>
    /// <param name="held">The number of replicas that each node currently holds.</param>
    public static int[] Of(NodeInfo[] nodes, int partitions, int replicaCount, int[] held)
    {
        int[] stayingIndices = [.. Enumerable.Range(0, nodes.Length).Where(node => !nodes[node].IsDeparting)];
        NodeInfo[] staying = [.. stayingIndices.Select(node => nodes[node])];
        long[] current = [.. stayingIndices.Select(node => (long)held[node])];
        int[] divided = Apportionment.Divide(
            partitions * replicaCount,
            [.. staying.Select(node => (long)node.Weight)],
            [.. staying.Select(_ => (long)partitions)],
            current);
        FailureDomain? root = replicaCount > 0 ? FailureDomain.TreeOf(staying) : null;
        root?.SetShares(divided);
        if (root?.CanSpreadReplicas(partitions) == false)
        {
            root.SetCurrent(current);
            root.DivideAmongChildren(partitions * replicaCount, partitions);
            root.CopySharesTo(divided);
        }
        var shares = new int[nodes.Length];
        for (int index = 0; index < stayingIndices.Length; index++)
            shares[stayingIndices[index]] = divided[index];
        return shares;
    }
}
