using System.Globalization;
using Torc.Platform.Text;

namespace Torc.Services.Health;

/// <summary>
/// Derives health findings from the nodes' own status reports. Nodes with the same problem share one finding.
/// </summary>
/// <remarks>
/// <c>Outlook</c> is the answering node's summary of the cluster, or null if that node is not a member.
/// <c>PartitionsShort</c> counts the partitions that are unavailable because they have too few usable replicas.
/// <c>IndexPartsGivenUp</c> counts the search indexes that shards unloaded for lack of memory.
/// </remarks>
internal static class NodeFindings
{
    private const double BusyCpuFractionMin = 0.9;
    private const long SlowMicrosMin = 1_000_000;

    /// <summary>
    /// The minimum requests per second for a latency finding. At a lower rate, a single slow query would determine the
    /// p99.
    /// </summary>
    private const double SlowRequestsMin = 20;

    private const double DiskShareLow = 0.1;
    private const long DiskBytesLow = 1L << 30;

    /// <summary>
    /// Whether disk space is low. A tenth of a very large disk is still plenty, so the free space must also be below 1
    /// GiB or the size of the node's data.
    /// </summary>
    private static bool IsDiskLow(NodeStatus node) => node.Vitals is { IsDiskFull: false, DiskSizeBytes: > 0 } vitals
        && vitals.DiskFreeBytes < DiskShareLow * vitals.DiskSizeBytes && vitals.DiskFreeBytes < Math.Max(DiskBytesLow, node.DiskBytes);

    internal static IEnumerable<Finding> Of(ClusterStatus cluster)
    {
        // If the answering node is not a member, that is reported elsewhere, and its view of the others is unreliable.
        NodeStatus[] nodes = cluster.Outlook is null ? [] : [.. cluster.Nodes.Where(static node => node.State != "down")];
        NodeStatus[] explained = [];
        foreach (Rule rule in SpaceRules(cluster).Concat(Rules(cluster)))
        {
            if (Array.FindAll(nodes, rule.Applies) is not { Length: > 0 } found)
                continue;
            explained = rule.ExplainsProblem ? [.. explained, .. found] : explained;
            int[] ids = [.. found.Select(static node => node.Id)];
            yield return new Finding(rule.Severity, rule.Kind,
                $"{HealthText.Nodes(ids)} {(ids.Length == 1 ? rule.Singular : rule.Plural)}",
                rule.Detail(found), rule.Advice)
            {
                Nodes = ids
            };
        }

        // Every node reports a lost quorum as its problem, but a single cluster finding already covers that.
        foreach (NodeStatus node in nodes.Except(explained).Where(node => node.Problem.Length > 0 && cluster.Outlook!.PartitionsShort == 0))
            yield return new Finding(Severity.Warning, "not-ready", $"Node {node.Id} is not ready",
                HealthText.Sentence(node.Problem), "If this persists, check its log.")
            { Nodes = [node.Id] };
        foreach (Finding finding in Warnings(nodes))
            yield return finding;
    }

