namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Tests blocking commands, with clients on three nodes that wait for the same keys.</summary>
public sealed class BlockingTests
{
    private readonly LoopCluster _cluster = new(3);

    [Fact]
    public void Who_came_first_is_served_first()
    {
        _cluster[2].Call("BLPOP", "q", "0").ShouldBeEmpty();
        _cluster.Elapse(50);
        _cluster[1].Call("BRPOP", "other", "q", "0").ShouldBeEmpty();
        _cluster[0].Call("RPUSH", "q", "a", "b", "c").ShouldBe(":3");
        _cluster.Run();
        _cluster[2].TakeOutput().ShouldBe("*2 $1 q $1 a");
        _cluster[1].TakeOutput().ShouldBe("*2 $1 q $1 c");
        _cluster[0].Call("LRANGE", "q", "0", "-1").ShouldBe("*1 $1 b");
    }

    /// <summary>
    /// One transaction pushes to both keys. No client may be served from the second key while the first still has
    /// elements.
    /// </summary>
    [Fact]
    public void What_is_left_of_a_key_goes_to_who_waits_next()
    {
        _cluster[1].Call("BLMPOP", "0", "2", "{t}a", "{t}b", "LEFT").ShouldBeEmpty();
        _cluster.Elapse(50);
        _cluster[2].Call("BLMPOP", "0", "2", "{t}a", "{t}b", "LEFT", "COUNT", "9").ShouldBeEmpty();
        _cluster[0].Call("MULTI").ShouldBe("+OK");
        _cluster[0].Call("RPUSH", "{t}a", "1", "2", "3").ShouldBe("+QUEUED");
        _cluster[0].Call("RPUSH", "{t}b", "4", "5").ShouldBe("+QUEUED");
        _cluster[0].Call("EXEC").ShouldBe("*2 :3 :2");
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe("*2 $4 {t}a *1 $1 1");
        _cluster[2].TakeOutput().ShouldBe("*2 $4 {t}a *2 $1 2 $1 3");
        _cluster[0].Call("LRANGE", "{t}b", "0", "-1").ShouldBe("*2 $1 4 $1 5");
    }

    /// <summary>
    /// A blocked client's wait is renewed periodically, which must not move it to the back of the queue.
    /// </summary>
    [Fact]
    public void A_long_wait_keeps_its_place()
    {
        _cluster[1].Call("BLPOP", "q", "0").ShouldBeEmpty();
        _cluster.Elapse(700);
        _cluster[2].Call("BLPOP", "q", "0").ShouldBeEmpty();
        _cluster.Elapse(10_000);
        _cluster[0].Call("RPUSH", "q", "a").ShouldBe(":1");
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldEndWith("a");
        _cluster[2].TakeOutput().ShouldBeEmpty();
    }

    [Fact]
    public void A_wait_ends_in_time()
    {
        _cluster[1].Call("BLPOP", "q", "2.5").ShouldBeEmpty();
        _cluster.Elapse(2_400);
        _cluster[1].TakeOutput().ShouldBeEmpty();
        _cluster.Elapse(200);
        _cluster[1].TakeOutput().ShouldBe("*-1");
        _cluster[0].Call("RPUSH", "q", "a").ShouldBe(":1");
        _cluster[0].Call("LPOP", "q").ShouldBe("$1 a");
    }

    /// <summary>XREAD stays blocked, because a new stream with that name can still serve it.</summary>
    [Fact]
    public void Who_reads_for_a_group_is_told_when_its_stream_is_gone()
    {
        _cluster[0].Call("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM").ShouldBe("+OK");
        _cluster[1].Call("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">").ShouldBeEmpty();
        _cluster[2].Call("XREAD", "BLOCK", "0", "STREAMS", "s", "$").ShouldBeEmpty();
        _cluster.Elapse(3_000);
        _cluster[1].TakeOutput().ShouldBeEmpty();
        _cluster[0].Call("DEL", "s").ShouldBe(":1");
        _cluster.Elapse(2_000);
        _cluster[1].TakeOutput().ShouldStartWith("-NOGROUP No such key 's' or consumer group 'g'");
        _cluster[2].TakeOutput().ShouldBeEmpty();
    }

    [Fact]
    public void A_client_that_is_gone_takes_nothing()
    {
        _cluster[1].Call("BLPOP", "q", "0").ShouldBeEmpty();
        _cluster[1].Reconnect();
        _cluster.Run();
        _cluster[0].Call("RPUSH", "q", "a").ShouldBe(":1");
        _cluster[0].Call("LPOP", "q").ShouldBe("$1 a");
    }

    [Fact]
    public void The_wait_goes_on_where_the_coordinator_died()
    {
        int coordinator = _cluster[0].ReplicasOf("q")[0], client = (coordinator + 1) % 3, other = (coordinator + 2) % 3;
        _cluster[client].Call("BLPOP", "q", "0").ShouldBeEmpty();
        _cluster.Kill(coordinator);
        _cluster.Elapse(5_000);
        _cluster[other].CallPatiently("RPUSH", "q", "a").ShouldBe(":1");
        _cluster.Elapse(2_000);
        _cluster[client].TakeOutput().ShouldEndWith("a");
    }

    /// <summary>As in Redis, blocked clients are served only after the transaction has finished.</summary>
    [Fact]
    public void An_element_that_came_and_went_in_one_unit_was_never_there()
    {
        _cluster[1].Call("BLPOP", "q", "0").ShouldBeEmpty();
        _cluster[0].Call("MULTI").ShouldBe("+OK");
        _cluster[0].Call("RPUSH", "q", "a").ShouldBe("+QUEUED");
        _cluster[0].Call("DEL", "q").ShouldBe("+QUEUED");
        _cluster[0].Call("EXEC").ShouldBe("*2 :1 :1");
        _cluster[1].TakeOutput().ShouldBeEmpty();
        _cluster[0].Call("RPUSH", "q", "b").ShouldBe(":1");
        _cluster[1].TakeOutput().ShouldEndWith("b");
    }

    /// <summary>The first BLMOVE pushes to the key on which the second is blocked.</summary>
    [Fact]
    public void Elements_may_go_round()
    {
        _cluster[1].Call("BLMOVE", "a", "b", "LEFT", "RIGHT", "0").ShouldBeEmpty();
        _cluster[2].Call("BLMOVE", "b", "c", "LEFT", "RIGHT", "0").ShouldBeEmpty();
        _cluster[0].Call("RPUSH", "a", "x").ShouldBe(":1");
        _cluster.Elapse(100);
        _cluster[1].TakeOutput().ShouldBe("$1 x");
        _cluster[2].TakeOutput().ShouldBe("$1 x");
        _cluster[0].Call("LRANGE", "c", "0", "-1").ShouldBe("*1 $1 x");
        _cluster[0].Call("EXISTS", "a", "b").ShouldBe(":0");
    }
}
