using Torc.Node;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Replication.Sites;

/// <summary>
/// Counts the round trips between sites (data centers). A layout such as "2+2+1" gives the number of replicas in each
/// site.
/// </summary>
public sealed class SiteRoundTripTests
{
    private static readonly string LongValue = new('v', 5_000);

    /// <summary>Pipelines and the ends of their replies. Each client replaces # with its own number.</summary>
    private static readonly (string Commands, string Reply)[] Calls =
    [
        ("SET s# v", "+OK"),
        ("GET s#", "$1 v"),
        ("SETNX s# w", ":0"),
        ("EXPIRE s# 1000", ":1"),
        ("DEL s#", ":1"),
        ("INCR a#", ":1"),
        ("INCR a#", ":2"),
        ("HSET h# f v", ":1"),
        ($"HSET h# long {LongValue}", ":1"),
        ("HSET h# g v", ":1"),
        ("HSET h# i v", ":1"),
        ("HLEN h#", ":4"),
        ("ZADD z# 1 m", ":1"),
        ("XADD x# 1-1 f v", "1-1"),
        ("JSON.SET j# $ 1", "+OK"),
        ("TS.ADD t# 7 1", ":7"),
        ("LPUSH {q#}waiting a b", ":2"),
        ("LMOVE {q#}waiting {q#}active LEFT LEFT", "$1 b"),
        ("BRPOP {q#}waiting 0", "$1 a"),
        ("EVAL return(redis.call('INCR',KEYS[1])) 1 a#", ":3"),
        ("EVAL return(redis.call('INCR',KEYS[1])+redis.call('INCR',KEYS[2])) 2 a# b#", ":5"),
        ("MULTI|INCR {q#}n|LPUSH {q#}active c|EXEC", "*2 :1 :2"),
        ("MULTI|INCR a#|INCR b#|INCR c#|EXEC", "*3 :5 :2 :1"),
        ("SADD u# m|EXPIRE u# 1000|INCR c#", ":1 :1 :2"),
        ("MSET a# 1 b# 2 c# 3", "+OK"),
        ("MGET a# b# c#", "$1 1 $1 2 $1 3"),
    ];

    [Theory]
    [InlineData("1+1+1", 3, 1, false)]
    [InlineData("1+1+1", 6, 3, true)]
    [InlineData("2+2+1", 5, 1, true)]
    [InlineData("2+2+1", 9, 3, false)]
    [InlineData("3+3", 8, 2, false)]
    public void Uncontended_work_takes_one_round_trip_to_the_nearest_site(
        string layout, int nodes, int shards, bool isDurable)
    {
        var cluster = new SiteCluster(layout, nodes, shards, isDurable);
        cluster.Loop.Events.Clear();

        cluster.Nodes.SelectMany(node => SlowCalls(cluster, node)).ToArray().ShouldBeEmpty();

        cluster.Loop.Events.ShouldNotContain(static reported => reported.Kind == NodeEventKind.SpeculativeRead);
    }

    [Theory]
    [InlineData("1+1+1", 4, 0)]
    [InlineData("2+2+1", 5, 0)]
    [InlineData("2+2+1", 6, 1)]
    [InlineData("2+2+1", 5, 2)]
    public void Uncontended_work_takes_one_round_trip_after_a_site_is_lost(string layout, int nodes, int lostSite)
    {
        var cluster = new SiteCluster(layout, nodes, shards: 2);
        ILookup<bool, LoopNode> isLost = cluster.Nodes.ToLookup(node => cluster.SiteOf(node) == lostSite);

        foreach (LoopNode node in isLost[true])
            cluster.Loop.Kill(node.Index);
        cluster.Loop.Elapse(20);

        isLost[false].SelectMany(node => SlowCalls(cluster, node)).ToArray().ShouldBeEmpty();
        ClusterView view = isLost[false].First().Node.View;
        view.Map!.Voters.Count(view.IsUp).ShouldBeGreaterThan(view.Map.Voters.Count / 2);
    }

    [Fact]
    public void A_script_that_only_reads_several_keys_takes_one_round_trip()
    {
        var cluster = new SiteCluster("2+2+1", nodes: 6, shards: 2);
        cluster.Call(cluster.Nodes[0], "MSET a 1 b 2");
        cluster.Loop.Elapse(200);

        foreach (LoopNode node in cluster.Nodes)
            cluster.Call(node, "EVAL return(redis.call('GET','a')+redis.call('GET','b')) 2 a b").ShouldBe((":3", 1));
    }

