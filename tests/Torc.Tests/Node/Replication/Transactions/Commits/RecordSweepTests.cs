using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Simulator.Defects;
using Torc.Storage;
using Torc.Tests.Node.Feeds;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

/// <summary>Tests that the commit records of earlier runs, and abandoned ones, do not accumulate.</summary>
public sealed class RecordSweepTests
{
    private const int SweepMs = 1_000;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Records_level_off_while_nodes_keep_restarting(int nodes)
    {
        LoopCluster cluster = Create(nodes);
        Transact(cluster, node: 0);
        long oneRun = Rows(cluster, nodes);

        for (int run = 0; run < 5; run++)
        {
            Restart(cluster, node: 0);
            Transact(cluster, node: 0);
            cluster.Elapse(4 * SweepMs);

            Rows(cluster, nodes).ShouldBeLessThanOrEqualTo(oneRun);
        }
    }

    [Fact]
    public void Records_wait_for_a_node_that_is_down_and_are_deleted_when_it_returns()
    {
        LoopCluster cluster = Create(nodes: 3);
        Transact(cluster, node: 0);
        long oneRun = Rows(cluster, nodes: 3);
        oneRun.ShouldBePositive();
        Restart(cluster, node: 0);
        cluster.Kill(2);
        Transact(cluster, node: 0);
        cluster.Elapse(5 * SweepMs);
        Rows(cluster, nodes: 3).ShouldBeGreaterThan(oneRun);

        cluster.RestartLinks(2);
        cluster.Elapse(10 * SweepMs);

        Rows(cluster, nodes: 3).ShouldBeLessThanOrEqualTo(oneRun);
    }

    /// <summary>A node starts no survey of its own if it stores only one series of the coordinator.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Repair_does_not_bring_records_back_from_a_node_that_missed_their_deletion(bool completesSurveys)
    {
        const int slowSweepMs = 15_000; // much longer than a round of anti-entropy
        LoopCluster cluster = Create(nodes: 3, sweepMs: slowSweepMs);
        Restart(cluster, node: 1); // each restart shifts that node's sweeps
        Transact(cluster, node: 0);
        long oneRun = Rows(cluster, nodes: 3);
        Restart(cluster, node: 0);
        var loss = new LostFinish(losesReplies: !completesSurveys);
        cluster[2].Interceptor = loss;
        Transact(cluster, node: 0);

        cluster.Elapse(5 * slowSweepMs);

        loss.HasHappened.ShouldBeTrue();
        for (int elapsedMs = 0; elapsedMs < slowSweepMs; elapsedMs += 500)
        {
            Rows(cluster, nodes: 3).ShouldBeLessThanOrEqualTo(oneRun);
            cluster.Elapse(500);
        }
    }

    [Fact]
    public void Records_stay_until_all_nodes_know_the_sweep()
    {
        LoopCluster cluster = Create(nodes: 3, levelMax: ClusterLevel.CommitRecordSweeps - 1);
        Transact(cluster, node: 0);
        long oneRun = Rows(cluster, nodes: 3);

        Restart(cluster, node: 0);
        Transact(cluster, node: 0);
        cluster.Elapse(5 * SweepMs);

        Rows(cluster, nodes: 3).ShouldBe(2 * oneRun);
    }

    [Fact]
    public void The_records_of_a_node_that_has_left_are_deleted()
    {
        LoopCluster cluster = Create(nodes: 4);
        Transact(cluster, node: 3);
        Rows(cluster, nodes: 3).ShouldBePositive();

        cluster.Submit(new OperatorRequest.Change(new ChangeRequest.Leave([3])), elapseMs: 30_000);

        cluster[0].Node.View.Map!.IsRemoved(3).ShouldBeTrue();
        Rows(cluster, nodes: 3).ShouldBe(0);
    }

    [Fact]
    public void The_request_records_of_a_node_that_has_left_are_deleted_and_still_refuse_its_envelopes()
    {
        LoopCluster cluster = Create(nodes: 4);
        int tag = RequestRecord.TagOf(cluster[0].Node.View.Map!, partition: 0);
        var id = new Version((ulong)cluster.WallMs << Version.CounterBits, 1);
        RequestRecord[] records = [.. ((ushort[])[2, 3]).Select(
            origin => new RequestRecord(Partition: 0, RequestRecord.NameOf(tag, origin, shard: 0, number: 0), id))];
        foreach (RequestRecord record in records)
            Commits(cluster, record.Cancel(id.Next, cluster.WallMs)).ShouldBeTrue();

        cluster.Submit(new OperatorRequest.Change(new ChangeRequest.Leave([3])), elapseMs: 30_000);

        records.Select(record => IsStored(cluster[0], record)).ShouldBe([true, false]);
        foreach (RequestRecord record in records)
            Commits(cluster, record.Commit("results"u8, cluster.WallMs)).ShouldBeFalse();
    }

