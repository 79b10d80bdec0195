using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Runs;
using Torc.Storage;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

/// <summary>
/// Tests rules of the commit protocol and of one-round commands whose absence random faults rarely reveal. Each
/// schedule returns whether its anomaly occurred, which must happen with the deliberate defect and never without it.
/// A promise is a replica's Paxos commitment to reject older writes. A hold locks a key at its coordinator, and reads
/// it with promises. A peer commits early if it accepts the commit together with its vote.
/// </summary>
public sealed class StagedDefectTests
{
    private const string Zero = "$1 0", One = "$1 1", Ok = "+OK", SetBoth = "MSET a 1 b 1";

    /// <summary>
    /// Long enough for a request to time out, and for a replica to recover a lock that nobody waits for.
    /// </summary>
    private const int TimeoutMs = 3_000;

    private static readonly Dictionary<Defect, (int Nodes, Func<StagedCluster, bool> HasAnomaly)> Schedules = new()
    {
        [Defect.PrepareIgnoresPromise] = (5, LosesUpdateBelowPromise),
        [Defect.HeldBaseUnchecked] = (5, LosesWriteAfterPromiseExpired),
        [Defect.MinorityReadAccepted] = (3, ReadsWriteThatIsLost),
        [Defect.ReadsValidatedOnce] = (3, static stage => ReadsImpossibleState(stage, "GET c", "SET a 1")),
        [Defect.WriteIgnoresLock] = (3, static stage => ReadsImpossibleState(stage, "SET c 1", "SET a 1")),
        [Defect.ReadKeyNotLocked] = (3, static stage => ReadsImpossibleState(stage, "SET c 1", "MSET a 1 d 1")),
        [Defect.GetIgnoresLock] = (3, static stage => AfterUnappliedCommit(stage).Call(2, "GET a") == Zero),
        [Defect.PromiseIgnoresLock] = (5, LosesUnappliedCommit),
        [Defect.LocksNotLogged] = (3, LosesCommitInRestart),
        [Defect.UnsyncedVoteCounts] = (3, ReadsThroughWipedReplica),
        [Defect.CatchUpIgnoresLock] = (3, CatchesUpWithoutCommit),
        [Defect.WipedVoteCounts] = (5, static stage => CountsWipedReplica(stage, Kind.Prepare)),
        [Defect.WipedAcceptorCounts] = (5, static stage => CountsWipedReplica(stage, Kind.Ballot)),
        [Defect.StaleEpochPrepared] = (3, LocksForOldEpoch),
        [Defect.BatchIgnoresNewReplicas] = (4, static stage => DuringMove(stage, isNewcomerLate: true) == Ok),
        [Defect.NewReplicaNotCounted] = (4, static stage => DuringMove(stage, isNewcomerLate: false) == ""),
        [Defect.CommitNotFenced] = (5, CommitsAbortedBatch),
        [Defect.AcceptedCommitIgnored] = (5, AbortsCommittedBatch),
        [Defect.RecoveryNotAccepted] = (5, RecoveriesDisagree),
        [Defect.CoordinatorAbortsAlone] = (3, RunsTwice),
        [Defect.RecordReusedEarly] = (3, DiscardsCommitAfterReuse),
        [Defect.NonVoterConfirms] = (3, DiscardsCommitAfterReuse),
        [Defect.FinishedBatchKept] = (3, KeepsStaleLock),
        [Defect.RecoveryNeedsSyncedReplicas] = (3, DeadlocksWithCatchUp),
        [Defect.HeldReadNotRewritten] = (3, ReadsHeldWriteThatIsLost),
        [Defect.RestartedVoterCounts] = (5, CountsWipedReplicaAfterRestart),
        [Defect.EarlyCommitDuringMove] = (4, CommitsWithoutNewReplicas),
        [Defect.EarlyCommitAfterWipe] = (3, CommitsForWipedCoordinator),
        [Defect.RecordReusedAfterRestart] = (5, AdoptsCommitOfEarlierRun),
        [Defect.UsedRecordsDeleted] = (3, StallsAfterSweep),
        [Defect.AwaitedRecordsDeleted] = (3, DiscardsCommitAfterSweep),
        [Defect.CopiedAcceptCounts] = (5, CommitsWithCopiedAccepts),
        [Defect.PromisedBallotNotCopied] = (3, CommitsBelowForgottenPromise),
        [Defect.AcceptedBallotNotCopied] = (5, AbortsForgottenCommit),
        [Defect.EarlyCommitBeforeSync] = (3, CommitsForUnsyncedCoordinator),
        [Defect.UnknownReportedAsNotRun] = (3, EnvelopeSchedules.RunsUndecidedEnvelopeAgain),
        [Defect.ExpiredRecordForgotten] = (3, EnvelopeSchedules.RunsEnvelopeAfterItsCancellationExpired),
        [Defect.OtherSettingsAccepted] = (3, EnvelopeSchedules.AppliesLimitsOfHome),
        [Defect.ProposalIgnoresWatermark] = (3, RevivesDeletedValue),
        [Defect.FallbackKeepsVersion] = (3, ReadsAbandonedProposal),
        [Defect.RetryProposed] = (3, static stage => RetryIncrement(stage) == ":2"),
        [Defect.BatchDropsRequestIds] = (3, static stage => RetryIncrement(stage, "INCR a", "INCR b") == ":3"),
    };

