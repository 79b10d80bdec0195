using Torc.Base;
using Torc.Node;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.TombstoneGc;

/// <summary>Writes keys that come and go, and counts what they leave behind.</summary>
internal static class Churn
{
    public const int KeysPerSecond = 200;

    public static StorageOptions OnDisk { get; } = new() { SegmentBytes = 64 << 10 };

    /// <summary>Writes new keys that live for half a second. Returns the most records that the node had.</summary>
    public static long Run(LoopCluster cluster, int seconds, int node = 0, string prefix = "brief")
    {
        long peak = 0;
        for (int tick = 0; tick < seconds * 10; tick++)
        {
            for (int key = 0; key < KeysPerSecond / 10; key++)
                cluster[node].CallAndWait("SET", $"{prefix}:{cluster.WallMs}:{key}", "v", "PX", "500").ShouldBe("+OK");
            cluster.Elapse(100);
            peak = Math.Max(peak, cluster[node].Records());
        }
        return peak;
    }

    /// <summary>Counts the records of the first database, including tombstones.</summary>
    public static long Records(this LoopNode node) =>
        node.Node.Shards.Sum(static shard => shard.Store.SumCounts(1).Records);

    public static long TombstoneCount(this LoopNode node) => node.Records() - node.LiveRecords();

    public static int CountEvents(this LoopCluster cluster, NodeEventKind kind) =>
        cluster.Events.Count(each => each.Kind == kind);

    /// <summary>Gives the first partition of three nodes a watermark, whose collection they all miss.</summary>
    public static void RaiseWithoutCollecting(this LoopCluster cluster, long watermarkMs)
    {
        ulong stamp = (ulong)watermarkMs << Torc.Core.Clocks.Version.CounterBits;
        for (int node = 0; node < 3; node++)
        {
            cluster[node].ShardTurn(0, shard => shard.GcWatermarks
                .TrySave(shard.For.Core, 0, shard.GcWatermarks.Of(0).Close(stamp).Hold(stamp).Raise(stamp))
                .ShouldBeTrue());
        }
    }

    public static void Restart(this LoopCluster cluster, int node)
    {
        cluster.Kill(node);
        cluster.StartOn(
            node,
            [.. cluster[node].Disks.Select(static disk => disk.CrashClone(new SeededRandom(1), new CrashOptions()))]);
        cluster.RestartLinks(node);
    }
}
