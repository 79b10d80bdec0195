using Torc.Commands;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Protocols.Resp;
using Torc.Scripts;
using Torc.Storage;
using static Torc.Tests.Node.Replication.Transactions.Homes.HomeCluster;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Tests envelopes while no node fails. An envelope carries transactions to their home, the shard that runs all
/// transactions on their keys, and routes map keys to homes. The home either commits the transactions or returns them
/// for the sender to run. The outsider is a node that is not a replica of the keys. <c>LosesResults</c> discards the
/// results in the home's replies, so that the sender must read them from the replicas.
/// </summary>
public sealed class EnvelopeTests
{
    private const string Key = Tag + "n";

    [Fact]
    public void A_home_gets_the_source_of_a_script_only_if_it_lacks_it()
    {
        const string Script = "return redis.call('INCR', KEYS[1])";
        var cluster = new HomeCluster();
        string hash = cluster.Outsider.Call("SCRIPT", "LOAD", Script).Split(' ')[1];

        cluster.Run(cluster.Outsider, $"EVALSHA {hash} 1 {Key}").ShouldBe(":1");
        cluster.Run(cluster.Outsider, "MULTI", $"EVALSHA {hash} 1 {Key}", "EXEC").ShouldBe("+OK +QUEUED *1 :2");

        cluster.Outcomes.ShouldBe(
            [EnvelopeOutcome.UnknownScript, EnvelopeOutcome.Committed, EnvelopeOutcome.Committed]);
        cluster.BodiesOf(PeerMessageKind.Envelope).Select(static body => body.AsSpan().IndexOf("redis.call"u8) >= 0)
            .ShouldBe([false, true, false]);
        cluster.Run(cluster.Outsider, $"EVALSHA {new string('0', 40)} 1 {Key}").ShouldStartWith("-NOSCRIPT");
    }