    public static TheoryData<Defect> Defects => [.. Schedules.Keys];

    internal static bool Covers(Defect defect) => Schedules.ContainsKey(defect) || Sites.SiteDefectTests.Covers(defect);

    [Theory]
    [MemberData(nameof(Defects))]
    [Trait("Category", "Long")]
    public void An_anomaly_occurs_only_with_its_defect(Defect defect)
    {
        (int nodes, Func<StagedCluster, bool> hasAnomaly) = Schedules[defect];
        bool hasDisks = defect is Defect.LocksNotLogged or Defect.RestartedVoterCounts or Defect.EarlyCommitBeforeSync;

        StagedCluster.RoleAssignments(nodes).Where(roles => hasAnomaly(new StagedCluster(roles, Defect.None, hasDisks))).ShouldBeEmpty();
        StagedCluster.RoleAssignments(nodes).Any(roles => hasAnomaly(new StagedCluster(roles, defect, hasDisks))).ShouldBeTrue();
    }

    private static bool LosesUpdateBelowPromise(StagedCluster stage)
    {
        stage.Delay(static (from, to, kind) => from == 0 || to == 0 || kind is Kind.Write or Kind.Edit);
        stage.Exec(0, "INCR a", "INCR b");
        stage.Cluster.Elapse(20);
        stage.Call(1, "INCR a");
        stage.Delay(static (_, _, kind) => kind is Kind.Write or Kind.Edit);
        stage.Heal();
        return stage[0].TakeOutput() == "*2 :1 :1" && stage[1].TakeOutput() == ":1";
    }

    /// <summary>
    /// The transaction's hold reads b without seeing node 0's write. After the hold's promises expire, that write
    /// reaches the other replicas and a client reads it, so the transaction must not commit on the old value.
    /// </summary>
    private static bool LosesWriteAfterPromiseExpired(StagedCluster stage)
    {
        WriteOnlyAtFirstNode(stage);
        stage.Delay(static (from, to, kind) => from == 0 || to == 0 || kind == Kind.Prepare);
        stage[1].CallPipelined("TORC.CONSISTENCY WRITE EACH_QUORUM", "MULTI", "INCRBY b 5", "EXEC"); // takes a hold
        foreach (long laterMicros in (long[])[TimeSpan.MicrosecondsPerHour, TimeSpan.MicrosecondsPerDay])
        {
            for (int role = 1; role < 5; role++)
                stage.ShardOf(role).Promises.OnTick(stage.Cluster.Now with { MonotonicMicros = laterMicros });
        }
        stage.Delay(static (_, _, kind) => kind == Kind.Prepare);
        bool isSeen = stage.Call(3, "GET b") == One;
        stage.Heal();
        return isSeen && stage[1].TakeOutput() == "*1 :5";
    }

