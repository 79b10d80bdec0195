using Torc.Core.Maps;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Tests INFO keysizes, and the INFO counters of expired, flushed and modified keys.</summary>
public sealed class KeyStatisticsTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void Keysizes_counts_each_live_key_of_the_cluster_once(int nodes)
    {
        var cluster = new LoopCluster(nodes, storage: new()
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(),
        });
        LoopNode node = cluster[0];
        node.Call("MSET", "empty", "", "a", "12", "b", "123", "c", "1234");
        node.CallAndWait("SETRANGE", "chunked", "1100000", "x").ShouldBe(":1100001");
        node.Call(["RPUSH", "large", .. Enumerable.Range(0, 5_000).Select(static number => $"element {number}")]);
        node.CallPipelined("SADD s a b", "ZADD z 1 a", "HSET h a 1 b 2", "HPEXPIRE h 10 FIELDS 1 a", "XADD x * f v");
        node.CallPipelined("SET expired v PX 10", "SET deleted v", "DEL deleted", "SELECT 3", "SET other v");
        cluster.Elapse(100);
        const string expected = "# Keysizes db0_distrib_strings_sizes:0=1,2=2,4=1,1M=1 db0_distrib_lists_items:4K=1 "
            + "db0_distrib_sets_items:2=1 db0_distrib_zsets_items:1=1 db0_distrib_hashes_items:1=1 "
            + "db3_distrib_strings_sizes:1=1";
        cluster[nodes - 1].Call("INFO", "keysizes").ShouldEndWith(expected);
        node.Call("INFO", "keysizes", "keyspace").ShouldEndWith(expected);
        node.CallPipelined("MULTI", "INFO keysizes", "EXEC").ShouldEndWith(expected);
        node.Call("EVAL", "return redis.call('info', 'keysizes')", "0").ShouldEndWith(expected);
    }

    [Fact]
    public void Keysizes_requires_cluster_level_7()
    {
        LoopNode node = new LoopCluster(3, levelMax: ClusterLevel.Collections)[0];
        node.Call("INFO", "keysizes").ShouldEndWith("torc_keysizes_error:ERR this section requires cluster level 7");
    }

    [Fact]
    public void Expired_and_flushed_keys_are_counted()
    {
        var cluster = new LoopCluster(1, nodeHost: new ScriptedHost(null));
        cluster[0].CallPipelined("SET a 1 PX 10", "SET b 1", "SET c 1", "SET d 1", "DEL d");
        cluster.Elapse(200);
        cluster[0].Call("FLUSHALL");
        string info = cluster[0].Call("INFO", "everything");
        info.ShouldNotContain("Keysizes");
        info.ShouldContain(" expired_keys:1 expired_keys_active:1 ");
        info.ShouldContain(" lazyfreed_objects:2 ");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Rereading_pending_entries_is_not_counted_as_a_change(int nodes)
    {
        var cluster = new LoopCluster(nodes);
        cluster[0].CallPipelined("XADD s 1-0 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >");
        long before = Changes();
        cluster[0].CallPipelined("XREADGROUP GROUP g c STREAMS s 0", "XPENDING s g - + 1").ShouldEndWith(":2");
        Changes().ShouldBe(before);
        cluster[0].CallPipelined("XREADGROUP GROUP g new STREAMS s 0");
        Changes().ShouldBe(before + 1);

        long Changes() => Enumerable.Range(0, nodes).Sum(node => cluster[node].Node.ChangesSinceStart);
    }
}
