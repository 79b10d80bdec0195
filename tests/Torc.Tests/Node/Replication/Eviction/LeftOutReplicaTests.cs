using System.Text;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Search.SqlScans;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Replication.Eviction;

/// <summary>
/// Keys are deleted while a node of a cache is down, and their tombstones are collected without it. The node returns
/// with the keys, and cannot catch up. No command may show them, whichever node receives it.
/// </summary>
public sealed class LeftOutReplicaTests
{
    private const int Keys = 40, Healthy = 0, Returned = 2;

    private static readonly string[] Queries =
    [
        "KEYS *",
        "SCAN 0 COUNT 1000",
        "SCAN 0 COUNT 1000 TYPE hash",
        "RANDOMKEY",
        "FT.SEARCH i * NOCONTENT",
        "FT.AGGREGATE i * LOAD 1 @t",
        "TS.QUERYINDEX kind=t",
        "TS.MGET FILTER kind=t",
        "TORC.MAPREDUCE RUN return{map=function(key)emit(key,1)end} gone:",
        "TORC.WATCH gone: WAIT 0",
        "MGET gone:s1 gone:s2 gone:s3",
        "SUNION gone:set1 gone:set2",
        "EVAL return{redis.call('get',KEYS[1]),redis.call('get',KEYS[2])} 2 gone:s1 gone:s2",
        "EVAL redis.call('set',KEYS[2],1)return(redis.call('get',KEYS[1])) 2 gone:s1 other",
        "SET gone:s1 new NX GET",
    ];

    private IndexedCluster _cluster = null!;

    public static TheoryData<string, int> QueriesAtBothNodes =>
        [.. Queries.SelectMany(static query => new[] { (query, Healthy), (query, Returned) })];

    [Theory]
    [MemberData(nameof(QueriesAtBothNodes))]
    [Trait("Category", "Long")]
    public void A_query_shows_no_deleted_key(string query, int node)
    {
        CollectWithoutNode(nodes: 3, query);
        Return();

        ShouldShowNoDeletedKey(_cluster.Ask(node, query));
    }

    [Theory]
    [InlineData(Healthy, "PREFIX", "gone:")]
    [InlineData(Returned, "PREFIX", "gone:")]
    [InlineData(Healthy, "INDEX", "i")]
    [InlineData(Returned, "INDEX", "i")]
    public void An_SQL_scan_shows_no_deleted_key(int node, string source, string name)
    {
        byte[][] command = [.. $"TORC.ROWS {source} {name} scan 0 4 1000".Split(' ').Select(Encoding.UTF8.GetBytes)];
        command[3] = new RowScan([new RowColumn(Origin.WholeKey, ReadType.Text)], 1).Encode();
        string Scan() => _cluster.Await(node, Encoding.Latin1.GetString(_cluster[node].CallForBytes(command)));
        Fill(nodes: 3);
        Scan().ShouldContain("gone:");
        CollectWithoutNode(nodes: 3);
        Return();

        ShouldShowNoDeletedKey(Scan());
    }

    [Theory]
    [InlineData("KEYS *")]
    [InlineData("FT.SEARCH i * NOCONTENT")]
    [InlineData("MGET gone:s1 gone:s2 gone:s3 gone:s4 gone:s5 gone:s6")]
    public void A_forwarded_query_shows_no_deleted_key(string query)
    {
        CollectWithoutNode(nodes: 5, query);
        Return();

        ShouldShowNoDeletedKey(_cluster.Ask(4, query));
    }

    [Theory]
    [InlineData(Healthy)]
    [InlineData(Returned)]
    public void A_scan_is_refused_if_its_quorum_needs_the_returned_node(int node)
    {
        CollectWithoutNode(nodes: 3, "KEYS *");
        Return();
        _cluster.Loop.Kill(1);

        _cluster.Ask(node, "KEYS *").ShouldStartWith("-UNAVAILABLE");
    }

    [Theory]
    [InlineData(Healthy)]
    [InlineData(Returned)]
    public void A_feed_snapshot_has_no_deleted_key(int node)
    {
        CollectWithoutNode(nodes: 3, "KEYS *");
        Return();
        _cluster.Ask(Healthy, "SET gone:not here").ShouldBe("+OK");
        _cluster[Returned].Interceptor = null;

        _cluster.Ask(node, "TORC.FEED CREATE f PREFIX gone: STREAMS 1 SNAPSHOT").ShouldNotStartWith("-");
        _cluster.Loop.Elapse(10_000);

        _cluster.Ask(node, "XLEN __feed__:f:0").ShouldBe(":1");
    }