    [Fact]
    public void A_blocking_command_that_finds_nothing_at_the_home_waits_and_holds_back_its_pipeline()
    {
        var cluster = new HomeCluster();
        cluster.Run(cluster.Home, $"RPUSH {Key} a");

        cluster.Outsider.CallPipelined($"BLPOP {Key} 0", $"BLPOP {Key} 0", $"BLPOP {Key} 0")
            .ShouldBe($"*2 $4 {Key} $1 a");
        cluster.Outcomes.ShouldContain(EnvelopeOutcome.Committed);
        cluster.Run(cluster.Replica, $"RPUSH {Key} b c d").ShouldBe(":3");

        cluster.Run(cluster.Outsider, $"LRANGE {Key} 0 -1").ShouldBe($"*2 $4 {Key} $1 b *2 $4 {Key} $1 c *1 $1 d");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Messages_and_keyspace_notifications_are_published_once(bool losesResults)
    {
        const string Writing = "redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', 'news', 'second')";
        const string Reading = "redis.call('PUBLISH', 'news', 'third') return redis.call('GET', KEYS[1])";
        var options = new NodeOptions { KeyEvents = KeyEventKinds.KeyeventChannel | KeyEventKinds.String };
        var cluster = new HomeCluster(options: options) { LosesResults = losesResults };
        cluster.Replica.Call("SUBSCRIBE", "news", "__keyevent@0__:incrby");
        cluster.Loop.Elapse(100);

        cluster.Run(cluster.Outsider, "MULTI", $"INCR {Key}", "PUBLISH news first", $"GET {Key}", "EXEC")
            .ShouldEndWith("*3 :1 :1 $1 1");
        cluster.Run(cluster.Outsider, Eval(Writing, Key)).ShouldBe(":1");
        cluster.Run(cluster.Outsider, Eval(Reading, Key)).ShouldBe("$1 2");
        cluster.Loop.Elapse(100);

        cluster.Replica.TakeOutput()
            .Split("*3 ", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(static message => message.Split(' ')[^1])
            .ShouldBe([Key, "first", Key, "second", "third"], ignoreOrder: true);
        cluster.Outcomes.ShouldAllBe(static outcome => outcome == EnvelopeOutcome.Committed);
        cluster.Outcomes.Count().ShouldBeGreaterThanOrEqualTo(3);
    }

    [Fact]
    public void A_denial_inside_a_script_is_logged_once_on_the_clients_node()
    {
        HomeCluster cluster = WithUser("~{q}* +@all -hset");

        cluster.Run(cluster.Outsider, Increment(Key)).ShouldBe(":1");
        cluster.Run(cluster.Outsider, Eval("redis.call('INCR', KEYS[1]) return redis.pcall('HSET', '{q}h', 1, 1)", Key))
            .ShouldContain("has no permissions to run the 'hset' command");

        cluster.Outcomes.ShouldBe([EnvelopeOutcome.Committed, EnvelopeOutcome.Returned]);
        cluster.Run(cluster.Outsider, $"GET {Key}").ShouldBe("$1 2");
        cluster.Run(cluster.Outsider, "ACL LOG").ShouldStartWith("*1 *20 $5 count :1 ");
        cluster.Run(cluster.Home, "ACL LOG").ShouldBe("*0");
    }

    [Fact]
    public void A_user_who_may_not_read_all_keys_cannot_sort_by_a_pattern_at_the_home()
    {
        HomeCluster cluster = WithUser("~{q}list +@all");
        cluster.Run(cluster.Home, "RPUSH {q}list 1", "SET {q}secret1 hidden");

        cluster.Run(cluster.Outsider, "MULTI", "SORT {q}list GET {q}secret*", "EXEC")
            .ShouldEndWith("denied due to insufficient ACL permissions.");
    }

    [Fact]
    public void The_rights_of_the_default_user_do_not_apply_to_another_user_at_the_home()
    {
        HomeCluster cluster = WithUser("~* +@all");
        cluster.Run(cluster.Home, "RPUSH {q}list 1", "SET {q}value1 shown");
        cluster.Run(cluster.Home, "ACL SETUSER default off resetkeys").ShouldNotStartWith("-");
        cluster.Loop.Elapse(1_000);

        cluster.Run(cluster.Outsider, "MULTI", "SORT {q}list GET {q}value*", "EXEC").ShouldEndWith("*1 *1 $5 shown");
        cluster.Run(cluster.Outsider, $"INCR {Key}", $"GET {Key}").ShouldBe(":1 $1 1");
        cluster.Run(cluster.Outsider, Increment(Key)).ShouldBe(":2");

        cluster.Outcomes.ShouldBe([EnvelopeOutcome.Committed, EnvelopeOutcome.Committed, EnvelopeOutcome.Committed]);
    }

    [Theory]
    [InlineData("ACL SETUSER worker -hset")]
    [InlineData("SWAPDB 0 1")]
    public void An_envelope_is_returned_if_rights_or_databases_have_changed_on_its_way(string change)
    {
        HomeCluster cluster = WithUser("~* +@all", new NodeOptions { PeerStallMs = 2_000 });
        cluster.Loop.Cut(cluster.Outsider.Index, cluster.Home.Index);
        cluster.Outsider.SendPipelined(Increment(Key));
        cluster.Send(cluster.Home, change);
        cluster.Loop.Elapse(1_000);

        cluster.Loop.Heal(cluster.Outsider.Index, cluster.Home.Index);

        cluster.Run(cluster.Outsider).ShouldBe(":1");
        cluster.Outcomes.ShouldBe([EnvelopeOutcome.Returned]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_home_with_another_dialect_or_other_script_limits_returns_a_script(bool isDialect)
    {
        var cluster = new HomeCluster();
        NodeOptions other = isDialect
            ? new NodeOptions { Dialect = Dialect.Valkey }
            : new NodeOptions { Families = new CommandOptions { Scripts = new ScriptLimits { StepsMax = 100 } } };
        cluster.Home.Node.Configure(other, RespLimits.Default);

        cluster.Run(cluster.Outsider, Eval("for i = 1, 200 do end return redis.call('INCR', KEYS[1])", Key))
            .ShouldBe(":1");

        cluster.Outcomes.ShouldBe([EnvelopeOutcome.Returned]);
    }

    [Theory]
    [InlineData(60_000)]
    [InlineData(100_000)]
    [InlineData(300_000)]
    public void Large_calls_and_large_replies_run_once_and_in_order(int bytes)
    {
        var cluster = new HomeCluster();
        string value = new('v', bytes);
        string read = Eval("return {redis.call('INCR', KEYS[1]), redis.call('GET', KEYS[2])}", Key, "{q}big");

        cluster.Run(cluster.Outsider, $"INCR {Key}", $"SET {{q}}big {value}", $"INCR {Key}").ShouldBe(":1 +OK :2");
        cluster.Run(cluster.Outsider, read, read, read, $"INCR {Key}").Replace(value, "v", StringComparison.Ordinal)
            .ShouldBe($"*2 :3 ${bytes} v *2 :4 ${bytes} v *2 :5 ${bytes} v :6");

        cluster.BodiesOf(PeerMessageKind.Envelope).Concat(cluster.BodiesOf(PeerMessageKind.EnvelopeReply))
            .Max(static body => body.Length).ShouldBeLessThan(256 << 10);
    }

    [Fact]
    public void A_disconnect_at_any_point_leaves_the_transaction_atomic_and_the_node_working()
    {
        var cluster = new HomeCluster();
        for (int hops = 0; hops < 8; hops++)
        {
            cluster.Outsider.SendPipelined("MULTI", $"INCR {Key}", "PUBLISH news text", "INCR {q}other", "EXEC");
            for (int hop = 0; hop < hops; hop++)
                cluster.Loop.Hop();

            cluster.Outsider.Reconnect();

            cluster.Loop.Run();
            cluster.Run(cluster.Outsider, $"MGET {Key} {{q}}other").ShouldBe($"*2 $1 {hops + 1} $1 {hops + 1}");
        }
    }

    [Theory]
    [InlineData(StorageMode.Memory)]
    [InlineData(StorageMode.Log)]
    public void A_full_home_refuses_writes_but_lets_other_nodes_delete(StorageMode mode)
    {
        var cluster = new HomeCluster(FullCluster.Open(nodes: 3, mode));
        cluster.Run(cluster.Home, $"MSET {Key} 1 {{q}}other 2");
        cluster.Loop.Fill();
        cluster.Loop.RouteTo(Tag, isBusy: true, Key);

        cluster.Run(cluster.Replica, "MULTI", $"INCR {Key}", $"SET {{q}}new {new string('v', 4_000)}", "EXEC")
            .ShouldContain(FullCluster.RefusalOf(mode));
        cluster.Run(cluster.Replica, $"MGET {Key} {{q}}new").ShouldBe("*2 $1 1 $-1");
        cluster.Loop.RouteTo(Tag, isBusy: true, Key);
        cluster.Run(cluster.Replica, $"DEL {Key} {{q}}other").ShouldBe(":2");
    }

    [Fact]
    public void Cluster_level_7_sends_no_envelopes_or_routes()
    {
        var cluster = new HomeCluster(level: ClusterLevel.AtomicCommits);
        for (int round = 0; round < 5; round++)
        {
            foreach (LoopNode node in cluster.Nodes)
                node.SendPipelined(Increment(Key), $"INCR {Key}");
            foreach (LoopNode node in cluster.Nodes)
                cluster.Run(node).ShouldNotContain("-");
        }

        cluster.Run(cluster.Outsider, $"GET {Key}").ShouldBe("$2 50");
        cluster.Messages.ShouldNotContain(static message =>
            message.Kind >= PeerMessageKind.Envelope && message.Kind <= PeerMessageKind.RecordReply);
    }

    [Fact]
    public void Contention_gives_keys_one_route_on_all_nodes_which_ends_with_the_load()
    {
        var cluster = new HomeCluster(nodes: 3, shards: 4);
        string[] keys = ["a", "b", "c", "a"];
        void Compete(int rounds)
        {
            for (int round = 0; round < rounds; round++)
            {
                foreach (LoopNode node in cluster.Nodes)
                    node.SendPipelined("MULTI", $"INCR {keys[node.Index]}", $"INCR {keys[node.Index + 1]}", "EXEC");
                foreach (LoopNode node in cluster.Nodes)
                    cluster.Run(node).ShouldNotContain("-");
                cluster.Loop.Elapse(20);
            }
        }

        Compete(rounds: 20);
        cluster.Messages.Clear();
        Compete(rounds: 3 * RouteTable.LifetimeMs / 20);

        cluster.Messages.Where(static message => message.Kind == PeerMessageKind.Envelope)
            .Select(static message => (message.To, message.Partition)).Distinct().ShouldHaveSingleItem();
        cluster.Outcomes.Count(static outcome => outcome == EnvelopeOutcome.Committed).ShouldBeGreaterThan(2 * 140);
        cluster.Run(cluster.Home, "MGET a b c").ShouldBe("*3 $3 340 $3 340 $3 340");
        cluster.Loop.Elapse(RouteTable.LifetimeMs + 100);
        cluster.Nodes.ShouldAllBe(static node => node.Node.Routes.IsEmpty);
    }

    /// <summary>Creates a cluster with the ACL user "worker", and logs the outsider's client in as that user.</summary>
    private static HomeCluster WithUser(string rules, NodeOptions? options = null)
    {
        var cluster = new HomeCluster(options: options);
        cluster.Run(cluster.Home, $"ACL SETUSER worker on >secret {rules}").ShouldBe("+OK");
        cluster.Loop.Elapse(1_000);
        cluster.Run(cluster.Outsider, "AUTH worker secret").ShouldBe("+OK");
        return cluster;
    }
}
