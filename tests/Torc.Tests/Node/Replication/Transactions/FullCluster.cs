using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>Small clusters whose memory or disk fills up after a few hundred writes.</summary>
internal static class FullCluster
{
    public const int SegmentBytes = 32 << 10;

    private const int WritesMax = 5_000;
    private const int WaitMsMax = 60_000;

    /// <summary>Hash tags of two partitions, which are in different shards when a node has two.</summary>
    public static readonly string[] Tags = ["{a}", "{dst}"];

    public static LoopCluster Open(int nodes, StorageMode mode, int shards = 2, NodeOptions? options = null)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = SegmentBytes,
            Mode = mode,
            ResidentBytesMax = mode == StorageMode.Memory ? 8 * SegmentBytes : 1 << 24,
            MaintenanceStepBytes = 1 << 14,
            LargeRows = new LargeCollections(rowBytesMin: 2_000),
        };
        var cluster = new LoopCluster(nodes, shards: shards, options: options, storage: storage);
        (cluster[0].PartitionOf(Tags[0]) % 2).ShouldNotBe(cluster[0].PartitionOf(Tags[1]) % 2);
        return cluster;
    }

    public static string RefusalOf(StorageMode mode) => mode == StorageMode.Memory ? "-OOM " : "-DISKFULL ";

    /// <summary>Limits the node's disks to the space that is already in use.</summary>
    public static void StopDiskGrowth(this LoopNode node)
    {
        foreach (CrashableDisk disk in node.Disks)
            disk.CapacityBytes -= disk.FreeBytes;
    }

    /// <summary>Writes ever smaller values under both tags until each size is refused.</summary>
    public static void Fill(this LoopCluster cluster)
    {
        for (int node = 0; node < cluster.Settings.FirstNodes.Count; node++)
            cluster[node].StopDiskGrowth();
        int written = 0;
        foreach (int bytes in (int[])[4_000, 200])
        {
            foreach (string tag in Tags)
            {
                while (cluster.Ask(0, "SET", $"{tag}filler{written++}", new string('f', bytes)) == "+OK")
                    written.ShouldBeLessThan(WritesMax);
            }
        }
        cluster.Elapse(1_000);
    }

    /// <summary>Sends commands that are separated by '|', and advances the clock until all are answered.</summary>
    public static string Pipeline(this LoopCluster cluster, int node, string commands)
    {
        cluster[node].SendAll(commands.Split('|'));
        cluster.Run();
        for (int waited = 0; !cluster[node].IsIdle; waited += 20)
        {
            waited.ShouldBeLessThan(WaitMsMax);
            cluster.Elapse(20);
        }
        return cluster[node].TakeOutput();
    }
}
