using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Paging;

namespace Torc.Server.Services.Health;

/// <summary>Something that takes a while, as one node saw it.</summary>
/// <param name="Kind"><see cref="Change"/>, <see cref="Repair"/> or <see cref="CatchUp"/>.</param>
/// <param name="What">For people.</param>
/// <param name="BeganMs">Of Unix time.</param>
public sealed record Work(string Kind, string What, long BeganMs)
{
    public const string Change = "change", Repair = "repair", CatchUp = "catch-up";

    /// <summary>0 while it goes on.</summary>
    public long EndedMs { get; init; }

    /// <summary>Partitions; of a repair, copies to compare with one other replica each.</summary>
    public long Total { get; init; }

    public long Done { get; init; }

    /// <summary>Of a repair: those that could not be compared.</summary>
    public long Skipped { get; init; }

    /// <summary>Rows that the node fetched meanwhile.</summary>
    public long Rows { get; init; }
}

/// <summary>How a node that serves is doing: a part of <c>GET /v1/node</c>.</summary>
public sealed record NodeVitals
{
    /// <summary>Of the last ten seconds; null in the first moments.</summary>
    public LoadPoint? Load { get; init; }

    /// <summary>Oldest first, as far back as <c>?seconds=</c> asks.</summary>
    public IReadOnlyList<LoadPoint> History { get; init => field = value ?? []; } = [];

    public int Processors { get; init; }

    /// <summary>Resident memory of the process.</summary>
    public long MemoryBytes { get; init; }

    /// <summary><c>maxmemory</c>, else what the machine or the container has.</summary>
    public long MemoryBytesMax { get; init; }

    /// <summary>Of the data directory's file system; both 0 without one.</summary>
    public long DiskFreeBytes { get; init; }

    public long DiskSizeBytes { get; init; }

    public bool IsDiskFull { get; init; }

    public bool IsMemoryFull { get; init; }

    /// <summary>How far its clock is ahead of the others', where that is more than is allowed.</summary>
    public long ClockErrorMs { get; init; }

    public long DamagedSegments { get; init; }

    /// <summary>Of writes that it keeps for replicas that are down.</summary>
    public long HintBytes { get; init; }

    /// <summary>Tombstones that have not been collected yet.</summary>
    public long Tombstones { get; init; }

    /// <summary>Null from a node of a version without paged values.</summary>
    public PagingFigures? Paging { get; init; }

    /// <summary>For how long the member that has been down longest has been down, as far as this node knows.</summary>
    public long PeerDownSeconds { get; init; }

    /// <summary>What self-healing does or waits for. Empty unless a member is down and this node runs it.</summary>
    public string HealingPlan { get; init => field = value ?? ""; } = "";

    public long IndexPartsGivenUp { get; init; }

    /// <summary>Only the nodes that hold a replica of the cluster's record of imports can report one.</summary>
    public bool HasUnfinishedImport { get; init; }

    /// <summary>Null from a node without a <c>backup-place</c>.</summary>
    public BackupVitals? Backup { get; init; }

    /// <summary>What goes on, then the last that ended, newest first.</summary>
    public IReadOnlyList<Work> Work { get; init => field = value ?? []; } = [];
}

/// <summary>Times are Unix milliseconds, and 0 where there is none.</summary>
/// <param name="EveryMs">Between scheduled backups.</param>
/// <param name="Problem">In words; empty when all is well.</param>
public sealed record BackupVitals(long EveryMs, bool IsUnderWay, long LastCompleteMs, long ArchivedUntilMs, string Problem);

/// <summary>What the controller of scaling was told. Its reasons are for who may run <c>TORC.AUTOSCALE STATUS</c>.</summary>
/// <param name="Mode">off, suggest, on or paused.</param>
public sealed record ScalingSummary(string Mode, int NodesMin, int NodesMax);

/// <summary>What the answering node thinks of a member.</summary>
/// <param name="Role">normal, joining, leaving or gone.</param>
/// <param name="IsUp">The answering node is linked with it.</param>
public sealed record MemberStatus(int Id, string Role, bool IsUp, bool IsVoter, bool HasSlowDisk);

/// <summary>What a member knows of its cluster without asking: a part of <c>GET /v1/status</c>.</summary>
public sealed record ClusterSummary
{
    public required IReadOnlyList<MemberStatus> Members { get; init; }

    /// <summary>Partitions with too few whole replicas up for the default levels of keyspace 0.</summary>
    public int PartitionsShort { get; init; }

    /// <summary>Partitions that lack a replica, and cannot spare another.</summary>
    public int PartitionsAtRisk { get; init; }

    /// <summary>Partitions with at least one replica on a node that is down.</summary>
    public int PartitionsDegraded { get; init; }

    /// <summary>Peer addresses of nodes that wait for <c>torc join</c>.</summary>
    public IReadOnlyList<string> Candidates { get; init => field = value ?? []; } = [];

    public ScalingSummary? Scaling { get; init; }

    public bool IsChanging { get; init; }

    /// <summary>The change in progress is a failover, which cannot be canceled.</summary>
    public bool IsFailingOver { get; init; }

    /// <summary>Unreachable data centers without which some keys have no majority.</summary>
    public IReadOnlyList<string> FailoverCandidates { get; init => field = value ?? []; } = [];

    /// <summary>Data centers that were declared lost, and await their failback.</summary>
    public IReadOnlyList<string> LostDataCentres { get; init => field = value ?? []; } = [];

    /// <summary>A data center that has fenced this side and was fenced by it. Normally empty.</summary>
    public string SplitFrom { get; init => field = value ?? ""; } = "";

    /// <summary>The change under way waits for memory or disk space on some node.</summary>
    public bool WaitsForSpace { get; init; }

    /// <summary>Why the change under way does not go on, a sentence each.</summary>
    public IReadOnlyList<string> Waits { get; init => field = value ?? []; } = [];
}
