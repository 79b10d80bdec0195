using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Transactions.Homes;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Tests that a transaction, script or command on several keys is applied once for each request ID.</summary>
public sealed class RetriedTransactionTests
{
    private const string Transfer = "MULTI|TORC.REQUEST id|DECR a|INCR n|EXEC";
    private const string Script = "TORC.REQUEST id EVAL return(redis.call('INCR','n')) 1 a";

    public static TheoryData<int, string, string> Requests()
    {
        (string Commands, string Reply)[] requests =
        [
            (Transfer, "*3 +OK :-1 :1"),
            (Script, ":1"),
            ("MULTI|GET b|SELECT 2|DEL a|SELECT 0|INCR n|TORC.REQUEST id|EXEC", "*6 $-1 +OK :0 +OK :1 +OK"),
            ("MULTI|TORC.REQUEST id|PUBLISH c m|INCR n|PUBLISH c m|DBSIZE|EXEC", "*5 +OK :0 :1 :0 :1"),
            ("WATCH b|" + Transfer, "*3 +OK :-1 :1"),
            ("TORC.REQUEST id MSETNX n 1 b 2", ":1"),
        ];
        var data = new TheoryData<int, string, string>();
        foreach (int nodes in (int[])[1, 5])
            Array.ForEach(requests, request => data.Add(nodes, request.Commands, request.Reply));
        return data;
    }

    [Theory]
    [MemberData(nameof(Requests))]
    public void A_retry_through_any_node_gets_the_first_reply(int nodes, string commands, string reply)
    {
        var cluster = new HomeCluster(nodes);
        foreach (LoopNode node in cluster.Nodes.Append(cluster.Loop[0]))
        {
            Run(cluster, node, commands).ShouldEndWith(reply);
            cluster.Loop.Elapse(nodes == 1 ? 25_000 : 2_000);
        }
        Run(cluster, cluster.Loop[0], "GET n").ShouldBe("$1 1");
    }