    [Fact]
    public void Abandoned_records_level_off()
    {
        var stage = new StagedCluster([0, 1, 2]);
        for (int batch = 0; batch < 3 * BatchIds.AbandonedMax; batch++)
        {
            // Without confirmations, the coordinator can never reuse a record.
            stage.Delay(static (_, _, kind) => kind == PeerMessageKind.Resolved);
            stage.Call(0, $"MSET a{batch} 1 b{batch} 1").ShouldBe("+OK");
            if ((batch + 1) % BatchIds.AbandonedMax == 0)
                stage.Cluster.Elapse(65_000);
            stage.LoseDelayed();
        }
        stage.Heal();
        stage.Call(0, "MSET a 1 b 1").ShouldBe("+OK");
        stage.Cluster.Elapse(4 * StagedCluster.RecordSweepMs);

        stage[1].LiveRecords(KeyspaceSettings.SystemId).ShouldBe(1);
    }

    [Fact]
    public void A_delayed_batch_of_an_ended_run_takes_no_locks()
    {
        var stage = new StagedCluster([0, 1, 2]);
        stage.Call(0, "MSET c 1 d 1").ShouldBe("+OK");
        stage.Cluster.Elapse(100);
        stage.Delay(static (_, _, kind) => kind == PeerMessageKind.Prepare);
        stage.Call(0, "MSET a 1 b 1").ShouldBeEmpty();
        stage.Wipe(0, keepsSent: true);
        stage.Cluster.Elapse(3_000);
        BatchId next = stage.ShardOf(0).Commits.Ids.Next(partition: 0, needsRecord: true);
        ulong epoch = stage[0].Node.View.Map!.EpochOf(0);
        stage[1].ShardTurn(0, shard => shard.Commits.Records.TryCommit(next, epoch).ShouldBeTrue());
        stage.Cluster.Elapse(4 * StagedCluster.RecordSweepMs);

        stage.Heal();

        stage.ShardOf(1).Locks.IsEmpty.ShouldBeTrue();
        stage.Call(1, "MGET a b").ShouldBe("*2 $1 0 $1 0");
    }

    private static LoopCluster Create(int nodes, byte levelMax = ClusterLevel.Newest, int sweepMs = SweepMs) => new(
        nodes, storage: RelayedFeed.OnDisk, options: new() { CommitRecordSweepMs = sweepMs }, levelMax: levelMax,
        replicas: Math.Min(nodes, 3));

    private static void Transact(LoopCluster cluster, int node)
    {
        for (int batch = 0; batch < 16; batch++)
        {
            cluster.Await($"MSET a{batch} 1 b{batch} 1 c{batch} 1", node).ShouldBe("+OK");
            cluster.Elapse(200); // lets the replicas confirm, so that the next batch can reuse the record
        }
    }

    private static bool Commits(LoopCluster cluster, BatchKey key)
    {
        BatchOutcome? outcome = null;
        var proposal = new BatchProposal([key], ConsistencyLevel.Quorum, result => outcome = result.Outcome);
        cluster[0].ShardTurn(0, shard => shard.Commits.Commit(proposal));
        cluster.Elapse(1_000);
        return outcome.ShouldNotBeNull() == BatchOutcome.Committed;
    }

    private static bool IsStored(LoopNode node, RequestRecord record) => node.Node.Shards[0].Store.Find(
        new RecordKey(KeyspaceSettings.SystemId, record.Partition, record.Name), null, out _, out _)
        == FindOutcome.Found;

    private static void Restart(LoopCluster cluster, int node)
    {
        cluster.Kill(node);
        cluster.StartOn(
            node, [.. cluster[node].Disks.Select(static disk => disk.CrashClone(new SeededRandom(1), new()))]);
        cluster.RestartLinks(node);
        cluster.Elapse(5_000);
    }

    /// <summary>The greatest number of system rows on any of the first nodes.</summary>
    private static long Rows(LoopCluster cluster, int nodes) =>
        Enumerable.Range(0, nodes).Max(node => cluster[node].LiveRecords(KeyspaceSettings.SystemId));

    /// <summary>Drops the first Finished step that a node receives, and optionally the surveys' replies.</summary>
    private sealed class LostFinish(bool losesReplies) : FrameTampering
    {
        public bool HasHappened { get; private set; }

        public override void Deliver(Shard shard, ushort from, in PeerMessage message)
        {
            if (!HasHappened && message.Kind == PeerMessageKind.SeriesSurvey
                && SeriesSurvey.Read(message.Body)!.Step == SurveyStep.Finished)
                HasHappened = true;
            else if (!losesReplies || message.Kind != PeerMessageKind.SeriesSurveyReply)
                shard.OnPeerMessage(from, message);
        }
    }
}
