using Torc.Core.Maps;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Drops the partitions that have moved to other nodes, a few per tick, once no topology change is in progress. A
/// change ends only after a majority of each partition's replicas use the map that ended its move, so no request still
/// relies on these rows.
/// </summary>
/// <remarks>
/// This is needed for correctness, not only for space: if the partition moved back, leftover rows whose tombstones have
/// been collected would reappear. Hints (writes kept for replicas that are down) are not dropped.
/// <para>
/// A move to a node with a full disk is postponed, and that node also drops the rows that it has received so far. They
/// get no deletes and take no part in tombstone collection, so nothing else would free their space. The partition's
/// current replicas still have every acknowledged write.
/// </para>
/// </remarks>
internal sealed class MovedPartitionCleanup(ShardForRows shard)
{
    /// <summary>
    /// The delay before the rows of a postponed move are dropped. Freeing their space makes the move resume, so the
    /// current replicas first get time to collect tombstones, which leaves less to copy.
    /// </summary>
    private const int DropPostponedAfterMs = 15_000;

    private ClusterMap? _map;
    private long _dropPostponedMicros;
    private ushort _next;

    /// <summary>Called each tick.</summary>
    public void Run()
    {
        ClusterMap map = shard.View.Map!;
        if (map != _map)
        {
            _map = map;
            _next = 0;
            _dropPostponedMicros = shard.Deadline(DropPostponedAfterMs);
        }
        if (map.IsChanging && (shard.Now.MonotonicMicros < _dropPostponedMicros || !shard.HasFullDisk))
            return;
        // Drop one partition per tick, or several if nodes have many partitions.
        for (int left = map.PartitionLimitMultiplier; _next < map.PartitionCount; _next++)
        {
            if (!shard.OwnsPartition(_next) || !IsUnused(map, _next) || !shard.Rows.HasRowsIn(_next))
                continue;
            if (!shard.Rows.TryDrop(_next))
                return;
            shard.Emit(new NodeEvent(NodeEventKind.PartitionDropped, _next));
            if (--left == 0)
                return;
        }
    }

    private bool IsUnused(ClusterMap map, ushort partition) => !map.IsMember(partition, shard.View.Self)
        && (!map.IsChanging || (map.MoveOf(partition) is { } move && move.Replicas.Contains(shard.View.Self)));
}
