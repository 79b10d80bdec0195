using Torc.Base;
using Torc.Core.Maps;
using Torc.Storage;
using static Torc.Tests.Node.Replication.Eviction.Caches;
using Torc.Tests.Node.Replication.TombstoneGc;

namespace Torc.Tests.Node.Replication.Eviction;

/// <summary>
/// Tests that evicted keys do not come back from other replicas, and that their tombstones do not pile up. Tombstones
/// are collected up to a timestamp, the GC watermark (floor). In a cache, a majority of replicas can raise the
/// watermark.
/// </summary>
public sealed class ReplicatedEvictionTests
{
    private static readonly string[] LongTtl = ["EX", "100000"];

    [Theory]
    [InlineData("allkeys-lru", StorageMode.Memory, 3, false)]
    [InlineData("allkeys-lru", StorageMode.Memory, 3, true)]
    [InlineData("volatile-lfu", StorageMode.Memory, 3, true)]
    [InlineData("allkeys-lfu", StorageMode.Log, 3, true)]
    [InlineData("allkeys-lfu", StorageMode.Memory, 4, true)]
    public void An_endless_stream_of_new_keys_leaves_few_tombstones(string policy, StorageMode mode, int nodes, bool isOneDown)
    {
        LoopCluster cluster = Open(policy, nodes, mode);
        if (isOneDown)
            cluster.Kill(2);
        for (int round = 0; round < 12; round++)
        {
            cluster.Write($"round{round}-", KeyCapacity, LongTtl);
            cluster[0].TombstoneCount().ShouldBeLessThan(KeyCapacity);
        }
        cluster[0].LiveRecords().ShouldBeGreaterThan(KeyCapacity / 2);
        if (isOneDown)
            cluster.RestartLinks(2);
        cluster.Elapse(10_000);
        if (nodes == 3)
            ShouldAgree(cluster);
    }

    /// <summary>
    /// Removing a tombstone logs its key, and these long keys need more log space than is preallocated. The collection
    /// must resume by itself, because no later write triggers it.
    /// </summary>
    [Fact]
    public void Tombstone_collection_is_retried_after_it_ran_out_of_log_space()
    {
        LoopCluster cluster = Open("allkeys-lru", nodes: 3, StorageMode.Log);
        for (int node = 0; node < 3; node++)
            cluster[node].SetMemoryLimit(8 << 20);
        cluster.Elapse(20);
        for (int number = 0; number < 100; number++)
        {
            string key = "{one}" + number + new string('k', 2_000);
            Ask(cluster, 0, "SET", key, "v").ShouldBe("+OK");
            Ask(cluster, 0, "DEL", key).ShouldBe(":1");
        }
        cluster.Elapse(15_000);
        for (int node = 0; node < 3; node++)
            cluster[node].TombstoneCount().ShouldBe(0);
    }

    /// <summary>
    /// Node 2 still has the original values, which were overwritten, evicted and collected while it was down. The
    /// commands run before repair has reached it.
    /// </summary>
    [Theory]
    [InlineData("allkeys-lru", 2, "GET", "$-1")]
    [InlineData("allkeys-lru", 0, "GET", "$-1")]
    [InlineData("volatile-lru", 2, "GET", "$-1")]
    [InlineData("allkeys-lru", 2, "INCR", ":1")]
    [InlineData("allkeys-lru", 0, "INCR", ":1")]
    public void A_replica_that_missed_a_collection_does_not_resurrect_keys(string policy, int clientNode, string command, string answer)
    {
        const int keys = 12;
        LoopCluster cluster = Open(policy, nodes: 3);
        for (int number = 0; number < keys; number++)
            cluster[2].CallAndWait("INCRBY", $"key{number}", "5").ShouldBe(":5");
        cluster.Kill(2);
        cluster.Elapse(100);
        cluster.Write("key", keys, LongTtl);
        cluster[0].CallAndWait("SET", "plain", "stays").ShouldBe("+OK");
        cluster.Write("more", 8 * KeyCapacity, LongTtl);
        cluster[0].Count("key", keys).ShouldBe(0);
        cluster[0].FirstShard().Tombstones.Collected.ShouldBeGreaterThan(4 * KeyCapacity);

        cluster.Kill(1);
        cluster.Link(0, 2);
        cluster.Link(2, 0);
        cluster.Run();
        var written = new HashSet<int>();
        for (int attempt = 0; attempt < 3 * keys; attempt++)
        {
            string reply = Ask(cluster, clientNode, command, $"key{attempt % keys}");
            if (reply[0] != '-' && (command == "GET" || written.Add(attempt % keys)))
                reply.ShouldBe(answer);
        }
        cluster.RestartLinks(1);
        cluster.Elapse(10_000);
        ShouldAgree(cluster);
        if (command == "GET")
            cluster[2].Count("key", keys).ShouldBe(0);
        if (Policy(policy).OnlyKeysWithTtl)
            cluster[2].CallAndWait("GET", "plain").ShouldBe("$5 stays");
    }

    [Fact]
    public void At_an_older_cluster_level_collection_waits_for_all_replicas()
    {
        LoopCluster cluster = Open("allkeys-lru", nodes: 3, levelMax: ClusterLevel.MajorityWatermarks - 1);
        cluster.Write("before", 3 * KeyCapacity);
        cluster.Kill(2);
        cluster.Elapse(1_000);
        long collected = cluster[0].FirstShard().Tombstones.Collected;
        collected.ShouldBeGreaterThan(KeyCapacity);
        cluster.Write("after", 2 * KeyCapacity);
        cluster[0].FirstShard().Tombstones.Collected.ShouldBe(collected);
    }

