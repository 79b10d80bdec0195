using System.Buffers;
using System.Text;
using Torc.Base;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Tests.Protocols.Resp;

namespace Torc.Tests.Node.Clients.Sessions;

public class SessionTests
{
    private static readonly Instant Now = new(1_000_000, 1_800_000_000_000);

    [Fact]
    public void Commands_parse_the_same_however_the_input_is_split()
    {
        byte[] input = Encoding.ASCII.GetBytes(
            "*2\r\n$4\r\nECHO\r\n$3\r\none\r\nECHO two\r\n*1\r\n$4\r\nPING\r\n*2\r\n$4\r\nECHO\r\n$12\r\nthis is four\r\nPIN");
        string expected = Answers(new ReadOnlySequence<byte>(input));
        expected.ShouldBe("$3\r\none\r\n$3\r\ntwo\r\n+PONG\r\n$12\r\nthis is four\r\n");
        Answers(Pieces.EachByte(input)).ShouldBe(expected);
        for (int split = 0; split <= input.Length; split++)
            Answers(Pieces.Cut(input, split)).ShouldBe(expected, $"cut at byte {split}");
    }

    [Fact]
    public void Nothing_runs_after_a_protocol_error()
    {
        string answers = Answers(Pieces.Cut("PING\r\n*1\r\n!PING\r\n"u8.ToArray(), 9));
        answers.ShouldStartWith("+PONG\r\n-ERR Protocol error");
        answers.Split("PONG").Length.ShouldBe(2);
    }

    /// <summary>
    /// As in Redis while it loads, PING fails too, so that health checks see that the node is not ready.
    /// </summary>
    [Fact]
    public void Before_the_cluster_has_formed_commands_get_LOADING_and_the_connection_stays_open()
    {
        var self = new NodeInfo(0, "n:1", "n", 1, 1, "dc", "rack", 1, 5);
        var settings = new FormationSettings(["n:1", "n:2", "n:3"], 16, 3, [new KeyspaceSettings(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum)]);
        var node = new TorcNode(
            new NodeIdentity(self, 1, null, 1), settings, new NodeOptions(), RespLimits.Default, new TestHost(),
            CommandFamilies.CreateTable());
        Session session = node.OpenSession(7, "client", "here");
        Receive(session, "PING\r\nSET a 1\r\nGET a\r\nECHO here\r\n");
        string[] lines = Encoding.ASCII.GetString(session.Output.Written).Split("\r\n");
        lines[..3].ShouldAllBe(static line => line.StartsWith("-LOADING ", StringComparison.Ordinal));
        lines[3..].ShouldBe(["$4", "here", ""]);
        session.CloseAfterOutput.ShouldBeFalse();
        session.Dispose();
    }

