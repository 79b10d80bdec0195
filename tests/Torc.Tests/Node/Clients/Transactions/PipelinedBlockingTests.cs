using System.Text;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Consecutive calls of a blocking command, which run together until one of them has to wait.</summary>
public sealed class PipelinedBlockingTests
{
    public static TheoryData<int, int> Layouts => new() { { 1, 1 }, { 1, 3 }, { 3, 1 }, { 3, 3 }, { 5, 2 } };

    [Theory]
    [InlineData("BLPOP q 0", "*2 $1 q $1 a *2 $1 q $1 b *2 $1 q $1 c")]
    [InlineData("BRPOPLPUSH q taken 0", "$1 c $1 b $1 a")]
    public void Calls_that_find_elements_commit_in_one_round_trip(string command, string replies)
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[0].Call("RPUSH", "q", "a", "b", "c").ShouldBe(":3");
        Send(cluster[0], command, command, command);

        cluster.Deliver(0, 1).ShouldBeTrue();
        cluster.Deliver(1, 0).ShouldBeTrue();

        cluster[0].TakeOutput().ShouldBe(replies);
    }

    [Theory]
    [MemberData(nameof(Layouts))]
    public void Calls_behind_a_waiting_call_take_nothing_until_it_ends(int nodes, int shards)
    {
        var cluster = new LoopCluster(nodes, shards: shards);
        cluster[0].Call("RPUSH", "{t}full", "a", "b").ShouldBe(":2");
        const string refill = "BRPOPLPUSH {t}full {t}empty 0";
        Send(cluster[0], "BRPOPLPUSH {t}full {t}taken 0", "BRPOPLPUSH {t}empty {t}taken 1", refill, "LLEN {t}empty");

        cluster.Elapse(500);
        cluster[0].TakeOutput().ShouldBe("$1 b");
        cluster.Elapse(1_000);
        cluster[0].TakeOutput().ShouldBe("*-1 $1 a :1");
    }

    [Theory]
    [MemberData(nameof(Layouts))]
    public void Each_call_has_its_own_timeout(int nodes, int shards)
    {
        var cluster = new LoopCluster(nodes, shards: shards);
        cluster[0].Call("RPUSH", "q", "a", "b").ShouldBe(":2");
        Send(cluster[0], "BLPOP empty 1", "BLPOP q 0", "BLPOP q soon", "BLPOP empty 1", "BLPOP q 0", "EXISTS q");

        cluster.Elapse(1_500);
        cluster[0].TakeOutput().ShouldBe("*-1 *2 $1 q $1 a -ERR timeout is not a float or out of range");
        cluster.Elapse(1_000);
        cluster[0].TakeOutput().ShouldBe("*-1 *2 $1 q $1 b :0");
    }

    [Fact]
    public void Waiting_calls_are_served_in_order()
    {
        var cluster = new LoopCluster(3, shards: 1);
        Send(cluster[0], [.. Enumerable.Repeat("BLMOVE q taken LEFT RIGHT 0", 4)]);
        cluster.Run();

        cluster[1].Call("RPUSH", "q", "a", "b", "c").ShouldBe(":3");
        cluster.Elapse(100);
        cluster[0].TakeOutput().ShouldBe("$1 a $1 b $1 c");
        cluster[1].Call("RPUSH", "q", "d", "e").ShouldBe(":2");
        cluster.Elapse(100);

        cluster[0].TakeOutput().ShouldBe("$1 d");
        cluster[1].Call("LRANGE", "taken", "0", "-1").ShouldBe("*4 $1 a $1 b $1 c $1 d");
    }

    [Theory]
    [InlineData("QUIT", "+OK")]
    [InlineData("*x", "-ERR Protocol error")]
    public void The_connection_stays_open_while_a_call_waits(string closing, string reply)
    {
        var cluster = new LoopCluster(1, shards: 1);
        Send(cluster[0], "BLPOP q 1", "BLPOP q 1", closing);

        cluster.Elapse(1_500);
        cluster[0].IsClosing.ShouldBeFalse();
        cluster[0].Session.LastCommand.ShouldBe("blpop");
        cluster.Elapse(1_000);

        cluster[0].TakeOutput().ShouldStartWith($"*-1 *-1 {reply}");
        cluster[0].IsClosing.ShouldBeTrue();
    }

    [Fact]
    public void Blocking_in_one_call_does_not_put_later_calls_in_the_slow_log()
    {
        var cluster = new LoopCluster(1, shards: 1);
        cluster[0].Call("RPUSH", "queue", "a", "b").ShouldBe(":2");
        Send(cluster[0], "BLPOP empty 1", "BLPOP queue 0", "BLPOP queue 0");
        cluster.Elapse(1_500);
        cluster[0].TakeOutput().ShouldEndWith("b");

        cluster[0].Call("SLOWLOG", "GET").ShouldNotContain("queue");
    }

    [Fact]
    public void A_monitor_that_starts_during_a_wait_sees_the_later_calls()
    {
        var cluster = new LoopCluster(1, shards: 1);
        cluster[0].Call("RPUSH", "queue", "a", "b").ShouldBe(":2");
        cluster[0].ReceiveFromOther("BLPOP empty 1\r\nBLPOP queue 7\r\nBLPOP queue 8\r\n"u8);
        cluster[0].Call("MONITOR").ShouldBe("+OK");

        cluster.Elapse(1_500);

        cluster[0].TakeOutput().ShouldMatch("""^[^"]*"BLPOP" "queue" "7"[^"]*"BLPOP" "queue" "8"$""");
    }

    [Fact]
    public void Queued_calls_pop_nothing_after_their_client_has_disconnected()
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[0].Call("RPUSH", "q", "a", "b", "c").ShouldBe(":3");
        cluster[0].ReceiveFromOther("BLPOP q 0\r\n"u8); // its commit locks the key until messages are delivered
        Send(cluster[0], "BLPOP q 0", "BLPOP q 0");

        cluster[0].Reconnect();
        cluster.Elapse(500);

        cluster[1].Call("LRANGE", "q", "0", "-1").ShouldBe("*2 $1 b $1 c");
    }

    private static void Send(LoopNode node, params string[] commands) =>
        node.Receive(Encoding.ASCII.GetBytes(string.Join("\r\n", commands) + "\r\n"));
}
