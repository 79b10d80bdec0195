using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Server.Platform.Settings;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;

namespace Torc.Server.Services.Backups.Scheduling;

/// <summary>
/// Decides when a backup has finished, and whether it is complete. It waits for a member's snapshot as long as the
/// member reports progress. It gives up on a silent member immediately if that member is down and the others cover all
/// partitions. Otherwise it waits for a timeout, because a node that is unreachable from here may still reach the
/// destination.
/// </summary>
internal sealed class BackupEvaluator(BackupFolder folder, BackupRequest order)
{
    private const long DownMs = 5_000, NeverHeardMs = 10_000, SilentMs = 90_000, BusyMs = 60_000;

    /// <summary>
    /// A member that only seems down because of a network partition sees the request within this time.
    /// </summary>
    private const long CutOffMs = 2_000;

    /// <summary>By node folder: what the node said in its last report, and how long that has been unchanged.</summary>
    private readonly Dictionary<string, (NodeOutcome? Said, long SilentMs)> _heard = [];
    private readonly Dictionary<string, NodeSnapshot> _parts = [];
    private long _waitedMs;

    internal BackupRequest Order => order;

    /// <summary>
    /// Returns the earliest causal (Lamport) time at which all members can cut their logs, as of the last
    /// <see cref="Look"/>. Returns null while a member that is not ready is still worth waiting for.
    /// </summary>
    internal long? ChooseCutMs(ClusterView view) => view.Map!.Nodes.Any(member => DelaysCut(member, view))
        ? null
        : _heard.Values.Max(static heard => heard.Said?.EarliestCutMs);

    /// <summary>
    /// Reads the members' reports. Returns the manifest if the backup has finished, and otherwise null.
    /// </summary>
    /// <param name="passedMs">
    /// The time since the last call, excluding any time in which the destination was unavailable.
    /// </param>
    internal async Task<Manifest?> Look(ClusterView view, long passedMs, long nowMs)
    {
        ClusterMap map = view.Map!;
        _waitedMs += passedMs;
        foreach (NodeInfo member in map.Nodes)
            await Listen(member, passedMs);
        if (map.Nodes.Any(member => !IsOver(member, view, isCovered: true)))
            return null;

        // Include nodes that uploaded a snapshot and have since left the cluster.
        NodeOutcome[] outcomes = [.. map.Nodes.Select(member => Outcome(member, view)).UnionBy(
            _heard.Values.Select(static heard => heard.Said).OfType<NodeOutcome>()
            .Where(said => _parts.ContainsKey(said.Folder)),
            static outcome => outcome.Folder)];
        List<NodeSnapshot> parts = Coverage.WithoutLostNodes([.. _parts.Values]);
        HashSet<string> lost = [.. _parts.Keys.Except(parts.Select(static part => part.Folder))];
        outcomes = Array.FindAll(outcomes, outcome => !lost.Contains(outcome.Folder));
        int[] uncovered = Coverage.Uncovered(parts, map.PartitionCount, order.AskedMs);
        if (!map.Nodes.All(member => IsOver(member, view, uncovered.Length == 0)))
            return null;
        return new Manifest(order.Id, order.AskedMs, nowMs, order.IsScheduled, outcomes, uncovered)
        {
            MissedCut = map.Level >= ClusterLevel.CausalCuts && uncovered.Length == 0
                && Coverage.CommonCutMs(parts, map.PartitionCount, order.AskedMs) is null,
        };
    }

    private bool DelaysCut(NodeInfo member, ClusterView view) => _heard[BackupFolder.NameOf(member)].Said switch
    {
        { IsUnderWay: false } or { EarliestCutMs: not null } => false,
        null => _waitedMs < (view.IsAlive(member.Id) ? NeverHeardMs : CutOffMs),
        _ => _waitedMs < (view.IsAlive(member.Id) ? BusyMs : DownMs),
    };

    private async Task Listen(NodeInfo member, long passedMs)
    {
        string node = BackupFolder.NameOf(member);
        (NodeOutcome? before, long silentMs) = _heard.GetValueOrDefault(node);
        if (before is { IsUnderWay: false })
            return;
        NodeOutcome? said;
        try
        {
            said = await folder.Find<NodeOutcome>(BackupFolder.FileOf(BackupFolder.OutcomesOf(node), order.Id));
            if (said is { IsUnderWay: false, Problem: "" })
                _parts[node] = await folder.Read<NodeSnapshot>(BackupFolder.FileOf(BackupFolder.PartsOf(node), order.Id));
        }
        catch (CorruptFileException)
        {
            said = before; // A write may be in progress. If the file stays corrupt, the node times out.
        }
        _heard[node] = (said, said == before ? silentMs + passedMs : 0);
    }

    private bool IsOver(NodeInfo member, ClusterView view, bool isCovered)
    {
        (NodeOutcome? said, long silentMs) = _heard[BackupFolder.NameOf(member)];

        // An unreachable data center that is uploading may have declared this one lost, which only its snapshots show.
        bool mayHaveFailedOver = said is not null && view.Map!.Level >= ClusterLevel.Failovers
            && view.Map.DataCentreOf(member.Id) != view.Map.DataCentreOf(view.Self);
        long patienceMs = !view.IsAlive(member.Id) ? (isCovered && !mayHaveFailedOver ? 0 : DownMs)
            : said is null && isCovered ? NeverHeardMs : SilentMs;
        return said is { IsUnderWay: false } || silentMs >= patienceMs;
    }

    private NodeOutcome Outcome(NodeInfo member, ClusterView view) => _heard[BackupFolder.NameOf(member)].Said switch
    {
        { IsUnderWay: false } ended => ended,
        _ when !view.IsAlive(member.Id) => NodeOutcome.Of(member, "it is down"),
        null => NodeOutcome.Of(member,
            $"it has written nothing to this destination; set the same {BackupSettings.Destination.Name} on that node"),
        _ => NodeOutcome.Of(member, "it has stopped writing to the destination, or its files cannot be read"),
    };
}