    /// <summary>The rules for a lack of space, and for the background work that frees space.</summary>
    private static Rule[] SpaceRules(ClusterStatus cluster) =>
    [
        new(Severity.Critical, "disk-full", "has a full disk", "have full disks", static node => node.Vitals is { IsDiskFull: true },
            static _ => "Writes that need disk space are refused with DISKFULL. Reads and deletes still work.",
            ForSpace(cluster, "Free some space or enlarge the disk. The node resumes automatically.")),
        new(Severity.Critical, "memory-full", "is out of memory", "are out of memory", static node =>
            node.Vitals is { IsMemoryFull: true },
            static _ => "Writes that need more memory are refused with OOM. Reads and deletes still work.",
            ForSpace(cluster, "Delete keys, raise maxmemory, or add nodes.")),

        // A node that frees space as fast as it fills is full only for moments, which the two rules above would miss.
        new(Severity.Critical, "no-space", "is refusing requests for lack of space",
            "are refusing requests for lack of space", node => node.Vitals?.Load is { SpaceRefusals: > 0 }
                && !cluster.Nodes.Any(static any => any.Vitals is { IsDiskFull: true } or { IsMemoryFull: true }),
            static _ => "Clients got OOM or DISKFULL in the last ten seconds.",
            ForSpace(cluster, "Raise the limit that the error names, free disk space, or add nodes."))
        {
            ExplainsProblem = false,
        },
        new(Severity.Warning, "expiry-behind", "is behind in removing expired keys",
            "are behind in removing expired keys", static node => node.Vitals?.Behind is { ExpirySeconds: > 0 },
            static found => $"A key that expired {found.Max(static node => node.Vitals!.Behind!.ExpirySeconds)} s ago "
                + "is still stored. Expired keys cannot be read, but they use space, and their events are late.",
            WithDownNodes(cluster, "Check the machines' CPUs and disks. If they are busy, add nodes.",
                "the keys can be deleted")) { ExplainsProblem = false },
        new(Severity.Warning, "collection-behind", "is behind in collecting tombstones",
            "are behind in collecting tombstones", IsCollectionBehind,
            static found => "Collection has been overdue for "
                + $"{found.Max(static node => node.Vitals!.Behind!.CollectionSeconds)} s, so deleted and expired keys "
                + "keep using memory and disk space.",
            ForSpace(cluster, "Check that all nodes are connected and in sync. If they are busy, add nodes."))
        {
            ExplainsProblem = false,
        },
        new(Severity.Warning, "compaction-behind", "is behind in compaction", "are behind in compaction",
            static node => node.Vitals?.Behind is { CompactionBytes: > 0 },
            static found => $"{ByteSize.Format(found.Max(static node => node.Vitals!.Behind!.CompactionBytes))} of "
                + "disk space has yet to be freed, and writes may be slowed down.",
            "Check the disk's throughput. Write less, use faster disks, or add nodes.") { ExplainsProblem = false },
    ];

    private static Rule[] Rules(ClusterStatus cluster) =>
    [
        new(Severity.Warning, "replaced", "is running twice", "are running twice", static node =>
            node.State == "replaced",
            static _ => "Two processes use copies of the same data directory.", "Stop the one that you do not want."),
        new(Severity.Warning, "damage", "has damaged files", "have damaged files", static node =>
            node.Vitals is { DamagedSegments: > 0 },
            static _ => "Damaged data is never returned. It is fetched again from other replicas, if there are any.",
                "Check the disk. The node's log names the files, and 'torc inspect FILE' shows where they are damaged."),
        new(Severity.Warning, "clock", "has a wrong clock", "have wrong clocks", static node => node.Vitals is { ClockErrorMs: not 0 },
            static found => string.Create(CultureInfo.InvariantCulture,
                $"The clock differs by {found.Max(static node => Math.Abs(node.Vitals!.ClockErrorMs)) / 1000.0:0.0} s "
                + $"from the time that the nodes agree on."),
            "Correct the clock, and run NTP."),
        new(Severity.Warning, "clock-tie", "finds no majority of clocks that agree",
            "find no majority of clocks that agree", static node => node.Vitals is { IsTimeDisputed: true },
            static _ => "No key expires early, but keys may expire late, by as much as the clocks differ.",
            WithDownNodes(cluster, "Correct the wrong clocks, and run NTP.", "more clocks can be compared")),
        new(Severity.Warning, "clock-unknown", "does not know the cluster's time", "do not know the cluster's time",
            static node => node.Vitals is { IsTimeUnknown: true },
            static _ => "Until a node has compared its clock with those of most nodes, it expires no keys.",
            "Start the nodes that are down, or remove them.") { ExplainsProblem = false },
        new(Severity.Warning, "disk-low", "is running out of disk space", "are running out of disk space", IsDiskLow,
            static found => $"Only {ByteSize.Format(found.Min(static node => node.Vitals!.DiskFreeBytes))} is free.",
                "Free space, enlarge the disk, or add nodes.") { ExplainsProblem = false },
        new(Severity.Warning, "disk-slow", "has a slow disk", "have slow disks",
            node => cluster.Outlook!.Members.Any(member => member.Id == node.Id && member.HasSlowDisk),
            static _ => "Requests go to other nodes where possible.",
                "Check the disk and the load on the machine.") { ExplainsProblem = false },
        new(Severity.Warning, "index-memory", "has too little memory for an index",
            "have too little memory for an index", static node => node.Vitals is { IndexPartsGivenUp: > 0 },
            static _ => "Queries that no other replica can answer are refused.", "Raise index-memory-max, or drop an index.") { ExplainsProblem = false },
        new(Severity.Warning, "latency", "is responding slowly", "are responding slowly", static node =>
            node.Vitals?.Load is { P99Micros: >= SlowMicrosMin, Requests: >= SlowRequestsMin },
            static found => string.Create(CultureInfo.InvariantCulture,
                $"The p99 latency is {found.Min(static node => node.Vitals!.Load!.P99Micros) / 1e6:0.0} s or more."),
            "Check the slow requests and the hot keys, then the machines' disks and CPUs.") { ExplainsProblem = false },
        new(Severity.Warning, "save-ignored", "received SAVE or BGSAVE, but saved nothing",
            "received SAVE or BGSAVE, but saved nothing", static node => node.Vitals is { HasIgnoredSave: true },
            static _ => "A backup job that relies on these commands makes no backups.",
            "Set backup-destination on every node, or stop the job.") { ExplainsProblem = false },
        new(Severity.Notice, Finding.Starting, "is starting", "are starting", static node => node.State == "starting",
            static _ => "", "Do not stop another node until loading has finished."),
        new(Severity.Notice, Finding.CatchingUp, "is catching up", "are catching up",
            static node => node.State == "incomplete",
            static found =>
                $"{found.Sum(static node => node.IncompletePartitions)} of {found.Sum(static node => node.Partitions)} "
                + "replicas are not in sync yet.", "Do not stop another node until all replicas are in sync."),
        new(Severity.Notice, Finding.CatchingUp, "is fetching missed writes", "are fetching missed writes",
            static node => node is { State: "up", Vitals.PartitionsMissingWrites: > 0 },
            static found => $"{found.Sum(static node => node.Vitals!.PartitionsMissingWrites)} of "
                + $"{found.Sum(static node => node.Partitions)} replicas may lack recent writes, which quorum reads "
                + "find on the other replicas.",
            "Wait for this to finish before you stop another node.") { ExplainsProblem = false },
        new(Severity.Notice, "busy", "is using all of its CPUs", "are using all of their CPUs", static node =>
            node.Vitals is { Load: { } load } vitals && load.Processors >= BusyCpuFractionMin * vitals.Processors,
            static _ => "More load will increase latency.",
                "Check the hot keys. If all nodes are busy, add nodes.") { ExplainsProblem = false },
    ];

