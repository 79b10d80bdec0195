using Torc.Server.Cli.Terminal;

namespace Torc.Server.Cli.Restore;

/// <summary>Formats counts and cluster sizes for the output of a restore.</summary>
internal static class RestoreText
{
    /// <summary>Formats a count with its noun, such as "1 key" or "2,000 keys".</summary>
    internal static string Of(long count, string one, string? several = null) => $"{Screen.Count(count)} {(count == 1 ? one : several ?? one + "s")}";

    internal static string Shape(int nodes, int partitions, int copies) =>
        $"{Of(nodes, "node")}, {Of(partitions, "partition")}, {Of(copies, "replica")}";
}
