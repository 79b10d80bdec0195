using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;

namespace Torc.Tests.Node.Replication.Repair;

/// <summary>
/// A delayed link can make a replica drop committed writes, although no node considers another down. The replica must
/// get those writes without waiting for a round of anti-entropy.
/// </summary>
public sealed class DroppedWriteTests
{
    /// <summary>Longer than a replica waits for a transaction, and shorter than failure detection takes.</summary>
    private const int DelayMs = 2_200;

    private static readonly NodeOptions Options = new() { RepairIntervalMs = 600_000 };

    private LoopCluster _cluster = new(3, shards: 1, options: Options);

    [Fact]
    public void A_replica_gets_a_transaction_whose_commit_record_was_reused_before_it_learned_the_outcome()
    {
        CommitWithoutTellingNode2();
        _cluster[0].Call("MSET", "c", "3", "d", "4").ShouldBe("+OK"); // reuses the commit record

        HealAfterDelay();

        ReadOnNode2("a").ShouldBe("$1 1");
        ReadOnNode2("b").ShouldBe("$1 2");
    }

    [Theory]
    [InlineData("SET a 2")]
    [InlineData("MSET a 2 c 3")]
    public void A_replica_gets_a_write_that_waited_too_long_for_a_lock(string command)
    {
        CommitWithoutTellingNode2();
        _cluster.Cut(2, 1); // so that node 2 cannot ask for the outcome
        _cluster[1].Call(command.Split(' ')).ShouldBe("+OK");

        HealAfterDelay();

        ReadOnNode2("a").ShouldBe("$1 2");
    }

    [Fact]
    public void A_replica_gets_a_write_that_had_no_room_to_wait_for_a_lock()
    {
        _cluster = new LoopCluster(3, shards: 1, options: Options with { ParkedMessagesMax = 0 });
        CommitWithoutTellingNode2();
        _cluster[1].Call("SET", "a", "2").ShouldBe("+OK");

        _cluster.Heal(0, 2);
        _cluster.Elapse(2_000);

        ReadOnNode2("a").ShouldBe("$1 2");
    }

    [Theory]
    [InlineData("SET a 2")]
    [InlineData("INCR a")]
    [InlineData("MSET a 2 c 3")]
    public void A_replica_gets_a_write_that_it_refused_for_an_update_that_never_wrote(string command)
    {
        _cluster[0].Call("SET", "a", "1").ShouldBe("+OK");
        _cluster.Elapse(20);
        _cluster.Cut(0, 2);
        _cluster[0].CallAndWait(command.Split(' ')).ShouldNotStartWith("-");
        _cluster.Elapse(20);
        _cluster[1].ShardTurn(0, shard => PromiseMessage.Write(
            shard.Outbox.Immediate(2), (ushort)_cluster[1].PartitionOf("a"), HintMessage.NoReplyWanted, keyspace: 0,
            wantsData: false, "a"u8, shard.Clock.Stamp(shard.Now, default), RequestId.None, checksFlush: false));
        _cluster.Run();

        _cluster.Heal(0, 2);
        _cluster.Elapse(200);
        ReadOnNode2("a").ShouldBe("$1 1");
        _cluster.Elapse(3_000);

        ReadOnNode2("a").ShouldBe("$1 2");
    }

    [Fact]
    public void A_dropped_proposal_chain_counts_as_a_dropped_write()
    {
        _cluster.Cut(0, 2);
        _cluster[0].Call("SET", "a", "1").ShouldBe("+OK");
        _cluster.DropFrames(0, 2);
        _cluster.Heal(0, 2);

        var chain = new PeerMessage(PeerMessageKind.ProposalChain, (ushort)_cluster[2].PartitionOf("a"), 1, default);
        _cluster[2].Node.Shards[0].ReplicaRequests.OnDropped(chain);
        _cluster.Elapse(2_000);

        ReadOnNode2("a").ShouldBe("$1 1");
    }

    [Fact]
    public void A_partition_that_keeps_dropping_writes_does_not_stop_anti_entropy()
    {
        var cluster = new LoopCluster(3, shards: 1);
        Shard shard = cluster[2].Node.Shards[0];
        long roundsBefore = shard.Repairs.Rounds;

        for (int tick = 0; tick < 400; tick++)
        {
            shard.OnWriteDropped(partition: 0);
            cluster.Elapse(20);
        }

        shard.Repairs.Rounds.ShouldBeGreaterThan(roundsBefore + 1);
    }

    /// <summary>Node 2 prepares and locks the keys, and all later messages from the coordinator are delayed.</summary>
    private void CommitWithoutTellingNode2()
    {
        _cluster.Cut(1, 0);
        _cluster.Cut(2, 0);
        _cluster[0].Call("MSET", "a", "1", "b", "2").ShouldBeEmpty();
        _cluster.Cut(0, 2);
        _cluster.Heal(1, 0);
        _cluster.Heal(2, 0);
        _cluster.Elapse(60);
        _cluster[0].TakeOutput().ShouldBe("+OK");
        _cluster[2].Node.Shards[0].Locks.IsEmpty.ShouldBeFalse();
    }

    private void HealAfterDelay()
    {
        _cluster.Elapse(DelayMs);
        _cluster.Heal(0, 2);
        _cluster.Heal(2, 1);
        _cluster.Elapse(2_000);
        _cluster.Events.ShouldNotContain(static nodeEvent => nodeEvent.Kind == NodeEventKind.PeerDown);
    }

    private string ReadOnNode2(string key)
    {
        _cluster[2].Call("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        return _cluster[2].Call("GET", key);
    }
}