    /// <summary>
    /// An isolated replica evicts keys whose TTL has been removed on the other replicas. The newer writes must survive.
    /// </summary>
    [Fact]
    public void A_stale_replica_evicts_only_the_versions_that_it_has_seen()
    {
        LoopCluster cluster = Open("volatile-random", nodes: 3);
        cluster[2].SetMemoryLimit(2 * MemoryBytes);
        cluster.Write("key", KeyCapacity * 3 / 4, LongTtl);
        cluster.Kill(2);
        cluster.Elapse(100);
        cluster[0].CallAndWait("PERSIST", "key0").ShouldBe(":1");
        cluster[0].CallAndWait("SET", "key1", "newer").ShouldBe("+OK");
        cluster[2].CallAndWait("TORC.CONSISTENCY", "READ", "ONE", "WRITE", "ONE").ShouldBe("+OK");
        cluster[2].SetMemoryLimit(MemoryBytes);
        for (int number = 0; number < KeyCapacity / 2; number++)
        {
            cluster[2].CallAndWait(["SET", $"alone{number}", Value, .. LongTtl]).ShouldBe("+OK");
            cluster.Elapse(20);
        }
        cluster[2].Count("key", 3).ShouldBe(0);

        cluster[0].SetMemoryLimit(2 * MemoryBytes);
        cluster[1].SetMemoryLimit(2 * MemoryBytes);
        cluster.RestartLinks(2);
        cluster.Elapse(10_000);
        cluster[0].CallAndWait("MGET", "key0", "key1", "key2").ShouldBe($"*3 $400 {Value} $5 newer $-1");
        ShouldAgree(cluster);
    }

    /// <summary>
    /// With a single client, every reply is predictable except for evictions. A counter either continues or restarts
    /// from zero, and an evicted value must never come back.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Counters_and_transactions_stay_correct_while_nodes_fail_and_return(ulong seed)
    {
        var random = new SeededRandom(seed);
        LoopCluster cluster = Open("allkeys-random", nodes: 3);
        var counters = new long?[150];
        int downNode = -1, resets = 0;
        for (int step = 0; step < 12 * KeyCapacity; step++)
        {
            if (step % 1_000 == 500)
                downNode = ToggleOutage(cluster, downNode, random);
            int node = (downNode + 1 + random.Below(downNode < 0 ? 3 : 2)) % 3, counter = random.Below(counters.Length);
            Ask(cluster, node, "SET", $"filler{step}", Value).ShouldNotBe(OutOfMemory);
            cluster.Elapse(step % WritesPerTick == 0 ? 20 : 0);
            int increments = random.Below(3);
            string reply = increments == 2 ? Ask(cluster, node, "EVAL", "redis.call('incr',KEYS[1]) return redis.call('incr',KEYS[1])", "1", $"counter{counter}")
                : Ask(cluster, node, increments == 1 ? "INCR" : "GET", $"counter{counter}");
            long? found = reply[0] == '-' ? null
                : reply == "$-1" ? 0
                : long.Parse(reply.Split(' ', ':')[^1], System.Globalization.CultureInfo.InvariantCulture);
            if (found is not null && counters[counter] is { } before && found != before + increments)
            {
                found.ShouldBe(increments, $"step {step}: counter{counter} was {before}");
                resets++;
            }
            counters[counter] = found;
        }
        resets.ShouldBeGreaterThan(20);
        if (downNode >= 0)
            cluster.RestartLinks(downNode);
        cluster.Elapse(10_000);
        ShouldAgree(cluster);
    }

    private static int ToggleOutage(LoopCluster cluster, int downNode, SeededRandom random)
    {
        if (downNode >= 0)
        {
            cluster.RestartLinks(downNode);
            return -1;
        }
        downNode = random.Below(3);
        cluster.Kill(downNode);
        return downNode;
    }

    private static void ShouldAgree(LoopCluster cluster)
    {
        Values[] replicas = [new(), new(), new()];
        for (ushort partition = 0; partition < cluster.Partitions; partition++)
        {
            for (int node = 0; node < replicas.Length; node++)
            {
                cluster[node].Node.IsInSyncHere(partition).ShouldBeTrue();
                replicas[node].Read(cluster[node], partition);
            }
        }
        replicas[1].Versions.ShouldBe(replicas[0].Versions);
        replicas[2].Versions.ShouldBe(replicas[0].Versions);
    }

    /// <summary>
    /// Collects the versions of a node's live keys. Tombstones are skipped because they may differ: each replica
    /// collects only those that it had when it agreed to the watermark.
    /// </summary>
    private sealed class Values : IScanVisitor
    {
        public List<(ulong Hash, UInt128 Version)> Versions { get; } = [];

        public void Read(LoopNode node, ushort partition)
        {
            ulong from = 0;
            ColdRead? finished = null;
            do
            {
                node.FirstShard().Store.Scan(0, partition, from, 64, finished, this, out ulong end, out finished);
                finished?.Run(node.Disks[0]);
                from = finished is null ? end : from;
            } while (from != 0 || finished is not null);
        }

        public void Visit(in RecordView record)
        {
            if ((record.Flags & RecordFlags.Tombstone) == 0)
                Versions.Add((record.Hash, (UInt128)record.Version));
        }
    }
}
