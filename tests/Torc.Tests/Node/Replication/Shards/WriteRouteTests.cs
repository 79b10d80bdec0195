using Torc.Core.Maps;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Tests.Architecture;
using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Checks that each write uses the protocol (route) that the table in docs/ARCHITECTURE.md predicts, and is counted
/// under that route's label.
/// </summary>
public sealed class WriteRouteTests
{
    [Fact]
    public void The_table_in_the_architecture_page_gives_the_route_for_all_facts()
    {
        const int Facts = 5;
        string[][] rows = [.. Repository.Read("docs/ARCHITECTURE.md").Split('\n')
            .SkipWhile(static line => !line.StartsWith(
                "| Update | May propose | Coordinator | Needs Paxos | One replica |", StringComparison.Ordinal))
            .Skip(2).TakeWhile(static line => line.StartsWith('|'))
            .Select(static line => line.Split('|', StringSplitOptions.TrimEntries)[1..^1])];
        HashSet<string[]> used = [];
        for (int bits = 0; bits < 1 << Facts; bits++)
        {
            bool[] values = [.. Enumerable.Range(0, Facts).Select(fact => ((bits >> fact) & 1) == 1)];
            string[] row = rows.First(cells => values.Zip(cells)
                .All(static pair => pair.Second == "" || pair.Second == (pair.First ? "yes" : "no")));
            var facts = new WriteFacts(values[0], values[1], values[2], values[3], values[4]);
            var counters = new WriteCounters();

            counters.Count(WriteRoutes.Choose(facts));

            counters.Routes.Single(static route => route.Count > 0).Route.ShouldBe(row[^1].Trim('`'), $"{facts}");
            used.Add(row);
        }
        used.Count.ShouldBe(rows.Length);
    }

    [Theory]
    [InlineData(1, "SET k v", "only_replica=1")]
    [InlineData(1, "INCR k", "only_replica=1")]
    [InlineData(1, "MSET a 1 b 2", "single_turn=1")]
    [InlineData(3, "GET k", "")]
    [InlineData(3, "FLUSHDB", "")]
    [InlineData(3, "SET k v", "plain=1")]
    [InlineData(3, "INCR k", "one_round=1")]
    [InlineData(3, "MSET a 1 b 2", "group=1")]
    [InlineData(3, "TORC.CONSISTENCY WRITE ALL; INCR k; INCR k", "two_rounds=2")]
    [InlineData(3, "TORC.CONSISTENCY WRITE ALL; MSET a 1 b 2", "holds=1")]
    public void A_write_on_the_first_replica_is_counted_once(int nodes, string commands, string routes)
    {
        var cluster = new LoopCluster(nodes, replicas: nodes, shards: 1);
        foreach (string command in commands.Split("; "))
            cluster.Ask(cluster[0].ReplicasOf("k")[0], command).IsError.ShouldBeFalse();
        RoutesOf(cluster, nodes).ShouldBe(routes);
    }

    [Fact]
    public void A_forwarded_write_is_counted_on_both_nodes()
    {
        var cluster = new LoopCluster(5, order: PipelineOrder.Key);
        cluster.NodeOf(isReplica: false).SendAll("INCR k", "INCR k", "INCR k");
        cluster.Run();
        RoutesOf(cluster, 5).ShouldBe("one_round=1 last_writer=1 batched=1 forwarded=3");
    }

    [Theory]
    [InlineData(0, 1, "last_writer")]
    [InlineData(1, 1, "group")]
    [InlineData(0, 2, "group")]
    public void Only_a_lone_client_of_the_coordinator_updates_a_hot_key_without_a_transaction(
        int replica, int pipelined, string route)
    {
        LoopCluster cluster = HotCluster.Make();
        LoopNode node = cluster[cluster[0].ReplicasOf("k")[replica]];
        cluster.MakeHot(node, "RPUSH k a");
        Push();
        long before = Count();

        Push();

        (Count() - before).ShouldBe(30 * pipelined);

        long Count() => CountsOf(cluster, 5).Routes.Single(counted => counted.Route == route).Count;

        void Push()
        {
            for (int round = 0; round < 30; round++)
                node.CallPipelined("RPUSH k a".Times(pipelined)).ShouldStartWith(":");
        }
    }

    [Fact]
    public void A_transaction_below_level_7_is_counted_without_its_internal_writes()
    {
        var cluster = new LoopCluster(3, levelMax: ClusterLevel.AtomicCommits - 1);
        cluster[0].SendAll("MULTI", "INCR k", "EXEC");
        cluster.Run();
        RoutesOf(cluster, 3).ShouldBe("legacy=1");
        CountsOf(cluster, 3).Holds.ShouldBe(1);
    }

    [Fact]
    public void Pipelined_scripts_are_counted_as_one_group_and_one_commit()
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[0].SendAll("EVAL return(redis.call('incr',KEYS[1])+redis.call('incr',KEYS[2])) 2 a b".Times(3));
        cluster.Run();
        cluster[0].TakeReplies().Count.ShouldBe(3);

        CountsOf(cluster, 3).Commits.Sum(static commits => commits.Count).ShouldBe(1);
        string info = cluster[0].Call("INFO", "writestats");
        info.ShouldContain("torc_route_group:3");
        info.ShouldContain("torc_group_transactions:4=1");
    }

    [Fact]
    public void Transactions_that_race_on_two_nodes_count_a_conflict()
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[0].SendAll("MSET a 1 b 1");
        cluster[1].SendAll("MSET a 2 b 2");
        cluster.Elapse(200);
        RoutesOf(cluster, 3).ShouldBe("group=2");
        CountsOf(cluster, 3).Aborts.Where(static aborts => aborts.Count > 0)
            .ShouldHaveSingleItem().Reason.ShouldBe("conflict");
    }

    private static WriteCounters CountsOf(LoopCluster cluster, int nodes) =>
        WriteCounters.Of(Enumerable.Range(0, nodes).SelectMany(node => cluster[node].Node.Shards));

    private static string RoutesOf(LoopCluster cluster, int nodes) => string.Join(' ', CountsOf(cluster, nodes).Routes
        .Where(static route => route.Count > 0).Select(static route => $"{route.Route}={route.Count}"));
}
