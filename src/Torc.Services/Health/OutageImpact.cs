using System.Globalization;
using Torc.Platform.Text;

namespace Torc.Services.Health;

/// <summary>Describes what it costs to wait for nodes that are down, and what self-healing will do about them.</summary>
/// <remarks>
/// <c>PartitionsShort</c> counts the partitions that are unavailable because they have too few usable replicas.
/// </remarks>
internal static class OutageImpact
{
    internal static string Describe(ClusterStatus cluster, ClusterSummary summary)
    {
        NodeVitals[] vitals = [.. cluster.Nodes.Select(static node => node.Vitals).OfType<NodeVitals>()];
        string? plan = vitals.Select(static node => node.HealingPlan).FirstOrDefault(static plan => plan.Length > 0);
        string?[] sentences =
        [
            $"{summary.PartitionsDegraded} of {cluster.Partitions} partitions are missing a replica"
                + (plan is null ? ", which is not replaced automatically." : "."),
            Risk(cluster, summary),
            Backlog(vitals),
            plan,
        ];
        return string.Join(' ', sentences.OfType<string>());
    }

    private static string Risk(ClusterStatus cluster, ClusterSummary summary)
    {
        string ShareOf(int partitions) => HealthText.Percent(partitions, cluster.Partitions);
        return summary switch
        {
            { PartitionsShort: > 0 } =>
                $"Requests for {ShareOf(summary.PartitionsShort)} of the keys fail with UNAVAILABLE.",
            { PartitionsAtRisk: > 0 } => "If another replica fails, requests for up to "
                + $"{ShareOf(summary.PartitionsAtRisk)} of the keys fail with UNAVAILABLE.",
            _ => "The default consistency levels tolerate the failure of another node.",
        };
    }

    /// <summary>
    /// Describes the accumulated tombstones and hints. Returns null during the first minute of downtime, which an
    /// ordinary restart may take.
    /// </summary>
    private static string? Backlog(NodeVitals[] vitals)
    {
        long minutes = vitals.Select(static node => node.PeerDownSeconds).DefaultIfEmpty().Max() / 60;
        if (minutes == 0)
            return null;
        string duration = minutes < 60 ? $"{minutes} min" : $"{minutes / 60} h {minutes % 60} min";
        string tombstones = vitals.Sum(static node => node.Tombstones).ToString("N0", CultureInfo.InvariantCulture);
        string hints = ByteSize.Format(vitals.Sum(static node => node.HintBytes));
        return $"After {duration}, the other nodes hold {tombstones} tombstones and {hints} of hints.";
    }
}
