namespace Torc.Storage;

public enum FindOutcome
{
    Found,
    NotFound,

    /// <summary>
    /// The record may be on disk only. Run the <see cref="ColdRead"/> outside the lock, and retry with it.
    /// </summary>
    Cold,

    /// <summary>The record is unreadable or fails its checksum. This must never be treated as "not found".</summary>
    Damaged,
}

public enum PutOutcome
{
    Done,

    /// <summary>
    /// There is no space for another segment. Reads still work, deletes and compaction use reserved space, and writes
    /// resume once space is freed.
    /// </summary>
    DiskFull,

    /// <summary>The key or record exceeds <see cref="StorageOptions.RecordBytesMax"/>.</summary>
    TooLarge,

    /// <summary>
    /// The next segment is not ready, too much data is unflushed, or compaction has to catch up. Retry after a flush or
    /// a maintenance task has ended, and on each tick.
    /// </summary>
    Stalled,

    /// <summary>
    /// The key may have a record that is only on disk. Call <see cref="ShardStore.Find"/> for the key first, without
    /// releasing the lock before the put, as a read-merge-write does anyway. A put that directly follows a find never
    /// has this outcome.
    /// </summary>
    NeedsDiskRead,

    /// <summary>
    /// There is no memory for another key (<see cref="StorageOptions.DirectoryBytesMax"/>) or, in memory mode, for the
    /// record, and none can be freed. Reads, deletes and overwrites that do not grow a row still work.
    /// </summary>
    MemoryFull,
}

public enum ScanOutcome
{
    /// <summary>Every record of the range was visited.</summary>
    Done,

    /// <summary>Nothing was visited. Run the <see cref="ColdRead"/> outside the lock, and retry with it.</summary>
    Cold,

    /// <summary>Every readable record was visited, and at least one could not be read.</summary>
    Damaged,
}

public enum OpenOutcome
{
    Opened,

    /// <summary>The directory holds a format that this version does not know. Nothing was changed.</summary>
    OtherFormat,

    /// <summary>The directory holds files that are not this shard's log. Nothing was changed.</summary>
    OtherData,

    /// <summary>
    /// The headers that identify the log are unreadable, perhaps only temporarily. Nothing was changed.
    /// </summary>
    Unreadable,
}
