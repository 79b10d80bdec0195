using Torc.Cli.Terminal;

namespace Torc.Cli.Restore;

/// <summary>Formats counts and cluster sizes for the output of restores, imports and exports.</summary>
internal static class CountText
{
    /// <summary>Formats a count with its noun, such as "1 key" or "2,000 keys".</summary>
    internal static string Of(long count, string singular, string? plural = null) => $"{Screen.FormatCount(count)} {(count == 1 ? singular : plural ?? singular + "s")}";

    internal static string Topology(int nodes, int partitions, int replicas) =>
        $"{Of(nodes, "node")}, {Of(partitions, "partition")}, {Of(replicas, "replica")}";
}