    private static bool ReadsWriteThatIsLost(StagedCluster stage)
    {
        WriteOnlyAtFirstNode(stage);
        stage.Delay(static (_, _, kind) => kind is not (Kind.Prepare or Kind.Vote));
        string seen = stage.Exec(0, "GET a", "GET b");
        stage.Kill(0);
        stage.Heal();
        return seen == $"*2 {Zero} {One}" && stage.Call(1, "GET b") == Zero;
    }

    /// <summary>
    /// Like <see cref="ReadsWriteThatIsLost"/>, but with holds. The hold's quorum includes node 0, the only replica
    /// with the write.
    /// </summary>
    private static bool ReadsHeldWriteThatIsLost(StagedCluster stage)
    {
        WriteOnlyAtFirstNode(stage);
        stage.Delay(static (_, _, kind) => kind is Kind.Write or Kind.TreeRoots or Kind.TreeRootsReply);
        stage[1].CallPipelined("TORC.CONSISTENCY WRITE EACH_QUORUM", "MULTI", "GET b", "INCR c");
        string seen = stage[1].CallPipelined("EXEC");
        stage.Kill(0);
        stage.Heal();
        return seen == $"*2 {One} :1" && stage.Call(1, "GET b") == Zero;
    }

    /// <summary>Key a becomes 1 before b does, yet a transaction sees only b changed.</summary>
    private static bool ReadsImpossibleState(StagedCluster stage, string lastCommand, string writeOfA)
    {
        WriteOnlyAtFirstNode(stage);
        stage.Delay(static (from, to, kind) => from == 0 && !(to == 1 && kind == Kind.Prepare));
        stage.Exec(0, "GET a", "GET b", lastCommand).ShouldBeEmpty();
        bool isOrdered = stage.Call(2, writeOfA) == Ok && stage.Call(2, "GET b") == Zero;
        stage.Heal();
        return isOrdered && stage[0].TakeOutput().StartsWith($"*3 {Zero} {One}", StringComparison.Ordinal);
    }

    private static void WriteOnlyAtFirstNode(StagedCluster stage)
    {
        stage.Delay(static (from, _, _) => from == 0);
        stage.Call(0, "SET b 1").ShouldBeEmpty();
        stage.Cluster.Elapse(TimeoutMs);
    }

    /// <summary>Node 0 has acknowledged a batch, node 1 has only prepared it, and node 2 knows nothing.</summary>
    private static StagedCluster AfterUnappliedCommit(StagedCluster stage)
    {
        stage.Delay(static (from, to, kind) => from == 0 && (to == 2 || kind == Kind.Resolve));
        stage.Call(0, SetBoth).ShouldBe(Ok);
        return stage;
    }

    private static bool LosesUnappliedCommit(StagedCluster stage)
    {
        AfterUnappliedCommit(stage).Cluster.Elapse(20);
        string reply = stage.Call(2, "INCR a");
        stage.Heal();
        return reply + stage[2].TakeOutput() == ":1";
    }

    private static bool LosesCommitInRestart(StagedCluster stage)
    {
        stage.Delay(static (_, _, kind) => kind is not (Kind.Prepare or Kind.Vote or Kind.Ballot or Kind.BallotReply));
        stage.Call(0, "MSET d 1 e 1").ShouldBe(Ok);
        stage.Cluster.Elapse(40);
        stage.Restart(1);
        stage.Cluster.Elapse(2 * TimeoutMs);
        return stage[1].LiveRecords() < stage[0].LiveRecords();
    }

    private static bool ReadsThroughWipedReplica(StagedCluster stage)
    {
        stage.Delay(static (_, to, _) => to == 2);
        stage.Call(0, "MSET d 1 e 1").ShouldBe(Ok);
        stage.LoseDelayed();
        stage.Delay(static (from, _, kind) => from == 0 || kind is not (Kind.Prepare or Kind.Vote));
        stage.Wipe(1);
        stage.Cluster.Elapse(1_000);
        return stage.Exec(2, "GET d", "GET e") == "*2 $-1 $-1";
    }

