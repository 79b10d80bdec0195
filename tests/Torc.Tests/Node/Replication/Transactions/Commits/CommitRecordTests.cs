using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

/// <summary>
/// Tests commit records when nodes lose their data. A commit record holds the outcome of a transaction's writes (a
/// batch), which the record's replicas decide by Paxos. Promising a higher ballot fences the coordinator, which can
/// then no longer commit. A peer commits early if it records the commit as soon as it votes for the batch, which saves
/// a round trip.
/// </summary>
public sealed class CommitRecordTests
{
    private readonly StagedCluster _stage = new([0, 1, 2]);

    private ushort RecordPartition => (ushort)_stage[0].PartitionOf("a");

    private ulong Epoch => _stage[0].Node.View.Map!.EpochOf(RecordPartition);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_wiped_replica_regains_the_ballots_that_fence_a_coordinator(bool isAccept)
    {
        BatchId fenced = NextId(), other = NextId();
        var ballot = new BallotMessage(fenced, Shard: 0, isAccept, Epoch, Proposals.Above(0, random: 1));
        for (int role = 1; role < 3; role++)
            _stage[role].ShardTurn(0, shard => shard.Commits.Records.OnBallot(from: 0, ballot));

        _stage.Wipe(1);
        _stage.Cluster.Elapse(5_000);

        _stage[1].ShardTurn(0, shard => shard.Commits.Records.TryCommit(other, Epoch).ShouldBeTrue());
        _stage[1].ShardTurn(0, shard => shard.Commits.Records.TryCommit(fenced, Epoch).ShouldBeFalse());
    }

    [Fact]
    public void An_acceptor_keeps_its_promise_even_if_it_already_has_the_proposal()
    {
        BatchId batch = NextId();
        var promise = new BallotMessage(batch, Shard: 0, IsAccept: false, Epoch, Proposals.Above(0, random: 1));

        _stage[1].ShardTurn(0, shard =>
        {
            shard.Commits.Records.TryCommit(batch, Epoch).ShouldBeTrue();
            shard.Commits.Records.OnBallot(from: 0, promise);
            shard.Commits.Records.TryCommit(batch, Epoch).ShouldBeFalse();
        });
    }

    [Fact]
    public void A_restarted_node_uses_new_commit_records()
    {
        byte[] before = CommitRecords.AcceptedNameOf(NextId());

        _stage.Wipe(0);

        CommitRecords.AcceptedNameOf(NextId()).ShouldNotBe(before);
    }

    [Theory]
    [InlineData(false, "+OK")]
    [InlineData(true, "")]
    public void A_peer_commits_early_unless_the_coordinator_has_asked_it_for_a_catch_up(bool hasAsked, string reply)
    {
        if (hasAsked)
            _stage.ShardOf(1).Commits.ServedCatchUps.Add(RecordPartition, node: 0);
        _stage.Delay(static (_, to, kind) => to == 2 || kind == PeerMessageKind.Ballot);

        _stage.Call(0, "MSET a 1 b 1").ShouldBe(reply);
    }

    private BatchId NextId() => _stage.ShardOf(0).Commits.Ids.Next(RecordPartition, needsRecord: true);
}
