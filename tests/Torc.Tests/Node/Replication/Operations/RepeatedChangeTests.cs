using System.Text;
using Torc.Base;
using Torc.Core.Cells;
using Torc.Node;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Operations;

/// <summary>
/// Tests that a read-modify-write takes effect once, even if several coordinators attempt it or a client resends it.
/// Rows record the request IDs of recent updates for this purpose.
/// </summary>
public sealed class RepeatedChangeTests
{
    private readonly LoopCluster _cluster = new(3, options: LoopCluster.TwoRounds);
    private readonly string _key;

    /// <summary>Chooses a key whose updates node 0 coordinates while it is up.</summary>
    public RepeatedChangeTests() =>
        _key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name).SequenceEqual(new ushort[] { 0, 1, 2 }));

    /// <summary>
    /// The first attempt of the INCR reaches only its coordinator's replica, where a plain SET then replaces it.
    /// </summary>
    [Fact]
    public void A_half_done_change_that_a_plain_write_replaced_does_not_count()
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
        string told = _cluster[0].TakeOutput();
        _cluster.Heal(0, 1);
        _cluster.Heal(1, 0);
        _cluster.Elapse(5_000);
        told += _cluster[0].TakeOutput();
        (second, set, value).ShouldBe((":1", "+OK", "$3 100"));
        told.ShouldBe(":101", "only one replica had the first attempt");
        _cluster[2].Call("GET", _key).ShouldBe("$3 101");
    }

    /// <summary>
    /// Two replicas stored the DEL. One remembers its request ID after the SET, and the other still has its row.
    /// </summary>
    /// <remarks>The number of extra ticks decides which of the two is asked first.</remarks>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_late_run_finds_a_change_made_that_a_plain_write_replaced_on_one_copy_only(int turns)
    {
        var cluster = new LoopCluster(
            3, options: LoopCluster.TwoRounds with { ForwardTimeoutMs = 200, RepairIntervalMs = 600_000 });
        cluster[0].Call("SET", _key, "old").ShouldBe("+OK");
        cluster.Cut(1, 0);
        cluster.Cut(0, 1);
        cluster[1].Send("DEL", _key).ShouldBeEmpty();
        cluster.Elapse(400 + (20 * turns));
        cluster[1].TakeOutput().ShouldBe(":1");
        cluster[0].Call("SET", _key, "new").ShouldBe("+OK");
        cluster.Lose(0, 1);

        cluster.Heal(1, 0);
        cluster.Heal(0, 1);
        cluster.Elapse(5_000);

        cluster[2].CallPatiently("GET", _key).ShouldBe("$3 new");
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
        cluster.Lose(0, 1);

        cluster.Heal(1, 0);
        cluster.Heal(0, 1);
        cluster.Elapse(5_000);

        cluster[2].CallPatiently("GET", _key).ShouldBe("$10 new-second");
    }

    /// <summary>
    /// Nodes 1 and 2 commit the DEL. Its first coordinator receives it late, and has long considered node 1 dead.
    /// </summary>
    [Fact]
    public void A_late_run_does_not_make_again_what_a_copy_that_it_is_cut_off_from_has_made()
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
    public void A_late_run_does_not_make_again_what_was_flushed()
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
        cluster[2].CallPatiently("FLUSHDB").ShouldBe("+OK");
        cluster[2].CallPatiently("SET", _key, "new").ShouldBe("+OK");

        cluster.Heal(0, 1);
        cluster.Heal(1, 0);
        cluster.Elapse(400);

        cluster[2].CallPatiently("GET", _key).ShouldBe("$3 new");
    }

    /// <summary>When memory is full, tombstones are collected while their deletes may still be retried.</summary>
    [Fact]
    public void A_delete_is_made_once_though_its_tombstone_was_collected()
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
    public void A_change_after_a_restart_is_not_taken_for_one_before_it()
    {
        const int aheadMs = 1_000;
        var cluster = new LoopCluster(4);
        string key = KeyOfFirstThree(cluster);
        cluster[3].ClockErrorMs = aheadMs;
        cluster[3].Call("APPEND", key, "a").ShouldBe(":1");
        cluster.Kill(3);
        cluster.RestartEmpty(3, wiped: false, starts: 2);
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
    public void A_change_that_was_made_elsewhere_does_not_join_the_one_in_front_of_it()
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
    public void What_a_client_named_is_made_once_within_a_minute(int waits, bool expires)
    {
        if (expires)
        {
            _cluster[0].Call("TORC.REQUEST", "a", "SET", _key, "me", "NX", "PX", "1000").ShouldBe("+OK");
            _cluster.Elapse(waits);
            _cluster[0].Call("TORC.REQUEST", "a", "SET", _key, "me", "NX", "PX", "1000").ShouldBe("+OK");
            _cluster[0].Call("GET", _key).ShouldBe("$-1", "the key was set only once, and has expired");
            return;
        }
        _cluster[0].Call("TORC.REQUEST", "a", "INCR", _key).ShouldBe(":1");
        _cluster[0].Call("SET", _key, "5").ShouldBe("+OK");
        _cluster.Elapse(waits);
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
    public void A_name_of_a_client_leaves_the_others_in_the_row(int steps)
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
    public void What_a_node_gave_away_before_it_ended_stays_named(bool ends, int named)
    {
        _cluster[1].Call("APPEND", _key, "0").ShouldBe(":1");
        _cluster.Elapse(120_000);
        _cluster[1].Call("APPEND", _key, "1").ShouldBe(":2");
        if (ends)
        {
            _cluster.Kill(1);
            _cluster.Elapse(3_000);
            _cluster.RestartEmpty(1, wiped: false);
            _cluster.Elapse(500);
        }
        _cluster[1].CallPatiently("APPEND", _key, "2").ShouldBe(":3");
        CountOfNames().ShouldBe(named);
    }

    private int CountOfNames()
    {
        int count = 0;
        _cluster[0].ShardTurn(_cluster[0].ShardOf(_key), shard =>
        {
            var key = new RecordKey(0, (ushort)_cluster[0].PartitionOf(_key), Encoding.UTF8.GetBytes(_key));
            shard.Rows.Read(key, null, shard.Outbox, out RowView row, out _).ShouldBe(FindOutcome.Found);
            ReadOnlySpan<byte> changes = row.Changes;
            while (RowChanges.TryRead(ref changes, out _))
                count++;
        });
        return count;
    }

    /// <summary>More updates are in flight than their node can list individually to the coordinator.</summary>
    [Theory]
    [InlineData(50)]
    [InlineData(200)]
    public void However_many_are_under_way_each_is_made_once(int count)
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
        string told = _cluster[1].TakeOutput();
        string between = _cluster[2].CallPatiently("GET", _key);
        _cluster.Heal(0, 2);
        _cluster.Elapse(3_000);
        _cluster.Link(0, 1);
        _cluster.Link(1, 0);
        _cluster.Elapse(5_000);
        told.Split(' ').Distinct().Count().ShouldBe(count);
        between.ShouldEndWith($" {count}");
        _cluster[2].Call("GET", _key).ShouldBe(between, "the first coordinator must see that they were applied");
    }

    [Fact]
    public void An_answer_is_told_in_the_protocol_of_who_asks()
    {
        _cluster[0].Call("HELLO", "3");
        string first = _cluster[0].Call("TORC.REQUEST", "a", "GETSET", _key, "v");
        string second = _cluster[1].Call("TORC.REQUEST", "a", "GETSET", _key, "v");
        (first, second).ShouldBe(("_", "$-1"));
    }

    [Fact]
    public void What_changed_nothing_changes_nothing_when_it_is_sent_again()
    {
        _cluster[0].Call("SET", _key, "other").ShouldBe("+OK");
        string first = _cluster[0].Call("TORC.REQUEST", "a", "SETNX", _key, "v");
        _cluster[0].Call("DEL", _key).ShouldBe(":1");
        string second = _cluster[0].Call("TORC.REQUEST", "a", "SETNX", _key, "v");
        (first, second).ShouldBe((":0", ":0"));
    }
}
