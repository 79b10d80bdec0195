namespace Torc.Services.Health;

/// <summary>Findings about entire data centers: outages, failovers and split clusters.</summary>
internal static class DataCenterFindings
{
    internal static IEnumerable<Finding> Of(ClusterSummary summary)
    {
        if (summary.SplitFrom is { Length: > 0 } other)
            return [Split(other)];
        return summary.FailoverCandidates.Select(Unreachable).Concat(summary.LostDataCentres.Select(Lost));
    }

    private static Finding Unreachable(string name) => new(
        Severity.Critical, "dc-unreachable", $"Data center {name} is unreachable",
        "Commands that need a majority of all replicas fail with UNAVAILABLE, including scripts and transactions.",
        $"If it will be back soon, wait. Otherwise keep clients away from it, and run 'torc failover --lost {name}'.");

    private static Finding Lost(string name) => new(
        Severity.Warning, "dc-lost", $"Data center {name} was declared lost", "The cluster runs without it.",
        $"To add it again, start its nodes with empty data directories, and run 'torc failback {name}'. "
        + $"If it will never return, run 'torc failback {name} --forget'.");

    private static Finding Split(string name) => new(
        Severity.Critical, "split-brain", $"Data center {name} runs as a separate cluster",
        "Each side has declared the other lost. Both accept writes, and they exchange no data.",
        "Choose the side to keep, and send all clients there. Export what you need from the other side, stop all of "
        + "its nodes, and add it again with 'torc failback'.");
}
