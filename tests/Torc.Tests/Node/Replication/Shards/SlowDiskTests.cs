using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests three replicas, one of which has a slow disk. The tests report slow syncs to its shards, as the server would.
/// </summary>
public sealed class SlowDiskTests
{
    private const long SlowMicros = 200_000;
    private readonly LoopCluster _cluster = new(3);
    private readonly string _key;

    public SlowDiskTests() =>
        _key = Enumerable.Range(0, 1_000).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name)[0] == 1);

    [Fact]
    public void No_node_chooses_a_replica_with_a_slow_disk_as_coordinator()
    {
        foreach (int node in new[] { 0, 1, 2 })
            Coordinator(node, CommandKind.ReadModifyWrite).ShouldBe(1);
        Coordinator(1, CommandKind.Write).ShouldBe(1);
        SlowDown(1);
        ushort second = _cluster[0].ReplicasOf(_key)[1];
        foreach (int node in new[] { 0, 1, 2 })
            Coordinator(node, CommandKind.ReadModifyWrite).ShouldBe(second);
        Coordinator(1, CommandKind.Write).ShouldNotBe(1);
        Coordinator(1, CommandKind.Read).ShouldNotBe(1);
        Coordinator(0, CommandKind.Read).ShouldBe(0);
        _cluster[1].Call("INCR", _key).ShouldBe(":1");
        _cluster[1].Call("SET", _key, "5").ShouldBe("+OK");
        _cluster[1].Call("GET", _key).ShouldBe("$1 5");
    }

    [Fact]
    public void Reads_avoid_the_slow_replica()
    {
        SlowDown(1);
        _cluster[0].Call("SET", _key, "5").ShouldBe("+OK");
        int asked = _cluster[1].ReadsReceived;
        for (int i = 0; i < 10; i++)
            _cluster[0].Call("GET", _key).ShouldBe("$1 5");
        _cluster[1].ReadsReceived.ShouldBe(asked);
    }

    [Fact]
    public void The_slow_replica_serves_requests_if_no_other_is_up()
    {
        SlowDown(1);
        _cluster.Kill(0);
        _cluster.Kill(2);
        _cluster[1].Call("TORC.CONSISTENCY", "READ", "ONE", "WRITE", "ONE").ShouldBe("+OK");
        _cluster[1].Call("INCR", _key).ShouldStartWith("-UNAVAILABLE", customMessage: "INCR needs a majority");
        _cluster[1].Call("SET", _key, "5").ShouldBe("+OK");
        _cluster[1].Call("GET", _key).ShouldBe("$1 5");
    }

    [Fact]
    public void The_reply_to_a_forwarded_write_does_not_wait_for_the_local_log()
    {
        SlowDown(1);
        _cluster[1].Send("SET", _key, "5").ShouldBe("");
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe("+OK");
        _cluster[1].LastReplyBarrier.ShouldBe(0);
        _cluster[0].Call("SET", _key, "6").ShouldBe("+OK");
        _cluster[0].LastReplyBarrier.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void A_node_that_was_paused_during_a_sync_keeps_coordinating_its_own_writes()
    {
        const int PauseMs = 2_000;
        _cluster.Elapse(1_000);
        _cluster.Paused = 1;
        _cluster.Elapse(PauseMs);
        _cluster.Paused = -1;
        _cluster[1].ShardTurn(0, static target => target.SyncTime.Add(PauseMs * 1_000L));
        _cluster.Elapse(500);
        Coordinator(1, CommandKind.Write).ShouldBe(1);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void One_slow_sync_does_not_flag_the_disk_of_a_quiet_node(int laterFastSyncs)
    {
        _cluster.Elapse(1_000);
        Sync(1, 1_000_000, count: 1, intervalMs: 4_000);
        Sync(1, 1_000, laterFastSyncs, intervalMs: 1_000);
        IsFlagged(1).ShouldBeFalse();
    }

    [Fact]
    public void A_slow_disk_is_flagged_even_if_writes_are_rare()
    {
        Sync(1, SlowMicros, count: 2, intervalMs: 40_000);
        IsFlagged(1).ShouldBeTrue();
    }

    [Fact]
    public void The_last_average_of_an_idle_shard_does_not_keep_the_disk_flagged()
    {
        SlowDown(1);
        IsFlagged(1).ShouldBeTrue();
        SyncFirstShardQuickly(1);
        IsFlagged(1).ShouldBeFalse();
    }

    [Fact]
    public void The_last_average_of_an_idle_shard_does_not_hide_the_slow_disk_of_a_peer()
    {
        Sync(2, 1_000_000, count: 1, intervalMs: 100);
        SyncFirstShardQuickly(2);
        SlowDown(1);
        IsFlagged(1).ShouldBeTrue();
    }

    /// <summary>The first client begins to wait at the old coordinator, and the second at the new one.</summary>
    [Fact]
    public void A_blocked_client_keeps_its_position_when_a_slow_disk_changes_the_coordinator()
    {
        int before = Coordinator(0, CommandKind.Lock);
        for (int rounds = 0; Coordinator(0, CommandKind.Lock) == before; rounds++)
        {
            rounds.ShouldBeLessThan(1_000);
            _cluster[0].Reconnect(); // block afresh, because an older wait would be rerouted by its timer
            _cluster[0].Call("BLPOP", _key, "0").ShouldBeEmpty();
            Sync(1, SlowMicros, count: 1, intervalMs: 100);
        }
        _cluster.Elapse(100);
        _cluster[1].Call("BLPOP", _key, "0").ShouldBeEmpty();
        _cluster[2].Call("RPUSH", _key, "a", "b", "c").ShouldBe(":3");
        _cluster.Elapse(1_000);
        _cluster[0].TakeOutput().ShouldEndWith(" a");
        _cluster[1].TakeOutput().ShouldEndWith(" b");
    }

    private int Coordinator(int node, CommandKind kind) => Router.Coordinator(
        _cluster[node].Node.View, kind, _cluster[node].PartitionOf(_key), isSelfInSync: true, isLocal: false);

    private bool IsFlagged(ushort node) => _cluster[0].Node.View.HasSlowDisk(node);

    private void SlowDown(int node) => Sync(node, SlowMicros, count: 4, intervalMs: 1_000);

    private void SyncFirstShardQuickly(int node)
    {
        _cluster.ShardCount.ShouldBeGreaterThan(1, "another shard must stay idle");
        for (int i = 0; i < 100; i++)
        {
            _cluster[node].ShardTurn(0, static target => target.SyncTime.Add(1_000));
            _cluster.Elapse(100);
        }
    }

    private void Sync(int node, long micros, int count, int intervalMs)
    {
        for (int i = 0; i < count; i++)
        {
            for (int shard = 0; shard < _cluster.ShardCount; shard++)
                _cluster[node].ShardTurn(shard, target => target.SyncTime.Add(micros));
            _cluster.Elapse(intervalMs);
        }
    }
}
