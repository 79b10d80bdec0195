namespace Torc.Storage;

/// <summary>
/// Records that are live for the store, but hold no current data. Only the layer above can tell, because it knows which
/// chunks a row refers to. Compaction must not count them as data, or the log would be allowed a multiple of their
/// size.
/// </summary>
/// <param name="JournalBytes">
/// History that rows keep until their next checkpoint, and other records that may stay for a while, such as the chunks
/// of a value that is still being uploaded.
/// </param>
/// <param name="ReleasedBytes">Records that no row refers to, and that will be removed within seconds.</param>
public readonly record struct RetainedGarbage(long JournalBytes, long ReleasedBytes);
