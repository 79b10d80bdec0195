using Torc.Core.Changes;
using Torc.Core.Maps;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Applies a new cluster map to a shard. It marks the replicas that are no longer in sync, and restarts the operations
/// whose partition has changed. They must restart because an operation has to count its quorum by the same map whose
/// epoch its messages carry (<see cref="Rows.PlacementGate"/> checks that epoch on the other side).
/// </summary>
internal sealed class MapChange(Shard shard)
{
    /// <summary>Until then the nodes of blocked clients have the map, too.</summary>
    private const int MapPropagationMs = 100;

    private ulong _epoch;
    private long[] _settledMicros = []; // by partition; see HasJustMoved

    /// <summary>
    /// The epoch of the map that the shard acts by; its copies are judged by it. Read by other threads.
    /// </summary>
    public ulong Epoch => Volatile.Read(ref _epoch);

    /// <summary>
    /// Whether the partition's replicas have changed so recently that other nodes may lack the map, or a link to a node
    /// that has just joined. A request that finds too few replicas then waits instead of failing.
    /// </summary>
    public bool HasJustMoved(int partition) =>
        partition < _settledMicros.Length && shard.Now.MonotonicMicros < _settledMicros[partition];

    /// <summary>
    /// The view has the new map already. <paramref name="previous"/>: the one before in this run, null at first.
    /// </summary>
    public void Apply(ClusterMap? previous, ClusterMap map)
    {
        for (ushort partition = 0; partition < map.PartitionCount; partition++)
        {
            if (shard.IsHere(partition))
                UpdateSyncState(previous, map, partition);
        }
        Volatile.Write(ref _epoch, map.Epoch);
        NoteMoves(previous, map);
        if (previous is null)
            return;
        shard.ReadsThisTurn.Clear();
        shard.RemoteWrites.OnMapChanged(previous, map);
        shard.Relays.OnMapChanged(previous, map);
        shard.Operations.MapChanged(previous, map, shard.Pool);
        if (!previous.Places.AreSame(map.Places))
            OnSwapped();
    }

    /// <summary>To a node that is joining, all replicas are new.</summary>
    private void NoteMoves(ClusterMap? previous, ClusterMap map)
    {
        ushort self = shard.View.Self;
        bool hasJoined = previous?.NodeOf(self) is null && map.NodeOf(self)?.State == NodeState.Joining;
        Array.Resize(ref _settledMicros, map.PartitionCount);
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (hasJoined || (previous is not null && previous.EpochOf(partition) != map.EpochOf(partition)))
                _settledMicros[partition] = shard.Deadline(shard.Options.MoveSettlingMs);
        }
    }

    /// <summary>
    /// Names mean other keys now: for clients that wait for some, and for those that cache what they read.
    /// </summary>
    private void OnSwapped()
    {
        shard.BlockedClients.EndSoon(shard.Deadline(shard.View.WithRoundTrips(MapPropagationMs, 1)));
        shard.Rows.Listener?.OnFlushed(shard.Outbox);
    }

    /// <summary>
    /// A node that is no member of a partition misses its writes. So a newcomer's copy is incomplete each time that the
    /// partition's sets change, and when the node starts. What it holds already need not be copied again.
    /// </summary>
    private void UpdateSyncState(ClusterMap? previous, ClusterMap map, ushort partition)
    {
        ushort self = shard.View.Self;
        bool changed = previous is null || previous.EpochOf(partition) != map.EpochOf(partition);
        if (!map.IsMember(partition, self) || (changed && map.IsNewcomer(partition, self)))
        {
            shard.SetInSync(partition, false);
            shard.GcWatermarks.OnUnknown(partition);
        }
        if (changed)
        {
            shard.SetLocallyInSync(partition, false);
            shard.Tombstones.Abandon(partition);
            shard.SetBehind(partition, StayerRule.MustCatchUp(map, partition, self));
        }
    }
}