    [Theory]
    [InlineData("SET a 5")]
    [InlineData("DEL a")]
    [InlineData("PEXPIRE a 1")]
    [InlineData("MSET a 5 b 5")]
    public void The_ID_outlasts_other_writes_and_the_loss_of_a_replica(string write)
    {
        var cluster = new HomeCluster(nodes: 3);
        Run(cluster, cluster.Loop[0], Transfer).ShouldEndWith(":1");
        Run(cluster, cluster.Loop[1], write).ShouldNotStartWith("-");
        cluster.Loop.Elapse(5_000);
        cluster.Loop.Kill(0);

        Run(cluster, cluster.Loop[2], Transfer).ShouldEndWith("*3 +OK :-1 :1");

        Run(cluster, cluster.Loop[2], "GET n").ShouldBe("$1 1");
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 20_000)]
    [InlineData(3, 20_000)]
    public void The_ID_is_stored_on_disk_with_a_key_that_the_script_leaves_unchanged(int nodes, int elementBytes)
    {
        var cluster = new HomeCluster(nodes, shards: 1, storage: HomeCluster.Durable);
        Run(cluster, cluster.Loop[0], $"RPUSH a {new string('x', elementBytes)}|EXPIRE a 1000").ShouldBe(":1 :1");
        Run(cluster, cluster.Loop[0], Script).ShouldBe(":1");
        if (nodes == 1)
            cluster.Loop.Restart();

        Run(cluster, cluster.Loop[nodes - 1], Script).ShouldBe(":1");

        Run(cluster, cluster.Loop[0], "GET n|LLEN a|PERSIST a").ShouldBe("$1 1 :1 :1");
    }

    /// <summary>The first attempt is interrupted after each number of message delays.</summary>
    [Theory]
    [InlineData(Transfer, false)]
    [InlineData(Transfer, true)]
    [InlineData(Script, false)]
    [InlineData(Script, true)]
    public void A_retry_that_overlaps_its_first_attempt_is_applied_once(string commands, bool isKilled)
    {
        for (int hops = 0; hops < 16; hops++)
        {
            var cluster = new HomeCluster(nodes: 3, shards: 1);
            cluster.Send(cluster.Loop[0], commands.Split('|'));
            for (int hop = 0; hop < hops; hop++)
                cluster.Loop.Hop();
            if (isKilled)
                cluster.Loop.Kill(0);

            Run(cluster, cluster.Loop[1], commands).ShouldEndWith(":1", customMessage: $"after {hops} hops");

            cluster.Loop.Elapse(1_000);
            Run(cluster, cluster.Loop[2], "GET n").ShouldBe("$1 1", $"after {hops} hops");
        }
    }

    /// <summary>An application that builds its request again may not arrive at exactly the same commands.</summary>
    [Theory]
    [InlineData(Transfer, "MULTI|TORC.REQUEST id|DECR a|INCR n|GET b|EXEC", "-TIMEOUT the outcome is not known")]
    [InlineData(Transfer, "MULTI|SELECT 0|TORC.REQUEST id|DECR a|INCR n|EXEC", "-TIMEOUT the outcome is not known")]
    [InlineData(Transfer, "MULTI|TORC.REQUEST id|INCR n|DECR a|EXEC", "*3 +OK :-1 :1")]
    [InlineData(Transfer, "MULTI|TORC.REQUEST id|DECR a|INCR n|DBSIZE|EXEC", "*4 +OK :-1 :1 :2")]
    [InlineData("MULTI|TORC.REQUEST id|INCR n|EXEC", "TORC.REQUEST id INCR n", "*2 +OK :1")]
    [InlineData("TORC.REQUEST id INCR n", "MULTI|TORC.REQUEST id|INCR n|EXEC", "-TIMEOUT the outcome is not known")]
    [InlineData("TORC.REQUEST id MSET a 1 n 1", "TORC.REQUEST id MSET n 2 a 2", "+OK")]
    public void A_retry_with_other_commands_is_not_applied(string first, string retry, string reply)
    {
        var cluster = new HomeCluster(nodes: 3);
        Run(cluster, cluster.Loop[0], first);

        string replies = Run(cluster, cluster.Loop[1], retry);

        Run(cluster, cluster.Loop[2], "GET n").ShouldBe("$1 1");
        replies.ShouldContain(reply);
    }

    [Fact]
    public void An_aborted_transaction_does_not_use_up_its_ID_and_an_applied_one_is_not_aborted()
    {
        var cluster = new HomeCluster(nodes: 3);
        foreach (bool isApplied in (bool[])[false, true])
        {
            Run(cluster, cluster.Loop[0], "WATCH b").ShouldBe("+OK");
            Run(cluster, cluster.Loop[1], "INCR b").ShouldStartWith(":");
            Run(cluster, cluster.Loop[0], Transfer).ShouldEndWith(isApplied ? ":-1 :1" : "*-1");
            Run(cluster, cluster.Loop[0], Transfer).ShouldEndWith(":-1 :1");
        }
    }

    [Fact]
    public void A_retry_whose_reply_was_too_long_to_keep_gets_TIMEOUT_and_changes_nothing()
    {
        var cluster = new HomeCluster(nodes: 3);
        string commands = $"MULTI|TORC.REQUEST id|INCR n|ECHO {new string('x', 10_000)}|EXEC";
        Run(cluster, cluster.Loop[0], commands).ShouldEndWith("xxx");

        Run(cluster, cluster.Loop[1], commands).ShouldContain("+QUEUED -TIMEOUT the outcome is not known");

        Run(cluster, cluster.Loop[1], "GET n").ShouldBe("$1 1");
    }

    [Theory]
    [InlineData("INCR n|FLUSHDB", "cannot cover 'flushdb'")]
    [InlineData("INCR n|SUBSCRIBE c", "cannot cover 'subscribe'")]
    [InlineData("INCR n|TORC.REQUEST other", "was queued more than once")]
    [InlineData("GET n", "requires a transaction that writes a key")]
    public void A_transaction_that_an_ID_cannot_protect_is_discarded(string commands, string error)
    {
        var cluster = new HomeCluster(nodes: 1);

        Run(cluster, cluster.Loop[0], $"MULTI|TORC.REQUEST id|{commands}|EXEC")
            .ShouldContain($"-EXECABORT Transaction discarded because TORC.REQUEST {error}");

        Run(cluster, cluster.Loop[0], "GET n").ShouldBe("$-1");
    }

    [Fact]
    public void A_script_with_an_ID_cannot_flush()
    {
        var cluster = new HomeCluster(nodes: 3);
        Run(cluster, cluster.Loop[0], "SET a 1").ShouldBe("+OK");

        Run(cluster, cluster.Loop[0], "TORC.REQUEST id EVAL return(redis.call('FLUSHDB')) 1 n")
            .ShouldContain("a script with a request ID cannot flush");

        Run(cluster, cluster.Loop[0], "GET a").ShouldBe("$1 1");
    }

    [Fact]
    public void A_write_of_a_time_series_takes_its_ID_from_a_transaction()
    {
        var cluster = new HomeCluster(nodes: 3);
        Run(cluster, cluster.Loop[0], "TORC.REQUEST id TS.INCRBY t 1").ShouldEndWith("the command after MULTI");

        foreach (LoopNode node in cluster.Nodes)
            Run(cluster, node, "MULTI|TORC.REQUEST id|TS.INCRBY t 1 TIMESTAMP 5|EXEC").ShouldEndWith("+OK :5");

        Run(cluster, cluster.Loop[0], "TS.GET t").ShouldBe("*2 :5 +1");
    }

    private static string Run(HomeCluster cluster, LoopNode node, string commands) =>
        cluster.Run(node, commands.Split('|'));
}
