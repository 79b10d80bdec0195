using System.Text.RegularExpressions;
using Torc.Core.Maps;
using Torc.Node;

namespace Torc.Tests.Commands.Indexes;

/// <summary>
/// Tests FT.HYBRID in a cluster. A vector is one byte, so that a letter can stand for it. The text search finds only
/// <c>d:3</c> and <c>d:20</c>, and the vectors nearest to <c>A</c> are those of <c>d:0</c>, <c>d:1</c> and so on.
/// </summary>
public sealed class HybridCommandTests
{
    private const string Create =
        "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT n NUMERIC v VECTOR HNSW 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2";

    private const string Query = "FT.HYBRID i SEARCH fox VSIM @v $v KNN 2 K 4 FILTER @n<10 PARAMS 2 v A";
    private const string Answer = "d:3 d:0 d:1 d:20 d:2";

    [Fact]
    public void Every_node_gives_the_same_ranking_also_after_a_node_died()
    {
        IndexedCluster cluster = Filled(new IndexedCluster(5, partitions: 32));
        for (int node = 0; node < 5; node++)
            Keys(cluster.Ask(node, Query)).ShouldBe(Answer);

        cluster.Loop.Cut(2, 0);
        cluster[0].Call(Query.Split(' ')).ShouldBeEmpty();
        cluster.Loop.Kill(2);

        Keys(cluster.Await(0)).ShouldBe(Answer);
        Keys(cluster.Ask(1, Query)).ShouldBe(Answer);
    }

    [Theory]
    [InlineData("HSET d:20 t dog", "d:3 d:0 d:1 d:2")] // Only the text search sees this change.
    [InlineData("DEL d:1", "d:3 d:0 d:2 d:20 d:4")] // Only the vector search sees this one.
    public void A_stale_replica_returns_current_results_at_QUORUM(string change, string answer)
    {
        var options = new NodeOptions { RepairIntervalMs = int.MaxValue / 1_000 };
        IndexedCluster cluster = Filled(new IndexedCluster(3, partitions: 1, shards: 1, options: options));
        int behind = cluster.MakeStaleReplica(change);
        cluster.Ask(behind, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
        Keys(cluster.Ask(behind, Query)).ShouldBe(Answer);
        cluster.Ask(behind, "TORC.CONSISTENCY READ QUORUM").ShouldBe("+OK");
        Keys(cluster.Ask(behind, Query)).ShouldBe(answer);
    }

    [Fact]
    public void A_user_must_be_allowed_to_read_all_keys_of_the_index()
    {
        IndexedCluster cluster = Filled(new IndexedCluster(3));
        cluster.Ask(0, "ACL SETUSER some on nopass ~d:1* +@all").ShouldBe("+OK");
        cluster.Ask(0, "ACL SETUSER all on nopass %R~d:* +@search").ShouldBe("+OK");
        cluster.Ask(1, "AUTH some any").ShouldBe("+OK");
        cluster.Ask(2, "AUTH all any").ShouldBe("+OK");

        cluster.Ask(1, Query).ShouldStartWith("-NOPERM");
        Keys(cluster.Ask(2, Query)).ShouldBe(Answer);
    }

    [Fact]
    public void The_settings_of_the_receiving_node_apply()
    {
        const string Wide = "FT.HYBRID i SEARCH * VSIM @v $v COMBINE RRF 2 WINDOW 1000 PARAMS 2 v A";
        IndexedCluster cluster = Filled(new IndexedCluster(5));
        cluster.Configure(1, options => options with { DefaultDialect = 1, HasStrictFields = true });
        cluster.Configure(2, options => options with { Limits = options.Limits with { ResultsMax = 20 } });

        Keys(cluster.Ask(1, Query)).ShouldBe(Answer);
        cluster.Ask(1, Query + " DIALECT 2").ShouldStartWith("-ERR DIALECT is not supported");
        cluster.Ask(1, Query + " APPLY @n AS m").ShouldContain("search-strict-fields");
        cluster.Ask(2, Wide).ShouldContain("more than 20 results (search-results-max)");
        Keys(cluster.Ask(2, Query)).ShouldBe(Answer);
    }

    [Fact]
    public void A_query_that_gets_no_answer_times_out()
    {
        IndexedCluster cluster = Filled(new IndexedCluster(3));
        cluster.Loop.Cut(1, 0);
        cluster.Loop.Cut(2, 0);

        cluster.Ask(0, Query + " TIMEOUT 50").ShouldStartWith("-TIMEOUT the query did not finish within 50 ms");
    }

    [Fact]
    public void A_long_result_is_written_in_several_steps()
    {
        var cluster = new IndexedCluster(1);
        cluster.Ask(0, Create).ShouldBe("+OK");
        cluster.Fill(3_000);

        string reply = cluster.Ask(0, "FT.HYBRID i SEARCH * VSIM @v $v COMBINE RRF 2 WINDOW 5000 NOSORT PARAMS 2 v A");

        Keys(reply).Split(' ').Distinct().Count().ShouldBe(3_000);
        reply.ShouldStartWith("*8 +total_results :3000 +results *3000 ");
        reply.ShouldContain(" +warnings *0 +execution_time ");
    }

    [Fact]
    public void The_command_is_refused_while_older_nodes_may_be_in_the_cluster() =>
        new IndexedCluster(1, levelMax: ClusterLevel.HybridQueries - 1).Ask(0, Query).ShouldContain("cluster level 10");

    private static IndexedCluster Filled(IndexedCluster cluster)
    {
        cluster.Ask(0, Create).ShouldBe("+OK");
        for (int n = 0; n < 26; n++)
        {
            cluster.Ask(0, $"HSET d:{n} n {n} v {(char)('A' + n)} t {(n is 3 or 20 ? "fox" : "dog")}").ShouldBe(":3");
            cluster.Loop.Elapse(1); // Ties are ordered by the time of the write.
        }
        return cluster;
    }

    private static string Keys(string reply) => string.Join(' ', Regex.Matches(reply, @"d:\d+|^-.*"));
}
