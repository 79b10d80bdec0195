using Torc.Storage.Disk;

namespace Torc.Storage;

/// <summary>
/// A read failed during the recovery of a log that holds the only replica of some data. The data may be intact, but
/// recovery would skip it and compaction would then delete it, so the node does not start.
/// </summary>
public sealed class UnreadableLogException(int shard, string file) : DiskFailedException(
    $"shard {shard}: {file} cannot be read, and this node holds the only replica of a partition. Check the disk, and "
    + "start the node again. If the error persists, restore a backup, or rescue the readable records as "
    + "the manual describes under \"A disk is damaged\".")
{
    /// <summary>Handles a failed read during recovery. Returns only if other replicas can replace the data.</summary>
    internal static void ThrowIfOnlyReplica(StorageOptions options, string file)
    {
        if (options.HasOnlyReplica)
            throw new UnreadableLogException(options.ShardIndex, file);
    }
}
