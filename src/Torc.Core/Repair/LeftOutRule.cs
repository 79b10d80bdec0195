using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Core.Repair;

/// <summary>
/// Decides which nodes may be left out of the agreement on a GC watermark, the timestamp up to which tombstones may be
/// collected. These are nodes that the operator has declared gone (permanently lost), and any unavailable node of a
/// cache that would otherwise fill up with the tombstones of evicted keys.
/// When a replica that was left out learns of the watermark, it stops counting toward quorums until it has caught up,
/// and drops the data below the watermark that no other replica has.
/// </summary>
public static class LeftOutRule
{
    /// <summary>
    /// The bits of a timestamp's logical counter that mark a watermark as agreed without the gone nodes. The log stores
    /// only timestamps, so after a restart the mark is the only sign that some node never promised to issue timestamps
    /// above the watermark. The value is persisted.
    /// </summary>
    private const ulong WithoutGoneMark = 0xFF00;

    /// <summary>Returns the highest unmarked timestamp within a millisecond.</summary>
    public static ulong LastUnmarked(long wallMs) =>
        ((ulong)wallMs << Clocks.Version.CounterBits) + WithoutGoneMark - 1;

    /// <summary>
    /// Returns a marked timestamp after <see cref="LastUnmarked"/> that is unique to the replica with the given index.
    /// </summary>
    public static ulong MarkedAfter(ulong lastUnmarked, int replica) => lastUnmarked + 1 + (ulong)replica;

    public static bool WasAgreedWithoutGoneNodes(ulong stamp) => (stamp & WithoutGoneMark) == WithoutGoneMark;

    /// <summary>
    /// Whether a majority of the replicas still takes part, so that the agreement shares a replica with every other
    /// agreement and with every quorum.
    /// </summary>
    public static bool LeavesMajority(ClusterMap map, int partition, ReadOnlySpan<ushort> leftOut) =>
        map.Level >= ClusterLevel.MajorityWatermarks
            && Count(map, partition, leftOut, dataCenter: null)
            <= Levels.LeftOutByQuorum(map.ReplicasOf(partition).Length);

    /// <summary>
    /// Whether every write that was acknowledged at its database's consistency level also exists outside the nodes that
    /// are left out. A cache needs this if some of its keys must not be lost. If all levels require two
    /// acknowledgments, a write is either on two replicas, or on its coordinator and in a hint (a copy kept for a
    /// replica that is down). The agreement waits for hints, so in both cases one node may be left out.
    /// </summary>
    public static bool KeepsAllWrites(ClusterMap map, int partition, ReadOnlySpan<ushort> leftOut)
    {
        if (leftOut.Length != 1 || !map.IsReplica(partition, leftOut[0]))
            return leftOut.Length <= 1;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        int localReplicas = Count(map, partition, replicas, map.DataCenterOf(leftOut[0]));
        foreach (KeyspaceSettings keyspace in map.Keyspaces)
        {
            if (Levels.Required(keyspace.Write, Levels.IsLocal(keyspace.Write) ? localReplicas : replicas.Length) < 2)
                return false;
        }
        return true;
    }

    private static int Count(ClusterMap map, int partition, ReadOnlySpan<ushort> nodes, int? dataCenter)
    {
        int count = 0;
        foreach (ushort node in nodes)
            count += map.IsReplica(partition, node) && (dataCenter is null || map.DataCenterOf(node) == dataCenter) ? 1 : 0;
        return count;
    }
}
