using Torc.Core.Maps;
using Torc.Node;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Tests that a row keeps an update's request ID for as long as the update may be retried, wherever it waits, and
/// whatever other updates its node completes in the meantime.
/// </summary>
public sealed class InDoubtRequestTests
{
    private const string Key = "{t}list", OtherKey = "{t}other";

    private LoopCluster _cluster = NewCluster(ClusterLevel.Newest);
    private readonly int _first, _second, _third;

    public InDoubtRequestTests()
    {
        ushort[] replicas = _cluster[0].ReplicasOf(Key);
        (_first, _second, _third) = (replicas[0], replicas[1], replicas[2]);
    }

    /// <summary>
    /// Creates a cluster in which a forwarded request times out long before a silent node counts as down.
    /// </summary>
    private static LoopCluster NewCluster(byte level) =>
        new(3, options: new NodeOptions { ForwardTimeoutMs = 1_000 }, levelMax: level);

    /// <summary>
    /// The retried push of "b" finds its key locked by a transaction's uncommitted writes (a write batch). The push of
    /// "d" is already waiting for that lock and runs first, but must not drop the request ID of "b".
    /// </summary>
    [Fact]
    public void An_update_whose_retry_waits_for_a_write_batch_is_applied_once()
    {
        _cluster = NewCluster(ClusterLevel.Collections);
        PushUnansweredAtSecond();
        SendTransaction(_first);
        while (_cluster[_second].Node.Shards.All(static shard => shard.LegacyBatches.IsEmpty))
            _cluster.RunOnce().ShouldBeTrue();
        _cluster.Kill(_first);
        _cluster[_second].Send("RPUSH", Key, "d").ShouldBeEmpty();
        _cluster.Kill(_third);
        _cluster.Heal(_third, _second);
        _cluster.Link(_second, _third);
        _cluster.Link(_third, _second);
        _cluster.Elapse(1_000);

        _cluster[_second].TakeOutput().ShouldBe(":5");
        _cluster[_second].CallAndWait("LRANGE", Key, "0", "-1").ShouldBe("*5 $1 a $1 a $1 b $1 c $1 d");
    }

    [Fact]
    public void A_pending_update_is_applied_once_if_a_transaction_from_its_node_commits_elsewhere()
    {
        _cluster = NewCluster(ClusterLevel.Collections);
        PushUnansweredAtSecond();
        SendTransaction(_second);
        _cluster.Elapse(300);
        _cluster[_second].TakeOutput().ShouldBe("*2 :4 :1");
        _cluster.Kill(_third);
        _cluster.Elapse(1_000);

        _cluster[_second].CallAndWait("LRANGE", Key, "0", "-1").ShouldBe("*4 $1 a $1 a $1 b $1 c");
    }

    /// <summary>
    /// Each update lists its node's pending requests, so that the row can drop the IDs of all others. The push of "b"
    /// was sent before that of "c", and so does not list it. Both reach the first replica late, after their retries
    /// succeeded at the second, and "b" must not drop the ID of "c".
    /// </summary>
    [Fact]
    public void An_update_behind_a_delayed_TORC_REQUEST_is_applied_once()
    {
        _cluster[_third].Call("RPUSH", Key, "a").ShouldBe(":1");
        _cluster.Cut(_third, _first);
        _cluster[_third].Send("TORC.REQUEST", "id", "RPUSH", Key, "b").ShouldBeEmpty();
        _cluster[_third].Reconnect();
        _cluster.Elapse(20);
        _cluster[_third].Send("RPUSH", Key, "c").ShouldBeEmpty();
        _cluster.Elapse(900);
        _cluster.Cut(_second, _first);
        _cluster.Elapse(300);
        _cluster[_third].TakeOutput().ShouldBe(":3");
        _cluster.Heal(_third, _first);
        _cluster.Elapse(300);
        _cluster.Heal(_second, _first);
        _cluster.Elapse(300);

        _cluster[_third].CallAndWait("LRANGE", Key, "0", "-1").ShouldBe("*3 $1 a $1 b $1 c");
    }

    /// <summary>
    /// The second replica coordinates its own client's push of "b". The third replica stores it, but the acknowledgment
    /// is held back. Then the first replica returns.
    /// </summary>
    private void PushUnansweredAtSecond()
    {
        _cluster.Kill(_first);
        _cluster.Elapse(100);
        _cluster[_second].Call("RPUSH", Key, "a").ShouldBe(":1");
        _cluster[_second].Call("RPUSH", Key, "a").ShouldBe(":2");
        _cluster.Cut(_third, _second);
        _cluster[_second].Call("RPUSH", Key, "b").ShouldBeEmpty();
        _cluster[_second].Reconnect();
        _cluster.RestartLinks(_first);
        _cluster.Elapse(100);
    }

    private void SendTransaction(int node)
    {
        _cluster[node].CallPipelined("MULTI", $"RPUSH {Key} c", $"RPUSH {OtherKey} c").ShouldBe("+OK +QUEUED +QUEUED");
        _cluster[node].Send("EXEC").ShouldBeEmpty();
    }
}
