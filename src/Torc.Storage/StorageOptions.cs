using Torc.Storage.Large;

namespace Torc.Storage;

/// <summary>
/// Determines when the log is synced and whether replies wait for the sync. The first flush after startup, compaction
/// and a clean shutdown always sync. The numbers are persisted in segment headers and frozen by a test.
/// </summary>
public enum Durability : byte
{
    /// <summary>Every flush is synced. A reply is sent only when the records that it depends on are durable.</summary>
    Always = 1,

    /// <summary>
    /// A reply is sent when the records that it depends on are written to the OS. The log is synced in the background
    /// about once a second.
    /// </summary>
    EverySecond = 2,

    /// <summary>
    /// A reply is sent when the records that it depends on are written to the OS, which decides when they reach the
    /// disk.
    /// </summary>
    OperatingSystem = 3,
}

/// <summary>Where segments live.</summary>
public enum StorageMode
{
    /// <summary>In files, and cached in memory up to a limit.</summary>
    Log,

    /// <summary>
    /// In memory only. Writes that do not fit are refused, unless keys may be evicted
    /// (<see cref="Eviction.StoreCache"/>).
    /// </summary>
    Memory,
}

/// <summary>The tunables of one shard's store.</summary>
public sealed record StorageOptions
{
    public const int SegmentBytesMin = 4 << 10;
    public const int SegmentBytesMax = 1 << 30;
    public const int KeyBytesMax = Records.RecordCodec.KeyBytesMax;

    /// <summary>
    /// The size of a segment, a power of two. It applies only to a new log; an existing log keeps its size.
    /// </summary>
    public int SegmentBytes { get; init; } = 64 << 20;

    /// <summary>
    /// The memory limit for segments, in bytes. At least four segments are always allowed. In memory mode, the key
    /// directories count toward the limit. Large rows may use up to half of this amount.
    /// </summary>
    public long ResidentBytesMax { get; init; } = 1L << 30;

    /// <summary>The memory limit for the key directories (hash indexes), which need about 12 bytes per key.</summary>
    public long DirectoryBytesMax { get; init; } = 256L << 30;

    /// <summary>
    /// The memory for the indexes and sort buffers of recovery, in addition to the index of one segment. With less than
    /// the log needs, recovery reads the hint files (the stored segment indexes) several times.
    /// </summary>
    public long RecoveryBytesMax { get; init; } = 4L << 30;

    /// <summary>
    /// Whether the log may hold data that no other node has. Recovery then throws
    /// <see cref="UnreadableLogException"/> instead of skipping records that it cannot read.
    /// </summary>
    public bool HasOnlyReplica { get; init; }

    public Durability Durability { get; init; } = Durability.Always;

    public StorageMode Mode { get; init; } = StorageMode.Log;

    /// <summary>
    /// Compaction keeps the overall fraction of live data in full segments above this ratio. While there are no writes,
    /// it also compacts every segment below the ratio. Disk usage is at most the live bytes divided by this ratio.
    /// </summary>
    public double CompactionLiveRatioMax { get; init; } = 0.5;

    /// <summary>
    /// Replaces <see cref="CompactionLiveRatioMax"/> while the disk (or, in memory mode, the memory) is full, so that
    /// compaction works harder to free space.
    /// </summary>
    public double CompactionLiveRatioWhenFullMax { get; init; } = 0.9;

    /// <summary>
    /// How far writers may make the log exceed its target size, in addition to a quarter of the data. They are slowed
    /// down more and more as they approach this limit.
    /// </summary>
    public long CompactionBacklogBytesMax { get; init; } = 384L << 20;

    /// <summary>
    /// How much of the recent log keeps its <see cref="Log.KeyBirths"/>, which take 1/32 of its size in memory.
    /// They are kept by whole segments, and always for the last three.
    /// </summary>
    public long KeyBirthsLogBytesMax { get; init; } = 512L << 20;

    /// <summary>The rate at which clients may always append to the log while they are slowed down.</summary>
    public long ThrottledBytesPerSecondMin { get; init; } = 256 << 10;

    /// <summary>The rate at which compaction reads segments while space is not short.</summary>
    public long CompactionBytesPerSecondMax { get; init; } = 128L << 20;

    /// <summary>
    /// The bytes of records that one step of a background task, such as compaction, processes. A larger record takes
    /// one step.
    /// </summary>
    public int MaintenanceStepBytes { get; init; } = 64 << 10;

    /// <summary>Appended bytes not yet written to the disk before <see cref="PutOutcome.Stalled"/>.</summary>
    public long UnflushedBytesMax { get; init; } = 32L << 20;

    /// <summary>Segment files kept ready for compaction and deletes alone, so that a full disk can still be emptied.</summary>
    public int ReservedSegments { get; init; } = 2;

    /// <summary>
    /// The maximum fraction of a segment that is promoted when the segment leaves memory. Promotion copies recently
    /// read records to the log's tail.
    /// </summary>
    public double PromotedShareMax { get; init; } = 0.25;

    /// <summary>
    /// Whether new segments support edit records (partial row updates). Older versions cannot read that format; see
    /// <see cref="ShardStore.AllowEdits"/>.
    /// </summary>
    public bool SupportsEditRecords { get; init; } = true;

    /// <summary>The minimum row size at which an update may log only the difference, as an edit record.</summary>
    public int EditedRowBytesMin { get; init; } = 512;

    /// <summary>
    /// The memory limit for rows that were updated by edit records. It is capped at the segment size, and twice as much
    /// may be used while the rows are rewritten in full.
    /// </summary>
    public long EditedBytesMax { get; init; } = 32L << 20;

    /// <summary>
    /// Creates large rows (rows held as objects outside the log) during recovery. Null disables large rows.
    /// </summary>
    public ILargeRowFactory? LargeRows { get; init; }

    /// <summary>Recorded in every segment, so that a shard never opens the files of another.</summary>
    public int ShardIndex { get; init; }

    /// <summary>
    /// The least garbage for which a segment is compacted as a last resort. It is more than the header and the marks of
    /// a segment that compaction has just written.
    /// </summary>
    internal int GarbageBytesMin => Math.Max(SegmentBytes / 64, 256 + (64 * (SegmentBytes / MaintenanceStepBytes)));

    /// <summary>The maximum size of a record, including its 32-byte header, key and row.</summary>
    public int RecordBytesMax => SegmentBytes / 2;
}
