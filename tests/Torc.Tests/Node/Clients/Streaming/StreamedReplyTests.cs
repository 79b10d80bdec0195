using Torc.Base;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.Sessions;
using Torc.Tests.Node.Replication.HotKeys;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Clients.Streaming;

public sealed class StreamedReplyTests
{
    private static readonly Dictionary<string, string[]> Reads = new()
    {
        ["hash"] = ["HGETALL k", "HKEYS k", "HVALS k", "HRANDFIELD k 9999 WITHVALUES"],
        ["set"] = ["SMEMBERS k", "SRANDMEMBER k 600"],
        ["list"] = ["LRANGE k 0 -1", "LRANGE k 17 -123"],
        ["zset"] =
        [
            "ZRANGE k 0 -1 WITHSCORES", "ZREVRANGE k 3 500 WITHSCORES", "ZRANGEBYSCORE k (-20.5 60 LIMIT 5 400",
            "ZRANGE k +inf -10 BYSCORE REV", "ZRANDMEMBER k 600 WITHSCORES",
        ],
        ["stream"] =
        [
            "XRANGE k - +", "XRANGE k 33 (577-1", "XRANGE k 9 + COUNT 301", "XREVRANGE k + -",
            "XREVRANGE k 555 44 COUNT 450", "XREAD STREAMS k 0", "XREAD COUNT 400 BLOCK 0 STREAMS k 77",
            "XREAD STREAMS k missing short k 100 0 0 300",
        ],
    };

    public static MatrixTheoryData<ValueForm, string> Values => new([ValueForm.Pages, ValueForm.Paged], Reads.Keys);

    [Theory]
    [MemberData(nameof(Values))]
    public void A_streamed_reply_equals_the_reply_in_one_piece(ValueForm form, string type)
    {
        var cluster = new StreamingCluster(form, nodes: 4);
        cluster.Fill(type, "k");
        cluster.Fill("stream", "short", count: 2);
        cluster.Ask("XDEL k 40-1 200-1 599-1");
        cluster.Loop.Elapse(500);
        ushort replica = cluster.Client.ReplicasOf("k")[1];
        cluster.Loop.RowOf(replica, "k")!.IsPaged.ShouldBe(form == ValueForm.Paged);

        foreach (string protocol in (string[])["2", "3"])
        {
            cluster.AvoidReplicasOf("k");
            cluster.ClientNode = protocol == "2" ? cluster.ClientNode : replica;
            cluster.Ask("HELLO", protocol);
            foreach (string read in (string[])[.. Reads[type], "DUMP k"])
                cluster.AskStreamed(read).ShouldBe(cluster.AskInMulti(read), read);
        }

        cluster.Loop.Run();
        cluster.Loop.Elapse(9_000);
        cluster.OpenCursors.ShouldBe(0);
    }

    [Theory]
    [InlineData(ValueForm.Pages)]
    [InlineData(ValueForm.Paged)]
    public void Fields_expire_by_the_time_at_which_the_reply_began(ValueForm form)
    {
        var cluster = new StreamingCluster(form, nodes: 1);
        cluster.Fill("hash", "k");
        for (int field = 0; field < 300; field += 3)
            cluster.Ask($"HPEXPIRE k {(field % 2 == 0 ? 5 : 3_000)} FIELDS 1 {StreamingCluster.Member(field)}");
        cluster.Loop.WallMs += 10;
        string expected = cluster.AskInMulti("HGETALL k");
        expected.ShouldStartWith("*1100\r\n");

        cluster.SendAndStall("HGETALL k");
        cluster.Loop.Elapse(5_000);

        cluster.Resume().Split("\r\n").Order().ShouldBe(expected.Split("\r\n").Order());
        cluster.AskStreamed("HKEYS k").ShouldStartWith("*500\r\n");
    }

    [Theory]
    [MemberData(nameof(Values))]
    public void A_slow_client_gets_one_version_while_the_key_is_changed_and_deleted(ValueForm form, string type)
    {
        var cluster = new StreamingCluster(form, nodes: 3);
        var random = new SeededRandom(7);
        cluster.Fill(type, "k");
        cluster.Loop.Elapse(500);
        cluster.Loop.MakeCold(0, random, missChance: 0.5);
        cluster.Loop.Elapse(100);
        cluster.Loop.ShardOf(0).Eviction.BytesMax = 1 << 20; // leaves room for the snapshot
        cluster.Fill(type, "k", first: 600, count: 20); // leaves changed nodes that no checkpoint has stored
        string expected = cluster.AskInMulti(Reads[type][0]);

        cluster.SendAndStall(Reads[type][0]);
        cluster.ClientNode = 1;
        for (int round = 1; round <= 4; round++)
        {
            cluster.Fill(type, "k", first: round * 1_000, count: 150);
            cluster.Ask(Removal(type, random)).ShouldNotStartWith("-");
            cluster.Loop.Elapse(1_200);
        }
        cluster.Ask("DEL k").ShouldBe(":1\r\n");
        cluster.Loop.Elapse(12_000);
        cluster.ClientNode = 0;

        cluster.Client.Session.Output.Length.ShouldBeLessThan(expected.Length / 3);
        cluster.Resume().ShouldBe(expected);
        cluster.Loop.Elapse(8_000);
        cluster.Loop.StoredNodes(0).ShouldBe(0);
    }

