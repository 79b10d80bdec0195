using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Clients.Sessions;

/// <summary>
/// Tests that a pipeline takes effect in order, even around multi-step and multi-key commands. A write is superseded if
/// a replica already has a newer version, and is then retried with a new timestamp.
/// </summary>
public class PipelineOrderTests
{
    public static TheoryData<string, string> Pipelines => new()
    {
        { "SET a 1|RENAME a b|GET b|SET a 2|DBSIZE|FLUSHALL|GET a|GET b", "+OK +OK $1 1 +OK :2 +OK $-1 $-1" },
        { "SET a 1|COPY a b|SET a 2|GET b|COPY a b|COPY a b REPLACE|APPEND a x|GET b", "+OK :1 +OK $1 1 :0 :1 :2 $1 2" },
        { "MSET a 1 b 2|RENAMENX a b|DEL b|RENAMENX a b|SET a 3|GET b", "+OK :0 :1 :1 +OK $1 1" },
        { "SET b 0|MSETNX a 1 b 2|DEL b a|MSETNX a 1 b 2|APPEND b x|MGET a b", "+OK :0 :1 :1 :2 *2 $1 1 $2 2x" },
        { "INCR a|DBSIZE|INCR a|DEL a|DBSIZE|SET a 1|DBSIZE", ":1 :1 :2 :1 :0 +OK :1" },
        { "INCR a|FLUSHDB|INCR a|GET a|FLUSHALL ASYNC|INCR a|DEL a|FLUSHALL|GET a", ":1 +OK :1 $1 1 +OK :1 :1 +OK $-1" },
        { "SET a 1|KEYS *|DEL a|KEYS *|SET a 1", "+OK *1 $1 a :1 *0 +OK" },
        { "SET a 1|SCAN 0 COUNT 1000|DEL a|SCAN 0 COUNT 1000|SET a 1", "+OK *2 $1 0 *1 $1 a :1 *2 $1 0 *0 +OK" },
        { "SET a 1|RANDOMKEY|RENAME a b|RANDOMKEY|DEL b|RANDOMKEY|SET a 1", "+OK $1 a +OK $1 b :1 $-1 +OK" },
        { "SET a 1|CLUSTER COUNTKEYSINSLOT 15495|DEL a|CLUSTER COUNTKEYSINSLOT 15495|SET a 1", "+OK :1 :1 :0 +OK" },
        { "SET a 1|COPY a a DB 1|SELECT 1|APPEND a x|FLUSHDB|GET a|SELECT 0|GET a", "+OK :1 +OK :2 +OK $-1 +OK $1 1" },
        { "MSET a 1 b 2|RENAME b c|MGET a b c|DEL a b c|RENAME a b|EXISTS a b c", "+OK +OK *3 $1 1 $-1 $1 2 :2 -ERR no such key :0" },
    };

    [Theory]
    [MemberData(nameof(Pipelines))]
    public void A_pipeline_takes_effect_in_order(string pipeline, string replies)
    {
        foreach (int nodes in (int[])[1, 3])
            new LoopCluster(nodes)[0].CallPipelined(pipeline.Split('|')).ShouldBe(replies, $"{nodes} nodes");
    }

    [Theory]
    [MemberData(nameof(Pipelines))]
    public void A_pipeline_takes_effect_in_order_when_it_arrives_byte_by_byte(string pipeline, string replies)
    {
        byte[] bytes = Bytes(pipeline.Split('|'));
        foreach (int nodes in (int[])[1, 3])
        {
            var cluster = new LoopCluster(nodes);
            foreach (byte each in bytes)
                cluster[0].Receive([each]);
            cluster.Run();
            cluster[0].TakeOutput().ShouldBe(replies, $"{nodes} nodes, byte by byte, and then the network");
            cluster[0].CallPipelined("SELECT 0", "FLUSHALL");
            foreach (byte each in bytes)
            {
                cluster[0].Receive([each]);
                cluster.Run();
            }
            cluster[0].TakeOutput().ShouldBe(replies, $"{nodes} nodes, byte by byte with the network between");
        }
    }

