using Torc.Simulator.Failovers;
using Torc.Simulator.Feeds;
using Torc.Simulator.Runs;
using Torc.Simulator.SickNodes;
using Torc.Tests.Node.Replication.Transactions.Commits;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Checks that the simulator catches every deliberate defect with the checker of the invariant that it breaks
/// (docs/internals/simulation.md), and that the scenario which triggers a defect passes without that defect. Several
/// seeds are tried, because an unrelated code change shifts all random choices.
/// </summary>
public class DefectTests
{
    /// <summary>Most defects appear within seconds, so a short run is tried before the long runs.</summary>
    private const long QuickMicros = 4_000_000;

    private const long DefectMicros = 30_000_000;
    private const long HarmlessMicros = 8_000_000;
    private const int SeedsMax = 30;

    /// <summary>For each defect, the invariants that it violates and the first seed to try.</summary>
    private static readonly Dictionary<Defect, (int[] Invariants, int FirstSeed)> Expected = new()
    {
        [Defect.ReplyBeforeSync] = ([1], 1),
        [Defect.ReplyBeforeWrite] = ([1], 1),
        [Defect.LyingDisk] = ([1], 5),
        [Defect.WipeUnnoticed] = ([1], 26),
        [Defect.WrittenMarkBehind] = ([1, 4], 37),
        [Defect.UnsyncedReplicaCounts] = ([3], 1),
        [Defect.SupersededWriteCounts] = ([1], 1),
        [Defect.StoppedWallClock] = ([6], 1),
        [Defect.HintCountsInStrictQuorum] = ([3], 1),
        [Defect.HintDroppedBeforeAck] = ([1], 1),
        [Defect.WeakReads] = ([4], 3),
        [Defect.AckBeforeSync] = ([1], 1),
        [Defect.ReadBeforeSync] = ([4], 1),
        [Defect.RepairAssignsNewVersion] = ([1, 4], 1),
        [Defect.RepairNotStored] = ([4], 18),
        [Defect.ExpiryGetsNewVersion] = ([1, 6], 13),
        [Defect.ExpiryCoversMissedWrites] = ([1, 6], 13),
        [Defect.LateAckCounts] = ([3], 1),
        [Defect.DigestAlwaysMatches] = ([1, 4], 5),
        [Defect.RootsAlwaysMatch] = ([1, 4], 1),
        [Defect.LeafNotUpdated] = ([7], 1),
        [Defect.UnreadableIsNotFound] = ([1, 3, 4], 1),
        [Defect.ForwardRunTwice] = ([1], 1),
        [Defect.ActorReused] = ([2], 1),
        [Defect.TombstoneDroppedEarly] = ([1], 1),
        [Defect.StaleEpochAccepted] = ([9], 4),
        [Defect.QuorumIgnoresNewReplicas] = ([1, 3], 1),
        [Defect.VoteForgotten] = ([9], 11),
        [Defect.FlushWatermarkForgotten] = ([1, 4], 14),
        [Defect.RemovedNotFenced] = ([9], 1),
        [Defect.PromiseNotGiven] = ([5], 1),
        [Defect.PreemptedWriteCounts] = ([5], 1),
        [Defect.RequestIdsNotReplicated] = ([5], 1),
        [Defect.RetryGetsNewRequestId] = ([5], 6),
        [Defect.RequestIdsDroppedEarly] = ([5], 3),
        [Defect.AddLost] = ([5], 1),
        [Defect.RemovalUndone] = ([5], 1),
        [Defect.OrderLost] = ([5], 1),
        [Defect.PopForgotten] = ([5], 1),
        [Defect.StaleScoreKept] = ([5], 1),
        [Defect.StaleFieldKept] = ([5], 1),
        [Defect.EntryLost] = ([5], 1),
        [Defect.DeliveryForgotten] = ([5], 1),
        [Defect.TransactionKeyUnwritten] = ([12], 1),
        [Defect.WriteBatchTorn] = ([12], 1),
        [Defect.WakeUpForgotten] = ([14], 1),
        [Defect.CounterTotalsCollapsed] = ([15], 1),
        [Defect.StaleIndexEntryKept] = ([17], 1),
        [Defect.QueryDigestsAlwaysMatch] = ([18], 3),
        [Defect.SharedReadJoinedLate] = ([1, 4], 10),
        [Defect.ScanNotFenced] = ([16], 5),
        [Defect.WatchOmitsDeletes] = ([19], 2),
        [Defect.WatchOmitsValues] = ([19], 2),
        [Defect.ProposalStoredFirst] = ([5], 1),
        [Defect.ProposalNotPromised] = ([5], 1),
        [Defect.ProposalBaseIgnored] = ([5], 1),
        [Defect.ProposalWithoutRequestIds] = ([5], 1),
        [Defect.ProposalToFiveReplicas] = ([5], 1),
        [Defect.ProposalOvertaken] = ([5], 1),
        [Defect.NoEffectNotConfirmed] = ([5], 1),
        [Defect.PromiseNotLogged] = ([5], 11),
        [Defect.TimestampReused] = ([2], 1),
        [Defect.ReadNotWrittenBack] = ([5], 3),
        [Defect.ExpiryNotDecided] = ([5], 6),
        [Defect.PaxosIgnoresNewReplicas] = ([3, 5], 1),
        [Defect.AcceptedRowIgnored] = ([5], 1),
        [Defect.WipedReplicaVotes] = ([5], 1),
        [Defect.AcceptanceNotLogged] = ([5], 1),
        [Defect.PolicyIgnored] = ([5], 1),
        [Defect.SiblingsDropped] = ([20], 1),
        [Defect.BaseUnchecked] = ([12], 1),
        [Defect.ReadsNotValidated] = ([12], 2),
        [Defect.CommittedKeyDropped] = ([12], 1),
        [Defect.HoldsNotConfirmed] = ([21], 2),
        [Defect.HoldsNotReleased] = ([22], 1),
    };

