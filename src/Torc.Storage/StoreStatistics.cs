namespace Torc.Storage;

/// <summary>Gauges and totals of one store, for metrics. Totals count from <see cref="ShardStore.Open"/>.</summary>
public readonly record struct StoreStatistics
{
    public long Records { get; init; }
    public long LiveBytes { get; init; }

    /// <summary>
    /// The number of rows that are held as objects instead of contiguous records (<see cref="Large.ILargeRow"/>).
    /// </summary>
    public int LargeRows { get; init; }

    /// <summary>
    /// The size of all segment files, including the spares that are preallocated for future segments.
    /// </summary>
    public long DiskBytes { get; init; }

    public int Segments { get; init; }
    public int SegmentsResident { get; init; }
    public int SegmentsDamaged { get; init; }
    public int SegmentsSpare { get; init; }
    public long ResidentBytes { get; init; }
    public long DirectoryBytes { get; init; }

    /// <summary>
    /// The memory limit for records and key directories together. It is 0 for a store with files, unless the host has
    /// set a limit.
    /// </summary>
    public long MemoryBytesMax { get; init; }

    /// <summary>Whether a memory-only store refuses writes that need more memory.</summary>
    public bool IsMemoryFull { get; init; }

    public long UnflushedBytes { get; init; }
    public bool IsDiskFull { get; init; }
    public long AppendedBytesTotal { get; init; }
    public long FlushGroupsTotal { get; init; }
    public long SyncsTotal { get; init; }
    /// <summary>The number of lookups that had to read a record from disk.</summary>
    public long ColdReadsTotal { get; init; }
    public long DamagedReadsTotal { get; init; }
    public long CompactedSegmentsTotal { get; init; }
    public long CompactedBytesTotal { get; init; }

    /// <summary>The bytes by which the log exceeds the size that compaction aims for.</summary>
    public long CompactionBacklogBytes { get; init; }
    /// <summary>The number of recently read records that were copied to the log's tail to be in memory.</summary>
    public long PromotedRecordsTotal { get; init; }
    public long EvictedSegmentsTotal { get; init; }
    public long StalledPutsTotal { get; init; }

    /// <summary>Bytes of records that eviction copied to the log's tail to keep them in memory.</summary>
    public long KeptBytesTotal { get; init; }

    /// <summary>The number of puts that logged only the changed part of a row.</summary>
    public long EditsTotal { get; init; }
}
