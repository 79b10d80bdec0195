using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Paging;

namespace Torc.Services.Health;

/// <summary>A long-running operation (a topology change, a repair or a catch-up) as one node observed it.</summary>
/// <param name="Kind"><see cref="Change"/>, <see cref="Repair"/> or <see cref="CatchUp"/>.</param>
/// <param name="What">A human-readable description.</param>
/// <param name="BeganMs">The start time in Unix milliseconds.</param>
public sealed record Work(string Kind, string What, long BeganMs)
{
    public const string Change = "change", Repair = "repair", CatchUp = "catch-up";

    /// <summary>The end time, or 0 while the operation is running.</summary>
    public long EndedMs { get; init; }

    /// <summary>The number of partitions to process or, for a repair, the number of replica pairs to compare.</summary>
    public long Total { get; init; }

    public long Done { get; init; }

    /// <summary>For a repair, the number of replica pairs that could not be compared.</summary>
    public long Skipped { get; init; }

    /// <summary>The rows that the node fetched during the operation.</summary>
    public long Rows { get; init; }
}

/// <summary>The load and resource usage of a serving node, as part of <c>GET /v1/node</c>.</summary>
public sealed record NodeVitals
{
    /// <summary>The load over the last ten seconds. Null right after startup.</summary>
    public LoadPoint? Load { get; init; }

    /// <summary>The load history for the period that <c>?seconds=</c> requests, oldest first.</summary>
    public IReadOnlyList<LoadPoint> History { get; init => field = value ?? []; } = [];

    public int Processors { get; init; }

    /// <summary>Resident memory of the process.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>The value of <c>maxmemory</c>, or else the memory of the machine or container.</summary>
    public long MemoryBytesMax { get; init; }

    /// <summary>
    /// The free space on the data directory's file system. This and the size are 0 without a data directory.
    /// </summary>
    public long DiskFreeBytes { get; init; }

    public long DiskSizeBytes { get; init; }

    public bool IsDiskFull { get; init; }

    public bool IsMemoryFull { get; init; }

    /// <summary>How far the node's clock is ahead of its peers' clocks, or 0 if the skew is within the limit.</summary>
    public long ClockErrorMs { get; init; }

    /// <summary>Whether the node has heard from most nodes, but no majority of the clocks agrees.</summary>
    public bool IsTimeDisputed { get; init; }

    /// <summary>Whether the node has not learned the cluster's time since it started, and so expires no keys.</summary>
    public bool IsTimeUnknown { get; init; }

    public long DamagedSegments { get; init; }

    /// <summary>The partitions that have yet to fetch the writes that they missed in a restart or an outage.</summary>
    public int PartitionsMissingWrites { get; init; }

    /// <summary>The size of the hints that the node stores for replicas that are down.</summary>
    public long HintBytes { get; init; }

    /// <summary>Tombstones that have not been collected yet.</summary>
    public long Tombstones { get; init; }

    /// <summary>The background work that is falling behind. Older versions leave it null.</summary>
    public Backlogs? Behind { get; init; }

    /// <summary>Statistics of large collections that are paged to disk. Older versions leave it null.</summary>
    public PagingFigures? Paging { get; init; }

    /// <summary>The longest current downtime of any member, as far as this node knows.</summary>
    public long PeerDownSeconds { get; init; }

    /// <summary>
    /// Describes how the cluster will automatically replace a member that is down, or what it is waiting for. Empty
    /// unless a member is down and this node is in charge of self-healing.
    /// </summary>
    public string HealingPlan { get; init => field = value ?? ""; } = "";

    /// <summary>The indexes that did not fit into <c>index-memory-max</c>, counted once per shard.</summary>
    public long IndexPartsGivenUp { get; init; }

    /// <summary>
    /// Whether an import is unfinished. Only the replicas of the cluster's import record can report this.
    /// </summary>
    public bool HasUnfinishedImport { get; init; }

