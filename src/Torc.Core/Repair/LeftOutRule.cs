using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Core.Repair;

/// <summary>
/// Which nodes a garbage floor may be agreed without: nodes that the operator has declared gone, and any unavailable
/// node of a cache that would otherwise fill with the tombstones of evicted keys. A replica that was left out stops
/// counting when it meets the floor, and drops what only it has below it.
/// </summary>
public static class LeftOutRule
{
    /// <summary>
    /// Counter bits that mark the stamp of an agreement without gone nodes. The log stores only stamps, so this is
    /// how a replica knows after a restart that some node did not promise to stay above one. The value is persisted.
    /// </summary>
    private const ulong WithoutGoneMark = 0xFF00;

    /// <summary>The highest unmarked stamp of a millisecond.</summary>
    public static ulong LastUnmarked(long wallMs) =>
        ((ulong)wallMs << Clocks.Version.CounterBits) + WithoutGoneMark - 1;

    /// <summary>The marked stamp that follows <see cref="LastUnmarked"/> for the replica at an index.</summary>
    public static ulong MarkedAfter(ulong lastUnmarked, int replica) => lastUnmarked + 1 + (ulong)replica;

    public static bool IsWithoutGone(ulong stamp) => (stamp & WithoutGoneMark) == WithoutGoneMark;

    /// <summary>A majority of the replicas takes part: any two agreements, and each agreement and each quorum, have a replica in common.</summary>
    public static bool LeavesMajority(ClusterMap map, int partition, ReadOnlySpan<ushort> leftOut) =>
        map.Level >= ClusterLevel.FloorsOfMajorities && Count(map, partition, leftOut, dataCentre: null) <= Levels.LeftOutByQuorum(map.ReplicasOf(partition).Length);

    /// <summary>
    /// No write that was acknowledged at the level of its keyspace can be only on those that are left out: what a cache needs that may not lose every key.
    /// Such a write is on two replicas at least, or on its coordinator and in hints, which are waited for. So one node may be left out.
    /// </summary>
    public static bool KeepsAllWrites(ClusterMap map, int partition, ReadOnlySpan<ushort> leftOut)
    {
        if (leftOut.Length != 1 || !map.IsReplica(partition, leftOut[0]))
            return leftOut.Length <= 1;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        int near = Count(map, partition, replicas, map.DataCentreOf(leftOut[0]));
        foreach (KeyspaceSettings keyspace in map.Keyspaces)
        {
            if (Levels.Required(keyspace.Write, Levels.IsLocal(keyspace.Write) ? near : replicas.Length) < 2)
                return false;
        }
        return true;
    }

    private static int Count(ClusterMap map, int partition, ReadOnlySpan<ushort> nodes, int? dataCentre)
    {
        int count = 0;
        foreach (ushort node in nodes)
            count += map.IsReplica(partition, node) && (dataCentre is null || map.DataCentreOf(node) == dataCentre) ? 1 : 0;
        return count;
    }
}
