namespace Torc.Core.Scaling;

/// <summary>The load and resource usage that a node reports for the last second.</summary>
public sealed record NodeLoad
{
    /// <summary>CPU time as a fraction of the node's CPU budget. It exceeds 1 while the node is over budget.</summary>
    public double CpuUsage { get; init; }

    /// <summary>The rate of data commands from the clients that are connected to this node.</summary>
    public double RequestsPerSecond { get; init; }

    /// <summary>
    /// The p99 latency of those commands from arrival to reply, excluding blocking commands. It is 0 if there were
    /// none.
    /// </summary>
    public long P99Micros { get; init; }

    /// <summary>The resident memory of the process. <see cref="MemoryBytesMax"/> is its limit.</summary>
    public long MemoryBytes { get; init; }

    public long MemoryBytesMax { get; init; }

    /// <summary>
    /// The size of the node's logs. <see cref="DiskBytesMax"/> is this size plus the free disk space. Both are 0
    /// without a disk.
    /// </summary>
    public long DiskBytes { get; init; }

    public long DiskBytesMax { get; init; }

    /// <summary>
    /// The fraction of memory used by key data that can be neither evicted nor left on disk. Unlike resident memory, it
    /// falls when partitions move away.
    /// </summary>
    public double MemoryFill { get; init; }

    /// <summary>The fraction of the disk that the node will use once compaction has caught up.</summary>
    public double DiskFill { get; init; }

    /// <summary>
    /// Combines one node's samples into the mean CPU usage and request rate, the median p99 latency, and the latest
    /// sizes.
    /// </summary>
    public static NodeLoad Mean(IReadOnlyList<NodeLoad> loads) => loads[^1] with
    {
        CpuUsage = loads.Average(static load => load.CpuUsage),
        RequestsPerSecond = loads.Average(static load => load.RequestsPerSecond),
        P99Micros = loads.Select(static load => load.P99Micros).Order().ElementAt(loads.Count / 2),
    };
}