    private static bool IsCollectionBehind(NodeStatus node) => node.Vitals?.Behind is { CollectionSeconds: > 0 };

    /// <summary>
    /// Prepends advice about nodes that are down if they may block the collection of tombstones, which may be what
    /// fills the space. A node of an older version reports no backlogs, and always waits for them.
    /// </summary>
    private static string ForSpace(ClusterStatus cluster, string advice) =>
        cluster.Nodes.Any(static node => IsCollectionBehind(node) || node.Vitals is { Behind: null })
            ? WithDownNodes(cluster, advice, "tombstones can be collected")
            : advice;

    private static string WithDownNodes(ClusterStatus cluster, string advice, string reason) =>
        cluster.Outlook is { } summary && ClusterFindings.DownMembers(cluster, summary) is { Length: > 0 } down
            ? $"Start or remove {HealthText.Nodes(down, "node")} first, so that {reason}. {advice}"
            : advice;

    /// <summary>
    /// Turns the nodes' security warnings into findings. A warning's last sentence is its remedy. Warnings with the
    /// same remedy become one finding, with the first node's wording.
    /// </summary>
    private static IEnumerable<Finding> Warnings(NodeStatus[] nodes) =>
        from node in nodes
        from warning in node.Warnings
        let end = warning.LastIndexOf(". ", StringComparison.Ordinal)
        group (node.Id, What: end < 0 ? warning : warning[..end]) by end < 0
            ? "Check the node's log"
            : warning[(end + 2)..] into same
        let ids = same.Select(static entry => entry.Id).Distinct().ToArray()
        select new Finding(Severity.Warning, Finding.Security,
            $"{HealthText.Nodes(ids)} {(ids.Length == 1 ? "has" : "have")} a security warning",
            HealthText.Sentence(same.First().What), HealthText.Sentence(same.Key))
        { Nodes = ids };

    private sealed record Rule(
        Severity Severity, string Kind, string Singular, string Plural, Predicate<NodeStatus> Applies,
        Func<NodeStatus[], string> Detail, string Advice)
    {
        /// <summary>
        /// Whether the finding already covers <see cref="NodeStatus.Problem"/>, so that no separate "not ready" finding
        /// is needed.
        /// </summary>
        internal bool ExplainsProblem { get; init; } = true;
    }
}