    private static bool CatchesUpWithoutCommit(StagedCluster stage)
    {
        AfterUnappliedCommit(stage).Wipe(0);
        stage.Delay(static (_, _, kind) => kind == Kind.Ballot);
        stage.Cluster.Elapse(TimeoutMs);
        return stage.Call(2, "GET a") == Zero;
    }

    /// <summary>
    /// Node 1 answers the request, and then starts to catch up from node 2, as if it had lost its disk. Node 2 has not
    /// received the request yet, so node 1 does not regain it, and its answer must not count toward the quorum.
    /// </summary>
    private static bool CountsWipedReplica(StagedCluster stage, Kind request)
    {
        CatchUpAfterAnswer(stage, request);
        stage.Delay((_, to, kind) => kind == request && to > 2);
        return stage[0].TakeOutput() == Ok;
    }

    /// <summary>
    /// Like <see cref="CountsWipedReplica"/>, but node 2 restarts before it votes, so it cannot report the catch-up.
    /// </summary>
    private static bool CountsWipedReplicaAfterRestart(StagedCluster stage)
    {
        CatchUpAfterAnswer(stage, Kind.Prepare);
        stage.Restart(2);
        stage.Delay(static (_, to, kind) => kind == Kind.Prepare && to > 2);
        stage.Cluster.Elapse(1_000);
        return stage[0].TakeOutput() == Ok;
    }

    private static void CatchUpAfterAnswer(StagedCluster stage, Kind request)
    {
        stage.Delay((_, to, kind) => kind == request && to > 1);
        stage.Call(0, SetBoth).ShouldBeEmpty();
        stage.Cluster.Elapse(20);
        stage.ShardOf(2).Commits.ServedCatchUps.Add((ushort)stage[2].PartitionOf("a"), (ushort)stage[1].Index);
    }

    private static bool LocksForOldEpoch(StagedCluster stage)
    {
        stage.Delay(static (from, _, _) => from == 0);
        stage.Call(0, SetBoth).ShouldBeEmpty();
        stage.BeginLeave(2);
        stage.Delay(static (_, _, kind) => kind != Kind.Prepare);
        return !stage.ShardOf(1).Locks.IsEmpty;
    }

    /// <summary>
    /// Writes while a partition moves from node 1 to node 3 and node 2 is silent. Returns the reply, or null if node 3
    /// is already a replica.
    /// </summary>
    private static string? DuringMove(StagedCluster stage, bool isNewcomerLate)
    {
        if (!TryBeginMove(stage))
            return null;
        stage.Delay((_, to, kind) =>
            kind == Kind.TreeRoots || to == 2 || (isNewcomerLate && (to, kind) is (3, Kind.Prepare)));
        return stage.Call(0, "MSET a 1 {a}b 1");
    }

    /// <summary>
    /// Nodes 0 and 1 prepare a batch. They are a majority of the old replicas, but not of the new ones (0, 2 and 3).
    /// </summary>
    private static bool CommitsWithoutNewReplicas(StagedCluster stage)
    {
        if (!TryBeginMove(stage))
            return false;
        stage.Delay(static (_, to, kind) => kind == Kind.TreeRoots || (kind == Kind.Prepare && to > 1));
        stage.Call(0, "MSET a 1 {a}b 1").ShouldBeEmpty();
        stage.Kill(0);
        stage.Cluster.Elapse(500);
        return Read(stage, 2, "a") == One;
    }

    private static bool TryBeginMove(StagedCluster stage)
    {
        if (stage[0].ReplicasOf("a").Contains((ushort)stage[3].Index))
            return false;
        stage.Delay(static (_, _, kind) => kind == Kind.TreeRoots);
        stage.BeginLeave(1);
        stage[0].Node.View.Map!.IsMoving(stage[0].PartitionOf("a")).ShouldBeTrue();
        return true;
    }

