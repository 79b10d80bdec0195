using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Eviction;

/// <summary>Helpers that create and fill small clusters with an eviction policy.</summary>
internal static class Caches
{
    public const int MemoryBytes = 256 << 10;

    /// <summary>The approximate number of keys with <see cref="Value"/> that fit in memory.</summary>
    public const int KeyCapacity = MemoryBytes / 460;

    public const int WritesPerTick = 4;
    public const string OutOfMemory = "-OOM command not allowed when used memory > 'maxmemory'.";
    public static readonly string Value = new('v', 400);

    public static EvictionPolicy Policy(string name) => EvictionPolicy.All.Single(policy => policy.Name == name);

    public static LoopCluster Open(
        string policy, int nodes = 1, StorageMode mode = StorageMode.Memory, NodeOptions? options = null,
        byte levelMax = ClusterLevel.Newest)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 64 << 10,
            Mode = mode,
            Durability = Durability.OperatingSystem,
            LargeRows = new LargeCollections(2_000)
        };
        var cluster = new LoopCluster(
            nodes, partitions: 4, shards: 1,
            options: (options ?? new NodeOptions()) with { Eviction = Policy(policy) },
            storage: storage, levelMax: levelMax, replicas: Math.Min(nodes, 3));
        for (int node = 0; node < nodes; node++)
            cluster[node].SetMemoryLimit(MemoryBytes);
        cluster.Elapse(20);
        return cluster;
    }

    public static void SetMemoryLimit(this LoopNode node, long bytes) => node.FirstShard().Eviction.BytesMax = bytes;

    public static void SetPolicy(this LoopNode node, string policy) =>
        node.Node.Configure(node.Node.Options with { Eviction = Policy(policy) }, RespLimits.Default);

    public static Shard FirstShard(this LoopNode node) => node.Node.Shards[0];

    /// <summary>
    /// Writes numbered keys while time passes. Asserts that no write is refused, and that node 0 stays within 5% of its
    /// memory limit.
    /// </summary>
    public static void Write(this LoopCluster cluster, string prefix, int count, params string[] options)
    {
        for (int number = 0; number < count; number++)
        {
            cluster[0].CallAndWait(["SET", prefix + number, Value, .. options]).ShouldBe("+OK", prefix + number);
            if (number % WritesPerTick == 0)
                cluster.Elapse(20);
        }
        cluster[0].FirstShard().Eviction.UsedBytes.ShouldBeLessThan(cluster[0].FirstShard().Eviction.BytesMax * 21 / 20);
    }

    /// <summary>Sends a command, and lets time pass until it is answered.</summary>
    public static string Ask(LoopCluster cluster, int node, params string[] command)
    {
        string reply = cluster[node].Call(command);
        for (int waited = 0; reply.Length == 0; waited += 20)
        {
            waited.ShouldBeLessThan(10_000);
            cluster.Elapse(20);
            reply = cluster[node].TakeOutput();
        }
        return reply;
    }

    /// <summary>
    /// Returns how many of the numbered keys exist. With a single replica, the check does not count as an access for
    /// eviction.
    /// </summary>
    public static int Count(this LoopNode node, string prefix, int count) =>
        Enumerable.Range(0, count).Count(number => node.CallAndWait("EXISTS", prefix + number) == ":1");
}
