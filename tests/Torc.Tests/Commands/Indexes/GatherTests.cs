using Torc.Commands;
using Torc.Node;
using Torc.Storage;

namespace Torc.Tests.Commands.Indexes;

/// <summary>
/// Tests search queries while replicas are stale, slow, down, joining or just restarted. One replica answers for each
/// partition, and others act as witnesses, which confirm that they hold the same data.
/// </summary>
public sealed class GatherTests
{
    /// <summary>Effectively disables anti-entropy, so that only queries repair stale replicas.</summary>
    private static readonly NodeOptions NoAntiEntropy = new() { RepairIntervalMs = int.MaxValue / 1_000 };

    [Fact]
    public void A_query_by_tag_takes_one_round_trip_at_quorum_and_none_at_one()
    {
        IndexedCluster cluster = Filled(3, shards: 1);
        cluster[0].Send("FT.SEARCH", "i", "@t:{odd}", "LIMIT", "0", "0").ShouldBeEmpty();
        cluster.Loop.Cut(1, 0);
        cluster.Loop.Run();
        cluster.Loop.Heal(1, 0);
        cluster.Loop.Cut(0, 1);
        cluster.Loop.Cut(0, 2);
        cluster.Loop.Run();
        cluster[0].TakeOutput().ShouldBe("*1 :20");
        cluster[0].Call("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        cluster[0].Send("FT.SEARCH", "i", "@t:{odd}", "LIMIT", "0", "0").ShouldBe("*1 :20");
    }

    [Theory]
    [InlineData("FT.SEARCH i @t:{new} NOCONTENT SORTBY n", "*3 :2 $3 d:2 $4 d:50")]
    [InlineData("FT.SEARCH i @t:{even} LIMIT 0 0", "*1 :18")]
    [InlineData("FT.AGGREGATE i * GROUPBY 0 REDUCE SUM 1 @n AS sum", "*2 :1 *2 $3 sum $3 826")]
    [InlineData("FT.TAGVALS i t", "*3 $4 even $3 new $3 odd")]
    public void A_stale_replica_returns_current_results_at_QUORUM(string query, string answer)
    {
        IndexedCluster cluster = Filled(3, partitions: 1, shards: 1);
        int behind = cluster.MakeStaleReplica("HSET d:2 t new", "DEL d:4", "HSET d:50 t new n 50");
        cluster.Ask(behind, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
        cluster.Ask(behind, query).ShouldNotBe(answer);
        cluster.Ask(behind, "TORC.CONSISTENCY READ QUORUM").ShouldBe("+OK");
        cluster.Ask(behind, query).ShouldBe(answer);
    }

    [Fact]
    public void A_replica_that_missed_a_flush_returns_no_flushed_documents()
    {
        IndexedCluster cluster = Filled(3);
        cluster.Count(cluster.MakeStaleReplica("FLUSHDB")).ShouldBe("0");
    }

    [Fact]
    public void Another_witness_is_asked_when_one_is_slow()
    {
        IndexedCluster cluster = Filled(3);
        cluster.Loop.Paused = 1;
        cluster[0].Call("FT.SEARCH", "i", "*", "LIMIT", "0", "0").ShouldBeEmpty();
        cluster.Loop.Elapse(100);
        cluster[0].TakeOutput().ShouldBe("*1 :40");
    }

    [Fact]
    public void The_consistency_level_decides_how_many_replicas_may_be_down()
    {
        IndexedCluster cluster = Filled(3);
        cluster.Loop.Kill(1);
        cluster.Count(0).ShouldBe("40");
        cluster.Loop.Kill(2);
        cluster.Count(0).ShouldStartWith("-UNAVAILABLE the query needs 2 replicas");
        cluster.Ask(0, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
        cluster.Count(0).ShouldBe("40");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Other_replicas_take_over_from_a_failed_node_without_counting_anything_twice(int dying)
    {
        IndexedCluster cluster = Filled(5, partitions: 32);
        cluster.Loop.Cut(dying, 0);
        cluster[0].Call(
            "FT.AGGREGATE", "i", "*", "GROUPBY", "0", "REDUCE", "SUM", "1", "@n", "AS", "sum",
            "REDUCE", "COUNT", "0", "AS", "count").ShouldBeEmpty();
        cluster.Loop.Kill(dying);
        cluster.Await(0).ShouldBe("*2 :1 *4 $3 sum $3 780 $5 count $2 40");
    }

    [Fact]
    public void Building_another_index_does_not_lower_the_consistency_level_of_the_document_count()
    {
        var cluster = new IndexedCluster(3, partitions: 1, shards: 1,
            options: new() { Families = new CommandOptions { Search = new() { BuildRowsPerSecondMax = 100 } } });
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(1_000);
        cluster.Ask(0, "FT.CREATE other PREFIX 1 d: SCHEMA t TAG").ShouldBe("+OK");

        int behind = cluster.MakeStaleReplica("HSET d:1000 n 1000");

        IndexedCluster.Field(cluster.Ask(behind, "FT.INFO i"), "num_docs").ShouldBe("1001");
        IndexedCluster.Field(cluster.Ask(behind, "FT.INFO other"), "indexing").ShouldBe("1");
    }

    [Fact]
    public void A_local_level_asks_no_other_data_center()
    {
        var cluster = new IndexedCluster(6, dataCenters: 2);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(40);
        cluster.Ask(0, "TORC.CONSISTENCY READ LOCAL_QUORUM").ShouldBe("+OK");
        long across = cluster.Loop.CrossSiteBytes;
        cluster.Count(0).ShouldBe("40");
        cluster.Loop.CrossSiteBytes.ShouldBe(across);
        cluster.Ask(0, "TORC.CONSISTENCY READ EACH_QUORUM").ShouldBe("+OK");
        cluster.Count(0).ShouldBe("40");
        cluster.Loop.CrossSiteBytes.ShouldBeGreaterThan(across);
    }

    [Fact]
    public void A_node_that_restarts_empty_with_a_different_shard_count_rebuilds_the_index()
    {
        IndexedCluster cluster = Filled(3);
        cluster.Loop.Kill(1);
        cluster.Ask(0, "FT.CREATE j SCHEMA t TAG").ShouldBe("+OK");
        cluster.Loop.ShardCount = 3;
        cluster.Loop.RestartEmpty(1, losesIdentity: false);
        cluster.Loop.Elapse(3_000);
        cluster.Loop.Kill(2);
        (cluster.Count(0), cluster.Count(1, index: "j")).ShouldBe(("40", "40"));
        cluster[0].Node.TaskLayouts.ShardCountOf(1).ShouldBe(3);
    }

    [Fact]
    public void Queries_stay_correct_while_a_node_joins_and_old_replicas_are_dropped()
    {
        IndexedCluster cluster = Filled(3, partitions: 16, options: new NodeOptions { MovesPerNodeMax = 1 });
        int joiner = cluster.Loop.AddJoiner(birth: 4711);
        cluster.Loop.LinkGuest(joiner, 0);
        cluster.Loop.Elapse(2_000);
        cluster.Call(0, "TORC.CLUSTER", "JOIN", cluster.Loop.AddressOf(joiner)).ShouldNotStartWith("-");
        cluster.SubmitClusterRequests(0);
        cluster.Loop.Elapse(1_000);
        cluster.Loop.RestartLinks(joiner);
        int queries = 0;
        for (; cluster[0].Node.View.Map!.IsChanging; queries++)
        {
            queries.ShouldBeLessThan(2_000);
            cluster.Count(queries % 4).ShouldBe("40");
            cluster.Loop.Elapse(20);
        }
        queries.ShouldBeGreaterThan(8);
        cluster.Loop.Elapse(1_000);
        Enumerable.Range(0, 4).Sum(node => cluster[node].Node.Indexes.Stats.Documents).ShouldBe(3 * 40);
        cluster[joiner].Node.Indexes.Stats.Documents.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void Another_replica_answers_while_the_local_index_is_still_being_built()
    {
        var cluster = new IndexedCluster(3);
        cluster.Fill(2_000);
        cluster.Configure(0, static options => options with { BuildRowsPerSecondMax = 100 });
        cluster.Ask(1, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Loop.Elapse(100);
        cluster[0].Call("FT.SEARCH", "i", "*", "LIMIT", "0", "0").ShouldBe("*1 :2000");
        cluster[0].Node.Indexes.Stats.Unbuilt.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void A_long_query_runs_in_steps_and_stops_on_disconnect_or_timeout()
    {
        const string Long = "FT.AGGREGATE i * LOAD 1 @other FILTER !exists(@other) GROUPBY 0 REDUCE COUNT 0 AS count";
        var cluster = new IndexedCluster(1, shards: 1);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(5_000);
        Queue<(int Shard, ColdRead Read)> held = cluster[0].HeldReads = new();
        cluster[0].Call(Long.Split(' ')).ShouldBeEmpty();
        cluster[0].Node.Shards[0].OperationsInProgress.ShouldBe(1);
        cluster[0].Reconnect();
        cluster[0].Node.Shards[0].OperationsInProgress.ShouldBe(0);
        cluster.Ask(0, Long + " TIMEOUT 60").ShouldStartWith("-TIMEOUT the query did not finish within 60 ms");
        cluster[0].Call(Long.Split(' ')).ShouldBeEmpty();
        while (held.TryDequeue(out (int Shard, ColdRead Read) next))
            cluster[0].Read(next.Shard, next.Read);
        cluster[0].TakeOutput().ShouldBe("*2 :1 *2 $5 count $4 5000");
    }

    private static IndexedCluster Filled(int nodes, int partitions = 8, int shards = 2, NodeOptions? options = null)
    {
        var cluster = new IndexedCluster(nodes, partitions, shards, options: options ?? NoAntiEntropy);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(40);
        return cluster;
    }
}
