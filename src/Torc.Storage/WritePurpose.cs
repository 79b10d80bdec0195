namespace Torc.Storage;

/// <summary>Why a row is written, which decides how much of a full store's reserve the write may use.</summary>
public enum WritePurpose
{
    /// <summary>May not use the reserve, unless the row is a tombstone.</summary>
    Ordinary,

    /// <summary>
    /// Other replicas already have the row. It may use some of the reserve, because refusing it could keep it from ever
    /// reaching a quorum. Its coordinator is expected to heed <see cref="ShardStore.IsThrottling"/>.
    /// </summary>
    Replicated,

    /// <summary>
    /// Makes a value longer as a step toward a removal, such as a read by a stream's consumer group. It must leave some
    /// of the room for <see cref="Removal"/>.
    /// </summary>
    Delivery,

    /// <summary>
    /// Like <see cref="Replicated"/>, for a write that adds no data to its key, such as a pop from a queue. It may use
    /// more of the reserve on disk.
    /// </summary>
    Removal,

    /// <summary>
    /// Stores data that the log already has in another form, so that older records can be freed. It may use most of the
    /// disk's reserve for deletes, and is never throttled.
    /// </summary>
    Checkpoint,
}
