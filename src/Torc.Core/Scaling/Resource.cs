namespace Torc.Core.Scaling;

/// <summary>Something that nodes run out of, and that a node needs less of when it holds fewer partitions.</summary>
/// <param name="Adjective">Follows a percentage.</param>
/// <param name="Limit">The share that nodes may use.</param>
internal sealed record Resource(string Adjective, double Limit, Func<NodeLoad, double> ShareOf)
{
    private const double FillLimit = 0.8;

    public static Resource Memory { get; } = new("full in memory", FillLimit, static load => load.MemoryFill);

    public static Resource Disk { get; } = new("full on disk", FillLimit, static load => load.DiskFill);

    public static Resource Processor(ScalingPolicy policy) => new("busy", policy.ProcessorPercent / 100.0, static load => load.Processor);

    /// <summary>In nodes that are used to the full.</summary>
    public double Total(LoadSlice slice) => slice.Nodes.Sum(node => ShareOf(node.Value));

    public double Mean(LoadSlice slice) => Total(slice) / slice.Nodes.Count;

    public KeyValuePair<ushort, NodeLoad> Highest(LoadSlice slice) => slice.Nodes.MaxBy(node => ShareOf(node.Value));

    public string Tell(double share) => $"{ScalingWords.Percent(share)} {Adjective}";
}
