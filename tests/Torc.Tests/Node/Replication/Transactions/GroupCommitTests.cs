using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// Tests group commit, in which a shard runs all waiting transactions and commits them as one write batch.
/// </summary>
public sealed class GroupCommitTests
{
    private const string Increment = "EVAL \"return redis.call('INCR', KEYS[1])\" 1";

    [Fact]
    public void A_pipeline_of_scripts_commits_in_one_round_trip()
    {
        var cluster = new LoopCluster(3, shards: 1);
        Send(cluster[0], [$"{Increment} a", $"{Increment} b", $"{Increment} a"]);

        cluster.Deliver(0, 1).ShouldBeTrue();
        cluster.Deliver(1, 0).ShouldBeTrue();

        cluster[0].TakeOutput().ShouldBe(":1 :1 :2");
    }

    [Fact]
    public void A_burst_of_pushes_to_one_list_is_replicated_as_one_patch()
    {
        LoopCluster cluster = Open(3, shards: 1);
        Run(cluster, 0, [.. Enumerable.Repeat("RPUSH list x", 500)]);
        long sent = cluster.BytesSent;

        Send(cluster[0], Enumerable.Repeat("RPUSH list x", 500));
        cluster.Run();

        cluster[0].TakeOutput().ShouldBe(string.Join(' ', Enumerable.Range(501, 500).Select(static n => $":{n}")));
        (cluster.BytesSent - sent).ShouldBeLessThan(5_000);
    }

    /// <summary>
    /// The expected replies come from a single node that gets one command at a time, and so never groups commands.
    /// </summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 3)]
    [InlineData(3, 1)]
    [InlineData(3, 3)]
    [InlineData(5, 2)]
    public void A_pipeline_replies_as_if_its_commands_were_sent_one_by_one(int nodes, int shards)
    {
        ulong seed = (ulong)((10 * nodes) + shards);
        var random = new SeededRandom(seed);
        LoopCluster cluster = Open(nodes, shards), reference = Open(1, 1);
        for (int round = 0; round < 60; round++)
        {
            string[] commands = [.. Enumerable.Range(0, 1 + random.Below(20)).Select(_ => RandomCommand(random))];
            string expected = string.Join(' ', commands.Select(command => Run(reference, 0, [command])));
            Run(cluster, random.Below(nodes), commands).ShouldBe(expected, $"seed {seed}, round {round}");
        }
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(5, 2)]
    public void Nodes_take_turns_on_a_contended_key(int nodes, int shards)
    {
        LoopCluster cluster = Open(nodes, shards);
        int[] answered = new int[nodes];
        for (int step = 0; step < 1_500; step++)
        {
            for (int node = 0; node < nodes; node++)
            {
                answered[node] += cluster[node].TakeOutput().Count(static letter => letter == ':');
                if (cluster[node].IsIdle)
                    Send(cluster[node], [$"{Increment} hot"]);
            }
            cluster.RunOnce();
        }

        answered.Min().ShouldBeGreaterThan(Math.Max(10, answered.Max() / 3), string.Join(' ', answered));
    }

    [Fact]
    public void Repeated_conflicts_on_a_key_that_all_transactions_use_do_not_shrink_the_groups()
    {
        const int nodes = 3, pipeline = 100, bursts = 30;
        LoopCluster cluster = Open(nodes, shards: 1);
        int[] exchanges = new int[bursts];
        for (int burst = 0; burst < bursts; burst++)
        {
            for (int node = 0; node < nodes; node++)
                Send(cluster[node], Enumerable.Repeat($"{Increment} hot", pipeline));
            while (Enumerable.Range(0, nodes).Any(node => !cluster[node].IsIdle) && ++exchanges[burst] < 10_000)
            {
                if (!cluster.RunOnce())
                    cluster.Elapse(20);
            }
        }

        exchanges.Max().ShouldBeLessThanOrEqualTo(2 * exchanges[0], string.Join(' ', exchanges));
        Run(cluster, 0, ["GET hot"]).ShouldEndWith($"$4 {nodes * pipeline * bursts}");
    }

    [Fact]
    public void Commit_records_are_reused()
    {
        var cluster = new LoopCluster(3, shards: 1);
        // Only a transaction with several keys writes a commit record, the internal row that stores its outcome.
        for (int count = 1; count <= 200; count++)
            Run(cluster, 0, [$"MSET a {count} b {count}"]).ShouldBe("+OK");

        cluster[1].LiveRecords(KeyspaceSettings.SystemId).ShouldBeInRange(1, 9);
    }

    [Fact]
    public void Pipelined_deletes_commit_together()
    {
        var cluster = new LoopCluster(3, shards: 1);
        Send(cluster[0], ["MSET a 1 b 1", "DEL a c", "DEL a b"]);
        cluster.Deliver(0, 1);
        cluster.Deliver(1, 0);
        cluster[0].TakeOutput().ShouldBe("+OK :1 :1");
    }

    [Fact]
    public void CPU_heavy_scripts_do_not_all_run_in_one_uninterrupted_step()
    {
        var cluster = new LoopCluster(3, shards: 1);
        string script = "for i = 1, 20 do for j = 1, 20000 do end redis.call('INCR', KEYS[1]) end return 1";
        Send(cluster[0], Enumerable.Repeat($"EVAL \"{script}\" 1 a", 100));
        cluster.Deliver(0, 1);
        cluster.Deliver(1, 0);
        cluster[0].TakeOutput().ShouldBeEmpty();
        cluster.Run();
        cluster[1].Call("GET", "a").ShouldBe("$4 2000");
    }

