using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Core.Repair;

/// <summary>
/// Decides which nodes may be left out of the agreement on a GC watermark, the timestamp up to which tombstones may be
/// collected. When a replica that was left out learns of the watermark, it stops counting toward quorums until it has
/// caught up, and drops the data below the watermark that no other replica has.
/// </summary>
public static class LeftOutRule
{
    /// <summary>
    /// The bits of a timestamp's logical counter that mark a watermark as agreed without some nodes. The log stores
    /// only timestamps, so after a restart the mark is the only sign that some node never promised to issue timestamps
    /// above the watermark. The value is persisted.
    /// </summary>
    private const ulong LeftOutMark = 0xFF00;

    /// <summary>Marks a timestamp whose counter is a replica's index.</summary>
    public static ulong Mark(ulong stamp) => stamp | LeftOutMark;

    public static bool IsMarked(ulong stamp) => (stamp & LeftOutMark) == LeftOutMark;

    /// <summary>
    /// Whether a majority of the replicas still takes part, so that the agreement shares a replica with every other
    /// agreement and with every quorum.
    /// </summary>
    public static bool LeavesMajority(ClusterMap map, int partition, ReadOnlySpan<ushort> leftOut) =>
        map.Level >= ClusterLevel.MajorityWatermarks
        && ReplicasAmong(map, partition, leftOut).Count <= Levels.LeftOutByQuorum(map.ReplicasOf(partition).Length);

    /// <summary>Whether leaving out these nodes weakens no guarantee.</summary>
    public static bool IsSafe(ClusterMap map, int partition, ReadOnlySpan<ushort> leftOut) =>
        KeepsPromisedWrites(map, partition, leftOut) && KeepsSitesAvailable(map, partition, leftOut);

    /// <summary>
    /// Whether every write that was acknowledged at its database's consistency level also exists outside the nodes that
    /// are left out, on a replica or in a hint. The agreement waits for those hints.
    /// </summary>
    public static bool KeepsPromisedWrites(ClusterMap map, int partition, ReadOnlySpan<ushort> leftOut) =>
        !WriteCoverage.MayMissWrites(
            map, partition, ReplicasAmong(map, partition, leftOut),
            leftOut.ToArray().Select(node => map.NodeOf(node)!));

    /// <summary>
    /// Whether each data center of an active-active database has a local quorum without these nodes. Otherwise it would
    /// stop when one of them learns of the watermark, and could not resume while it is cut off.
    /// </summary>
    private static bool KeepsSitesAvailable(ClusterMap map, int partition, ReadOnlySpan<ushort> leftOut)
    {
        ushort[] replicas = map.ReplicasOf(partition).ToArray();
        ReplicaSet absent = ReplicasAmong(map, partition, leftOut);
        ReplicaSet remaining = ReplicaSet.FirstN(replicas.Length).Except(absent);
        return !map.HasActiveActive || replicas.Where((_, index) => absent.Contains(index))
            .All(node => LevelRules.Of(map, ConsistencyLevel.LocalQuorum, partition, node).IsMetBy(remaining));
    }

    private static ReplicaSet ReplicasAmong(ClusterMap map, int partition, ReadOnlySpan<ushort> nodes)
    {
        ReplicaSet replicas = ReplicaSet.Empty;
        foreach (ushort node in nodes)
        {
            if (map.ReplicasOf(partition).IndexOf(node) is >= 0 and int index)
                replicas = replicas.With(index);
        }
        return replicas;
    }
}
