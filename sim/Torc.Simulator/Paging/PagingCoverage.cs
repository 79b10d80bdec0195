using Torc.Node.Replication.Paging;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Paging;

/// <summary>Counts that show how much of the paging code one or more runs have exercised.</summary>
public sealed record PagingCoverage
{
    public long Conversions { get; init; }

    public long Checkpoints { get; init; }

    public long Faults { get; init; }

    public long Evictions { get; init; }

    public long Sweeps { get; init; }

    public long FetchedNodes { get; init; }

    public long Handovers { get; init; }

    public long StreamedReplies { get; init; }

    public long CrashesInCheckpoints { get; init; }

    public long CrashesInSweeps { get; init; }

    public long CheckedReads { get; init; }

    /// <summary>The runs that waited for the end of all cleanup, and then looked for orphaned nodes.</summary>
    public long OrphanChecks { get; init; }

    public int HeightMax { get; init; }

    public PagingCoverage Plus(PagingCoverage other) => new()
    {
        Conversions = Conversions + other.Conversions,
        Checkpoints = Checkpoints + other.Checkpoints,
        Faults = Faults + other.Faults,
        Evictions = Evictions + other.Evictions,
        Sweeps = Sweeps + other.Sweeps,
        FetchedNodes = FetchedNodes + other.FetchedNodes,
        Handovers = Handovers + other.Handovers,
        StreamedReplies = StreamedReplies + other.StreamedReplies,
        CrashesInCheckpoints = CrashesInCheckpoints + other.CrashesInCheckpoints,
        CrashesInSweeps = CrashesInSweeps + other.CrashesInSweeps,
        CheckedReads = CheckedReads + other.CheckedReads,
        OrphanChecks = OrphanChecks + other.OrphanChecks,
        HeightMax = Math.Max(HeightMax, other.HeightMax),
    };

    public override string ToString() =>
        $"paging: {Conversions} conversions, {Checkpoints} checkpoints, {Faults} faults, {Evictions} evictions, "
        + $"{Sweeps} sweeps, {FetchedNodes} fetched nodes, {CrashesInCheckpoints} crashes in checkpoints and "
        + $"{CrashesInSweeps} in sweeps, {CheckedReads} checked reads, {OrphanChecks} orphan checks, "
        + $"{Handovers} handovers, {StreamedReplies} streamed replies, up to {HeightMax} levels";

    /// <summary>Returns the counts of a process that is exiting.</summary>
    internal static PagingCoverage Of(NodeHost host, bool isCrash) => host.Shards.Aggregate(
        new PagingCoverage
        {
            CrashesInCheckpoints = isCrash && IsCheckpointing(host) ? 1 : 0,
            CrashesInSweeps = isCrash && IsSweeping(host) ? 1 : 0,
            StreamedReplies = host.Shards.Sum(static shard => shard.Shard.Cursors.OpenedTotal),
        },
        static (sum, shard) => sum.Plus(Of(shard.Shard.Paging)));

    /// <summary>
    /// Returns whether a checkpoint or a conversion to paged form is writing a collection's tree, and has not yet
    /// logged the manifest that refers to it.
    /// </summary>
    internal static bool IsCheckpointing(NodeHost host) => host.Shards.Any(static shard =>
        shard.Shard.Chunks.Owners.Any(static owner => owner.IsRunning<TreeCheckpoint>()));

    internal static bool IsSweeping(NodeHost host) =>
        host.Shards.Any(static shard => shard.Shard.Chunks.Owners.Any(static owner => owner.Trees.Marks.Count > 0));

    private static PagingCoverage Of(PagedRows paging) => new()
    {
        Conversions = paging.Conversions,
        Checkpoints = paging.Checkpoints,
        Faults = paging.Faults,
        Evictions = paging.Cache.Evictions,
        Sweeps = paging.Sweeps,
        FetchedNodes = paging.FetchedNodes,
        Handovers = paging.Handovers,
    };
}
