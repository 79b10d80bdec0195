namespace Torc.Core.Placement;

/// <summary>The number of peers that an average node sends its messages to, before and after a rebalance.</summary>
public sealed record PeerCounts(double Before, double After)
{
    /// <summary>
    /// Counts peers by their traffic when first replicas coordinate: two peers with half of the messages each count
    /// as 2, and a peer with few messages adds little (the inverse Simpson index).
    /// </summary>
    /// <param name="sets">The replicas of each partition, in order of preference.</param>
    internal static double Of(int[][] sets) => sets
        .SelectMany(set => set.Skip(1).SelectMany(other => new[] { (set[0], other), (other, set[0]) }))
        .CountBy(link => link)
        .GroupBy(link => link.Key.Item1, link => (double)link.Value)
        .Select(traffic => traffic.Sum() * traffic.Sum() / traffic.Sum(messages => messages * messages))
        .DefaultIfEmpty()
        .Average();
}
