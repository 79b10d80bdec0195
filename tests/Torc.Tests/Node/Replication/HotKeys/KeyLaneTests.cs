using Torc.Base;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.Notifications;

namespace Torc.Tests.Node.Replication.HotKeys;

/// <summary>
/// Tests the lane of a hot key, the queue in which its writes are coalesced. Each client must get the same reply as if
/// its command had run alone.
/// </summary>
public sealed class KeyLaneTests
{
    private readonly LoopCluster _cluster = HotCluster.Make();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Increments_are_coalesced_into_one_write_but_get_their_own_replies(bool isReplica)
    {
        LoopNode node = NodeWithHotKey(isReplica, "INCR k");
        long sent = _cluster.BytesSent;

        node.CallPipelined([.. "INCR k".Times(200), "DECRBY k 500", "GET k", "INCRBY k 7", "DECR k"])
            .ShouldBe(string.Join(' ', [.. Enumerable.Range(3, 200).Select(static number => $":{number}"), ":-298 $4 -298 :-291 :-292"]));

        (_cluster.BytesSent - sent).ShouldBeLessThan(1_000);
        _cluster.FirstReplica().Call("GET", "k").ShouldBe("$4 -292");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_the_last_of_many_writes_is_sent_but_reads_see_the_intermediate_values(bool isReplica)
    {
        LoopNode node = NodeWithHotKey(isReplica, "SET k 0");
        long sent = _cluster.BytesSent;
        int[] values = [.. Enumerable.Range(10, 50)];

        node.SendAll(values.SelectMany(static value => (string[])[$"SET k {value} EX 100", "GET k"]).Append("SET k last"));

        _cluster.CountHops().ShouldBeLessThan(6);
        node.TakeOutput().ShouldBe(string.Concat(values.Select(static value => $"+OK $2 {value} ")) + "+OK");
        (_cluster.BytesSent - sent).ShouldBeLessThan(1_000);
        _cluster.FirstReplica().CallPipelined("GET k", "TTL k").ShouldBe("$4 last :-1");
    }

    [Fact]
    public void A_pipeline_whose_commands_queue_on_one_key_makes_it_hot_at_any_rate()
    {
        LoopCluster cluster = HotCluster.Make(new());
        LoopNode node = cluster.NodeOf(isReplica: false);
        int[] numbers = [.. Enumerable.Range(1, 40)];

        node.SendAll(numbers.SelectMany(static _ => (string[])["INCR k", "GET k"]));

        cluster.CountHops().ShouldBeLessThan(20);
        node.TakeOutput().ShouldBe(string.Join(' ', numbers.Select(static number => $":{number} ${$"{number}".Length} {number}")));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void Short_pipelines_that_often_queue_on_one_key_make_it_hot(bool isOften, int hotKeys)
    {
        var options = new HotKeyOptions();
        LoopCluster cluster = HotCluster.Make(options);
        LoopNode node = cluster.NodeOf(isReplica: false);

        for (int round = 0; round < options.DelayedRequestsMin; round++)
        {
            node.Node.HotKeys.Coalescing.Keys.ShouldBe(0);
            node.CallPipelined("SET k v", "GET k").ShouldBe("+OK $1 v");
            node.CallPipelined($"SET cold{round} v", $"GET cold{round}").ShouldBe("+OK $1 v");
            if (!isOften && round % 4 == 0)
                cluster.Elapse(options.WindowMs / 2);
        }

        node.Node.HotKeys.Coalescing.Keys.ShouldBe(hotKeys);
    }

    [Fact]
    public void Only_the_increment_that_would_overflow_fails()
    {
        LoopNode node = NodeWithHotKey(isReplica: false, "INCR k");
        node.Call("SET", "k", $"{long.MaxValue - 1}");

        node.CallPipelined("INCR k", "INCR k", "GET k", "DECRBY k 5")
            .ShouldBe($":{long.MaxValue} -ERR increment or decrement would overflow $19 {long.MaxValue} :{long.MaxValue - 5}");
    }

    [Fact]
    public void Coalesced_increments_apply_once_if_their_coordinator_dies()
    {
        for (int hops = 0; hops < 5; hops++)
        {
            LoopCluster cluster = HotCluster.Make();
            LoopNode node = cluster.NodeOf(isReplica: false);
            cluster.MakeHot(node, "INCR k");
            node.SendAll("INCR k".Times(3));
            for (int hop = 0; hop < hops; hop++)
                cluster.RunOnce();
            cluster.Kill(cluster.FirstReplica().Index);
            cluster.Elapse(200);

            node.TakeOutput().ShouldBe(":3 :4 :5", $"after {hops} hops");
            node.Call("GET", "k").ShouldBe("$1 5");
        }
    }

    [Fact]
    public void Coalesced_writes_and_the_reads_between_them_share_an_unknown_outcome()
    {
        LoopNode node = NodeWithHotKey(isReplica: false, "SET k 0");
        node.Call("TORC.CONSISTENCY", "READ", "TWO", "WRITE", "TWO").ShouldBe("+OK"); // such a SET is not hedged
        node.SendAll("SET k 1", "GET k", "SET k 2");
        _cluster.Kill(_cluster.FirstReplica().Index);
        _cluster.Elapse(100);

        node.TakeReplies().Select(static reply => reply.Text.Split(' ')[0]).ShouldBe("TIMEOUT".Times(3));
    }

    [Fact]
    public void Coalesced_writes_and_the_reads_between_them_share_a_hedge()
    {
        LoopNode node = NodeWithHotKey(isReplica: false, "SET k 0");
        node.SendAll("SET k 1", "GET k", "SET k 2");
        _cluster.Kill(_cluster.FirstReplica().Index);
        _cluster.Elapse(400);

        node.TakeOutput().ShouldBe("+OK $1 1 +OK");
        node.Call("GET", "k").ShouldBe("$1 2");
    }

    [Fact]
    public void Coalesced_writes_survive_their_coordinator_once_a_read_has_shown_another_writer()
    {
        LoopNode node = NodeWithHotKey(isReplica: false, "SET k 0");
        _cluster.FirstReplica().Call("INCR", "k").ShouldBe(":1");
        _cluster.MakeHot(node, "GET k");
        node.SendAll("SET k 5", "GET k", "SET k 6");
        _cluster.Kill(_cluster.FirstReplica().Index);
        _cluster.Elapse(100);

        node.TakeReplies().Select(static reply => reply.Text).ShouldBe(["OK", "5", "OK"]);
    }

    [Fact]
    public void Subscribers_are_notified_of_each_coalesced_write()
    {
        LoopNode node = NodeWithHotKey(isReplica: false, "INCR k"), subscriber = _cluster.FirstReplica();
        subscriber.Node.Configure(subscriber.Node.Options with { KeyEvents = KeyEventKinds.KeyspaceChannel | KeyEventKinds.String }, subscriber.Node.Limits);
        subscriber.Call("SUBSCRIBE", "__keyspace@0__:k");
        _cluster.Elapse(100);

        node.CallPipelined("INCR k", "INCR k", "SET k 1", "SET k 2");

        subscriber.TakeReplies().Select(static message => message.Items[2].Text).ShouldBe(["incrby", "incrby", "set", "set"]);
    }

    /// <summary>
    /// Compares the replies with those of a single node, which coalesces nothing. Only one key can be hot, and it cools
    /// within 30 ms, so a lane can appear or disappear while a request is on its way to the shard.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_pipelines_answer_as_a_single_node_does_while_a_link_is_slow(ulong seed)
    {
        var random = new SeededRandom(seed);
        LoopCluster cluster = HotCluster.Make(HotCluster.Eager with { CoolingMs = 30, KeysMax = 1 });
        LoopNode reference = new LoopCluster(1)[0];
        for (int round = 0; round < 80; round++)
        {
            LoopNode node = cluster[random.Below(5)];
            int from = random.Below(5), to = (from + 1 + random.Below(4)) % 5;
            var commands = new List<string>();
            cluster.Cut(from, to);
            for (int piece = 0; piece < 6; piece++)
            {
                string[] batch = [.. Enumerable.Range(0, random.Below(12)).Select(_ => RandomCommand(random))];
                commands.AddRange(batch);
                node.SendAll(batch);
                for (int hops = random.Below(4); hops > 0; hops--)
                    cluster.RunOnce();
                cluster.Elapse(20 * random.Below(2));
            }
            cluster.Heal(from, to);
            for (int ticks = 0; ticks < 100 && !node.IsIdle; ticks++)
                cluster.Elapse(20);
            node.TakeOutput().ShouldBe(reference.CallPipelined([.. commands]), $"round {round}: {string.Join(" | ", commands)}");
        }
        Enumerable.Range(0, 5).Select(node => cluster[node].Node.HotKeys.Coalescing)
            .ShouldAllBe(static coalesced => coalesced.Reads > 0 && coalesced.Writes + coalesced.Increments > 0);
    }

    private static string RandomCommand(SeededRandom random)
    {
        string key = random.Chance(0.8) ? "k" : "other";
        int value = random.Below(100);
        return random.Below(24) switch
        {
            < 5 => $"SET {key} {value}",
            < 11 => $"GET {key}",
            < 16 => $"INCRBY {key} {value - 50}",
            16 => $"SET {key} {value} PXAT 1",
            17 => $"APPEND {key} x",
            18 => $"STRLEN {key}",
            19 => $"MSET k {value} other {value}",
            20 => "MGET k other",
            21 => $"DEL {key}",
            22 => $"EXISTS {key}",
            _ => value < 70 ? $"SETEX {key} 1000 {value}" : "RENAME k other",
        };
    }

    private LoopNode NodeWithHotKey(bool isReplica, string command)
    {
        LoopNode node = _cluster.NodeOf(isReplica);
        _cluster.MakeHot(node, command);
        return node;
    }
}