    /// <summary>These commands ask a single replica, so no quorum can reveal that it was left out.</summary>
    [Theory]
    [InlineData("DBSIZE", ":0")]
    [InlineData("GET gone:s1", "$-1")]
    [InlineData("KEYS *", "*0")]
    public void The_returned_node_stops_serving_as_soon_as_it_is_linked(string query, string reply)
    {
        CollectWithoutNode(nodes: 3, "KEYS *");
        _cluster[Returned].Interceptor = MessageFilter.Without(PeerMessageKind.TreeRootsReply);
        _cluster.Loop.RestartLinks(Returned);
        _cluster.Loop.Run();

        _cluster.Ask(Returned, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
        _cluster.Ask(Returned, query).ShouldBe(reply);
    }

    [Fact]
    public void A_delayed_scan_starts_again_if_tombstones_were_collected_meanwhile()
    {
        CollectWithoutNode(nodes: 3, "KEYS *");
        _cluster.Ask(Healthy, "SET kept 1").ShouldBe("+OK");
        var delayed = new DelayedMessages(PeerMessageKind.Scan);
        _cluster[1].Interceptor = delayed;
        _cluster[Healthy].Call("KEYS", "*").ShouldBeEmpty();
        long collected = _cluster[1].FirstShard().Tombstones.Collected;
        FillOtherDatabase(node: 1, 2 * Caches.KeyCapacity, writesPerTick: 12);
        _cluster[1].FirstShard().Tombstones.Collected.ShouldBeGreaterThan(collected);

        _cluster[1].Interceptor = null;
        delayed.Release(_cluster[1]);

        _cluster.Await(Healthy).ShouldBe("*1 $4 kept");
    }

    private static void ShouldShowNoDeletedKey(string reply)
    {
        reply.ShouldNotStartWith("-");
        reply.ShouldNotContain("gone:");
    }

    /// <summary>Prepares the cluster, and makes sure that the query would show the keys if they existed.</summary>
    private void CollectWithoutNode(int nodes, string query)
    {
        Fill(nodes);
        _cluster.Ask(Returned, query).ShouldContain("gone:");
        CollectWithoutNode(nodes);
    }

    private void Fill(int nodes)
    {
        _cluster = new IndexedCluster(
            nodes, partitions: 4, shards: 1,
            storage: new StorageOptions { SegmentBytes = 64 << 10, Mode = StorageMode.Memory },
            options: new NodeOptions { Eviction = Caches.Policy("volatile-lru"), HintBytesPerTargetMax = 0 });
        for (int node = 0; node < nodes; node++)
            _cluster[node].SetMemoryLimit(Caches.MemoryBytes);
        _cluster.Ask(Healthy, "FT.CREATE i PREFIX 1 gone:h SCHEMA t TAG").ShouldBe("+OK");
        for (int n = 0; n < Keys / 4; n++)
        {
            _cluster.Ask(Healthy, $"SET gone:s{n} gone:value").ShouldBe("+OK");
            _cluster.Ask(Healthy, $"HSET gone:h{n} t gone:value").ShouldBe(":1");
            _cluster.Ask(Healthy, $"SADD gone:set{n} gone:value").ShouldBe(":1");
            _cluster.Ask(Healthy, $"TS.ADD gone:t{n} 1 1 LABELS kind t").ShouldBe(":1");
        }
    }

    private void CollectWithoutNode(int nodes)
    {
        _cluster.Loop.Kill(Returned);
        _cluster.Loop.Elapse(100);
        for (int n = 0; n < Keys / 4; n++)
            _cluster.Ask(Healthy, $"DEL gone:s{n} gone:h{n} gone:set{n} gone:t{n}").ShouldBe(":4");
        FillOtherDatabase(Healthy, 2 * nodes * Caches.KeyCapacity, Caches.WritesPerTick);
        for (ushort partition = 0; partition < _cluster.Loop.Partitions; partition++)
        {
            PartitionCounts counts = _cluster[Healthy].FirstShard().Store.Counts(0, partition);
            counts.Records.ShouldBe(counts.Live, "all tombstones have been collected");
        }
    }

    private void FillOtherDatabase(int node, int keys, int writesPerTick)
    {
        _cluster.Ask(node, "SELECT 1").ShouldBe("+OK");
        for (int n = 0; n < keys; n++)
        {
            _cluster.Ask(node, $"SET filler{node}:{n} {Caches.Value} EX 100000").ShouldBe("+OK");
            _cluster.Loop.Elapse(n % writesPerTick == 0 ? 20 : 0);
        }
        _cluster.Ask(node, "SELECT 0").ShouldBe("+OK");
    }

    /// <summary>Links the node, which hears of the watermarks neither then nor through repair.</summary>
    private void Return()
    {
        _cluster[Returned].Interceptor = MessageFilter.Only();
        _cluster.Loop.RestartLinks(Returned);
        _cluster.Loop.Run();
        _cluster[Returned].Interceptor = MessageFilter.Without(PeerMessageKind.TreeRootsReply);
        _cluster[Returned].LiveRecords().ShouldBeGreaterThan(0);
    }
}