    /// <summary>Node 0 loses its lock and accepts an INCR, before its prepare request reaches node 1.</summary>
    private static bool CommitsForWipedCoordinator(StagedCluster stage)
    {
        stage.Delay(static (_, _, kind) => kind == Kind.Prepare);
        stage.Exec(0, "INCR a", "INCR b").ShouldBeEmpty();
        stage.Wipe(0, keepsSent: true);
        stage.Cluster.Elapse(TimeoutMs);
        stage.Delay(static (_, to, kind) => kind == Kind.Prepare || to == 1);
        stage.Call(2, "INCR a").ShouldBe(":1");
        stage.Delay(static (_, to, kind) => kind == Kind.Prepare && to == 2);
        return LosesOneOfTwoIncrements(stage);
    }

    /// <summary>
    /// Node 0 crashes before it has synced the prepared batch, so only node 1 has the batch while the other two accept
    /// an INCR.
    /// </summary>
    private static bool CommitsForUnsyncedCoordinator(StagedCluster stage)
    {
        stage.Cluster.Elapse(20);
        stage[0].HangDisks();
        stage.Delay(static (_, to, _) => to != 1);
        stage.Exec(0, "INCR a", "INCR b").ShouldBeEmpty();
        stage.Cluster.Elapse(80);
        stage.Delay(static (_, _, _) => true);
        stage.Restart(0);
        stage.Delay(static (from, to, _) => from == 1 || to == 1);
        bool isAcknowledged = stage.Call(2, "INCR a") + stage.Await(2, 500) == ":1";
        stage.Heal();
        stage.Cluster.Elapse(2 * TimeoutMs);
        return isAcknowledged && stage.Call(1, "MGET a b") == $"*2 {One} {One}";
    }

    /// <summary>
    /// Node 0 commits one batch and restarts. Only node 1 prepares its next batch, and the others accept an INCR.
    /// </summary>
    private static bool AdoptsCommitOfEarlierRun(StagedCluster stage)
    {
        stage.Call(0, "MSET c 1 d 1").ShouldBe(Ok);
        stage.Wipe(0);
        stage.Cluster.Elapse(TimeoutMs);
        stage.Delay(static (_, to, kind) => kind == Kind.Ballot || (kind == Kind.Prepare && to > 1));
        stage.Exec(0, "INCR a", "INCR b").ShouldBeEmpty();
        stage.Kill(0);
        stage.Call(2, "INCR a");
        stage.Cluster.Elapse(300);
        stage.Heal();
        return LosesOneOfTwoIncrements(stage);
    }

    /// <summary>
    /// Returns true if the transaction that increments a and b has committed, yet a is 1 although another client also
    /// incremented it.
    /// </summary>
    private static bool LosesOneOfTwoIncrements(StagedCluster stage)
    {
        stage.Cluster.Elapse(TimeoutMs);
        return Read(stage, 1, "b") == One && Read(stage, 1, "a") == One;
    }

    /// <summary>
    /// Only node 0 has accepted the commit. Node 1 gets promises from the others and proposes an abort. Repair brings
    /// them the commit before either proposal arrives.
    /// </summary>
    private static bool CommitsWithCopiedAccepts(StagedCluster stage)
    {
        stage.Delay(static (from, to, kind) =>
            kind == Kind.BallotReply || (kind == Kind.Ballot && (from == 0 || to == 0)));
        stage.Call(0, SetBoth).ShouldBeEmpty();
        stage.Call(1, "GET a");
        stage.Cluster.Elapse(300);
        stage.Delay(static (_, _, kind) => kind is Kind.Ballot or Kind.Resolve);
        stage[0].ShardTurn(0, shard =>
        {
            BatchId batch = shard.Commits.Parts.Holders(partition: null).Single().Batch;
            var key = new RecordKey(KeyspaceSettings.SystemId, batch.RecordPartition, CommitRecords.AcceptedNameOf(batch));
            shard.Rows.Read(key, null, shard.Outbox, out RowView row, out _).ShouldBe(FindOutcome.Found);
            for (int role = 2; role < 5; role++)
                shard.ReplicaRequests.SendRow((ushort)stage[role].Index, key, row);
        });
        stage.Cluster.Run();
        stage.Delay(static (from, _, kind) => kind == Kind.Resolve || (kind == Kind.Ballot && from != 0));
        return stage[0].TakeOutput() == Ok && IsLostWithFirstNode(stage);
    }

