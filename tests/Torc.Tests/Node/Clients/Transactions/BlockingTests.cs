namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Tests blocking commands, with clients on three nodes that wait for the same keys.</summary>
public sealed class BlockingTests
{
    private readonly LoopCluster _cluster = new(3);

    [Fact]
    public void Blocked_clients_are_served_in_arrival_order()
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
    public void The_remaining_elements_of_a_key_go_to_the_next_blocked_client()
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
    public void A_client_that_is_blocked_for_long_keeps_its_position_in_the_queue()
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
    public void A_blocking_pop_times_out_on_time()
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
    public void A_blocked_XREADGROUP_fails_when_its_stream_is_deleted()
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
    public void A_disconnected_client_pops_nothing()
    {
        _cluster[1].Call("BLPOP", "q", "0").ShouldBeEmpty();
        _cluster[1].Reconnect();
        _cluster.Run();
        _cluster[0].Call("RPUSH", "q", "a").ShouldBe(":1");
        _cluster[0].Call("LPOP", "q").ShouldBe("$1 a");
    }

    [Fact]
    public void A_blocked_client_is_still_served_after_the_coordinator_of_its_key_fails()
    {
        int coordinator = _cluster[0].ReplicasOf("q")[0], client = (coordinator + 1) % 3, other = (coordinator + 2) % 3;
        _cluster[client].Call("BLPOP", "q", "0").ShouldBeEmpty();
        _cluster.Kill(coordinator);
        _cluster.Elapse(5_000);
        _cluster[other].CallAndWait("RPUSH", "q", "a").ShouldBe(":1");
        _cluster.Elapse(2_000);
        _cluster[client].TakeOutput().ShouldEndWith("a");
    }

    /// <summary>As in Redis, blocked clients are served only after the transaction has finished.</summary>
    [Fact]
    public void An_element_pushed_and_deleted_in_one_transaction_wakes_no_client()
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
    public void A_blocking_move_wakes_the_next_one_in_a_chain()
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