    [Fact]
    public void On_one_node_a_read_that_waits_for_a_transaction_stays_ahead_of_a_later_write()
    {
        string[] keys = [.. Enumerable.Range(0, 100).Select(static number => $"k{number}")];
        string[] mset = ["MSET", .. keys.SelectMany(static key => (string[])[key, "old"])];
        LoopNode node = new LoopCluster(1, order: PipelineOrder.Key)[0];
        node.Call(mset).ShouldBe("+OK");
        node.HoldsOwnFrames = true;
        node.Send(mset).ShouldBeEmpty();
        while (node.Node.Shards.All(static shard => shard.Locks.IsEmpty))
            node.DeliverOneOwnFrame().ShouldBeTrue();
        string locked = keys.First(key => !node.Node.Shards[node.ShardOf(key)].Locks.IsEmpty);
        node.Reconnect();

        node.CallPipelined($"GET {locked}", $"APPEND {locked} er").ShouldBeEmpty();
        node.HoldsOwnFrames = false;
        node.DeliverOneOwnFrame().ShouldBeTrue();

        node.TakeOutput().ShouldBe("$3 old :5");
    }

    [Fact]
    public void A_read_of_an_expired_linearizable_key_on_disk_stays_ahead_of_a_later_write()
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 14,
            ResidentBytesMax = 1 << 15,
            DirectoryBytesMax = 16 << 20,
            ReservedSegments = 0,
        };
        var cluster = new IndexedCluster(1, shards: 1, storage: storage);
        cluster.Ask(0, "TORC.CLUSTER POLICY 0 linearizable").ShouldBe("+OK");
        cluster.Ask(0, "SET k old EX 10").ShouldBe("+OK");
        for (int key = 0; key < 60; key++)
        {
            cluster.Ask(0, $"SET filler{key} {new string('f', 1_500)}").ShouldBe("+OK");
            cluster.Loop.Elapse(20);
        }
        cluster.Loop.WallMs += 10_000;

        cluster.Await(0, cluster[0].CallPipelined("GET k", "SET k new")).ShouldBe("$-1 +OK");
    }

    [Fact]
    public void Commands_with_more_keys_than_the_in_flight_limit_also_stay_in_order()
    {
        const int keys = 600;
        string all = string.Join(' ', Enumerable.Range(0, keys).Select(key => $"k{key}"));
        string pairs = string.Join(' ', Enumerable.Range(0, keys).Select(key => $"k{key} old"));
        foreach (int nodes in (int[])[1, 3])
        {
            LoopNode node = new LoopCluster(nodes)[0];
            string last = $"k{keys - 1}";
            node.CallPipelined(
                $"SET {last} older", $"MSET {pairs}", $"GET {last}", $"APPEND {last} er", $"EXISTS {all}",
                $"DEL {all}", $"SET {last} new", $"EXISTS {all}", $"GET {last}")
                .ShouldBe($"+OK +OK $3 old :5 :{keys} :{keys} +OK :1 $3 new", $"{nodes} nodes");
        }
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 2)]
    [InlineData(3, 3)]
    [InlineData(3, 4)]
    public void Random_pipelines_match_the_model(int nodes, ulong seed)
    {
        const int rounds = 120;
        var random = new SeededRandom(seed);
        LoopCluster cluster = new(nodes);
        var model = new PipelineModel();
        for (int round = 0; round < rounds; round++)
        {
            string[] commands = [.. Enumerable.Range(0, 1 + random.Below(25)).Select(_ => PipelineModel.RandomCommand(random))];
            string[] expected = [.. commands.Select(model.Execute)];
            byte[] bytes = Bytes(commands);
            for (int sent = 0; sent < bytes.Length;)
            {
                int piece = Math.Min(bytes.Length - sent, 1 + random.Below(200));
                cluster[0].Receive(bytes.AsSpan(sent, piece));
                sent += piece;
                if (random.Chance(0.3))
                    cluster.Run();
            }
            cluster.Run();
            string[] actual = [.. Replies(cluster[0].TakeOutputBytes()).Select(PipelineModel.Format)];
            actual.ShouldBe(expected, $"seed {seed}, round {round}: {string.Join(" | ", commands)}");
        }
    }

    /// <summary>
    /// The slow link makes reads skip a replica or find replicas that differ, and delays forwarded requests. Each round
    /// sends its pipeline to a random node.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_pipelines_match_the_model_while_a_link_is_slow(ulong seed)
    {
        const int rounds = 120;
        var random = new SeededRandom(seed);
        var cluster = new LoopCluster(3, order: (PipelineOrder)(seed % 3));
        var model = new PipelineModel();
        for (int round = 0; round < rounds; round++)
        {
            string[] commands = [.. Enumerable.Range(0, 1 + random.Below(25)).Select(_ => PipelineModel.RandomCommand(random))];
            string[] expected = [.. commands.Select(model.Execute)];
            LoopNode node = cluster[random.Below(3)];
            int from = random.Below(3), to = (from + 1 + random.Below(2)) % 3;
            cluster.Cut(from, to);
            node.Receive(Bytes(commands));
            for (int carried = random.Below(40); carried > 0; carried--)
                cluster.RunOnce();
            cluster.Elapse(20 * random.Below(6));
            cluster.Heal(from, to);
            cluster.Run();
            string[] actual = [.. Replies(node.TakeOutputBytes()).Select(PipelineModel.Format)];
            actual.ShouldBe(expected, $"seed {seed}, round {round}, {from} to {to} slow: {string.Join(" | ", commands)}");
        }
    }

    /// <summary>
    /// One replica reports the first write as superseded before the other acknowledges it. The retry must not get a
    /// higher timestamp than the second write, which is already in flight.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_superseded_write_does_not_overtake_the_next_write_of_its_pipeline(bool secondIsNewest)
    {
        var cluster = new LoopCluster(3, order: PipelineOrder.Key);
        cluster[2].Call("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        cluster.Cut(2, 0);
        cluster.Cut(2, 1);
        for (int i = 0; i < 100; i++)
            cluster[2].Call("SET", "a", "ahead").ShouldBe("+OK");
        cluster.DropFrames(2, 0);
        cluster.DropFrames(2, 1);
        cluster.Heal(2, 0);
        cluster.Heal(2, 1);

        cluster.Cut(1, 0);
        cluster[0].Send("SET", "a", "1");
        cluster.WallMs += secondIsNewest ? 1 : 0;
        cluster[0].Send("SET", "a", "2");
        cluster.RunOnce();
        cluster.Cut(2, 0);
        cluster.Heal(1, 0);
        cluster.Run();
        cluster[0].TakeOutput().ShouldBe("+OK +OK");
        cluster.Heal(2, 0);
        cluster.Run();

        // The value "ahead" is on only one replica, so a quorum read may miss it.
        string[] allowed = secondIsNewest ? ["$1 2"] : ["$1 2", "$5 ahead"];
        foreach (int node in (int[])[0, 1, 2])
            allowed.ShouldContain(cluster[node].CallAndWait("GET", "a"), $"node {node}");
    }

    /// <summary>
    /// Another client's write supersedes both pipelined writes. It reaches one replica between the two, and another
    /// replica before both. The first write therefore learns that it was superseded only after the second has been
    /// retried.
    /// </summary>
    [Fact]
    public void A_write_that_is_superseded_late_does_not_undo_the_next_write_of_its_pipeline()
    {
        var cluster = new LoopCluster(3, order: PipelineOrder.Key);
        cluster[0].Call("TORC.CONSISTENCY", "WRITE", "ALL").ShouldBe("+OK");
        cluster[2].Call("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        cluster[2].ClockErrorMs = 50;
        cluster.Cut(0, 2);
        cluster.Cut(2, 0);
        cluster[0].Send("SET", "a", "1").ShouldBeEmpty();
        cluster.Run();
        cluster[2].Call("SET", "a", "ahead").ShouldBe("+OK");
        cluster.Run();
        cluster[0].Send("SET", "a", "2").ShouldBeEmpty();
        cluster.Run();
        cluster.Heal(0, 2);
        cluster.Heal(2, 0);
        cluster.Run();
        cluster.Elapse(100);

        cluster[0].TakeOutput().ShouldBe("+OK +OK");
        foreach (int node in (int[])[0, 1, 2])
            cluster[node].CallAndWait("GET", "a").ShouldBe("$1 2", $"node {node}");
    }

    /// <summary>
    /// One replica misses the first write. Another receives it only after the second write has completed, and so
    /// reports it as superseded. By the time the coordinator learns that, another client has overwritten the second
    /// write.
    /// </summary>
    [Fact]
    public void A_write_superseded_by_the_next_write_of_its_pipeline_is_not_retried_over_it()
    {
        var cluster = new LoopCluster(3, order: PipelineOrder.Key);
        cluster.Cut(0, 2);
        cluster.Cut(2, 0);
        cluster[0].Send("SET", "a", "1").ShouldBeEmpty();
        cluster.DropFrames(0, 1);
        cluster[0].Call("SET", "a", "2").ShouldBeEmpty();
        cluster[2].CallAndWait("GET", "a").ShouldBe("$1 2");
        cluster.Heal(0, 2);
        cluster.Run();
        cluster[1].Call("SET", "a", "other").ShouldBe("+OK");
        cluster.Heal(2, 0);
        cluster.Elapse(100);

        cluster[0].TakeOutput().ShouldEndWith("+OK");
        foreach (int node in (int[])[0, 1, 2])
            cluster[node].CallAndWait("GET", "a").ShouldBe("$5 other", $"node {node}");
    }

    /// <summary>
    /// One replica misses the first write. Another receives it only after the second write has completed and another
    /// client has overwritten it, so no replica still has the second write.
    /// </summary>
    [Theory]
    [InlineData("QUORUM")]
    [InlineData("LOCAL_QUORUM")]
    public void A_write_superseded_by_another_client_is_not_retried_after_the_next_write_has_completed(string level)
    {
        var cluster = new LoopCluster(3, order: PipelineOrder.Key);
        cluster[0].Call("TORC.CONSISTENCY", "WRITE", level).ShouldBe("+OK");
        cluster.Cut(0, 2);
        cluster[0].Send("SET", "a", "1").ShouldBeEmpty();
        cluster.DropFrames(0, 1);
        cluster[0].Call("SET", "a", "2").ShouldBeEmpty();
        cluster[1].Call("SET", "a", "other").ShouldBe("+OK");
        cluster.Heal(0, 2);
        cluster.Elapse(100);

        cluster[0].TakeOutput().ShouldBe("+OK +OK");
        cluster[0].CallAndWait("GET", "a").ShouldBe("$5 other");
    }

    [Fact]
    public void No_command_is_read_while_an_exclusive_command_waits_or_runs()
    {
        var cluster = new LoopCluster(3, order: PipelineOrder.Key);
        LoopNode node = cluster[0];
        foreach (int other in (int[])[1, 2])
            cluster.Cut(other, 0);
        // The SET is in flight, RENAME waits for it, and the later commands are not even parsed.
        node.CallPipelined("SET a 1", "RENAME a b", "ECHO behind", "NOSUCHCOMMAND").ShouldBe("");
        node.CommandsReceived.ShouldBe(2);
        foreach (int other in (int[])[1, 2])
            cluster.Heal(other, 0);
        cluster.Run();
        node.TakeOutput().ShouldStartWith("+OK +OK $6 behind -ERR unknown command");
    }

    [Fact]
    public void CLIENT_REPLY_OFF_and_SKIP_do_not_affect_the_order()
    {
        foreach (int nodes in (int[])[1, 3])
        {
            LoopNode node = new LoopCluster(nodes)[0];
            node.CallPipelined(
                "SET a 1", "CLIENT REPLY OFF", "RENAME a b", "SET a 2", "DBSIZE", "FLUSHDB", "SET a 3", "COPY a c",
                "CLIENT REPLY ON", "MGET a b c", "DBSIZE")
                .ShouldBe("+OK +OK *3 $1 3 $-1 $1 3 :2", $"{nodes} nodes");
            node.CallPipelined("CLIENT REPLY SKIP", "RENAME a d", "INCR d", "CLIENT REPLY SKIP", "FLUSHALL", "DBSIZE").ShouldBe(":4 :0", $"{nodes} nodes");
        }
    }

    [Fact]
    public void A_disconnect_drops_the_commands_that_have_not_started()
    {
        var cluster = new LoopCluster(3, order: PipelineOrder.Key);
        foreach (int other in (int[])[1, 2])
            cluster.Cut(other, 0);
        cluster[0].CallPipelined("SET a 1", "RENAME a b", "SET c 1").ShouldBe("");
        cluster[0].Reconnect();
        foreach (int other in (int[])[1, 2])
            cluster.Heal(other, 0);
        cluster.Run();
        cluster[0].CallPipelined("MGET a b c", "DBSIZE").ShouldBe("*3 $1 1 $-1 $-1 :1");
    }

    [Fact]
    public void A_disconnect_during_a_multi_step_command_drops_the_commands_after_it()
    {
        var cluster = new LoopCluster(3, order: PipelineOrder.Key);
        cluster[0].Call("SET", "a", "1");
        foreach (int other in (int[])[1, 2])
            cluster.Cut(other, 0);
        cluster[0].CallPipelined("RENAME a b", "SET c 1").ShouldBe("");
        cluster[0].Reconnect();
        cluster[0].Send("PING").ShouldBe("+PONG");
        foreach (int other in (int[])[1, 2])
            cluster.Heal(other, 0);
        cluster.Run();
        // The RENAME had reached the replicas, so it completes. The command behind it had not started.
        cluster[0].CallPipelined("GET c", "RENAME b a", "GET a", "DBSIZE").ShouldBe("$-1 +OK $1 1 :1");
    }

    [Fact]
    public void A_pipeline_continues_after_a_multi_step_command_fails()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Call("SET", "a", "1");
        foreach (int other in (int[])[1, 2])
        {
            cluster.Cut(0, other);
            cluster.Cut(other, 0);
        }
        cluster[0].CallPipelined("RENAME a b", "ECHO between", "COPY a c", "ECHO behind").ShouldBe("");
        cluster.Elapse(30_000);
        string[] replies = cluster[0].TakeOutput().Split(['-', '$'], StringSplitOptions.RemoveEmptyEntries);
        replies.Length.ShouldBe(4, string.Join('/', replies));
        replies[0].ShouldMatch("^(UNAVAILABLE|TIMEOUT)");
        replies[1].ShouldBe("7 between ");
        replies[2].ShouldMatch("^(UNAVAILABLE|TIMEOUT)");
        replies[3].ShouldBe("6 behind");
        foreach (int other in (int[])[1, 2])
        {
            cluster.Heal(0, other);
            cluster.Heal(other, 0);
        }
        cluster.Elapse(30_000);
        replies[0].ShouldStartWith("TIMEOUT", customMessage: "its messages were only delayed, so it has committed");
        cluster[0].CallPipelined("RENAME b a", "SET b 2", "MGET b a").ShouldBe("+OK +OK *2 $1 2 $1 1");
    }

    /// <summary>
    /// If the write did not wait, a replica that the read asks late, or asks a second time, would already have it.
    /// </summary>
    [Theory]
    [InlineData("GET a", "SET a 2", "$1 1 +OK")]
    [InlineData("GET a", "DEL a", "$1 1 :1")]
    [InlineData("GET a", "APPEND a x", "$1 1 :2")]
    [InlineData("MGET a", "MSET a 2", "*1 $1 1 +OK")]
    public void A_slow_read_does_not_see_a_later_write_of_its_pipeline(string read, string write, string replies)
    {
        foreach (int slow in (int[])[1, 2])
        {
            var cluster = new LoopCluster(3, order: PipelineOrder.Key);
            cluster[0].Call("SET", "a", "1").ShouldBe("+OK");
            cluster.Elapse(100);
            cluster.Cut(slow, 0);
            string received = cluster[0].CallPipelined(read, write);
            cluster.Elapse(200);
            cluster.Heal(slow, 0);
            cluster.Run();
            (received + ' ' + cluster[0].TakeOutput()).Trim().ShouldBe(replies, $"node {slow} is slow");
        }
    }

    /// <summary>
    /// The replicas' digests differ, so the read asks the remote replica a second time for its row. The later write
    /// must not arrive between the two requests.
    /// </summary>
    [Theory]
    [InlineData("SET a 2", "$1 1 +OK")]
    [InlineData("DEL a", "$1 1 :1")]
    public void A_read_with_two_round_trips_does_not_see_a_later_write_of_its_pipeline(string write, string replies)
    {
        var cluster = new LoopCluster(3, order: PipelineOrder.Key);
        cluster[0].Call("SET", "a", "0").ShouldBe("+OK");
        cluster.Cut(1, 0);
        cluster[1].Call("SET", "a", "1").ShouldBe("+OK");
        cluster.DropFrames(1, 0);
        cluster.Heal(1, 0);
        cluster.Elapse(40);
        cluster[0].CallPipelined("GET a", write).ShouldBe(replies);
    }

    /// <summary>
    /// The coordinator has missed a write with a higher timestamp, so the other replicas reject the pipelined SET. The
    /// SET then waits for another client's later SET, which is retried with a new timestamp on behalf of both. The GET
    /// must wait too, because the other replicas return the old value until that retry arrives.
    /// </summary>
    [Fact]
    public void A_read_sees_the_preceding_write_even_if_that_write_was_superseded()
    {
        var cluster = new LoopCluster(4, order: PipelineOrder.Key);
        string key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => !cluster[3].ReplicasOf(name).Contains((ushort)3));
        int coordinator = Router.Coordinator(cluster[3].Node.View, CommandKind.Write, cluster[3].PartitionOf(key), isSelfInSync: false, isLocal: false);
        int ahead = cluster[3].ReplicasOf(key).First(node => node != coordinator);
        cluster.Cut(ahead, coordinator);
        for (int i = 0; i < 100; i++)
            cluster[ahead].Call("SET", key, "before").ShouldBe("+OK");
        cluster.DropFrames(ahead, coordinator);
        cluster.Heal(ahead, coordinator);

        foreach (int other in (int[])[0, 1, 2])
            cluster.Cut(coordinator, other);
        cluster[coordinator].CallPipelined($"SET {key} 1", $"GET {key}").ShouldBe("");
        cluster[3].Call("SET", key, "2").ShouldBe("");
        foreach (int other in (int[])[0, 1, 2])
            cluster.Heal(coordinator, other);
        cluster.Run();
        cluster[coordinator].TakeOutput().ShouldMatch("^\\+OK \\$1 [12]$");
        cluster[3].TakeOutput().ShouldBe("+OK");
    }

    /// <summary>
    /// A node that is not a replica forwards two requests. The coordinator refuses the first because it is catching up,
    /// but is in sync in time to accept the second.
    /// </summary>
    [Theory]
    [InlineData("SET KEY 2", "GET KEY", "^\\+OK \\$1 2$", "2")]
    [InlineData("SET KEY 2", "SET KEY 3", "^\\+OK \\+OK$", "3")] // the second waits for the first
    [InlineData("INCR KEY", "INCR KEY", "^-UNAVAILABLE .* :2$", "2")]
    [InlineData("GET KEY", "GET KEY", "^\\$1 1 \\$1 1$", "1")]
    public void A_refused_request_is_not_retried_after_the_next_request_has_run(string first, string second, string replies, string finalValue)
    {
        var cluster = new LoopCluster(4, order: PipelineOrder.Key);
        string key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => !cluster[3].ReplicasOf(name).Contains((ushort)3));
        cluster[3].Call("SET", key, "1").ShouldBe("+OK");
        int coordinator = Router.Coordinator(
            cluster[3].Node.View, first[0] == 'I' ? CommandKind.ReadModifyWrite : CommandKind.Read,
            cluster[3].PartitionOf(key), isSelfInSync: false, isLocal: false);
        SetInSync(cluster, coordinator, key, false);
        string[] sent = [cluster[3].Send(first.Replace("KEY", key, StringComparison.Ordinal).Split(' ')),
            cluster[3].Send(second.Replace("KEY", key, StringComparison.Ordinal).Split(' '))];
        sent.ShouldBe(["", ""]);
        cluster.RunOnce();
        SetInSync(cluster, coordinator, key, true);
        cluster.Run();
        cluster[3].TakeOutput().ShouldMatch(replies);
        cluster[3].Call("GET", key).ShouldBe($"$1 {finalValue}");
    }

    /// <summary>
    /// The coordinator refuses every request for the key that was sent before the first refusal arrived. They must
    /// reach another replica in their original order.
    /// </summary>
    [Fact]
    public void Requests_that_were_all_refused_are_rerouted_in_order()
    {
        var cluster = new LoopCluster(4, order: PipelineOrder.Key);
        string key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => !cluster[3].ReplicasOf(name).Contains((ushort)3));
        int nearest = Router.Coordinator(cluster[3].Node.View, CommandKind.Write, cluster[3].PartitionOf(key), isSelfInSync: false, isLocal: false);
        SetInSync(cluster, nearest, key, false);
        cluster[3].CallPipelined(
            $"SET {key} 1", $"GET {key}", $"SET {key} 2", $"SET {key} 3", $"GET {key}",
            $"INCR {key}", $"INCR {key}", $"GET {key}", $"DEL {key}", $"GET {key}")
            .ShouldBe("+OK $1 1 +OK +OK $1 3 :4 :5 $1 5 :1 $-1");
    }

    private static void SetInSync(LoopCluster cluster, int node, string key, bool inSync) =>
        cluster[node].ShardTurn(cluster[node].ShardOf(key), shard => shard.SetInSync((ushort)cluster[node].PartitionOf(key), inSync));

    private static byte[] Bytes(params ReadOnlySpan<string> commands)
    {
        using var bytes = new ByteWriter();
        foreach (string command in commands)
            bytes.Command(command.Split(' '));
        return bytes.Written.ToArray();
    }

    private static List<RespValue> Replies(byte[] bytes)
    {
        var reader = new RespReplyReader();
        ReadOnlySpan<byte> rest = bytes;
        var replies = new List<RespValue>();
        while (!rest.IsEmpty)
        {
            reader.Read(ref rest, out RespValue? reply, out _).ShouldBe(ReplyOutcome.Reply, Encoding.Latin1.GetString(bytes));
            replies.Add(reply!);
        }
        return replies;
    }
}
