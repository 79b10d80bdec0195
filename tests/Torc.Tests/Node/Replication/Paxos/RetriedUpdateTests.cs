using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Tests that a read-modify-write takes effect once, even if several coordinators attempt it or a client resends it.
/// Rows record the request IDs of recent updates for this purpose.
/// </summary>
public sealed class RetriedUpdateTests
{
    private readonly LoopCluster _cluster = new(3, options: LoopCluster.TwoRounds);
    private readonly string _key;

    /// <summary>Chooses a key whose updates node 0 coordinates while it is up.</summary>
    public RetriedUpdateTests() =>
        _key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name).SequenceEqual(new ushort[] { 0, 1, 2 }));

    /// <summary>
    /// The first attempt of the INCR reaches only its coordinator's replica, where a plain SET then replaces it.
    /// </summary>
    [Fact]
    public void An_uncommitted_update_that_a_plain_write_replaced_runs_again()
    {
        _cluster[0].Call("SET", _key, "0").ShouldBe("+OK");
        _cluster.Cut(0, 1);
        _cluster.Cut(1, 0);
        _cluster.Elapse(5_000);
        _cluster.Cut(0, 2);
        string first = _cluster[0].Send("INCR", _key);
        first.ShouldBe("");
        string second = _cluster[1].Call("INCR", _key);
        string set = _cluster[2].Call("SET", _key, "100");
        string value = _cluster[2].Call("GET", _key);
        _cluster.Heal(0, 2);
        _cluster.Elapse(200);
        string replies = _cluster[0].TakeOutput();
        _cluster.Heal(0, 1);
        _cluster.Heal(1, 0);
        _cluster.Elapse(5_000);
        replies += _cluster[0].TakeOutput();
        (second, set, value).ShouldBe((":1", "+OK", "$3 100"));
        replies.ShouldBe(":101", "only one replica had the first attempt");
        _cluster[2].Call("GET", _key).ShouldBe("$3 101");
    }

    /// <summary>
    /// Nodes 1 and 2 commit a retry of the DEL before its first attempt reaches node 0. A SET then overwrites the
    /// tombstone on node 2, which remembers the request ID separately. Node 1 still has the tombstone.
    /// </summary>
    /// <remarks>The number of extra ticks decides which of those nodes node 0 asks first.</remarks>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_late_attempt_finds_its_update_although_a_write_replaced_it_on_one_replica(int ticks)
    {
        var cluster = new LoopCluster(
            3, options: LoopCluster.TwoRounds with { ForwardTimeoutMs = 200, RepairIntervalMs = 600_000 });
        cluster[0].Call("SET", _key, "old").ShouldBe("+OK");
        cluster.Cut(1, 0);
        cluster.Cut(0, 1);
        cluster[1].Send("DEL", _key).ShouldBeEmpty();
        cluster.Elapse(400 + (20 * ticks));
        cluster[1].TakeOutput().ShouldBe(":1");
        cluster[0].Call("SET", _key, "new").ShouldBe("+OK");
        cluster.DropFrames(0, 1);

        cluster.Heal(1, 0);
        cluster.Heal(0, 1);
        cluster.Elapse(5_000);

        cluster[2].CallAndWait("GET", _key).ShouldBe("$3 new");
    }

    /// <summary>The second INCR must keep the request ID of the first, although that now looks expired.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_update_is_not_applied_twice_when_the_clocks_jump_ahead(bool isRetryLate)
    {
        // With seven nodes, each hears of the new time from a majority despite the cuts.
        var cluster = new LoopCluster(
            7, options: LoopCluster.TwoRounds with { ForwardTimeoutMs = 200, HeartbeatIntervalMs = 40 });
        ushort[] replicas = cluster[0].ReplicasOf(_key);
        (int coordinator, int sender, int other) = (replicas[0], replicas[1], replicas[2]);
        (int from, int to) = isRetryLate ? (other, sender) : (sender, coordinator);
        cluster.Cut(coordinator, sender);
        cluster.Cut(from, to);
        cluster[sender].Send("INCR", _key).ShouldBeEmpty();
        cluster.Elapse(400);
        cluster.WallMs += 3_600_000;
        cluster.Elapse(600);
        cluster[isRetryLate ? coordinator : other].CallAndWait("INCR", _key).ShouldBe(":2");

        cluster.Heal(from, to);
        cluster.Elapse(200);
        cluster.Heal(coordinator, sender);
        cluster.Elapse(5_000);

        cluster[sender].TakeOutput().ShouldBe(":1");
        cluster[other].CallAndWait("GET", _key).ShouldBe("$1 2");
    }

    /// <summary>Node 1 never gets the SET, only the row that a later APPEND builds on it.</summary>
    [Fact]
    public void A_late_attempt_is_not_applied_again_when_a_replica_missed_the_write_that_replaced_it()
    {
        var cluster = new LoopCluster(
            3, options: LoopCluster.TwoRounds with { ForwardTimeoutMs = 200, RepairIntervalMs = 600_000 });
        cluster[0].Call("SET", _key, "old").ShouldBe("+OK");
        cluster.Cut(1, 0);
        cluster.Cut(0, 1);
        cluster[1].Send("APPEND", _key, "-first").ShouldBeEmpty();
        cluster.Elapse(400);
        cluster[1].TakeOutput().ShouldBe(":9");
        cluster[0].Call("SET", _key, "new").ShouldBe("+OK");
        string second = cluster[1].Send("APPEND", _key, "-second");
        cluster.Elapse(400);
        (second + cluster[1].TakeOutput()).ShouldBe(":10");
        cluster.DropFrames(0, 1);

        cluster.Heal(1, 0);
        cluster.Heal(0, 1);
        cluster.Elapse(5_000);

        cluster[2].CallAndWait("GET", _key).ShouldBe("$10 new-second");
    }

    /// <summary>
    /// Nodes 1 and 2 commit the DEL. Its first coordinator receives it late, and has long considered node 1 dead.
    /// </summary>
    [Fact]
    public void A_late_attempt_does_not_repeat_an_update_that_an_unreachable_replica_committed()
    {
        var cluster = new LoopCluster(4, options: new NodeOptions { ForwardTimeoutMs = 200, RepairIntervalMs = 600_000 });
        string key = KeyOfFirstThree(cluster);
        cluster[0].Call("SET", key, "old").ShouldBe("+OK");
        cluster.EndLink(0, 1);
        cluster.Elapse(cluster.Options.ClockSkewMsMax + 1_000);
        cluster.Cut(3, 0);
        cluster[3].Send("DEL", key).ShouldBeEmpty();
        cluster.Elapse(400);
        cluster[3].TakeOutput().ShouldBe(":1");
        cluster[2].Call("SET", key, "new").ShouldBe("+OK");

        cluster.Heal(3, 0);
        cluster.Elapse(400);

        cluster[2].Call("GET", key).ShouldBe("$3 new");
    }

    /// <summary>
    /// The first coordinator receives the update late, and has missed the flush that erased the request ID on the other
    /// replicas.
    /// </summary>
    [Fact]
    public void A_late_attempt_does_not_repeat_a_flushed_update()
    {
        var cluster = new LoopCluster(
            3, options: LoopCluster.TwoRounds with { ForwardTimeoutMs = 200, RepairIntervalMs = 600_000 });
        foreach (int other in (int[])[1, 2])
        {
            cluster.Cut(other, 0);
            cluster.Cut(0, other);
        }
        cluster[1].Send("APPEND", _key, "once").ShouldBeEmpty();
        cluster.Elapse(400);
        cluster[1].TakeOutput().ShouldBe(":4");
        cluster.EndLink(2, 0);
        cluster[2].CallAndWait("FLUSHDB").ShouldBe("+OK");
        cluster[2].CallAndWait("SET", _key, "new").ShouldBe("+OK");

        cluster.Heal(0, 1);
        cluster.Heal(1, 0);
        cluster.Elapse(400);

        cluster[2].CallAndWait("GET", _key).ShouldBe("$3 new");
    }

    /// <summary>When memory is full, tombstones are collected while their deletes may still be retried.</summary>
    [Fact]
    public void A_delete_is_applied_once_although_its_tombstone_was_collected()
    {
        var cluster = new LoopCluster(3, options: LoopCluster.TwoRounds with { TombstoneAgeMs = 1_000 });
        cluster[0].Call("SET", _key, "old").ShouldBe("+OK");
        cluster[0].Call("TORC.REQUEST", "a", "GETDEL", _key).ShouldBe("$3 old");
        cluster.Elapse(10_000);
        cluster[0].Node.Shards.Sum(static shard => shard.Tombstones.Collected).ShouldBe(1);
        cluster[0].Call("SET", _key, "new").ShouldBe("+OK");

        cluster[1].Call("TORC.REQUEST", "a", "GETDEL", _key).ShouldBe("$3 old");

        cluster[2].Call("GET", _key).ShouldBe("$3 new");
    }

    /// <summary>
    /// Request IDs come from the clock. The clock of the client's node was ahead, and shows the same time again after
    /// the restart.
    /// </summary>
    [Fact]
    public void An_update_after_a_restart_is_not_mistaken_for_an_earlier_one()
    {
        const int aheadMs = 1_000;
        var cluster = new LoopCluster(4);
        string key = KeyOfFirstThree(cluster);
        cluster[3].ClockErrorMs = aheadMs;
        cluster[3].Call("APPEND", key, "a").ShouldBe(":1");
        cluster.Kill(3);
        cluster.RestartEmpty(3, losesIdentity: false, startCount: 2);
        cluster.Elapse(aheadMs);

        cluster[3].Call("APPEND", key, "b").ShouldBe(":2");

        cluster[0].Call("GET", key).ShouldBe("$2 ab");
    }

    private static string KeyOfFirstThree(LoopCluster cluster) =>
        Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => cluster[0].ReplicasOf(name) is [0, 1, 2] or [0, 2, 1]);

    /// <summary>
    /// The INCR waits at its first coordinator behind an INCRBY, which reads the row only after another node has
    /// committed the INCR.
    /// </summary>
    [Fact]
    public void An_update_that_committed_elsewhere_is_not_batched_with_the_one_ahead_of_it()
    {
        _cluster[2].Call("SET", _key, "0").ShouldBe("+OK");
        _cluster.Cut(0, 1);
        _cluster.Cut(0, 2);
        _cluster[0].Send("INCRBY", _key, "10").ShouldBeEmpty();
        _cluster[1].Send("INCR", _key).ShouldBeEmpty();
        _cluster.Run();
        _cluster.EndLink(1, 0);
        _cluster.Elapse(100);
        _cluster[1].TakeOutput().ShouldBe(":1");

        _cluster.Heal(0, 2);
        _cluster.Elapse(1_000);

        _cluster[2].Call("GET", _key).ShouldBe("$2 11");
    }

    [Theory]
    [InlineData(10_000, false)]
    [InlineData(30_000, false)]
    [InlineData(30_000, true)]
    public void A_client_request_ID_prevents_a_repeat_within_a_minute(int waitMs, bool expires)
    {
        if (expires)
        {
            _cluster[0].Call("TORC.REQUEST", "a", "SET", _key, "me", "NX", "PX", "1000").ShouldBe("+OK");
            _cluster.Elapse(waitMs);
            _cluster[0].Call("TORC.REQUEST", "a", "SET", _key, "me", "NX", "PX", "1000").ShouldBe("+OK");
            _cluster[0].Call("GET", _key).ShouldBe("$-1", "the key was set only once, and has expired");
            return;
        }
        _cluster[0].Call("TORC.REQUEST", "a", "INCR", _key).ShouldBe(":1");
        _cluster[0].Call("SET", _key, "5").ShouldBe("+OK");
        _cluster.Elapse(waitMs);
        _cluster[0].Call("TORC.REQUEST", "a", "INCR", _key).ShouldBe(":1");
    }

    /// <summary>An update with a client's request ID precedes other updates from the same node.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    public void A_client_request_ID_does_not_displace_other_request_IDs_from_the_row(int steps)
    {
        _cluster[2].Call("SET", _key, "0").ShouldBe("+OK");
        _cluster[0].Call("INCR", _key).ShouldBe(":1");
        _cluster.Cut(0, 1); // answers of the coordinator do not arrive
        _cluster[1].Send("TORC.REQUEST", "x", "INCR", _key);
        _cluster[1].Send("INCR", _key);
        _cluster[1].Send("INCR", _key);
        for (int step = 0; step < steps; step++)
            _cluster.RunOnce();
        _cluster.Kill(0);
        _cluster.Elapse(1_000);
        (_cluster[1].TakeOutput() + " = " + _cluster[2].Call("GET", _key)).ShouldBe(":2 :3 :4 = $1 4");
    }

    /// <summary>
    /// A restarted node no longer knows which updates it has forwarded, and other coordinators may still run them.
    /// </summary>
    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void A_row_keeps_the_request_IDs_that_a_node_issued_before_it_restarted(bool restarts, int expectedIds)
    {
        _cluster[1].Call("APPEND", _key, "0").ShouldBe(":1");
        _cluster.Elapse(120_000);
        _cluster[1].Call("APPEND", _key, "1").ShouldBe(":2");
        if (restarts)
        {
            _cluster.Kill(1);
            _cluster.Elapse(3_000);
            _cluster.RestartEmpty(1, losesIdentity: false);
            _cluster.Elapse(500);
        }
        _cluster[1].CallAndWait("APPEND", _key, "2").ShouldBe(":3");
        CountRequestIds().ShouldBe(expectedIds);
    }

    private int CountRequestIds()
    {
        int count = 0;
        _cluster[0].ShardTurn(_cluster[0].ShardOf(_key), shard =>
        {
            var key = new RecordKey(0, (ushort)_cluster[0].PartitionOf(_key), Encoding.UTF8.GetBytes(_key));
            shard.Rows.Read(key, null, shard.Outbox, out RowView row, out _).ShouldBe(FindOutcome.Found);
            ReadOnlySpan<byte> changes = row.RequestIds;
            while (RowRequestIds.TryRead(ref changes, out _))
                count++;
        });
        return count;
    }

    /// <summary>
    /// A forwarded update lists its node's pending request IDs, which the row must keep. Here, more are pending than
    /// fit in that list.
    /// </summary>
    [Theory]
    [InlineData(50)]
    [InlineData(200)]
    public void Each_of_many_updates_in_flight_is_applied_once(int count)
    {
        _cluster[0].Call("SET", _key, "0").ShouldBe("+OK");
        using var bytes = new ByteWriter();
        for (int i = 0; i < count; i++)
            bytes.Command(["INCR", _key]);
        _cluster.Cut(0, 2);
        _cluster[1].Receive(bytes.Written);
        _cluster.RunOnce();
        _cluster.EndLink(1, 0);
        _cluster.Elapse(500);
        string replies = _cluster[1].TakeOutput();
        string between = _cluster[2].CallAndWait("GET", _key);
        _cluster.Heal(0, 2);
        _cluster.Elapse(3_000);
        _cluster.Link(0, 1);
        _cluster.Link(1, 0);
        _cluster.Elapse(5_000);
        replies.Split(' ').Distinct().Count().ShouldBe(count);
        between.ShouldEndWith($" {count}");
        _cluster[2].Call("GET", _key).ShouldBe(between, "the first coordinator must see that they were applied");
    }

    [Fact]
    public void A_recorded_reply_is_returned_in_the_RESP_version_of_the_retry()
    {
        _cluster[0].Call("HELLO", "3");
        string first = _cluster[0].Call("TORC.REQUEST", "a", "GETSET", _key, "v");
        string second = _cluster[1].Call("TORC.REQUEST", "a", "GETSET", _key, "v");
        (first, second).ShouldBe(("_", "$-1"));
    }

    [Fact]
    public void A_request_that_changed_nothing_changes_nothing_when_it_is_resent()
    {
        _cluster[0].Call("SET", _key, "other").ShouldBe("+OK");
        string first = _cluster[0].Call("TORC.REQUEST", "a", "SETNX", _key, "v");
        _cluster[0].Call("DEL", _key).ShouldBe(":1");
        string second = _cluster[0].Call("TORC.REQUEST", "a", "SETNX", _key, "v");
        (first, second).ShouldBe((":0", ":0"));
    }
}
