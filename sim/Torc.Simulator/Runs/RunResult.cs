using Torc.Node.Replication.Homes;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Simulator.Changes;
using Torc.Simulator.Checkers;
using Torc.Simulator.Faults;
using Torc.Simulator.Feeds;
using Torc.Simulator.Paging;

namespace Torc.Simulator.Runs;

/// <summary>What came of a run.</summary>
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

    /// <summary>What the operator asked for, by kind.</summary>
    public IReadOnlyDictionary<ChangeKind, int> Changes { get; init; } = new Dictionary<ChangeKind, int>();

    /// <summary>Maps that were decided.</summary>
    public int Maps { get; init; }

    public int ChangesEnded { get; init; }

    /// <summary>Every operation on the key of the first violation that has one.</summary>
    public IReadOnlyList<string> KeyTrace { get; init; } = [];

    /// <summary>What was found of units of commands.</summary>
    public string Units { get; init; } = "";

    /// <summary>What clients that wait for elements got.</summary>
    public string Waits { get; init; } = "";

    /// <summary>Increments that were acknowledged to clients that count.</summary>
    public long Counted { get; init; }

    /// <summary>The calls of the ledger's clients that succeeded.</summary>
    public int LedgerCalls { get; init; }

    /// <summary>The calls of <see cref="Sites.SiteClients"/> that succeeded.</summary>
    public int SiteCalls { get; init; }

    /// <summary>The reads that checked the order of pipelined writes.</summary>
    public int PipelineReads { get; init; }

    /// <summary>The calls on the job queue that succeeded.</summary>
    public int QueueMoves { get; init; }

    public PagingCoverage Paging { get; init; } = new();

    /// <summary>Null in a run without feeds.</summary>
    public FeedCoverage? Feeds { get; init; }

    public EnvelopeCounts Envelopes { get; init; }

    /// <summary>Reads that found siblings.</summary>
    public long Conflicts { get; init; }

    /// <summary>Keys that clients of a cache wrote, and found gone.</summary>
    public long FoundEvicted { get; init; }

    /// <summary>Answers that watchers got, and those of them that began with all keys.</summary>
    public (long Answers, long Resets) Watched { get; init; }

    /// <summary>Queries of indexes that were answered, and judged.</summary>
    public long Queries { get; init; }

    /// <summary>Requests on hot keys that went within others.</summary>
    public CoalescingCounts Tamed { get; init; }

    /// <summary>FLUSHDBs that were acknowledged.</summary>
    public int Flushes { get; init; }

    /// <summary>Bytes that nodes sent to nodes of other data centres.</summary>
    public long BytesAcross { get; init; }

    /// <summary>When each operation that was done was asked for, and how long its answer took.</summary>
    public IReadOnlyList<(long AtMicros, long Micros)> Answers { get; init; } = [];

    /// <summary>Operations per client, for the shrinker.</summary>
    public IReadOnlyDictionary<int, int> OperationsPerClient { get; init; } = new Dictionary<int, int>();
}