    [Fact]
    public void Scripts_in_one_group_draw_different_elements()
    {
        LoopCluster cluster = Open(1, 1);
        Run(cluster, 0, [$"SADD set {string.Join(' ', Enumerable.Range(100, 100))}"]).ShouldBe(":100");
        string draw = "EVAL \"return tonumber(redis.call('SRANDMEMBER', KEYS[1]))\" 1 set";
        Run(cluster, 0, [.. Enumerable.Repeat(draw, 10)]).Split(' ').Distinct().Count().ShouldBeGreaterThan(5);
    }

    [Theory]
    [InlineData("QUORUM")]
    [InlineData("ALL")]
    public void A_commit_publishes_its_notifications_although_its_client_has_left(string level)
    {
        KeyEventKinds events = KeyEventKinds.KeyspaceChannel | KeyEventKinds.String;
        var cluster = new LoopCluster(3, shards: 1, options: new NodeOptions { KeyEvents = events });
        cluster[1].CallAndWait("SUBSCRIBE", "__keyspace@0__:a");
        cluster[0].Call("TORC.CONSISTENCY", "WRITE", level);
        Send(cluster[0], ["MSET a 1 b 1"]);
        while (cluster[0].Node.Shards[0].Locks.IsEmpty)
            cluster.RunOnce().ShouldBeTrue();
        cluster[0].Reconnect();
        cluster.Elapse(100);
        cluster[1].TakeOutput().ShouldBe("*3 $7 message $16 __keyspace@0__:a $3 set");
    }

    [Fact]
    public void A_transaction_on_many_keys_is_not_starved_by_plain_writes()
    {
        const int Keys = 3_000;
        var cluster = new LoopCluster(3, shards: 1);
        var random = new SeededRandom(1);
        cluster[0].Send(["MSET", .. Enumerable.Range(0, 2 * Keys).Select(static index => $"{index / 2}")]);
        for (int step = 0; step < 8; step++)
        {
            // Each write reaches a quorum before the next message of the transaction arrives.
            Send(cluster[1], [$"SET {random.Below(Keys)} x"]);
            while (cluster.Deliver(1, 2) | cluster.Deliver(2, 1))
            {
            }
            Exchange(cluster);
            cluster[0].Tick();
        }
        cluster[0].TakeOutput().ShouldBe("+OK");
    }

    /// <summary>
    /// Pauses RPOPLPUSH after each possible number of frames (messages) between the shards of a single node, and then
    /// lets a second client use the same keys.
    /// </summary>
    [Theory]
    [InlineData("RPOP from", "LLEN to", "$3 job :0|$-1 :1")]
    [InlineData("SET from 2|GET from", "STRLEN from", "+OK $1 2 :1")]
    public void A_transaction_across_the_shards_of_one_node_is_isolated(string commands, string check, string allowed)
    {
        for (int frames = 0; frames < 8; frames++)
        {
            LoopCluster cluster = Open(1, 8);
            LoopNode node = cluster[0];
            node.ShardOf("from").ShouldNotBe(node.ShardOf("to"));
            cluster.RouteTo("to", isBusy: false, "from");
            node.Call("RPUSH", "from", "job");
            node.HoldsOwnFrames = true;
            Send(node, ["RPOPLPUSH from to"]);
            for (int delivered = 0; delivered < frames; delivered++)
                node.DeliverOneOwnFrame();
            node.Reconnect();
            Send(node, commands.Split('|'));
            node.HoldsOwnFrames = false;
            cluster.Elapse(100);
            Run(cluster, 0, [check]).ShouldBeOneOf(allowed.Split('|'), $"after {frames} frames");
        }
    }

    /// <summary>Delivers all messages from node 0, and then all messages to it.</summary>
    private static void Exchange(LoopCluster cluster)
    {
        foreach ((int from, int to) in (ReadOnlySpan<(int, int)>)[(0, 1), (0, 2), (1, 0), (2, 0)])
        {
            while (cluster.Deliver(from, to))
            {
            }
        }
    }

    private static string RandomCommand(SeededRandom random)
    {
        string list = $"list{random.Below(3)}", other = $"list{random.Below(3)}", counter = $"n{random.Below(3)}";
        string push = $"redis.call('RPUSH', KEYS[1], string.rep('{random.Below(10)}', 40))";
        return random.Below(12) switch
        {
            0 => $"LRANGE {list} 0 1",
            1 => $"RPOPLPUSH {list} {other}",
            2 => $"MSET {counter} 7 n3 8",
            3 => $"EVAL \"{push} return redis.call('INCR', '{counter}')\" 1 {list}", // an undeclared key
            // KEYS cannot run in a group commit, so this script interrupts its group after it has pushed.
            4 => $"EVAL \"{push} return #redis.call('KEYS', '*')\" 1 {list}",
            5 => $"EVAL \"{push} return redis.call('INCR', KEYS[1])\" 1 {list}", // fails after a write
            6 => $"EVALSHA {new string('0', 40)} 1 {list}",
            7 => "EVAL \"return 5\" 0",
            8 => $"EVAL \"return {push}\" 1 {list}",
            9 => "EVAL too-few",
            _ => $"{Increment} {counter}",
        };
    }

    private static LoopCluster Open(int nodes, int shards) => new(
        nodes,
        shards: shards,
        storage: new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(rowBytesMin: 300),
        });

    private static void Send(LoopNode node, IEnumerable<string> commands) =>
        node.Receive(Encoding.ASCII.GetBytes(string.Concat(commands.Select(static command => command + "\r\n"))));

    private static string Run(LoopCluster cluster, int node, string[] commands)
    {
        Send(cluster[node], commands);
        cluster.Run();
        for (int ticks = 0; ticks < 100 && !cluster[node].IsIdle; ticks++)
            cluster.Elapse(20);
        return cluster[node].TakeOutput();
    }
}
