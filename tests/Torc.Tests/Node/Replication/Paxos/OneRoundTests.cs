using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Tests updates that the client's node commits in one round trip. The node runs the command on its own row (the base),
/// and proposes the result to both peers. If they refuse, it falls back to Paxos at the key's usual coordinator, node
/// 0.
/// </summary>
public sealed class OneRoundTests
{
    private static readonly NodeOptions NoRepair = new() { RepairIntervalMs = 600_000 };

    private LoopCluster _cluster = new(3, options: NoRepair);

    private string Key =>
        Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name)[0] == 0);

    [Theory]
    [InlineData("INCR k", ":1")]
    [InlineData("SET k v NX PX 10000", "+OK")]
    [InlineData("HSET k f v", ":1")]
    public void One_round_trip_to_one_peer_commits_a_command(string command, string reply)
    {
        Send(1, command).ShouldBeEmpty();
        _cluster[1].LiveRecords().ShouldBe(0, "the coordinator stores the row last");
        RoundTrip(1, 2);
        _cluster[1].TakeOutput().ShouldBe(reply);
        _cluster[1].LiveRecords().ShouldBe(1);
    }

    [Theory]
    [InlineData(5, ClusterLevel.Newest, "QUORUM")]
    [InlineData(3, ClusterLevel.OneRoundCommands - 1, "QUORUM")]
    [InlineData(3, ClusterLevel.Newest, "ALL")]
    public void Other_configurations_use_the_usual_coordinator(int replicas, byte level, string consistency)
    {
        _cluster = new LoopCluster(replicas, replicas: replicas, levelMax: level);
        Call(1, $"TORC.CONSISTENCY WRITE {consistency}").ShouldBe("+OK");
        _cluster.Cut(1, 0);
        Call(1, "INCR k").ShouldBeEmpty();
        _cluster.Heal(1, 0);
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe(":1");
    }

    [Theory]
    [InlineData("SET k 7", "INCR k", ":8")]
    [InlineData("DEL k", "INCR k", ":1")]
    [InlineData("DEL k", "SET k 2 NX", "+OK")]
    [InlineData("FLUSHDB", "INCR k", ":1")]
    public void A_stale_coordinator_falls_back(string missed, string command, string reply)
    {
        Call(0, "SET k 5").ShouldBe("+OK");
        CallMissedBy(1, missed);
        Call(1, command).ShouldBe(reply);
    }

    [Fact]
    public void A_pipeline_keeps_its_order_when_its_first_command_falls_back()
    {
        CallMissedBy(1, "SET k a");
        Send(1, "APPEND k b");
        Send(1, "APPEND k c");
        Call(1, "GET k").ShouldBe(":2 :3 $3 abc");
    }

    [Fact]
    public void A_command_does_not_overtake_a_forwarded_one()
    {
        _cluster.Cut(1, 0);
        Send(1, "TORC.REQUEST id APPEND k a");
        Call(1, "APPEND k b").ShouldBeEmpty();
        _cluster.Heal(1, 0);
        Call(1, "GET k").ShouldBe(":1 :2 $2 ab");
    }

    [Fact]
    public void A_command_whose_acceptance_is_lost_is_applied_once()
    {
        _cluster.Kill(0);
        _cluster.Cut(2, 1);
        Call(1, "INCR k").ShouldBeEmpty();
        _cluster[2].LiveRecords().ShouldBe(1);
        _cluster.Kill(2);
        _cluster.Heal(2, 1);
        _cluster.RestartLinks(2);
        _cluster.Elapse(1_000);
        _cluster[1].TakeOutput().ShouldBe(":1");
        Call(2, "GET k").ShouldBe("$1 1");
    }

    [Fact]
    public void A_frozen_peer_delays_a_refused_command_only_briefly()
    {
        CallMissedBy(1, "SET k 7");
        _cluster.Paused = 2;
        _cluster[1].CallAndWait("INCR", Key).ShouldBe(":8");
    }

    /// <summary>
    /// Node 2 accepts node 1's proposal. Before its answer arrives, a newer SET reaches nodes 0 and 1, so their rows do
    /// not show whether the proposal committed.
    /// </summary>
    [Fact]
    public void A_plain_write_that_overtakes_the_acceptance_causes_no_timeout()
    {
        _cluster[0].ClockErrorMs = 5;
        Send(1, "SET k mine NX");
        Send(0, "SET k plain");
        _cluster.Deliver(1, 2).ShouldBeTrue();
        _cluster.Deliver(0, 1).ShouldBeTrue();
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe("+OK");
        Call(2, "GET k").ShouldBe("$5 plain");
    }

    [Theory]
    [InlineData("QUORUM")]
    [InlineData("ONE")]
    [InlineData("LOCAL_QUORUM")]
    public void Increments_from_all_nodes_get_distinct_numbers_in_any_message_order(string levelOfFirstNode)
    {
        Call(0, $"TORC.CONSISTENCY WRITE {levelOfFirstNode}").ShouldBe("+OK");
        for (ulong seed = 1; seed <= 300; seed++)
        {
            string[] replies = Race(seed, "INCR k", "INCR k", "INCR k", "INCR k", "INCR k", "INCR k");
            string.Join(' ', replies.Order(StringComparer.Ordinal)).ShouldBe(":1 :2 :3 :4 :5 :6", $"seed {seed}");
        }
    }

    [Theory]
    [InlineData("SET k 1 NX", "SET k 2 NX", "SET k 3 NX", "DEL k")]
    [InlineData("INCR k", "INCR k", "SET k 3", "INCR k")]
    [InlineData("SET k 1 NX", "SET k 2")]
    [InlineData("SET k 1 NX", "SET k 2 NX", "SET k 3")]
    public void Contention_causes_no_errors(params string[] commands)
    {
        for (ulong seed = 1; seed <= 300; seed++)
        {
            string[] replies = Race(seed, commands);
            replies.ShouldAllBe(reply => !reply.StartsWith('-'), $"seed {seed}");
            replies.Length.ShouldBe(commands.Length, $"seed {seed}");
        }
    }

    [Fact]
    public void Scripts_and_increments_on_one_key_get_distinct_numbers_in_any_message_order()
    {
        const string script = "EVAL return(redis.call('INCR',KEYS[1])) 1 k";
        for (ulong seed = 1; seed <= 300; seed++)
        {
            string[] replies = Race(seed, "INCR k", script, "INCR k", script, "INCR k", "INCR k");
            string.Join(' ', replies.Order(StringComparer.Ordinal)).ShouldBe(":1 :2 :3 :4 :5 :6", $"seed {seed}");
        }
    }

    /// <summary>
    /// BLPOP makes the replicas promise to reject competing writes. The test withdraws that promise on nodes 1 and 2,
    /// so they commit the RPUSH while node 0, where the client is blocked, refuses it.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_client_that_is_blocked_at_a_refusing_replica_is_woken(int answersFirst)
    {
        Call(0, "BLPOP k 0").ShouldBeEmpty();
        foreach (int node in (int[])[1, 2])
        {
            var key = new RecordKey(0, (ushort)_cluster[0].PartitionOf(Key), Encoding.UTF8.GetBytes(Key));
            Promises promises = _cluster[node].Node.Shards[_cluster[node].ShardOf(Key)].Promises;
            promises.Withdraw(Promises.DbKeyHashOf(key), promises.Of(key));
        }
        _cluster.Elapse(20);
        Send(1, "RPUSH k job");
        RoundTrip(1, answersFirst);
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe(":1");
        _cluster[0].TakeOutput().ShouldEndWith("job");
    }

    [Fact]
    public void A_proposal_older_than_a_pending_GC_watermark_is_refused()
    {
        Send(1, "INCR k");
        int partition = _cluster[2].PartitionOf(Key);
        ulong closed = (ulong)(_cluster.WallMs + 1) << Version.CounterBits;
        _cluster[2].ShardTurn(_cluster[2].ShardOf(Key), shard =>
            shard.GcWatermarks.TrySave(shard.For.Core, partition, shard.GcWatermarks.Of(partition).Close(closed)));
        RoundTrip(1, 2);
        _cluster[2].LiveRecords().ShouldBe(0);
    }

    /// <summary>
    /// A replica refuses a proposal if its own state is newer than the base. Each side has a GC watermark, up to which
    /// it has collected tombstones, so a missing row may be a deleted one. Timestamp 0 stands for a missing row.
    /// </summary>
    [Theory]
    [InlineData(0, 9, 5, false, 0, true)] // the base was deleted, and the tombstone collected
    [InlineData(0, 4, 5, false, 4, false)] // the replica has only missed the base
    [InlineData(5, 0, 5, false, 0, true)] // the base was evicted
    [InlineData(5, 0, 0, true, 9, false)] // only the coordinator has collected the tombstone
    [InlineData(0, 9, 0, true, 9, false)]
    [InlineData(0, 9, 0, true, 4, true)]
    public void A_deleted_row_is_compared_with_the_watermarks(
        ulong tombstone, ulong watermark, ulong baseStamp, bool isBaseDeleted, ulong baseWatermark, bool isNewer)
    {
        var basis = new ProposalBase(new Version(baseStamp, 0), isBaseDeleted, baseWatermark);
        ProposalAcceptor.IsNewer(RowView.Tombstone(new Version(tombstone, 0)), watermark, basis).ShouldBe(isNewer);
    }

    [Fact]
    public void With_durability_always_a_reply_skips_the_local_sync_if_both_peers_have_the_row()
    {
        var storage = new StorageOptions { SegmentBytes = 1 << 16, Durability = Durability.Always };
        _cluster = new LoopCluster(3, storage: storage);
        Call(1, "INCR k").ShouldBe(":1");
        _cluster[1].LastReplyBarrier.ShouldBe(0);

        _cluster.Paused = 0;
        _cluster[1].CallAndWait("INCR", Key).ShouldBe(":2");
        _cluster[1].LastReplyBarrier.ShouldBeGreaterThan(0);
    }

    /// <summary>Sends the commands to the nodes in turn, on a new key, and delivers frames in a random order.</summary>
    private string[] Race(ulong seed, params string[] commands)
    {
        var random = new SeededRandom(seed);
        var replies = new List<string>();
        for (int sent = 0, step = 0; sent < commands.Length || step < 300; step++)
        {
            if (sent < commands.Length && random.Chance(0.25))
                replies.Add(Send(sent % 3, commands[sent++], $"race{seed}"));
            _cluster.Deliver(random.Below(3), random.Below(3));
        }
        _cluster.Elapse(100);
        replies.AddRange(Enumerable.Range(0, 3).Select(node => _cluster[node].TakeOutput()));
        return string.Join(' ', replies).Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    private void CallMissedBy(int node, string command)
    {
        _cluster.Cut(0, node);
        Call(0, command).ShouldBeOneOf("+OK", ":1");
        _cluster.DropFrames(0, node);
        _cluster.Heal(0, node);
        _cluster.WallMs++;
    }

    private void RoundTrip(int from, int to)
    {
        _cluster.Deliver(from, to).ShouldBeTrue();
        _cluster.Deliver(to, from).ShouldBeTrue();
    }

    private string Send(int node, string command, string? key = null) => _cluster[node].Send(Words(command, key));

    private string Call(int node, string command) => _cluster[node].Call(Words(command, null));

    private string[] Words(string command, string? key) =>
        [.. command.Split(' ').Select(word => word == "k" ? key ?? Key : word)];
}