    [Theory]
    [MemberData(nameof(Values))]
    [Trait("Category", "Long")]
    public void A_slow_client_gets_one_version_while_the_value_is_renamed_and_evicted(ValueForm form, string type)
    {
        var cluster = new StreamingCluster(form, nodes: 3);
        var random = new SeededRandom(11);
        cluster.Fill(type, "k");
        cluster.Loop.Elapse(500);
        cluster.Fill(type, "k", first: 600, count: 40); // leaves changed leaves that can be evicted
        string expected = cluster.AskInMulti(Reads[type][0]);

        cluster.SendAndStall(Reads[type][0]);
        cluster.ClientNode = 1;
        cluster.Ask("RENAME k {k}new").ShouldBe("+OK\r\n");
        for (int round = 1; round <= 4; round++)
        {
            cluster.Fill(type, "{k}new", first: round * 1_000, count: 150);
            cluster.Fill(type, "k", first: round * 1_000, count: 100);
            cluster.Ask([.. Removal(type, random).Select(static word => word == "k" ? "{k}new" : word)])
                .ShouldNotStartWith("-");
            EvictNodes(cluster);
            cluster.Loop.Elapse(1_200);
        }
        cluster.Ask("RENAME k {k}new").ShouldBe("+OK\r\n");
        cluster.Ask("DEL {k}new").ShouldBe(":1\r\n");
        cluster.Loop.Elapse(12_000);
        EvictNodes(cluster);
        cluster.ClientNode = 0;

        cluster.Resume().ShouldBe(expected);
        cluster.Loop.Elapse(150_000);
        cluster.Loop.StoredNodes(0).ShouldBe(0);
    }

    [Fact]
    public void A_stalled_client_is_disconnected_if_its_snapshot_retains_too_much_memory()
    {
        var cluster = new StreamingCluster(ValueForm.Paged, nodes: 3);
        cluster.Fill("zset", "k");
        cluster.Loop.Elapse(500);
        cluster.Loop.MakeCold(0, new SeededRandom(7), missChance: 0.5);
        cluster.Fill("zset", "k", first: 600, count: 20); // the changed nodes exceed the memory for large rows
        string expected = cluster.AskInMulti(Reads["zset"][0]);

        cluster.SendAndStall(Reads["zset"][0]);
        cluster.AskAt(1, "DEL k").ShouldBe(":1\r\n");
        cluster.Loop.Elapse(12_000);

        cluster.OpenCursors.ShouldBe(0);
        expected.ShouldStartWith(cluster.Resume());
        cluster.Client.IsClosing.ShouldBeTrue();
    }

    [Theory]
    [InlineData(ValueForm.Pages, false)]
    [InlineData(ValueForm.Paged, false)]
    [InlineData(ValueForm.Paged, true)]
    public void Another_replica_continues_the_reply_unless_the_value_has_changed(ValueForm form, bool isChanged)
    {
        var cluster = new StreamingCluster(form, nodes: 4);
        cluster.Fill("list", "k");
        cluster.Loop.Elapse(500);
        cluster.AvoidReplicasOf("k");
        string expected = cluster.AskInMulti("LRANGE k 0 -1");
        cluster.SendAndStall("LRANGE k 0 -1", "PING");
        int holder = cluster.Client.ReplicasOf("k").Single(node => cluster.Loop.ShardOf(node).Cursors.Count == 1);
        if (isChanged)
            cluster.AskAt(holder, "LSET k -1 changed").ShouldBe("+OK\r\n");

        cluster.Loop.Kill(holder);
        string output = cluster.Resume();

        cluster.Client.IsClosing.ShouldBe(isChanged);
        if (isChanged)
            expected[..(expected.Length / 2)].ShouldStartWith(output);
        else
            output.ShouldBe(expected + "+PONG\r\n");
    }

    [Theory]
    [InlineData(ValueForm.Paged, 1)]
    [InlineData(ValueForm.Paged, 4)]
    [InlineData(ValueForm.MemoryOnly, 3)]
    public void Pipelined_commands_keep_their_order(ValueForm form, int nodes)
    {
        var cluster = new StreamingCluster(form, nodes);
        cluster.Fill("list", "k");
        cluster.Fill("set", "s");
        cluster.Loop.Elapse(500);
        cluster.AvoidReplicasOf("k");
        string[] commands =
        [
            "SET a 1", "RPUSH k one", "LRANGE k 0 -1", "RPOP k", "LRANGE k 0 -1", "LRANGE k 1 -1", "SADD s new",
            "SUNIONSTORE u s", "SREM s new", "SCARD u", "SORT k ALPHA", "GET a",
        ];
        string expected = string.Concat(commands.Select(cluster.AskInMulti));

        cluster.SendAndStall(commands);

        cluster.Resume().ShouldBe(expected);
    }

