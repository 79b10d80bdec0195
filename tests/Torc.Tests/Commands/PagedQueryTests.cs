using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage.Disk;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests queries on paged values, which are stored on disk as trees of pages. Needing a page that is not in memory is a
/// "fault". Indexes and cluster-wide queries bypass the code that handles faults for ordinary commands, so they must
/// wait for such pages themselves.
/// </summary>
public sealed class PagedQueryTests
{
    private const int Keys = 4, Fields = 1_500, Samples = 6_000;

    private const string CountFields = """
        return {
          map = function(key, hash) for _ in pairs(hash) do emit('fields', 1) end end,
          combine = function(a, b) return a + b end,
        }
        """;

    private IndexedCluster _cluster = null!;
    private int _nodes;

    [Theory]
    [InlineData("search", 1)]
    [InlineData("search", 3)]
    [InlineData("documents", 1)]
    [InlineData("series", 1)]
    [InlineData("series", 3)]
    [InlineData("map-reduce", 1)]
    [InlineData("map-reduce", 3)]
    [InlineData("watch", 1)]
    [Trait("Category", "Long")]
    public void A_query_waits_for_cold_pages_without_blocking_its_shard(string query, int nodes)
    {
        Start(query, nodes);
        long faults = Faults();
        for (int node = 0; node < nodes; node++)
            _cluster[node].Disks[0].IsCached = static () => false;

        CheckReply(query, Run(query));

        Faults().ShouldBeGreaterThan(faults);
    }

    [Theory]
    [InlineData("search")]
    [InlineData("documents")]
    [InlineData("series")]
    [InlineData("map-reduce")]
    [InlineData("watch")]
    public void A_query_reports_an_unreadable_value_and_succeeds_after_the_disk_recovers(string query)
    {
        Start(query, nodes: 1);
        FailReads(0);

        Run(query).ShouldStartWith("-DAMAGED a part of the value of 'd:");

        _cluster[0].Disks[0].HealReads();
        _cluster.Loop.Elapse(3_000);
        CheckReply(query, Run(query));
    }

    [Theory]
    [InlineData("search")]
    [InlineData("documents")]
    [InlineData("series")]
    [InlineData("map-reduce")]
    [Trait("Category", "Long")]
    public void Other_replicas_supply_pages_that_the_local_replica_cannot_read(string query)
    {
        Start(query, nodes: 3);
        FailReads(0);

        CheckReply(query, Run(query));
    }

    [Fact]
    public void An_unreadable_hash_does_not_affect_indexes_of_other_keys()
    {
        Start("search", nodes: 1);
        FailReads(0);
        _cluster.Ask(0, "FT.CREATE other PREFIX 1 o: SCHEMA t TAG").ShouldBe("+OK");
        _cluster.Ask(0, "HSET o:1 t red").ShouldBe(":1");
        Run("search").ShouldStartWith("-DAMAGED");

        _cluster.Ask(0, "FT.SEARCH other @t:{red} NOCONTENT").ShouldBe("*2 :1 $3 o:1");
    }

    [Fact]
    public void Changes_of_paged_values_reach_the_indexes()
    {
        Start("documents", nodes: 1);
        FillSeries("s:1");
        _cluster.Ask(0, "TS.QUERYINDEX kind=paged").ShouldBe("*1 $3 s:1");
        _cluster[0].Disks[0].IsCached = static () => false;

        _cluster.Ask(0, "HSET d:2 t blue").ShouldBe(":0");
        _cluster.Ask(0, "TS.ALTER s:1 LABELS kind changed").ShouldBe("+OK");

        _cluster.Ask(0, "FT.SEARCH i @t:{blue} NOCONTENT").ShouldBe("*2 :1 $3 d:2");
        _cluster.Ask(0, "TS.QUERYINDEX kind=changed").ShouldBe("*1 $3 s:1");
    }

    [Fact]
    public void A_job_refuses_a_value_that_needs_more_memory_than_a_command_may_use()
    {
        Start("map-reduce", nodes: 1, commandBytes: 1);

        Run("map-reduce").ShouldMatch("^-ERR the value of 'd:.' is kept on disk, and is larger than the");
    }

    [Theory]
    [InlineData("FT.SEARCH i @n:[1,1] RETURN 1 n", "$1 n $1 1")]
    [InlineData("FT.SEARCH i @n:[1,1] RETURN 2 missing field7", "*2 $6 field7 $10 value-of-7")]
    [InlineData("FT.SEARCH i @n:[1,1] NOCONTENT WITHPAYLOADS", "$3 d:1")]
    [InlineData("FT.AGGREGATE i @n:[1,1] LOAD 2 @t @field9", "$1 t $3 red $6 field9 $10 value-of-9")]
    public void A_query_reads_only_the_fields_that_it_needs(string query, string expected)
    {
        Start("documents", nodes: 1, commandBytes: 1);
        _cluster[0].Disks[0].IsCached = static () => false;

        _cluster.Call(0, [.. query.Split(' ').Select(word => word.Replace(',', ' '))]).ShouldContain(expected);
    }