    /// <summary>
    /// Nodes 1 and 2 promise a higher ballot to a node that wants to abort the batch. Node 1 is wiped, forgets its
    /// promise and accepts the commit, and then the abort is accepted too. The test sends these ballots itself, because
    /// a real sender would hold the batch's locks, which would delay node 1's catch-up.
    /// </summary>
    private static bool CommitsBelowForgottenPromise(StagedCluster stage)
    {
        ushort home = (ushort)stage[0].PartitionOf("a");
        BatchId unused = stage.ShardOf(0).Commits.Ids.Next(home, needsRecord: true);
        stage.ShardOf(0).Commits.Ids.Release(unused);
        var promise = new BallotMessage(
            unused with { Sequence = unused.Sequence + 1 }, Shard: 0, IsAccept: false,
            stage[0].Node.View.Map!.EpochOf(home), Proposals.Above(0, random: 1));
        Send(promise);
        stage.Wipe(1);
        stage.Cluster.Elapse(TimeoutMs);
        stage.Delay(static (from, to, kind) => (from, to) is (0, 2) || kind == Kind.Resolve);
        string reply = stage.Call(0, SetBoth);
        Send(promise with { IsAccept = true });
        return reply == Ok && IsLostWithFirstNode(stage);

        void Send(BallotMessage ballot)
        {
            for (int role = 1; role < 3; role++)
                stage[role].ShardTurn(0, shard => shard.Commits.Records.OnBallot((ushort)stage[2].Index, ballot));
        }
    }

    /// <summary>
    /// Nodes 0, 1 and 2 prepare a batch, and nodes 0, 1 and 3 accept its commit. Node 1 is wiped while node 2 is cut
    /// off, and node 2 then recovers with nodes 1 and 4.
    /// </summary>
    private static bool AbortsForgottenCommit(StagedCluster stage)
    {
        stage.Delay(static (_, to, kind) =>
            (to, kind) is (_, Kind.Resolve) or (3 or 4, Kind.Prepare) or (2 or 4, Kind.Ballot));
        stage.Call(0, SetBoth).ShouldBe(Ok);
        stage.LoseDelayed();
        stage.Delay(static (from, to, kind) =>
            (to, kind) is (_, Kind.Resolve) or (0 or 3, Kind.Ballot) || (kind == Kind.TreeRoots && from != 1));
        stage.Wipe(1);
        stage.Kill(2);
        stage.Cluster.Elapse(TimeoutMs);
        stage.Reconnect(2);
        stage.Cluster.Elapse(TimeoutMs);
        stage.Kill(1);
        return IsLostWithFirstNode(stage);
    }

    /// <summary>Node 0 misses a delete and the collection of its tombstone, as a replica of a cache may.</summary>
    private static bool RevivesDeletedValue(StagedCluster stage)
    {
        stage.Delay(static (_, to, _) => to == 0);
        stage.Call(1, "DEL a").ShouldBe(":1");
        stage.Cluster.Elapse(40);
        ushort partition = (ushort)stage[0].PartitionOf("a");
        ulong watermark = (ulong)(stage.Cluster.WallMs - 20) << Torc.Core.Clocks.Version.CounterBits;
        for (int role = 1; role < 3; role++)
        {
            stage[role].ShardTurn(0, shard =>
            {
                var key = new RecordKey(0, partition, "a"u8);
                shard.GcWatermarks.TrySave(
                    shard.For.Core, partition, new ReplicaWatermark(watermark, watermark, watermark))
                    .ShouldBeTrue();
                shard.Store.Find(key, null, out _, out _).ShouldBe(FindOutcome.Found);
                shard.Store.Forget(key);
            });
        }
        stage.LoseDelayed();
        stage.Heal();
        return stage.Call(0, "APPEND a x") == ":2";
    }

