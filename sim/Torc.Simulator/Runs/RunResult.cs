using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Simulator.Batches;
using Torc.Simulator.Checkers;
using Torc.Simulator.Faults;
using Torc.Simulator.Feeds;
using Torc.Simulator.Paging;
using Torc.Simulator.Topology;

namespace Torc.Simulator.Runs;

/// <summary>The violations and statistics of a simulation run.</summary>
public sealed record RunResult(
    RunPlan Plan,
    ulong EventHash,
    long Events,
    long SimulatedMicros,
    IReadOnlyList<Violation> Violations,
    IReadOnlyDictionary<OperationOutcome, int> Operations,
    IReadOnlyDictionary<FaultKind, int> Faults,
    IReadOnlyDictionary<string, long> NodeEvents)
{
    public bool Failed => Violations.Count > 0;

    /// <summary>The number of requested topology changes of each kind.</summary>
    public IReadOnlyDictionary<ChangeKind, int> Changes { get; init; } = new Dictionary<ChangeKind, int>();

    /// <summary>The number of cluster maps that were decided.</summary>
    public int Maps { get; init; }

    public int ChangesEnded { get; init; }

    /// <summary>All operations on the key of the first violation that concerns a key.</summary>
    public IReadOnlyList<string> KeyTrace { get; init; } = [];

    /// <summary>A summary of the transaction workload.</summary>
    public string Transactions { get; init; } = "";

    /// <summary>A summary of the workload that blocks on lists.</summary>
    public string Waits { get; init; } = "";

    /// <summary>The sum of the acknowledged increments in the counter workload.</summary>
    public long Counted { get; init; }

    /// <summary>The calls of the ledger's clients that succeeded.</summary>
    public int LedgerCalls { get; init; }

    /// <summary>The calls of <see cref="Sites.SiteClients"/> that succeeded.</summary>
    public int SiteCalls { get; init; }

    /// <summary>The reads that checked the order of pipelined writes.</summary>
    public int PipelineReads { get; init; }

    /// <summary>The calls on the job queue that succeeded.</summary>
    public int QueueMoves { get; init; }

    public RouteCounts Routes { get; init; } = new();

    /// <summary>The quorum reads that a replica has answered by itself.</summary>
    public long LocalReads { get; init; }

    /// <summary>Whether a rolling upgrade raised the cluster level to the newest while the clients ran.</summary>
    public bool HasFinishedUpgrade { get; init; }

    public PagingCoverage Paging { get; init; } = new();

    /// <summary>The change feed statistics, or null in a run without feeds.</summary>
    public FeedCoverage? Feeds { get; init; }

    /// <summary>The counts of envelopes, the messages that forward transactions to another node.</summary>
    public EnvelopeCounts Envelopes { get; init; }

    /// <summary>The number of reads that returned siblings (concurrent values).</summary>
    public long Conflicts { get; init; }

    /// <summary>The number of evictions that the cache clients observed.</summary>
    public long FoundEvicted { get; init; }

    /// <inheritdoc cref="Simulator.Leases.LeaseChecker.Count"/>
    public int Leases { get; init; }

    /// <summary>
    /// The number of replies that prefix watchers received, and how many of them started over with a full snapshot.
    /// </summary>
    public (long Answers, long Resets) Watched { get; init; }

    /// <summary>The number of index queries whose results were checked.</summary>
    public long Queries { get; init; }

    /// <summary>The counts of hot-key requests that were coalesced with other requests.</summary>
    public CoalescingCounts Coalesced { get; init; }

    /// <summary>FLUSHDBs that were acknowledged.</summary>
    public int Flushes { get; init; }

    /// <summary>Bytes that nodes sent to nodes of other data centers.</summary>
    public long CrossSiteBytes { get; init; }

    /// <summary>The start time and the latency of each successful operation.</summary>
    public IReadOnlyList<(long AtMicros, long Micros)> Latencies { get; init; } = [];

    /// <summary>The number of operations of each client, which is needed to shrink a failing run.</summary>
    public IReadOnlyDictionary<int, int> OperationsPerClient { get; init; } = new Dictionary<int, int>();
}
