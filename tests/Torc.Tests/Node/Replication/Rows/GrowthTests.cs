using Torc.Base;
using Torc.Commands.Scripts;
using Torc.Core.Feeds;
using Torc.Node.Replication.Shards;
using Torc.Scripts;
using Torc.Storage;
using Torc.Tests.Node.Feeds;

namespace Torc.Tests.Node.Replication.Rows;

/// <summary>Tests that rows and caches follow the live data, and not the history of the cluster.</summary>
public sealed class GrowthTests
{
    /// <summary>Long enough for request IDs to expire, and for every partition to collect its tombstones.</summary>
    private const int CollectionMs = 40_000;

    [Theory]
    [InlineData("RPUSH k a b", "LPOP k 2")]
    [InlineData("RPUSH k a b", "LTRIM k 1 0")]
    [InlineData("HSET k a 1", "HDEL k a")]
    [InlineData("HSET k a 1", "HPEXPIRE k 10 FIELDS 1 a")]
    [InlineData("SADD k a", "SPOP k")]
    [InlineData("ZADD k 1 a", "ZREMRANGEBYSCORE k 0 2")]
    [InlineData("RPUSH k a", "BLPOP k 1")]
    public void An_emptied_collection_leaves_no_record(string fill, string empty)
    {
        LoopCluster cluster = Create();
        cluster.Await(fill).ShouldStartWith(":");
        Records(cluster[1], keyspace: 0).ShouldBe(1);

        cluster.Await(empty).ShouldNotStartWith("-");
        cluster.Elapse(CollectionMs);

        Enumerable.Range(0, 3).ShouldAllBe(node => Records(cluster[node], 0) == 0);
    }

    [Theory]
    [InlineData("HSET k {0} 1", "HDEL k {0}")]
    [InlineData("SADD k {0}", "SREM k {0}")]
    [InlineData("ZADD k 1 {0}", "ZREM k {0}")]
    [InlineData("RPUSH k {0}", "LPOP k")]
    [InlineData("XADD k {0} f v", "XTRIM k MINID {0}")]
    [InlineData("XADD k {0} f v", "XDEL k {0}")]
    public void Removed_members_and_TTLs_leave_nothing_in_their_row(string add, string remove)
    {
        LoopCluster cluster = Create();
        cluster.Await(add.Replace("{0}", "10000"));
        int member = 10_001;

        int Churn(int members)
        {
            for (int end = member + members; member < end; member++)
            {
                foreach (string command in (string[])[add, "EXPIRE k 1000", remove, "PERSIST k"])
                    cluster.Await(command.Replace("{0}", $"{member}")).ShouldNotStartWith("-");
            }
            cluster.Elapse(CollectionMs);
            cluster.Await("EXPIRE k 1000").ShouldBe(":1");
            return RowBytes(cluster[0], "k");
        }

        int early = Churn(200);
        Churn(2_000).ShouldBeLessThanOrEqualTo(early + 8);
    }

    [Fact]
    public void Relayed_feed_entries_leave_no_record()
    {
        LoopCluster cluster = Create().WithFeed();
        for (int key = 0; key < 50; key++)
            cluster.Await($"SET k{key} v").ShouldBe("+OK");
        Records(cluster[1], FeedKeys.OutboxKeyspace).ShouldBePositive();

        cluster.Elapse(CollectionMs);

        cluster.Relayed().Length.ShouldBe(50);
        Enumerable.Range(0, 3).ShouldAllBe(node => Records(cluster[node], FeedKeys.OutboxKeyspace) == 0);
    }

    [Fact]
    public void The_request_IDs_in_a_row_level_off()
    {
        LoopCluster cluster = Create();
        List<int> sizes = [];
        for (int request = 0; request < 1_800; request++)
        {
            cluster.Await($"TORC.REQUEST id{request} INCR k", node: request % 3).ShouldBe($":{request + 1}");
            cluster.Elapse(100);
            sizes.Add(RowBytes(cluster[0], "k"));
        }

        sizes[1_200..].Max().ShouldBeLessThan(sizes[..1_200].Max() * 11 / 10);
    }

