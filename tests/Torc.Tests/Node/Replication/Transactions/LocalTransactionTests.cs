using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>Tests transactions on a single node whose log is truncated at any point by a crash.</summary>
public sealed class LocalTransactionTests
{
    private static readonly StorageOptions Storage =
        new() { SegmentBytes = 1 << 20, ResidentBytesMax = 16 << 20, Durability = Durability.Always };

    /// <summary>
    /// The keys are in several partitions. However much of the last log write survives a power loss, either all keys
    /// change or none.
    /// </summary>
    [Fact]
    public void A_crash_leaves_all_of_a_transaction_or_nothing()
    {
        var cluster = new LoopCluster(1, shards: 1, storage: Storage);
        cluster[0].Call("MSET", "a", "0", "b", "0", "c", "0").ShouldBe("+OK");
        cluster.Elapse(100);
        cluster[0].CallPipelined("MULTI", "INCR a", "INCR b", "DEL c", "EXEC").ShouldBe("+OK +QUEUED +QUEUED +QUEUED *3 :1 :1 :1");
        List<CrashableDisk> images = ImagesOfNextWrite(cluster);

        var found = new Dictionary<string, int>();
        foreach (CrashableDisk image in images)
        {
            cluster.StartOn(0, image);
            cluster.Elapse(1_000);
            string values = cluster[0].Call("MGET", "a", "b", "c");
            found[values] = found.GetValueOrDefault(values) + 1;
        }

        found.Keys.ShouldBe(["*3 $1 0 $1 0 $1 0", "*3 $1 1 $1 1 $-1"], ignoreOrder: true);
        found.Values.ShouldAllBe(static count => count > 10);
    }

    /// <summary>
    /// Lets the next tick write the log, and returns the disk images that a crash before the sync could leave.
    /// </summary>
    private static List<CrashableDisk> ImagesOfNextWrite(LoopCluster cluster)
    {
        CrashableDisk disk = cluster[0].Disks[0];
        List<CrashableDisk> images = [];
        disk.BeforeMutation = _ =>
        {
            List<CrashableDisk> now = [.. disk.CrashClones(new CrashOptions { Mode = CrashMode.KeepPrefix, TearSectors = true })];
            images = now.Count > images.Count ? now : images;
        };
        cluster.Elapse(100);
        disk.BeforeMutation = null;
        return images;
    }
}
