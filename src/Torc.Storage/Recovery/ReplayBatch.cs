using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Storage.Memory;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>
/// The entries that <see cref="DirectoryReplay"/> collects in one pass over the indexes: those of some partitions, or
/// those in one range of hashes of a single partition. The buffers have room for all records of the partitions, but the
/// system backs only the pages that are written.
/// </summary>
internal sealed unsafe class ReplayBatch : IDisposable
{
    private readonly NativeBuffer _entries;
    private readonly NativeBuffer? _keys;
    private readonly List<long> _removalOffsets = [];
    private long _keyBytes;

    /// <param name="partitions">The partitions.</param>
    /// <param name="copiesKeys">Whether the indexes are released before the entries are used.</param>
    public ReplayBatch(List<PartitionReplay> partitions, bool copiesKeys)
    {
        int entries = 0;
        foreach (PartitionReplay partition in partitions)
        {
            partition.StartIndex = entries;
            partition.NextIndex = entries;
            entries += partition.Records;
        }
        _entries = new NativeBuffer((long)entries * sizeof(ReplayEntry));
        _keys = copiesKeys ? new NativeBuffer(partitions.Sum(static partition => partition.KeyBytes)) : null;
    }

    /// <summary>The memory that a batch needs for all records of a partition.</summary>
    public static long BytesFor(PartitionReplay partition, bool copiesKeys) =>
        // The offsets of Forget records (key removals) count twice, because their list grows by doubling.
        ((long)partition.Records * sizeof(ReplayEntry)) + (2L * partition.ForgetRecords * sizeof(long)) + (copiesKeys ? partition.KeyBytes : 0);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(PartitionReplay partition, long address, in IndexRecord record, byte* key)
    {
        Check.That(partition.NextIndex - partition.StartIndex < partition.Records);
        if (_keys is not null)
            key = Copy(key, record.KeyLength);
        int size = record.Size;
        if (record.Kind == RecordKind.Forget)
        {
            // The version field holds the removal's log offset. The entry's size field holds its index in the list.
            size = _removalOffsets.Count;
            _removalOffsets.Add((long)record.Version.Low);
        }
        ((ReplayEntry*)_entries.Pointer)[partition.NextIndex++] =
            new ReplayEntry(record.Hash, address, record.Kind, record.Flags, key, record.KeyLength, size);
    }

    /// <summary>Returns the entries of a partition in log order, and removes the partition from the batch.</summary>
    public ReadOnlySpan<ReplayEntry> Take(PartitionReplay partition)
    {
        var entries = new ReadOnlySpan<ReplayEntry>((ReplayEntry*)_entries.Pointer + partition.StartIndex, partition.NextIndex - partition.StartIndex);
        partition.NextIndex = -1;
        return entries;
    }

    /// <summary>Returns the log offset before which a Forget record cancels the records of its key.</summary>
    public long RemovalOffsetOf(in ReplayEntry forget) => _removalOffsets[forget.Size];

    public void Dispose()
    {
        _entries.Dispose();
        _keys?.Dispose();
    }

    private byte* Copy(byte* key, int length)
    {
        Check.That(_keyBytes + length <= _keys!.Length);
        byte* copy = _keys.Pointer + _keyBytes;
        new ReadOnlySpan<byte>(key, length).CopyTo(new Span<byte>(copy, length));
        _keyBytes += length;
        return copy;
    }
}
