namespace Torc.Core.Scaling;

/// <summary>Formats numbers and node lists for the autoscaler's messages.</summary>
internal static class ScalingWords
{
    public static string NodeCountText(int nodes) => nodes == 1 ? "1 node" : $"{nodes} nodes";

    public static string NodeListText(IReadOnlyList<ushort> nodes) => $"{(nodes.Count == 1 ? "node" : "nodes")} {string.Join(", ", nodes)}";

    public static string Percent(double share) => $"{(int)Math.Round(share * 100)} %";

    public static string MillisecondsText(long micros) => $"{(micros + Instant.MicrosPerMs - 1) / Instant.MicrosPerMs} ms";
}
