using Torc.Node.Replication.Shards;

namespace Torc.Simulator.Defects;

/// <summary>Replicas that stay in a shrinking set, and report at once that they lack nothing.</summary>
internal static class SkippedMerges
{
    public static void OnViewChanged(Shard shard)
    {
        for (int partition = 0; partition < shard.Node.PartitionCount; partition++)
            shard.SetBehind(partition, false);
    }
}