    [Fact]
    public void A_push_follows_the_reply_and_a_change_during_the_reply_invalidates_it()
    {
        var cluster = new StreamingCluster(ValueForm.Pages, nodes: 3);
        cluster.Fill("list", "k");
        cluster.Ask("HELLO 3");
        string expected = cluster.AskInMulti("LRANGE k 0 -1");
        cluster.Ask("SUBSCRIBE news");
        cluster.Ask("CLIENT TRACKING ON");
        cluster.Loop.Elapse(1_000);

        cluster.SendAndStall("LRANGE k 0 -1");
        cluster.AskAt(1, "PUBLISH news hello");
        cluster.AskAt(1, "LPOP k");
        cluster.Loop.Elapse(100);

        string output = cluster.Resume();
        output.ShouldStartWith(expected + ">3\r\n$7\r\nmessage\r\n");
        output.ShouldEndWith("invalidate\r\n*1\r\n$1\r\nk\r\n");
    }

    [Fact]
    public void A_cursor_ends_when_nobody_will_read_its_reply()
    {
        var cluster = new StreamingCluster(ValueForm.Paged, nodes: 1);
        cluster.Fill("set", "k");

        cluster.Client.CallPipelined("CLIENT REPLY SKIP", "SMEMBERS k", "PING").ShouldBe("+PONG");
        cluster.OpenCursors.ShouldBe(0);
        cluster.SendAndStall("SMEMBERS k", "SADD k last");
        cluster.Client.Session.OutputProbe = static () => OutputState.Closed;
        cluster.Loop.Elapse(100);
        cluster.OpenCursors.ShouldBe(0);
        cluster.Client.Reconnect();
        cluster.Ask("SISMEMBER k last").ShouldBe(":1\r\n");
        cluster.SendAndStall("SMEMBERS k");
        cluster.Client.Reconnect();
        cluster.OpenCursors.ShouldBe(1);
        cluster.Loop.Elapse(9_000);
        cluster.OpenCursors.ShouldBe(0);
    }

    [Fact]
    public void A_cursor_that_was_closed_to_save_memory_is_opened_again()
    {
        var cluster = new StreamingCluster(
            ValueForm.MemoryOnly, nodes: 1, options: new() { Paging = new() { MemoryBytesMax = 1_000 } });
        cluster.Fill("list", "k");
        string expected = cluster.AskInMulti("LRANGE k 0 -1");
        cluster.SendAndStall("LRANGE k 0 -1");

        cluster.Loop.Elapse(5_000);

        cluster.OpenCursors.ShouldBe(0);
        cluster.Resume().ShouldBe(expected);
    }

    [Fact]
    public void Clients_that_read_a_hot_key_each_get_the_whole_reply()
    {
        var cluster = new StreamingCluster(ValueForm.Paged, nodes: 3, options: new() { HotKeys = HotCluster.Eager });
        cluster.Fill("list", "k", count: 200);
        cluster.Loop.MakeHot(cluster.Client, "LLEN k");
        string expected = cluster.AskInMulti("LRANGE k 0 -1");
        Session[] clients = [.. Enumerable.Range(0, 10).Select(_ => cluster.Client.Connect())];

        for (int round = 0; round < 3; round++)
        {
            foreach (Session client in clients)
                cluster.Client.ReceiveFrom(client, "*4\r\n$6\r\nLRANGE\r\n$1\r\nk\r\n$1\r\n0\r\n$2\r\n-1\r\n"u8);
            cluster.Loop.Elapse(40);
            foreach (Session client in clients)
            {
                System.Text.Encoding.Latin1.GetString(client.Output.Written).ShouldBe(expected);
                client.Output.Clear();
            }
        }
    }

    [Fact]
    public void Nothing_is_streamed_while_an_older_node_may_be_a_member()
    {
        var cluster = new StreamingCluster(ValueForm.Paged, nodes: 4, levelMax: 9);
        cluster.Fill("set", "k");
        cluster.AvoidReplicasOf("k");
        cluster.Client.Session.OutputProbe = static () => OutputState.Full;

        cluster.Ask("SMEMBERS k").ShouldStartWith("*600\r\n");
        cluster.Ask("SUNIONSTORE copy k").ShouldBe(":600\r\n");
        cluster.OpenCursors.ShouldBe(0);
    }

    private static void EvictNodes(StreamingCluster cluster)
    {
        for (int node = 0; node < cluster.Nodes; node++)
        {
            NodeCache cache = cluster.Loop.ShardOf(node).Paging.Cache;
            long bytesMax = cache.BytesMax;
            cache.EvictDownTo(0);
            cache.EvictDownTo(bytesMax);
        }
    }

    private static string[] Removal(string type, SeededRandom random)
    {
        string[] members = [.. Enumerable.Range(0, 60).Select(_ => StreamingCluster.Member(random.Below(620)))];
        return type switch
        {
            "hash" => ["HDEL", "k", .. members],
            "set" => ["SREM", "k", .. members],
            "zset" => ["ZREM", "k", .. members],
            "list" => ["LTRIM", "k", "190", "-1"],
            _ => ["XTRIM", "k", "MAXLEN", "500"],
        };
    }
}
