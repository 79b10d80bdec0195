using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Replication.Routing;

/// <summary>
/// The coordinator of the key "k" stops answering, while its links stay open. The client's node then hedges, that is,
/// sends the request to another replica as well.
/// </summary>
public sealed class FrozenCoordinatorTests
{
    private const int WaitMsMax = 300;

    private readonly IndexedCluster _indexed = new(5, options: LoopCluster.TwoRounds, order: PipelineOrder.Key);
    private readonly LoopCluster _cluster;
    private readonly LoopNode[] _nodes; // the key's replicas in order of preference, and then the others

    public FrozenCoordinatorTests()
    {
        _cluster = _indexed.Loop;
        _nodes = [.. _cluster[0].ReplicasOf("k").Union<ushort>([0, 1, 2, 3, 4]).Select(node => _cluster[node])];
    }

    private LoopNode First => _nodes[0];

    /// <summary>The client's node is the next coordinator, another replica, or not a replica.</summary>
    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(3, 0)]
    [InlineData(1, 1_500)]
    [InlineData(3, 5_000)]
    public void A_pipeline_completes_in_order_and_is_applied_once(int client, int frozenMs)
    {
        _nodes[client].Call("APPEND", "k", "a").ShouldBe(":1");
        Freeze();
        _nodes[client].CallPipelined("APPEND k b", "SETNX k x", "APPEND k c", "GET k").ShouldBe("");
        Await(_nodes[client]).ShouldBe(":2 :0 :3 $3 abc");
        _nodes[client].Call("APPEND", "k", "d").ShouldBe(":4");

        _cluster.Elapse(frozenMs);
        Wake();
        _cluster.Elapse(1_000);
        First.Call("APPEND", "k", "e").ShouldBe(":5");
        First.Call("GET", "k").ShouldBe("$5 abcde");
    }

    [Fact]
    public void A_write_whose_reply_is_stuck_is_not_repeated()
    {
        _cluster.Cut(First.Index, _nodes[3].Index);
        _nodes[3].Call("INCR", "k").ShouldBe("");
        _nodes[1].Call("INCR", "k").ShouldBe(":2");
        Await(_nodes[3]).ShouldBe(":1");
        _nodes[1].Call("GET", "k").ShouldBe("$1 2");
    }

    /// <summary>
    /// The INCR commits through the second replica, and SETs overwrite it. Its delayed first attempt then reaches the
    /// first replica, whose own row has no trace of the INCR. Having written the key last, that replica would normally
    /// skip reading the others.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(-1_000)]
    public void A_late_first_attempt_is_not_applied_on_top_of_a_later_plain_write(int replicaClockErrorMs)
    {
        Array.ForEach(_nodes[..3], node => node.ClockErrorMs = replicaClockErrorMs);
        _cluster.Cut(_nodes[3].Index, First.Index);
        _cluster.Cut(_nodes[1].Index, First.Index);
        _nodes[3].Send("INCR", "k");
        Await(_nodes[3]).ShouldBe(":1");
        _nodes[2].Call("SET", "k", "5").ShouldBe("+OK");
        First.Call("SET", "k", "10").ShouldBe("+OK");

        _cluster.Heal(_nodes[3].Index, First.Index);
        _cluster.Run();
        _cluster.Heal(_nodes[1].Index, First.Index);
        _cluster.Elapse(1_000);
        First.Call("GET", "k").ShouldBe("$2 10");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_short_stall_does_not_lose_replies_that_are_too_long_to_be_recorded(int client)
    {
        string job = new('j', 5_000);
        First.Call("RPUSH", "k", job, "short", job, "last").ShouldBe(":4");
        _cluster.Cut(First.Index, _nodes[client].Index);
        _nodes[client].CallPipelined("LPOP k", "LPOP k", "LPOP k");
        _cluster.Elapse(600);
        _cluster.Heal(First.Index, _nodes[client].Index);
        Await(_nodes[client]).ShouldBe($"$5000 {job} $5 short $5000 {job}");
        First.Call("LLEN", "k").ShouldBe(":1");
    }

    /// <summary>If the client's node is the next coordinator, only the third replica has the long reply.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Long_replies_do_not_wait_for_a_coordinator_that_cannot_answer(int client)
    {
        string first = new('a', 5_000), second = new('b', 5_000);
        First.Call("RPUSH", "k", first, "short", second, "last").ShouldBe(":4");
        _cluster.Cut(First.Index, _nodes[client].Index);
        _nodes[client].CallPipelined("LPOP k", "LPOP k", "LPOP k").ShouldBe("");
        Freeze();
        _cluster.Elapse(100);
        Await(_nodes[client]).ShouldBe($"$5000 {first} $5 short $5000 {second}");
        _nodes[client].Call("LRANGE", "k", "0", "-1").ShouldBe("*1 $4 last");
    }

    [Fact]
    public void A_long_reply_survives_the_death_of_its_coordinator()
    {
        string job = new('j', 5_000);
        First.Call("RPUSH", "k", job, "last").ShouldBe(":2");
        _cluster.Cut(First.Index, _nodes[3].Index);
        _nodes[3].Call("LPOP", "k").ShouldBe("");
        _cluster.Kill(First.Index);
        Await(_nodes[3]).ShouldBe($"$5000 {job}");
    }

    [Fact]
    public void The_first_reply_does_not_count_while_a_hedge_may_still_write()
    {
        LoopNode client = _nodes[3];
        First.Call("INCR", "k").ShouldBe(":1");
        _cluster.Cut(First.Index, client.Index);
        client.Call("SETNX", "k", "mine").ShouldBe("");
        _cluster.Elapse(180);
        _cluster.Cut(client.Index, _nodes[1].Index);
        _cluster.Elapse(40);
        _cluster.Heal(First.Index, client.Index);
        _cluster.Elapse(40);
        First.Call("DEL", "k").ShouldBe(":1");

        _cluster.Heal(client.Index, _nodes[1].Index);
        Await(client).ShouldBe(":1");
        First.Call("GET", "k").ShouldBe("$4 mine");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_forwarded_read_moves_to_another_replica(int frozen)
    {
        First.Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Paused = _nodes[frozen].Index;
        _nodes[3].Send("GET", "k");
        Await(_nodes[3]).ShouldBe("$1 v");
        _nodes[3].Call("SET", "k", "w").ShouldBe("+OK");
    }

    [Fact]
    public void Reads_avoid_a_replica_as_soon_as_an_answer_is_late()
    {
        Freeze();
        _nodes[1].Call("SET", "k", "v").ShouldBe("+OK");
        for (int read = 0; read < 100; read++)
        {
            _cluster.Elapse(read % 10 == 0 ? 20 : 0);
            _nodes[1].Call("GET", "k").ShouldBe("$1 v");
        }
    }

    [Fact]
    public void A_read_does_not_wait_for_the_row_of_a_replica_that_froze_after_its_digest()
    {
        LoopNode reader = _nodes[1];
        _cluster.Cut(_nodes[2].Index, reader.Index);
        _nodes[2].Call("SET", "k", "v").ShouldBe("+OK");
        reader.Call("SET", "{k}other", "v").ShouldBe("+OK");
        _cluster.Elapse(20);
        reader.Send("GET", "k");
        _cluster.Deliver(reader.Index, First.Index).ShouldBeTrue();
        _cluster.Deliver(First.Index, reader.Index).ShouldBeTrue();
        Freeze();
        _cluster.Heal(_nodes[2].Index, reader.Index);
        Await(reader).ShouldBe("$1 v");
    }

    [Fact]
    public void Scans_avoid_the_frozen_node()
    {
        First.Call("SET", "k", "v").ShouldBe("+OK");
        Freeze();
        _cluster.Elapse(700);
        _nodes[1].Call("KEYS", "*").ShouldBe("*1 $1 k");
    }

    [Fact]
    public void Queries_move_to_other_replicas()
    {
        _indexed.Ask(0, "FT.CREATE index SCHEMA f TAG").ShouldBe("+OK");
        _cluster.Elapse(1_000);
        First.Call("HSET", "k", "f", "v").ShouldBe(":1");
        Freeze();
        string[] early = [.. _nodes[1..].Select(static node => node.Call("FT.SEARCH", "index", "*", "NOCONTENT"))];
        _cluster.Elapse(WaitMsMax);
        _nodes[1..].Select((node, index) => early[index] + node.TakeOutput()).Distinct().ShouldBe(["*2 :1 $1 k"]);
    }

    [Fact]
    public void A_subscription_is_confirmed_without_the_frozen_node()
    {
        Freeze();
        _nodes[1].Call("SUBSCRIBE", "news").ShouldBe("");
        Await(_nodes[1]).ShouldBe("*3 $9 subscribe $4 news :1");
    }

    [Fact]
    public void A_blocked_client_moves_and_leaves_no_lock_behind()
    {
        _nodes[3].Call("BLPOP", "k", "0").ShouldBe("");
        _cluster.Elapse(100);
        Freeze();
        _nodes[2].Send("RPUSH", "k", "a", "b");
        Await(_nodes[3]).ShouldBe("*2 $1 k $1 a");
        Wake();
        _cluster.Elapse(40);
        First.Call("LPOP", "k").ShouldBe("$1 b");
    }

    [Fact]
    public void A_client_that_blocked_during_the_freeze_leaves_no_lock_behind()
    {
        Freeze();
        _nodes[3].Send("BLPOP", "k", "0");
        _cluster.Elapse(WaitMsMax);
        Wake();
        _cluster.Elapse(500);
        First.Call("RPUSH", "k", "a", "b").ShouldBe(":2");
        Await(_nodes[3]).ShouldBe("*2 $1 k $1 a");
        _nodes[1].Call("LLEN", "k").ShouldBe(":1");
    }

    [Fact]
    public void The_lock_of_a_frozen_client_node_is_dropped()
    {
        _nodes[3].Call("TORC.CONSISTENCY", "WRITE", "ALL").ShouldBe("+OK"); // so that the script locks its key
        _nodes[3].Send("EVAL", "return redis.call('INCR', KEYS[1])", "1", "k");
        _cluster.Paused = _nodes[3].Index;
        _cluster.Run();
        First.Call("INCR", "k").ShouldBe("");
        Await(First).ShouldBe(":1");
        Wake();
        Await(_nodes[3]).ShouldBe(":2");
    }

    /// <summary>Verdicts reach the peers late, so for a moment each replica may believe that only it is sick.</summary>
    [Fact]
    public void Replicas_that_all_hand_over_their_updates_do_not_pass_one_around_forever()
    {
        Array.ForEach(_nodes[..3], MakeSick);
        _nodes[1].Call("INCR", "k").ShouldBe(":1");
        _nodes.Sum(static node => node.ForwardsReceived).ShouldBeLessThanOrEqualTo(2);
    }

    /// <summary>Only the client's node has the reply, so no other coordinator could return it.</summary>
    [Fact]
    public void A_node_that_falls_sick_finishes_its_own_update_with_a_long_reply()
    {
        string job = new('j', 5_000);
        First.Call("RPUSH", "k", job, "second", "last").ShouldBe(":3");
        _cluster.Cut(_nodes[1].Index, First.Index);
        _cluster.Cut(_nodes[2].Index, First.Index);
        First.Call("LPOP", "k").ShouldBe("");
        MakeSick(First);
        // The second replica answers the quorum read, and gets the write. The third has promised a rival by then.
        _cluster.Cut(First.Index, _nodes[2].Index);
        _cluster.Deliver(_nodes[1].Index, First.Index);
        _cluster.Run();
        MakeSickIn(_nodes[2], First);
        MakeSickIn(_nodes[1], First);
        _nodes[2].Call("LPOP", "k").ShouldBe("$6 second");
        _cluster.DropFrames(_nodes[1].Index, First.Index);
        _cluster.Heal(First.Index, _nodes[2].Index);
        _cluster.Heal(_nodes[1].Index, First.Index);
        _cluster.Heal(_nodes[2].Index, First.Index);
        _cluster.Run();
        Await(First).ShouldBe($"$5000 {job}");
    }

    /// <summary>Each replica believes that only it is sick, so the first SET comes back to its node.</summary>
    [Fact]
    public void A_SET_does_not_overtake_one_that_has_come_back_to_its_own_node()
    {
        _cluster.Kill(_nodes[2].Index);
        _cluster.Elapse(100);
        MakeSick(First);
        First.SendPipelined("SET k a", "SET k b");
        MakeSick(_nodes[1]);
        int forwards = _nodes[1].ForwardsReceived;

        _cluster.Run();

        First.TakeOutput().ShouldBe("+OK +OK");
        _nodes[1].ForwardsReceived.ShouldBe(forwards + 1);
        First.CallAndWait("GET", "k").ShouldBe("$1 b");
    }

    private static void MakeSick(LoopNode node) => MakeSickIn(node, node);

    private static void MakeSickIn(LoopNode observer, LoopNode sick)
    {
        ClusterView view = observer.Node.View;
        IEnumerable<PeerState> peers = view.Peers.Select(
            peer => peer.Node.Id == sick.Index ? peer with { Sickness = Sickness.SlowDisk } : peer);
        var changed = new ClusterView(view.Self, view.Map, [.. peers], view.ClockIsTrusted, view.Membership)
        {
            Clock = view.Clock,
        };
        observer.ShardTurn(observer.ShardOf("k"), shard => shard.OnViewChanged(changed));
    }

    private void Freeze() => _cluster.Paused = First.Index;

    private void Wake()
    {
        _cluster.Paused = -1;
        _cluster.Run();
    }

    private string Await(LoopNode client)
    {
        _cluster.Elapse(WaitMsMax);
        return client.TakeOutput();
    }
}