    /// <summary>
    /// Node 2 accepts a one-round proposal of 9, but its answer is lost. The command is retried with two-round Paxos,
    /// finds the 1 that only node 0 has, and returns 10. If both attempts have the same version, "9" wins the merge,
    /// because ties go to the bytewise greater value.
    /// </summary>
    private static bool ReadsAbandonedProposal(StagedCluster stage)
    {
        WriteOnlyAtFirstNode(stage);
        stage.LoseDelayed();
        stage.Delay(static (from, to, kind) =>
            from == 2 || (to == 2 && kind != Kind.Proposal) || kind == Kind.TreeRoots);
        stage.Call(1, "INCRBY b 9").ShouldBeEmpty();
        stage.Cluster.Elapse(500);
        string reply = stage[1].TakeOutput();
        stage.Kill(1);
        stage.LoseDelayed();
        stage.Heal();
        stage.Cluster.Elapse(TimeoutMs);
        return reply == ":10" && stage.Call(2, "GET b") == "$1 9";
    }

    /// <summary>
    /// Both peers accept a proposal of node 1, but their answers are lost. Node 0 runs the transaction, if there is
    /// one, and dies. Returns the reply to the retry of node 1, which should be 1.
    /// </summary>
    private static string RetryIncrement(StagedCluster stage, params string[] transaction)
    {
        stage.Delay(static (_, to, kind) => to == 1 && kind is Kind.WriteReply or Kind.Prepare or Kind.TreeRootsReply);
        stage.Call(1, "INCR a").ShouldBeEmpty();
        stage.Kill(2);
        stage.Reconnect(2);
        stage.Cluster.Elapse(100);
        if (transaction.Length > 0)
            stage.Exec(0, transaction).ShouldBe("*2 :2 :1");
        stage.Kill(0);
        stage.Heal();
        stage.Cluster.Elapse(500);
        string reply = stage[1].TakeOutput();
        reply.ShouldBeOneOf(":1", transaction.Length > 0 ? ":3" : ":2");
        return reply;
    }

    private static bool CommitsAbortedBatch(StagedCluster stage)
    {
        stage.Delay(static (from, to, kind) => kind == Kind.Ballot && (from == 0 || to == 0));
        stage.Call(0, SetBoth).ShouldBeEmpty();
        for (int role = 1; role < 5; role++)
            stage.Call(role, "GET a");
        stage.Cluster.Elapse(1_000);
        stage.Heal();
        return stage[0].TakeOutput() == Ok && IsLostWithFirstNode(stage);
    }

    private static bool AbortsCommittedBatch(StagedCluster stage)
    {
        stage.Delay(static (_, to, kind) => kind == Kind.Resolve || (kind == Kind.Ballot && to > 2));
        stage.Call(0, SetBoth).ShouldBe(Ok);
        stage.Kill(0);
        stage.Delay(static (from, _, kind) => kind == Kind.Ballot && from <= 2);
        stage.Cluster.Elapse(1_000);
        return IsLostWithFirstNode(stage);
    }

    /// <summary>
    /// Only node 0 has accepted the commit. Node 1 determines the outcome from a quorum that includes node 0, and node
    /// 2 later from a quorum that does not. Both must reach the same outcome.
    /// </summary>
    private static bool RecoveriesDisagree(StagedCluster stage)
    {
        stage.Delay(static (from, to, kind) => kind == Kind.Ballot && !(from == 1 && to <= 2));
        stage.Call(0, SetBoth).ShouldBeEmpty();
        stage.Call(1, "GET a");
        stage.Cluster.Elapse(200);
        stage.ShardOf(1).Locks.IsEmpty.ShouldBeTrue();
        stage[1].Reconnect();
        stage[1].CallPipelined("TORC.CONSISTENCY READ ONE", "GET b").ShouldBe($"{Ok} {One}");
        stage.Kill(1);
        return IsLostWithFirstNode(stage);
    }

    /// <summary>The peers commit early and recover the batch, while the coordinator waits for their votes.</summary>
    private static bool RunsTwice(StagedCluster stage)
    {
        stage.Delay(static (_, to, kind) => to == 0 && kind != Kind.BallotReply);
        stage.Exec(0, "INCR a", "INCR b").ShouldBeEmpty();
        stage.Call(1, "GET a");
        stage.Cluster.Elapse(stage.Cluster.Options.OperationTimeoutMs + 40);
        stage.Heal();
        stage.Cluster.Elapse(TimeoutMs);
        return stage[0].TakeOutput() != "*2 :1 :1";
    }