    [Theory]
    [InlineData("FT.SEARCH i *")]
    [InlineData("FT.AGGREGATE i * LOAD *")]
    public void A_query_for_all_fields_of_too_large_a_hash_says_how_to_ask_for_fewer(string query)
    {
        Start("documents", nodes: 1, commandBytes: 1);

        _cluster.Ask(0, query).ShouldMatch("^-ERR the value of 'd:.' .* RETURN or LOAD, use NOCONTENT");
    }

    private static void CheckReply(string query, string reply)
    {
        switch (query)
        {
            case "search":
                reply.ShouldBe("*3 :2 $3 d:1 $3 d:2");
                break;
            case "series":
                reply.Split($" :{Samples / 2} ").Length.ShouldBe(Keys + 1, reply);
                break;
            case "map-reduce":
                reply.ShouldContain($"{Keys * (Fields + 2)}");
                break;
            default:
                reply.Split(" value-of-").Length.ShouldBe((Keys * Fields) + 1, reply[..Math.Min(reply.Length, 200)]);
                break;
        }
    }

    /// <summary>
    /// Starts a cluster with paged values whose metadata is in memory, but whose pages are only on disk.
    /// </summary>
    private void Start(string query, int nodes, long commandBytes = 32 << 20)
    {
        var paging = new PagingOptions
        {
            RowBytesMin = 8 << 10,
            UnpagedBytesMax = 8 << 10,
            Shape = new(LeafBytesMax: 1 << 10, ChildrenMax: 8),
            MemoryBytesMax = 96 << 10,
            CommandBytesMin = commandBytes,
        };
        _nodes = nodes;
        _cluster = new IndexedCluster(
            nodes, partitions: 2, shards: 1,
            new() { SegmentBytes = 1 << 17, ResidentBytesMax = 1, LargeRows = new LargeCollections(1_000) },
            new NodeOptions { ChunkedRowBytesMin = 4 << 10, ChunkBytes = 1 << 10, Paging = paging });
        if (query == "documents")
            _cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        for (int key = 0; key < Keys; key++)
        {
            if (query == "series")
                FillSeries($"d:{key}");
            else
                FillHash($"d:{key}", key);
        }
        FillHash("filler", 0, fields: 8 * Fields);
        _cluster.Loop.Elapse(15_000);
        for (int node = 0; node < nodes; node++)
        {
            _cluster.Ask(node, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
            for (int key = 0; key < Keys; key++)
                _cluster.Ask(node, query == "series" ? $"TS.GET d:{key}" : $"HLEN d:{key}").ShouldNotStartWith("-");
            _cluster.Loop.RowOf(node, "d:0")!.IsPaged.ShouldBeTrue();
            _cluster.Loop.ShardOf(node).Paging.Cache.EvictDownTo(bytesMax: 0);
        }
    }

    private void FillHash(string key, int number, int fields = Fields)
    {
        _cluster.Ask(0, $"HSET {key} t red n {number}").ShouldBe(":2");
        foreach (int[] batch in Enumerable.Range(0, fields).Chunk(20))
            _cluster.Ask(0, $"HSET {key}{string.Concat(batch.Select(i => $" field{i} value-of-{i}"))}").ShouldBe(":20");
    }

    private void FillSeries(string key)
    {
        var random = new SeededRandom(1);
        _cluster.Ask(0, $"TS.CREATE {key} LABELS kind paged").ShouldBe("+OK");
        foreach (int[] times in Enumerable.Range(1, Samples).Chunk(200))
            _cluster.Ask(0, "TS.MADD" + string.Concat(times.Select(at => $" {key} {at} 0.{random.Below(1 << 30)}")));
    }

    private string Run(string query)
    {
        if (query == "search" && _cluster.Ask(0, IndexedCluster.Create) == "+OK")
            _cluster.Loop.Elapse(500);
        return query switch
        {
            "search" => _cluster.Call(0, "FT.SEARCH", "i", "@n:[1 2]", "NOCONTENT", "SORTBY", "n"),
            "documents" => _cluster.Ask(0, "FT.SEARCH i @t:{red}"),
            "series" => _cluster.Ask(0, $"TS.MRANGE {Samples / 2} {Samples / 2} FILTER kind=paged"),
            "map-reduce" => _cluster.Call(0, "TORC.MAPREDUCE", "RUN", CountFields, "d:"),
            _ => _cluster.Ask(0, "TORC.WATCH d: WAIT 0"),
        };
    }

    private long Faults() => Enumerable.Range(0, _nodes).Sum(node => _cluster.Loop.ShardOf(node).Paging.Faults);

    private void FailReads(int node)
    {
        foreach (DiskFileInfo file in _cluster[node].Disks[0].List())
            _cluster[node].Disks[0].FailReads(file.Name, 0, file.Length);
    }
}