    [Theory]
    [InlineData("QUORUM", 2)]
    [InlineData("LOCAL_QUORUM", 1)]
    public void Looking_up_script_code_adds_a_round_trip_only_at_QUORUM(string level, int withLookup)
    {
        var cluster = new SiteCluster("1+1+1", nodes: 3, shards: 1);
        (LoopNode loader, LoopNode caller) = (cluster.Nodes[0], cluster.Nodes[1]);
        const string body = "return(redis.call('INCR',KEYS[1]))";
        string hash = cluster.Call(loader, $"SCRIPT LOAD {body}").Replies[^40..];
        loader.Call("FUNCTION", "LOAD", $"#!lua name=lib\nredis.register_function('add', function(KEYS) {body} end)");
        cluster.AwaitReplies(loader);
        caller.CallPipelined($"TORC.CONSISTENCY READ {level}").ShouldBe("+OK");

        cluster.Call(caller, $"EVALSHA {hash} 1 a").ShouldBe((":1", withLookup));
        cluster.Call(caller, $"EVALSHA {hash} 1 b").ShouldBe((":1", 1));
        cluster.Call(caller, "FCALL add 1 c").ShouldBe((":1", withLookup));
    }

    [Fact]
    public void Transactions_on_busy_keys_run_in_the_site_of_their_clients()
    {
        var cluster = new SiteCluster("2+2+1", nodes: 5, shards: 1);
        int site = cluster.Nodes[0].ReplicasOf("q")[0] % 3 == 0 ? 1 : 0;
        LoopNode[] workers = [cluster.Nodes[site], cluster.Nodes[site + 3]];
        string[] transaction = ["MULTI", "INCR {q}a", "INCR {q}b", "EXEC"];
        Array.ForEach(workers, worker => worker.SendPipelined(transaction));
        cluster.AwaitReplies(workers);

        workers[0].Node.Routes.IsEmpty.ShouldBeFalse();
        workers.Select(worker => cluster.Call(worker, transaction).RoundTrips).ToArray().ShouldBe([1, 1]);
    }

    [Fact]
    public void A_global_update_loses_no_local_increment_of_its_own_site()
    {
        var cluster = new SiteCluster("2+2+1", nodes: 5, shards: 1);
        (LoopNode global, LoopNode local) = (cluster.Nodes[0], cluster.Nodes[3]);
        local.CallPipelined("TORC.CONSISTENCY WRITE LOCAL_QUORUM").ShouldBe("+OK");

        for (int key = 0; key < 12; key++)
        {
            global.CallPipelined($"INCR k{key}");
            local.CallPipelined($"INCR k{key}");
            cluster.AwaitReplies(global, local);

            (global.TakeOutput(), local.TakeOutput()).ShouldBe((":1", ":2"));
            cluster.Call(local, $"INCR k{key}").ShouldBe((":3", 0));
        }
    }

    [Fact]
    public void A_command_gets_past_a_frozen_replica_of_its_own_site()
    {
        var cluster = new SiteCluster("2+2+1", nodes: 5, shards: 1);
        int proposer = cluster.Nodes[0].ReplicasOf("k").First(static node => node % 3 == 0);
        cluster.Loop.Paused = 3 - proposer;

        cluster.Call(cluster.Nodes[proposer], "INCR k").Replies.ShouldBe(":1");
        cluster.Loop.Elapse(200);
        cluster.Call(cluster.Nodes[proposer], "INCR k").ShouldBe((":2", 1));

        cluster.Loop.Paused = -1;
        cluster.Loop.Elapse(1_000);
        cluster.Call(cluster.Nodes[1], "GET k").Replies.ShouldBe("$1 2");
    }

    [Fact]
    public void Plain_writes_and_updates_of_one_key_from_all_sites_do_not_preempt_each_other_forever()
    {
        var cluster = new SiteCluster("2+2+1", nodes: 5, shards: 1);
        for (int round = 0; round < 5; round++)
        {
            foreach (LoopNode node in cluster.Nodes)
                node.SendPipelined((node.Index + round) % 2 == 0 ? "SET k 0" : "INCR k");
            cluster.AwaitReplies(cluster.Nodes);

            string.Concat(cluster.Nodes.Select(static node => node.TakeOutput())).ShouldNotContain("-");
        }
    }

    private static IEnumerable<string> SlowCalls(SiteCluster cluster, LoopNode node)
    {
        foreach ((string commands, string reply) in Calls)
        {
            string own = commands.Replace("#", $"{node.Index}", StringComparison.Ordinal);
            (string replies, double roundTrips) = cluster.Call(node, own.Split('|'));
            replies.ShouldEndWith(reply);
            node.Node.View.Peers.Any(static peer => peer.Responsiveness != Responsiveness.Responsive).ShouldBeFalse();
            if (roundTrips != 1)
                yield return $"{own[..Math.Min(own.Length, 40)]}: {roundTrips}";
        }
    }
}
