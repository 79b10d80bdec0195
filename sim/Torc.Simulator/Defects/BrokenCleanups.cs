using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Runs;
using Torc.Storage.Deadlines;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects in which a shard loses track of records that it should remove, or of the reason why a replica is
/// catching up.
/// </summary>
internal static class BrokenCleanups
{
    public static void OnTick(Defect defect, Shard shard)
    {
        switch (defect)
        {
            case Defect.DeadlinesForgotten:
                while (shard.Store.Deadlines.TryPeek(DeadlineLane.Scheduled, out QueuedDeadline entry))
                    shard.Store.Deadlines.Remove(entry);
                break;
            case Defect.ChunksForgotten:
                foreach (ChunkOwner owner in shard.Chunks.Owners)
                    owner.NextSweepMicros = long.MaxValue;
                break;
            case Defect.TombstonesForgotten:
                ForEachPartition(shard, shard.Tombstones.Lists.Clear);
                break;
            case Defect.LeftOutReplicaNeedsAllPeers:
                ForEachPartition(shard, shard.Tombstones.Rejoins.Forget);
                break;
            case Defect.WipedReplicaRejoins:
                ForEachPartition(shard, partition =>
                {
                    if (!shard.IsInSync(partition))
                        shard.Tombstones.Rejoins.OnLeftOut(partition, watermark: 1);
                });
                break;
        }
    }

    private static void ForEachPartition(Shard shard, Action<ushort> action)
    {
        for (int partition = shard.Index; partition < shard.ClusterPartitionCount; partition += shard.ShardCount)
            action((ushort)partition);
    }
}