    [Fact]
    public void Fewer_commands_are_admitted_while_pending_replies_are_large_or_of_unknown_size()
    {
        Session session = new LoopCluster(nodes: 1)[0].Node.OpenSession(7, "client", "here");
        var reads = new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("GET a\r\n", 1_000))));
        session.Receive(ref reads, Now);
        List<Request> first = TakeDispatched(session);
        first.Count.ShouldBe(64);
        string large = $"${1 << 20}\r\n{new string('x', 1 << 20)}\r\n";
        foreach (Request get in first)
        {
            Deliver(session, get, large);
            session.Output.Clear();
        }
        session.Receive(ref reads, Now);
        TakeDispatched(session).Count.ShouldBeLessThanOrEqualTo(8);
        session.Dispose();
    }

    /// <summary>
    /// KEYS splits into several subrequests. When one fails, the command's Request object is immediately reused for the
    /// next command, so late replies to the others must not affect it.
    /// </summary>
    [Fact]
    public void Late_replies_to_the_subrequests_of_a_failed_command_are_ignored()
    {
        const int late = 3;
        Session session = new LoopCluster(nodes: 1)[0].Node.OpenSession(7, "client", "here");
        session.PipelineOrder = PipelineOrder.Key;
        Receive(session, "KEYS *\r\n");
        List<Request> parts = TakeDispatched(session);
        parts.Count.ShouldBeGreaterThan(late);
        Deliver(session, parts[0], "-UNAVAILABLE a test\r\n");
        for (int part = 1; part <= late; part++)
        {
            Receive(session, "GET next\r\n");
            Deliver(session, parts[part], "*1\r\n$1\r\n0\r\n");
        }
        foreach (Request get in TakeDispatched(session))
            Deliver(session, get, "$-1\r\n");
        Encoding.ASCII.GetString(session.Output.Written).ShouldBe("-UNAVAILABLE a test\r\n" + string.Concat(Enumerable.Repeat("$-1\r\n", late)));
        session.Dispose();
    }

    [Fact]
    public void Replies_that_wait_for_earlier_replies_count_as_buffered_bytes()
    {
        Session session = new LoopCluster(nodes: 1)[0].Node.OpenSession(7, "client", "here");
        session.PipelineOrder = PipelineOrder.Key;
        Receive(session, "GET a\r\nGET b\r\nGET c\r\n");
        List<Request> gets = TakeDispatched(session);
        Deliver(session, gets[2], "$1\r\nc\r\n");
        Deliver(session, gets[1], "$2\r\nbb\r\n");
        session.BufferedReplyBytes.ShouldBe(15);
        Deliver(session, gets[0], "$-1\r\n");
        session.BufferedReplyBytes.ShouldBe(0);
        Encoding.ASCII.GetString(session.Output.Written).ShouldBe("$-1\r\n$2\r\nbb\r\n$1\r\nc\r\n");
        session.Dispose();
    }

    /// <summary>
    /// Reads of one key that start together share one quorum read, so all their replies become ready at once.
    /// </summary>
    [Fact]
    public void Pipelined_replies_beyond_the_total_size_limit_become_errors()
    {
        const int valueBytes = 1_000, reads = 20;
        var cluster = new LoopCluster(nodes: 3, options: new NodeOptions { ReplyBytesMax = 10 * valueBytes });
        const string key = "key";
        string value = new('x', valueBytes);
        cluster[0].Call("SET", key, value).ShouldBe("+OK");
        string[] replies = cluster[0].CallPipelined([.. Enumerable.Repeat($"GET {key}", reads)]).Split(" -BUSY");
        int successful = replies[0].Split(' ').Count(word => word == value);
        successful.ShouldBeInRange(10, 11);
        replies.Length.ShouldBe(1 + reads - successful);
        cluster[0].CallPipelined($"MGET {key} {key}").ShouldBe($"*2 ${valueBytes} {value} ${valueBytes} {value}");
    }

    [Fact]
    public void A_multi_key_command_fails_if_its_reply_is_too_large()
    {
        var cluster = new LoopCluster(nodes: 1, options: new NodeOptions { ReplyBytesMax = 10_000 });
        string value = new('x', 1_000);
        for (int key = 0; key < 600; key++)
            cluster[0].Call("SET", $"key{key}", value).ShouldBe("+OK");
        string keys = string.Join(' ', Enumerable.Range(0, 600).Select(static key => $"key{key}"));
        cluster[0].CallPipelined($"MGET {keys}", "ECHO behind").ShouldMatch("^-ERR the reply is over the limit of 10000 bytes.* \\$6 behind$");
        cluster[0].CallPipelined("MGET key1 key2").ShouldStartWith("*2 ");
    }

    [Fact]
    public void The_memory_limit_lowers_the_limit_on_a_reply_from_several_keys()
    {
        var cluster = new LoopCluster(nodes: 1);
        string value = new('x', 1_000);
        cluster[0].CallPipelined($"MSET a {value} b {value}", $"XADD s 1-1 f {value}", $"XADD t 1-1 f {value}");
        cluster[0].Node.ReplyMemoryBytes = 1_500;

        cluster[0].CallPipelined("MGET a b").ShouldStartWith("-ERR the reply is over the limit of 1500 bytes");
        cluster[0].CallPipelined("XREAD STREAMS s t 0 0").ShouldStartWith("-ERR the reply is over the limit of 1500");
        cluster[0].CallPipelined("MGET a missing").ShouldStartWith("*2 ");
    }

    [Fact]
    public void XREADGROUP_never_drops_delivered_entries_because_of_the_reply_size_limit()
    {
        var cluster = new LoopCluster(nodes: 1);
        string value = new('x', 1_000);
        cluster[0].CallPipelined(
            $"XADD s 1-1 f {value}", $"XADD t 1-1 f {value}", "XGROUP CREATE s g 0", "XGROUP CREATE t g 0");
        cluster[0].Node.ReplyMemoryBytes = 1_500;

        cluster[0].CallPipelined("XREADGROUP GROUP g c NOACK STREAMS s t > >").Split(value).Length.ShouldBe(3);
    }

    /// <summary>
    /// With one replica, the GET finishes locally before the SET runs, so both can be dispatched at once. With several
    /// nodes, the key's coordinator may already know of added replicas. Its GET would then wait for them, and could see
    /// the SET.
    /// </summary>
    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void A_write_overlaps_the_read_before_it_only_when_there_is_one_node(int nodes, int dispatched)
    {
        Session session = new LoopCluster(nodes, replicas: 1)[0].Node.OpenSession(7, "client", "here");
        Receive(session, "GET a\r\nSET a 1\r\n");
        TakeDispatched(session).Count.ShouldBe(dispatched);
    }

    /// <summary>
    /// A reply that arrives early is buffered until the replies before it have been sent. The client never pauses, so
    /// that buffer never drains, and large replies exceed its capacity.
    /// </summary>
    [Theory]
    [InlineData(1, 20)]
    [InlineData(2, 3_000)]
    [InlineData(3, 50_000)]
    public void Replies_leave_in_command_order_whatever_order_they_arrive_in(ulong seed, int valueBytesMax)
    {
        const int commands = 2_000;
        const int inFlightMax = 30;
        var random = new SeededRandom(seed);
        Session session = new LoopCluster(nodes: 1)[0].Node.OpenSession(7, "client", "here");
        session.PipelineOrder = PipelineOrder.Key;
        var replies = new Queue<string>();
        var inFlight = new List<(Request Request, string Reply)>();
        var output = new StringBuilder();
        for (int sent = 0; sent < commands || inFlight.Count > 0;)
        {
            for (; sent < commands && inFlight.Count < inFlightMax && session.TakesCommands; sent++)
            {
                Receive(session, $"GET key{sent}\r\n");
                string reply = $"+{sent}{new string('v', random.Below(valueBytesMax))}\r\n";
                replies.Enqueue(reply);
                inFlight.Add((TakeDispatched(session).Single(), reply));
            }
            int chosen = random.Below(inFlight.Count);
            Deliver(session, inFlight[chosen].Request, inFlight[chosen].Reply);
            inFlight.RemoveAt(chosen);
            output.Append(Encoding.ASCII.GetString(session.Output.Written));
            session.Output.Clear();
        }
        output.Equals(string.Concat(replies)).ShouldBeTrue($"seed {seed}");
        session.BufferedReplyBytes.ShouldBe(0);
    }

    private static void Receive(Session session, string text)
    {
        var input = new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(text));
        session.Receive(ref input, Now);
        input.IsEmpty.ShouldBeTrue();
    }

    private static List<Request> TakeDispatched(Session session)
    {
        var requests = new List<Request>();
        for (int shard = 0; shard < session.Node.Shards.Count; shard++)
            session.TakeDispatched(shard, requests);
        return requests;
    }

    private static void Deliver(Session session, Request request, string reply) =>
        session.Deliver(Encoding.ASCII.GetBytes(reply), [new SessionReply(request, 0, reply.Length)], Now).ShouldBe(1);

    private static string Answers(ReadOnlySequence<byte> input)
    {
        Session session = new LoopCluster(nodes: 1)[0].Node.OpenSession(7, "client", "here");
        long length = input.Length;
        session.Receive(ref input, Now);
        if (!session.CloseAfterOutput)
            input.Length.ShouldBe(0, $"of {length} bytes");
        string output = Encoding.ASCII.GetString(session.Output.Written);
        session.Dispose();
        return output;
    }
}
