namespace Torc.Node.Cluster.Control;

/// <summary>How far another data center lags behind the writes that this node has coordinated.</summary>
/// <param name="DataCenter">The name of the data center.</param>
/// <param name="BehindMicros">
/// The age of the oldest write that a replica in the data center has not acknowledged, or 0 if there is none.
/// </param>
/// <param name="HintBytes">
/// The size of the hints (writes kept for later delivery) that this node stores for replicas in the data center.
/// </param>
public sealed record DataCenterLag(string DataCenter, long BehindMicros, long HintBytes)
{
    /// <summary>Returns the lag of every data center except this node's own, sorted by name.</summary>
    /// <param name="view">This node's view of the cluster.</param>
    /// <param name="behindMicros">The replication lag by node ID, from <c>Shard.CollectRemoteLags</c>.</param>
    /// <param name="hintBytes">The size of the stored hints by target node ID.</param>
    public static IReadOnlyList<DataCenterLag> Of(
        ClusterView view, IReadOnlyDictionary<ushort, long> behindMicros,
        IReadOnlyDictionary<ushort, long> hintBytes)
    {
        if (view.Map is not { } map || map.NodeOf(view.Self) is not { } self)
            return [];
        return [.. map.Nodes.Where(node => node.DataCenter != self.DataCenter)
            .GroupBy(node => node.DataCenter)
            .OrderBy(center => center.Key, StringComparer.Ordinal)
            .Select(center => new DataCenterLag(
                center.Key, center.Max(node => behindMicros.GetValueOrDefault(node.Id)),
                    center.Sum(node => hintBytes.GetValueOrDefault(node.Id))))];
    }
}
