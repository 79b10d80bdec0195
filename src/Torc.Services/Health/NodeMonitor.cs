using Torc.Base;
using Torc.Commands;
using Torc.Commands.Administration;
using Torc.Core.Healing;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Hosting.Shards;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Platform.Disks;
using Torc.Platform.Runtime;
using Torc.Services.Backups;

namespace Torc.Services.Health;

/// <summary>
/// Records a node's recent load and background work for status reports. It has no thread of its own: the node's timer
/// calls it, and most calls find nothing new.
/// </summary>
/// <param name="directory">The data directory, or null if there is none.</param>
internal sealed class NodeMonitor(TorcNode node, string? directory)
{
    private readonly LoadHistory _load = new(counts =>
    {
        counts.Read(node.Commands, node.Metrics);
        counts.ProcessorMicros = (long)Environment.CpuUsage.TotalTime.TotalMicroseconds;
        counts.MemoryBytes = Environment.WorkingSet;
    });

    private readonly BacklogWatch _backlogs = new();
    private ClusterMap? _map;
    private long _repairsEnded;
    private bool _wasRepairRequested;

    internal WorkLog Operations { get; } = new();

    private Instant Now => node.View.Clock.Correct(HostClock.Now);

    /// <summary>Called on every tick, because a topology change or a repair can finish within a second.</summary>
    internal void Tick()
    {
        ClusterView view = node.View;
        if (view.Map is { } map && map != _map)
            Operations.ObserveMap(_map = map, Now.WallMs);
        bool isRequested = false;
        for (int shard = 0; shard < node.Shards.Count; shard++)
            isRequested |= node.Shards[shard].Repairs.IsRequested;
        if (isRequested != _wasRepairRequested || (!isRequested && RepairsEnded() != _repairsEnded))
            ObserveRepairs();
    }

    /// <summary>
    /// Samples the load, the backlogs and the repair progress. Called once a second, on the same thread as
    /// <see cref="Tick"/>.
    /// </summary>
    internal void Sample(StorageTotals totals)
    {
        _load.Sample(Now);
        _backlogs.Sample(node.ExpiryLagMs, totals.TombstoneCollectionLagMs, totals.Shards, Now);
        ObserveRepairs();
    }

    /// <summary>
    /// Returns the free and total disk space, or zeros if they are unknown. It may block, so do not call it on an event
    /// loop.
    /// </summary>
    internal (long Free, long Size) DiskSpace()
    {
        if (directory is null)
            return default;
        try
        {
            DriveInfo disk = FileSystem.DriveOf(directory);
            return (disk.AvailableFreeSpace, disk.TotalSize);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }

    /// <param name="seconds">The length of the load history to include.</param>
    internal NodeVitals Vitals(StorageTotals totals, BackupState? backup, int seconds)
    {
        (long free, long size) = DiskSpace();
        HealingStatus healing = node.Control.Healing.Status;
        return new NodeVitals
        {
            Load = _load.Recent,
            History = _load.Last(seconds),
            Processors = Environment.ProcessorCount,
            MemoryBytes = Environment.WorkingSet,
            MemoryBytesMax = node.Options.ProcessBytesMax is > 0 and long limit ? limit : ProcessLimits.MemoryBytes,
            DiskFreeBytes = free,
            DiskSizeBytes = size,
            IsDiskFull = totals.IsDiskFull,
            IsMemoryFull = totals.IsMemoryFull,
            ClockErrorMs = node.View.Clock.ErrorMsOf(HostClock.Now),
            IsTimeDisputed = node.View.Clock.Basis == ClockBasis.Disputed,
            IsTimeUnknown = node.View.Clock.Basis == ClockBasis.Unknown,
            DamagedSegments = totals.Sum(static shard => shard.SegmentsDamaged),
            PartitionsMissingWrites = node.Shards.Sum(static shard => shard.Repairs.PartitionsMissingWrites),
            HintBytes = totals.HintBytes.Values.Sum(),
            Tombstones = totals.Tombstones,
            Behind = _backlogs.Current,
            Paging = totals.Paging,
            PeerDownSeconds = healing.DownSeconds,
            HealingPlan = healing.Plan,
            // Search indexes that shards unloaded for lack of memory.
            IndexPartsGivenUp = node.Indexes.Stats.Unloaded,
            Backup = backup is null ? null : new BackupVitals(
                backup.Policy.EveryMs, backup.RunningId.Length > 0, backup.LastCompleteMs, backup.ArchivedUntilMs,
                backup.Problem),
            Work = Operations.All,
        };
    }

    private long RepairsEnded()
    {
        long ended = 0;
        for (int shard = 0; shard < node.Shards.Count; shard++)
            ended += node.Shards[shard].Repairs.RequestsEnded;
        return ended;
    }

    private void ObserveRepairs()
    {
        var observation = RepairObservation.Of(RepairFigures.Of(node));
        long ended = RepairsEnded();
        Operations.ObserveRepairs(observation, ended != _repairsEnded, Now.WallMs);
        (_repairsEnded, _wasRepairRequested) = (ended, observation.IsRequested);
    }
}
