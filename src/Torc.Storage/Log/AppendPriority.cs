namespace Torc.Storage.Log;

/// <summary>
/// The priority of a log append. When space is low, a higher priority may use more of the reserved space.
/// </summary>
internal enum AppendPriority
{
    /// <summary>Ordinary puts may not use the reserve.</summary>
    Put,

    /// <summary>
    /// Writes that other replicas have may use 1/16 of the reserve on disk, while their coordinators learn that it is
    /// full. A replica that misses an edit of a large value would need the space for a second copy to catch up.
    /// </summary>
    Replicated,

    /// <summary>Writes that make stream entries pending may use 3/16 of the reserve on disk.</summary>
    Delivery,

    /// <summary>Writes that remove elements may use a quarter of the reserve on disk.</summary>
    Removal,

    /// <summary>
    /// Checkpoints may use a little less than deletes, so that a key can be deleted even if its checkpoint did not fit.
    /// </summary>
    Checkpoint,

    /// <summary>Deletes free space eventually, and may use half of the reserve.</summary>
    Delete,

    /// <summary>Compaction frees space immediately, and may use the entire reserve.</summary>
    Compaction,
}
