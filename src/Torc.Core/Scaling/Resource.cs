namespace Torc.Core.Scaling;

/// <summary>A resource (CPU, memory or disk) that a node uses less of when it stores fewer partitions.</summary>
/// <param name="Adjective">The text that follows a percentage in messages, as in "80 % busy".</param>
/// <param name="Limit">The fraction of the resource that a node may use.</param>
internal sealed record Resource(string Adjective, double Limit, Func<NodeLoad, double> UsageOf)
{
    private const double FillLimit = 0.8;

    public static Resource Memory { get; } = new("full (memory)", FillLimit, static load => load.MemoryFill);

    public static Resource Disk { get; } = new("full (disk)", FillLimit, static load => load.DiskFill);

    public static Resource Cpu(ScalingPolicy policy) => new("busy", policy.ProcessorPercent / 100.0, static load => load.CpuUsage);

    /// <summary>
    /// Returns the cluster's total usage during a time slice, where 1 is the full capacity of one node.
    /// </summary>
    public double Total(LoadSlice slice) => slice.Nodes.Sum(node => UsageOf(node.Value));

    public double Mean(LoadSlice slice) => Total(slice) / slice.Nodes.Count;

    public KeyValuePair<ushort, NodeLoad> MostLoadedNode(LoadSlice slice) => slice.Nodes.MaxBy(node => UsageOf(node.Value));

    public string Describe(double share) => $"{ScalingWords.Percent(share)} {Adjective}";
}