    private static bool DiscardsCommitAfterReuse(StagedCluster stage)
    {
        stage.Delay(static (_, to, kind) => (to, kind) is (2, Kind.Prepare) or (1, Kind.Resolve));
        stage.Call(0, SetBoth).ShouldBe(Ok);
        stage.Cluster.Elapse(40);
        stage.Call(0, "MSET c 1 d 1").ShouldBe(Ok);
        return IsLostWithFirstNode(stage);
    }

    /// <summary>Node 0 has records of two runs, and the sweep must spare those of the second.</summary>
    private static bool StallsAfterSweep(StagedCluster stage)
    {
        stage.Call(0, "MSET c 1 d 1").ShouldBe(Ok);
        stage.Wipe(0);
        stage.Cluster.Elapse(TimeoutMs);
        stage.Call(0, "MSET c 2 d 2").ShouldBe(Ok);
        stage.Cluster.Elapse(4 * StagedCluster.RecordSweepMs);
        return stage.Call(0, SetBoth) != Ok;
    }

    /// <summary>Only node 1's lock is left of an acknowledged batch, and node 1 cannot learn the outcome yet.</summary>
    private static bool DiscardsCommitAfterSweep(StagedCluster stage)
    {
        stage.Delay(static (_, to, kind) => (to, kind) is (2, Kind.Prepare) or (1, Kind.Resolve));
        stage.Call(0, SetBoth).ShouldBe(Ok);
        stage.LoseDelayed();
        stage.Delay(static (from, _, kind) => from == 1 && kind == Kind.Ballot);
        stage.Wipe(0);
        stage.Cluster.Elapse(TimeoutMs);
        // A record of the new run makes the other nodes look into the old one.
        BatchId next = stage.ShardOf(0).Commits.Ids.Next((ushort)stage[0].PartitionOf("a"), needsRecord: true);
        ulong epoch = stage[0].Node.View.Map!.EpochOf(next.RecordPartition);
        stage[2].ShardTurn(0, shard => shard.Commits.Records.TryCommit(next, epoch).ShouldBeTrue());
        stage.Cluster.Elapse(4 * StagedCluster.RecordSweepMs);
        stage.Heal();
        stage.Cluster.Elapse(2 * TimeoutMs);
        return Read(stage, 2, "b") == Zero;
    }

    private static bool KeepsStaleLock(StagedCluster stage)
    {
        stage.Delay(static (_, to, kind) => to == 2 && kind == Kind.Resolve);
        stage.Call(0, SetBoth).ShouldBe(Ok);
        stage.Cluster.Elapse(40);
        stage.Delay(static (_, to, _) => to == 2);
        stage.Call(0, "MSET c 1 d 1").ShouldBe(Ok);
        return StaysLocked(stage, 2);
    }

    private static bool DeadlocksWithCatchUp(StagedCluster stage)
    {
        stage.Delay(static (_, _, kind) => kind != Kind.Prepare);
        stage.Call(0, SetBoth).ShouldBeEmpty();
        for (int role = 0; role < 3; role++)
            stage[role].ShardTurn(0, shard => shard.OnDamagedRecord((ushort)stage[0].PartitionOf("a")));
        return StaysLocked(stage, 1);
    }

    private static bool StaysLocked(StagedCluster stage, int role)
    {
        stage.LoseDelayed();
        stage.Delay(static (_, _, kind) => kind is not (Kind.Ballot or Kind.BallotReply));
        stage.Cluster.Elapse(3 * TimeoutMs);
        return !stage.ShardOf(role).Locks.IsEmpty;
    }

    private static bool IsLostWithFirstNode(StagedCluster stage)
    {
        stage.Kill(0);
        stage.Heal();
        stage.Cluster.Elapse(TimeoutMs);
        return Read(stage, 2, "b") == Zero;
    }

    private static string Read(StagedCluster stage, int role, string key)
    {
        string found = stage.Call(role, $"GET {key}");
        found.ShouldBeOneOf(Zero, One);
        return found;
    }
}