    /// <summary>Like <see cref="Expected"/>, for defects in removing garbage and in leaving out absent nodes.</summary>
    private static readonly Dictionary<Defect, (int[] Invariants, int FirstSeed)> ExpectedOfCollection = new()
    {
        [Defect.DeadlinesForgotten] = ([34], 1),
        [Defect.TombstonesForgotten] = ([34], 1),
        [Defect.ChunksForgotten] = ([34], 1),
        [Defect.SweepIgnoresLeases] = ([25], 1),
        [Defect.SweepIgnoresClaims] = ([25], 1),
        [Defect.RetiredTreeForgotten] = ([25], 1),
        [Defect.CoverageIgnored] = ([1], 1),
        [Defect.WipedReplicaRejoins] = ([1, 4], 1),
        [Defect.LeftOutReplicaNeedsAllPeers] = ([35], 2),
    };

    /// <summary>
    /// Like <see cref="Expected"/>, for defects in pipelines and in forwarding transactions to their home, the shard
    /// that runs all transactions on a busy key.
    /// </summary>
    private static readonly Dictionary<Defect, (int[] Invariants, int FirstSeed)> ExpectedOfPipelines = new()
    {
        [Defect.PipelineNotOrdered] = ([23], 2),
        [Defect.BulkLoadOvertaken] = ([23], 1),
        [Defect.PipelineOutlivesTimeout] = ([23], 1),
        [Defect.KeysReadSeparately] = ([23], 1),
        [Defect.MultiKeyReadNotValidated] = ([23], 1),
        [Defect.RequestRecordNotWritten] = ([24], 1),
        [Defect.CancelledEnvelopeCommits] = ([24], 1),
        [Defect.CommittedEnvelopeCancelled] = ([24], 1),
    };

    /// <summary>Like <see cref="Expected"/>, for defects in local reads.</summary>
    private static readonly Dictionary<Defect, (int[] Invariants, int FirstSeed)> ExpectedOfGrants = new()
    {
        [Defect.RevokedGrantKept] = ([1, 4], 1),
        [Defect.LeaseOutlastsWait] = ([1, 4], 4),
        [Defect.RevocationNotAwaited] = ([1, 4], 1),
    };

    public static TheoryData<Defect> Defects =>
    [
        .. Enum.GetValues<Defect>()
            .Where(defect => defect != Defect.None && !StagedDefectTests.Covers(defect) && !FailoverRun.Exercises(defect))
            .Where(defect => !FeedRuns.Exercises(defect) && !SickNodeRun.Exercises(defect)),
    ];

    [Theory]
    [MemberData(nameof(Defects))]
    [Trait("Category", "Long")]
    public void A_deliberate_defect_is_caught_by_the_checker_of_its_invariant(Defect defect)
    {
        (int[] invariants, int firstSeed) = Expected.Concat(ExpectedOfCollection).Concat(ExpectedOfPipelines)
            .Concat(ExpectedOfGrants).Single(each => each.Key == defect).Value;
        bool caught = IsCaught(firstSeed, QuickMicros)
            || Enumerable.Range(firstSeed, SeedsMax).Any(seed => IsCaught(seed, DefectMicros));
        caught.ShouldBeTrue();

        bool IsCaught(int seed, long micros) => SimulationRun.Run(RunPlan.Draw((ulong)seed, micros, defect))
            .Violations.Any(violation => invariants.Contains(violation.Invariant));
    }

    [Theory]
    [MemberData(nameof(Defects))]
    [Trait("Category", "Long")]
    public void The_scenario_that_triggers_a_defect_passes_without_the_defect(Defect defect)
    {
        // Where faults are rare, the first seed may have none in so short a run.
        RunPlan plan = Enumerable.Range(1, SeedsMax).Select(seed => RunPlan.Draw((ulong)seed, HarmlessMicros, defect))
            .First(static plan => plan.Faults.Length > 0 || plan.Settings.Ledger.ReplyMicrosMax is not null);

        RunResult result = SimulationRun.Run(plan with { Defect = Defect.None });

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        if (plan.Settings.Ledger.ReplyMicrosMax is not null)
            result.LedgerCalls.ShouldBeGreaterThan(0);
    }
}
