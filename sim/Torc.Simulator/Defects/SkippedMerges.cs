using Torc.Node.Replication.Shards;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: when a replica set shrinks, as in a failover, the remaining replicas report that they are up to
/// date without merging each other's rows.
/// </summary>
internal static class SkippedMerges
{
    public static void OnViewChanged(Shard shard)
    {
        for (int partition = 0; partition < shard.Node.PartitionCount; partition++)
            shard.SetBehind(partition, false);
    }
}
