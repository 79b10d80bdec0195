using Torc.Node;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Ledgers;
using Torc.Simulator.Network;
using Torc.Simulator.Pipelines;
using Torc.Simulator.Queues;
using Torc.Simulator.Topology;
using Torc.Simulator.Transactions;

namespace Torc.Simulator.Runs;

/// <summary>
/// Settings that expose the deliberate defects of the commit protocol (see <see cref="Provocation"/>). Transactions
/// compete for a few keys without hash tags, and messages are often so late that replicas start to recover a write
/// batch while its coordinator is still committing it.
/// </summary>
internal static class CommitProvocation
{
    /// <summary>The numbers of the key groups in the transaction workload.</summary>
    private const int Accounts = 1, Texts = 3;

    public static RunSettings Of(Defect defect) => defect switch
    {
        Defect.MinorityReadAccepted => On(Texts, FaultKind.Isolate),
        Defect.WriteIgnoresLock => On(Texts, FaultKind.CutBothWays),
        Defect.HeldBaseUnchecked or Defect.ReadsValidatedOnce or Defect.RecordReusedEarly
            or Defect.RecoveryNotAccepted =>
            On(Accounts, FaultKind.CutBothWays, FaultKind.BreakConnections) with { Nodes = 5 },
        Defect.UnsyncedVoteCounts or Defect.CatchUpIgnoresLock or Defect.PromisedBallotNotCopied
            or Defect.AcceptedBallotNotCopied =>
            On(Accounts, FaultKind.Wipe, FaultKind.CutBothWays),
        Defect.RestartedVoterCounts => On(Accounts, FaultKind.Wipe, FaultKind.Kill),
        Defect.StaleEpochPrepared or Defect.BatchIgnoresNewReplicas or Defect.EarlyCommitDuringMove => Moving(),
        Defect.LocksNotLogged => On(Accounts, FaultKind.PowerLossEverywhere, FaultKind.CutBothWays),
        Defect.RecoveryNeedsSyncedReplicas => On(Accounts, FaultKind.Wipe, FaultKind.PowerLossEverywhere),
        Defect.FinishedBatchKept or Defect.RecordReusedAfterRestart => On(Accounts, FaultKind.Kill),
        Defect.UsedRecordsDeleted or Defect.AwaitedRecordsDeleted =>
            On(Accounts, FaultKind.Kill, FaultKind.CutBothWays),
        _ => On(Accounts, FaultKind.CutBothWays, FaultKind.Pause),
    };

    /// <summary>
    /// Settings for the ledger workload. While a link is cut, two nodes coordinate the same key, so a transfer can
    /// change accounts that an audit script has reserved at the other coordinator.
    /// </summary>
    public static RunSettings OfAudits() => new()
    {
        Nodes = 5,
        Partitions = 32,
        Faults = new FaultOptions { Kinds = [FaultKind.CutBothWays], DurationMicrosMax = 6_000_000 },
        Workload = new WorkloadOptions { Clients = 0 },
        Ordered = OrderedCommands.None,
        Ledger = new LedgerWorkload { Clients = 8, PauseMeanMicros = 20_000 },
    };

    /// <summary>
    /// Settings for pipeline defects. Keys have different replicas, and messages to some of them are late or lost.
    /// </summary>
    public static RunSettings OfPipelines(Defect defect)
    {
        RunSettings settings = On(Accounts, FaultKind.CutBothWays, FaultKind.Pause);
        // Long delays make writes time out, but leave time for only a few rounds.
        long spikeMicros = defect == Defect.PipelineOutlivesTimeout ? settings.Network.SpikeMicrosMax : 40_000;
        return settings with
        {
            Nodes = 5,
            Partitions = 32,
            Node = settings.Node with { OperationTimeoutMs = 300 },
            Network = settings.Network with { SplitChance = 0, SpikeMicrosMax = spikeMicros },
            Transactions = TransactionWorkload.None,
            Pipelines = new PipelineWorkload { Writers = 4, Readers = 6, PauseMeanMicros = 10_000 },
        };
    }

    /// <summary>
    /// Settings for the job queue workload. The shard that runs the queue's transactions (its home) often seems
    /// stalled, before or after it commits the transactions that another node has forwarded.
    /// </summary>
    public static RunSettings OfQueues() => On(Accounts, FaultKind.CutOneWay, FaultKind.Pause) with
    {
        Nodes = 5,
        Transactions = TransactionWorkload.None,
        Queues = new QueueWorkload { Clients = 8, IsTagged = true, PeriodMicros = 20_000 },
    };

    private static RunSettings Moving() => On(Accounts, FaultKind.CutBothWays) with
    {
        Nodes = 4,
        Changes = new ChangeOptions
        {
            Kinds = [ChangeKind.Join, ChangeKind.Leave],
            IntervalMeanMicros = 1_000_000,
            NodesMin = 3,
            NodesMax = 6,
        },
    };

    private static RunSettings On(int group, params FaultKind[] kinds) => new()
    {
        Shards = 1,
        Node = new NodeOptions { TracesWrites = true, OperationTimeoutMs = 600, HeartbeatIntervalMs = 100 },
        Storage = new() { SegmentBytes = 1 << 17, Durability = Storage.Durability.Always },
        Network = new NetworkOptions { DelayMeanMicros = 1_000, SpikeChance = 0.01, SpikeMicrosMax = 400_000 },
        Faults = new FaultOptions { Kinds = kinds, IntervalMeanMicros = 600_000, DurationMicrosMax = 500_000 },
        Workload = new WorkloadOptions { Clients = 0 },
        Ordered = OrderedCommands.None,
        Transactions = new TransactionWorkload { Clients = 8, PauseMeanMicros = 40_000, Groups = [group] },
    };
}
