using Torc.Node;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>Tests in-memory nodes that have run out of memory.</summary>
public sealed class FullMemoryTests
{
    private const int WritesMax = 20_000;
    private const string OutOfMemory = "-OOM command not allowed when used memory > 'maxmemory'.";
    private static readonly string Value = new('v', 400);
    private readonly HashSet<string> _accepted = [];

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Writes_that_do_not_fit_are_refused_and_accepted_writes_remain(int nodes)
    {
        LoopCluster cluster = Open(nodes);
        int first = Fill(cluster, "first");
        cluster.Elapse(1_000);
        cluster[0].CallAndWait("SET", "another", Value).ShouldBe(OutOfMemory);
        cluster[0].Node.HasFullDisk.ShouldBeTrue();
        ExpectAll(cluster);

        // Commands that need no additional memory still succeed.
        string[] keys = [.. _accepted.Order(StringComparer.Ordinal)];
        cluster[0].CallAndWait("SET", keys[1], new string('w', Value.Length)).ShouldBe("+OK");
        cluster[0].CallAndWait("SET", keys[1], Value).ShouldBe("+OK");
        cluster[0].CallAndWait("EXPIRE", keys[1], "1000").ShouldBe(":1");

        for (int index = 0; index < keys.Length; index += 2)
        {
            cluster[index % nodes].CallAndWait("DEL", keys[index]).ShouldBe(":1");
            _accepted.Remove(keys[index]);
        }
        cluster.Elapse(1_000);
        Fill(cluster, "second").ShouldBeGreaterThan(first / 4);
        ExpectAll(cluster);

        cluster[0].CallAndWait("FLUSHDB").ShouldBe("+OK");
        _accepted.Clear();
        cluster.Elapse(1_000);
        Fill(cluster, "third").ShouldBeGreaterThan(first * 3 / 4);
        ExpectAll(cluster);
    }

    /// <summary>A delete leaves a tombstone until all replicas have it. A single node keeps no tombstones.</summary>
    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 100)]
    public void Tombstones_do_not_fill_the_memory(int nodes, int pauseEvery)
    {
        const int keys = 6_000;
        LoopCluster cluster = Open(nodes, new NodeOptions { TombstoneAgeMs = 1_000 });
        for (int key = 0; key < keys; key++)
        {
            cluster[0].CallAndWait("SET", $"key{key}", "value").ShouldBe("+OK", $"key{key}");
            cluster[0].CallAndWait("DEL", $"key{key}").ShouldBe(":1");
            if (pauseEvery > 0 && key % pauseEvery == 0)
                cluster.Elapse(100);
        }
        cluster[0].Node.HasFullDisk.ShouldBeFalse();
    }

    [Fact]
    public void A_full_node_keeps_a_tombstone_for_as_long_as_its_client_may_repeat_the_request()
    {
        LoopCluster cluster = Open(3);
        cluster[0].CallAndWait("RPUSH", "{list}1", "only");
        cluster[0].CallAndWait("RPUSH", "{list}2", "only");
        cluster[0].CallAndWait("LPOP", "{list}1").ShouldBe("$4 only");
        cluster[0].CallAndWait("TORC.REQUEST", "id", "LPOP", "{list}2").ShouldBe("$4 only");
        Fill(cluster, "key");

        cluster.Elapse(40_000);
        cluster[0].Node.Shards[0].Tombstones.Collected.ShouldBe(1);

        cluster.Elapse(40_000);
        cluster[0].Node.Shards[0].Tombstones.Collected.ShouldBe(2);
    }

    private static LoopCluster Open(int nodes, NodeOptions? options = null) => new(
        nodes, partitions: 4, shards: 1, options: options,
        storage: new StorageOptions { SegmentBytes = 1 << 14, Mode = StorageMode.Memory, ResidentBytesMax = 1 << 18, MaintenanceStepBytes = 1 << 12 });

    /// <summary>Writes new keys until one is refused, and returns how many were accepted.</summary>
    private int Fill(LoopCluster cluster, string prefix)
    {
        for (int key = 0; key < WritesMax; key++)
        {
            string reply = cluster[0].CallAndWait("SET", $"{prefix}{key}", Value);
            if (reply == "+OK")
            {
                _accepted.Add($"{prefix}{key}");
                continue;
            }
            // The coordinator may store a write before it learns that the other replicas are full. Their refusals then
            // leave the outcome unknown, which gives TIMEOUT instead of OOM.
            (reply == OutOfMemory || reply.StartsWith("-TIMEOUT", StringComparison.Ordinal)).ShouldBeTrue(reply);
            return key;
        }
        throw new InvalidOperationException("The memory never filled up.");
    }

    private void ExpectAll(LoopCluster cluster)
    {
        int node = 0;
        foreach (string key in _accepted)
            cluster[node++ % cluster.Settings.FirstNodes.Count].CallAndWait("GET", key).ShouldBe($"${Value.Length} {Value}", key);
    }
}
