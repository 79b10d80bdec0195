using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Platform.Settings;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;

namespace Torc.Services.Backups.Scheduling;

/// <summary>
/// Decides when a backup has finished, and whether it is complete. It waits for a member's snapshot as long as the
/// member reports progress. It gives up on a silent member immediately if that member is down and the others cover all
/// partitions. Otherwise it waits for a timeout, because a node that is unreachable from here may still reach the
/// destination.
/// </summary>
/// <remarks>
/// A partition is covered if the snapshots contain all of its acknowledged writes. The cut is the common time at which
/// the nodes end their logs, so that the backup contains no partial transaction.
/// </remarks>
internal sealed class BackupEvaluator(BackupFolder folder, BackupRequest request)
{
    private const long DownTimeoutMs = 5_000, FirstReportTimeoutMs = 10_000, SilentMs = 90_000, BusyTimeoutMs = 60_000;

    /// <summary>
    /// A member that only seems down because of a network partition sees the request within this time.
    /// </summary>
    private const long PartitionedTimeoutMs = 2_000;

    /// <summary>By node folder: what the node said in its last report, and how long that has been unchanged.</summary>
    private readonly Dictionary<string, (NodeOutcome? Report, long SilentMs)> _reports = [];
    private readonly Dictionary<string, NodeSnapshot> _snapshots = [];
    private long _waitedMs;

    internal BackupRequest Request => request;

    /// <summary>
    /// Returns the earliest causal (Lamport) time at which all members can cut their logs, as of the last
    /// <see cref="Evaluate"/>. Returns null while a member that is not ready is still worth waiting for.
    /// </summary>
    internal long? ChooseCutMs(ClusterView view) => view.Map!.Nodes.Any(member => DelaysCut(member, view))
        ? null
        : _reports.Values.Max(static entry => entry.Report?.EarliestCutMs);

    /// <summary>
    /// Reads the members' reports. Returns the manifest if the backup has finished, and otherwise null.
    /// </summary>
    /// <param name="elapsedMs">
    /// The time since the last call, excluding any time in which the destination was unavailable.
    /// </param>
    internal async Task<Manifest?> Evaluate(ClusterView view, long elapsedMs, long nowMs)
    {
        ClusterMap map = view.Map!;
        _waitedMs += elapsedMs;
        foreach (NodeInfo member in map.Nodes)
            await ReadReport(member, elapsedMs);
        if (map.Nodes.Any(member => !IsDoneWaiting(member, view, isCovered: true)))
            return null;

        // Include nodes that uploaded a snapshot and have since left the cluster.
        NodeOutcome[] outcomes = [.. map.Nodes.Select(member => Outcome(member, view)).UnionBy(
            _reports.Values.Select(static entry => entry.Report).OfType<NodeOutcome>()
            .Where(report => _snapshots.ContainsKey(report.Folder)),
            static outcome => outcome.Folder)];
        List<NodeSnapshot> snapshots = Coverage.WithoutLostNodes([.. _snapshots.Values]);
        HashSet<string> lost = [.. _snapshots.Keys.Except(snapshots.Select(static snapshot => snapshot.Folder))];
        outcomes = Array.FindAll(outcomes, outcome => !lost.Contains(outcome.Folder));
        int[] uncovered = Coverage.UncoveredPartitions(snapshots, map.PartitionCount, request.AskedMs);
        if (!map.Nodes.All(member => IsDoneWaiting(member, view, uncovered.Length == 0)))
            return null;
        return new Manifest(request.Id, request.AskedMs, nowMs, request.IsScheduled, outcomes, uncovered)
        {
            MissedCut = map.Level >= ClusterLevel.CausalCuts && uncovered.Length == 0
                && Coverage.CommonCutMs(snapshots, map.PartitionCount, request.AskedMs) is null,
        };
    }

    private bool DelaysCut(NodeInfo member, ClusterView view) => _reports[BackupFolder.NameOf(member)].Report switch
    {
        { IsUnderWay: false } or { EarliestCutMs: not null } => false,
        null => _waitedMs < (view.IsAlive(member.Id) ? FirstReportTimeoutMs : PartitionedTimeoutMs),
        _ => _waitedMs < (view.IsAlive(member.Id) ? BusyTimeoutMs : DownTimeoutMs),
    };

    private async Task ReadReport(NodeInfo member, long elapsedMs)
    {
        string node = BackupFolder.NameOf(member);
        (NodeOutcome? before, long silentMs) = _reports.GetValueOrDefault(node);
        if (before is { IsUnderWay: false })
            return;
        NodeOutcome? report;
        try
        {
            report = await folder.ReadIfExists<NodeOutcome>(BackupFolder.FileOf(BackupFolder.OutcomesOf(node), request.Id));
            if (report is { IsUnderWay: false, Problem: "" })
                _snapshots[node] = await folder.Read<NodeSnapshot>(BackupFolder.FileOf(BackupFolder.SnapshotsOf(node), request.Id));
        }
        catch (CorruptFileException)
        {
            report = before; // A write may be in progress. If the file stays corrupt, the node times out.
        }
        _reports[node] = (report, report == before ? silentMs + elapsedMs : 0);
    }

    private bool IsDoneWaiting(NodeInfo member, ClusterView view, bool isCovered)
    {
        (NodeOutcome? report, long silentMs) = _reports[BackupFolder.NameOf(member)];

        // An unreachable data center that is still uploading may have failed over, declaring this node's data center
        // lost. Only its snapshots would show that, so wait for them.
        bool mayHaveFailedOver = report is not null && view.Map!.Level >= ClusterLevel.Failovers
            && view.Map.DataCenterOf(member.Id) != view.Map.DataCenterOf(view.Self);
        long timeoutMs = !view.IsAlive(member.Id) ? (isCovered && !mayHaveFailedOver ? 0 : DownTimeoutMs)
            : report is null && isCovered ? FirstReportTimeoutMs : SilentMs;
        return report is { IsUnderWay: false } || silentMs >= timeoutMs;
    }

    private NodeOutcome Outcome(NodeInfo member, ClusterView view) => _reports[BackupFolder.NameOf(member)].Report switch
    {
        { IsUnderWay: false } ended => ended,
        _ when !view.IsAlive(member.Id) => NodeOutcome.Of(member, "it is down"),
        null => NodeOutcome.Of(member,
            $"it has written nothing to this destination; set the same {BackupSettings.Destination.Name} on that node"),
        _ => NodeOutcome.Of(member, "it has stopped writing to the destination, or its files cannot be read"),
    };
}