    [Fact]
    public void The_memory_for_replaced_request_IDs_is_returned_after_a_burst()
    {
        LoopCluster cluster = Create();
        Shard shard = cluster[0].Node.Shards[cluster[0].ShardOf("k")];
        for (int write = 0; write < 2 * SparseCollections.RetainedEntries; write++)
            cluster.Await(write % 2 == 0 ? "INCR k" : "SET k 0").ShouldNotStartWith("-");
        cluster.Await("INCR k");
        cluster.Await("SET k 0");
        shard.ReplacedRequests.Capacity.ShouldBeGreaterThan(SparseCollections.RetainedEntries);

        cluster.Elapse(CollectionMs);

        shard.ReplacedRequests.IsEmpty.ShouldBeTrue();
        shard.ReplacedRequests.Capacity.ShouldBeLessThanOrEqualTo(SparseCollections.RetainedEntries);
    }

    [Fact]
    public void A_counter_with_totals_levels_off_while_its_coordinators_restart()
    {
        LoopCluster cluster = Create(dataCenters: 2);
        List<int> sizes = [];
        for (int run = 0; run < 8; run++)
        {
            for (int node = 0; node < 2; node++)
            {
                Restart(cluster, node);
                cluster.Await("TORC.CONSISTENCY WRITE LOCAL_QUORUM", node).ShouldBe("+OK");
                cluster.Await("INCR k", node).ShouldBe($":{(2 * run) + node + 1}");
                cluster.Elapse(CollectionMs);
            }
            sizes.Add(RowBytes(cluster[0], "k"));
        }

        sizes[^1].ShouldBe(sizes[3]);
        cluster.Await("GET k").ShouldBe("$2 16");
    }

    [Fact]
    public void A_key_with_siblings_levels_off_while_its_coordinator_restarts()
    {
        LoopCluster cluster = Create();
        cluster.Await("TORC.CLUSTER POLICY 0 siblings").ShouldBe("+OK");
        cluster.Await("TORC.PUT k v").ShouldBe(":1");
        List<int> sizes = [];
        for (int run = 0; run < 8; run++)
        {
            Restart(cluster, node: 0);
            string context = cluster.Await("TORC.GET k").Split(' ').MaxBy(static word => word.Length)!;
            cluster.Await($"TORC.PUT k v CONTEXT {context}").ShouldBe(":1");
            cluster.Elapse(CollectionMs);
            sizes.Add(RowBytes(cluster[1], "k"));
        }

        sizes[^1].ShouldBe(sizes[3]);
    }

    [Fact]
    public void Scripts_from_EVAL_are_evicted_when_they_are_least_recently_used_and_loaded_scripts_stay()
    {
        LoopCluster cluster = Create();
        LoopNode node = cluster[0];
        string loaded = node.CallAndWait("SCRIPT", "LOAD", "return 'loaded'").Split(' ')[1];
        string used = ScriptHash.Compute("return 0"u8), unused = ScriptHash.Compute("return 1"u8);

        for (int script = 0; script < 2 * ScriptCache.EvaluatedMax; script++)
        {
            node.CallAndWait("EVAL", $"return {script}", "0").ShouldBe($":{script}");
            node.CallAndWait("EVALSHA", used, "0").ShouldBe(":0");
        }

        node.CallAndWait("INFO", "memory").ShouldContain($"number_of_cached_scripts:{ScriptCache.EvaluatedMax + 1}");
        node.CallAndWait("SCRIPT", "EXISTS", loaded, used, unused).ShouldBe("*3 :1 :1 :0");
        node.CallAndWait("EVALSHA", unused, "0").ShouldStartWith("-NOSCRIPT");
    }

    private static LoopCluster Create(int dataCenters = 1) => new(
        dataCenters == 1 ? 3 : dataCenters, partitions: 4, dataCenters: dataCenters, replicas: dataCenters == 1 ? 3 : 1,
        storage: RelayedFeed.OnDisk, options: new() { TombstoneAgeMs = 1_000 });

    private static void Restart(LoopCluster cluster, int node)
    {
        cluster.Kill(node);
        cluster.StartOn(
            node, [.. cluster[node].Disks.Select(static disk => disk.CrashClone(new SeededRandom(1), new()))]);
        cluster.RestartLinks(node);
        cluster.Elapse(5_000);
    }

    private static long Records(LoopNode node, byte keyspace) => Enumerable.Range(0, node.Node.PartitionCount).Sum(
        partition => node.Node.Shards.Sum(shard => shard.Store.Counts(keyspace, (ushort)partition).Records));

    private static int RowBytes(LoopNode node, string name)
    {
        var key = new RecordKey(0, (ushort)node.PartitionOf(name), System.Text.Encoding.ASCII.GetBytes(name));
        ShardStore store = node.Node.Shards[node.ShardOf(name)].Store;
        store.Find(key, null, out RecordView record, out _).ShouldBe(FindOutcome.Found);
        return record.Row.Length;
    }
}
