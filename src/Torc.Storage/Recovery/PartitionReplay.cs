using Torc.Base;

namespace Torc.Storage.Recovery;

/// <summary>The totals and sort state of one (keyspace, partition) while recovery replays its records.</summary>
internal sealed class PartitionReplay(byte keyspace, ushort partition)
{
    public byte Keyspace { get; } = keyspace;

    public ushort Partition { get; } = partition;

    /// <summary>The number of the partition's Put, Edit and Forget records in the entire log.</summary>
    public int Records { get; set; }

    /// <summary>The number of Forget records, each of which removes a key.</summary>
    public int ForgetRecords { get; set; }

    /// <summary>The total length of the records' keys.</summary>
    public long KeyBytes { get; set; }

    /// <summary>The log offset at which the partition was last dropped. Earlier puts are ignored.</summary>
    public long DropOffset { get; set; }

    /// <summary>The index of the partition's first entry in the current <see cref="ReplayBatch"/>.</summary>
    public int StartIndex { get; set; }

    /// <summary>The index for the next entry, or -1 if the partition is not in the current batch.</summary>
    public int NextIndex { get; set; } = -1;

    /// <summary>Whether any batch contained a record of the partition that was not canceled by a drop.</summary>
    public bool HasEntries { get; set; }

    public Unsigned128 VersionMax { get; set; }
}
