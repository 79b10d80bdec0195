using Torc.Core.Maps;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Drops the partitions that have moved to other nodes, a few per tick, once no topology change is in progress. A
/// change ends only after a majority of each partition's replicas use the map that ended its move, so no request still
/// relies on these rows.
/// </summary>
/// <remarks>
/// This is needed for correctness, not only for space: if the partition moved back, leftover rows whose tombstones have
/// been collected would reappear. Hints stay, because they belong to other nodes.
/// <para>
/// A node with a full disk also drops its partial replica of a postponed move. That replica receives no deletes and
/// takes no part in tombstone collection, so nothing else would free its space. The current replicas have all of its
/// acknowledged writes.
/// </para>
/// </remarks>
internal sealed class MovedPartitionCleanup(ShardForRows shard)
{
    /// <summary>
    /// The delay before the partial replica of a postponed move is dropped. The move resumes after the drop, so the
    /// current replicas first get time to collect their tombstones.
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
        // The multiplier is 1, or more if nodes have many partitions.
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
