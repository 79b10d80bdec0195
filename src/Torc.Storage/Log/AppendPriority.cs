namespace Torc.Storage.Log;

/// <summary>
/// The priority of a log append. When space is low, a higher priority may use more of the reserved space.
/// </summary>
internal enum AppendPriority
{
    /// <summary>Ordinary puts may not use the reserve.</summary>
    Put,

    /// <summary>Deletes free space eventually, and may use half of the reserve.</summary>
    Delete,

    /// <summary>Compaction frees space immediately, and may use the entire reserve.</summary>
    Compaction,
}