    /// <summary>Whether the node has recently received SAVE or BGSAVE without having a backup destination.</summary>
    public bool HasIgnoredSave { get; init; }

    /// <summary>The backup status, or null if the node has no backup destination (<c>backup-destination</c>).</summary>
    public BackupVitals? Backup { get; init; }

    /// <summary>The running operations, followed by the most recently finished ones, newest first.</summary>
    public IReadOnlyList<Work> Work { get; init => field = value ?? []; } = [];
}

/// <summary>Each value is 0 unless that backlog has exceeded its limit for a minute.</summary>
/// <param name="ExpirySeconds">How long the oldest expired key has waited for its removal.</param>
/// <param name="CollectionSeconds">How long tombstone collection has been overdue.</param>
/// <param name="CompactionBytes">The space that compaction has yet to free.</param>
public sealed record Backlogs(long ExpirySeconds, long CollectionSeconds, long CompactionBytes);

/// <summary>A node's backup status. Times are in Unix milliseconds, where 0 means none.</summary>
/// <param name="EveryMs">The interval between scheduled backups.</param>
/// <param name="Problem">A description of the current problem, or empty.</param>
public sealed record BackupVitals(long EveryMs, bool IsUnderWay, long LastCompleteMs, long ArchivedUntilMs, string Problem);

/// <summary>
/// The autoscaler's configuration. The reasons for its decisions are omitted, because they require permission to run
/// <c>TORC.AUTOSCALE STATUS</c>.
/// </summary>
/// <param name="Mode">off, suggest, on or paused.</param>
public sealed record ScalingSummary(string Mode, int NodesMin, int NodesMax);

/// <summary>A member as the answering node sees it.</summary>
/// <param name="Role">normal, joining, leaving, or gone (being removed or replaced).</param>
/// <param name="IsUp">Whether the answering node is connected to the member.</param>
public sealed record MemberStatus(int Id, string Role, bool IsUp, bool IsVoter, bool HasSlowDisk);

/// <summary>A member's local view of its cluster, as part of <c>GET /v1/status</c>.</summary>
public sealed record ClusterSummary
{
    public required IReadOnlyList<MemberStatus> Members { get; init; }

    /// <summary>
    /// Partitions with too few replicas up and in sync for the default consistency levels of database 0.
    /// </summary>
    public int PartitionsShort { get; init; }

    /// <summary>Partitions that are missing a replica, and would become unavailable if another failed.</summary>
    public int PartitionsAtRisk { get; init; }

    /// <summary>Partitions with at least one replica on a node that is down.</summary>
    public int PartitionsDegraded { get; init; }

    /// <summary>Peer addresses of nodes that wait for <c>torc join</c>.</summary>
    public IReadOnlyList<string> Candidates { get; init => field = value ?? []; } = [];

    public ScalingSummary? Scaling { get; init; }

    /// <summary>Whether a topology change is in progress.</summary>
    public bool IsChanging { get; init; }

    /// <summary>The change in progress is a failover, which cannot be canceled.</summary>
    public bool IsFailingOver { get; init; }

    /// <summary>Unreachable data centers without which some keys have no majority.</summary>
    public IReadOnlyList<string> FailoverCandidates { get; init => field = value ?? []; } = [];

    /// <summary>Data centers that were declared lost, and await their failback.</summary>
    public IReadOnlyList<string> LostDataCentres { get; init => field = value ?? []; } = [];

    /// <summary>
    /// In a split brain, the other data center: each side has declared the other lost. Normally empty.
    /// </summary>
    public string SplitFrom { get; init => field = value ?? ""; } = "";

    /// <summary>Whether the topology change in progress is waiting for memory or disk space on some node.</summary>
    public bool WaitsForSpace { get; init; }

    /// <summary>The reasons why the topology change in progress is blocked, one sentence each.</summary>
    public IReadOnlyList<string> Waits { get; init => field = value ?? []; } = [];
}
