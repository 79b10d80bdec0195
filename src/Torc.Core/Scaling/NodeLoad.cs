namespace Torc.Core.Scaling;

/// <summary>How busy and how full one node was in its last second, as it says itself.</summary>
public sealed record NodeLoad
{
    /// <summary>Processor time as a share of what the node can use. Above 1 while it takes more than its budget.</summary>
    public double Processor { get; init; }

    /// <summary>Commands of its own clients that ask for data.</summary>
    public double RequestsPerSecond { get; init; }

    /// <summary>Of these, from arrival to reply, without those that may block; 0 without any.</summary>
    public long P99Micros { get; init; }

    /// <summary>Resident memory of the process, and what it may take.</summary>
    public long MemoryBytes { get; init; }

    public long MemoryBytesMax { get; init; }

    /// <summary>Its logs, and those together with the free space beside them; 0 without a disk.</summary>
    public long DiskBytes { get; init; }

    public long DiskBytesMax { get; init; }

    /// <summary>The share of its memory that keys take which can be neither evicted nor left on disk. Unlike resident memory it falls when partitions move away.</summary>
    public double MemoryFill { get; init; }

    /// <summary>The share of its disk that it takes once compaction has caught up.</summary>
    public double DiskFill { get; init; }

    /// <summary>Of one node over time. Sizes are the last ones.</summary>
    public static NodeLoad Mean(IReadOnlyList<NodeLoad> loads) => loads[^1] with
    {
        Processor = loads.Average(static load => load.Processor),
        RequestsPerSecond = loads.Average(static load => load.RequestsPerSecond),
        P99Micros = loads.Select(static load => load.P99Micros).Order().ElementAt(loads.Count / 2),
    };
}
