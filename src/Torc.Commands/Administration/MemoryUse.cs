using Torc.Node;

namespace Torc.Commands.Administration;

/// <summary>The byte counts that INFO and MEMORY have in common.</summary>
/// <param name="Used">
/// The figure that maxmemory limits. Without a limit, it is the allocated memory, capped at the resident size.
/// </param>
/// <param name="Peak">The highest use since the node started.</param>
/// <param name="Dataset">The records that are in memory.</param>
internal readonly record struct MemoryUse(long Used, long Peak, long Dataset)
{
    public static MemoryUse Of(TorcNode node, ProcessDescription process, StorageDescription storage)
    {
        long used = node.Options.ProcessBytesMax > 0 ? process.ResidentBytes
            : node.Options.DataBytesMax > 0 ? node.Shards.Sum(static shard => shard.Eviction.UsedBytes)
            : Math.Min(Allocated(process, storage), process.ResidentBytes);
        long dataset = Math.Min(storage.RecordBytes, storage.ResidentBytes);
        return new MemoryUse(used, Math.Max(process.UsedBytesMax, used), dataset);
    }

    /// <summary>
    /// The managed heap plus the store's native memory for records and for its key index (the directory), whether or
    /// not their pages are resident.
    /// </summary>
    public static long Allocated(ProcessDescription process, StorageDescription storage) =>
        process.ManagedBytes + storage.ResidentBytes + storage.DirectoryBytes;
}
