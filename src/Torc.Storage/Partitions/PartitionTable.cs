using Torc.Base;
using Torc.Storage.Directory;

namespace Torc.Storage.Partitions;

/// <summary>The (keyspace, partition) pairs that have been written to, found by two array lookups.</summary>
internal sealed class PartitionTable(BucketArena buckets, IHashSource hashes) : IDisposable
{
    /// <summary>
    /// Two cache lines, because a partition's state or directory object may straddle a line boundary.
    /// </summary>
    private const int PrefetchedBytes = 128;

    private readonly PartitionState?[]?[] _byKeyspace = new PartitionState?[byte.MaxValue + 1][];
    private readonly KeyDirectory?[]?[] _directories = new KeyDirectory?[byte.MaxValue + 1][]; // for Prefetch

    /// <summary>The arena from which all key directories allocate their memory.</summary>
    public BucketArena Buckets => buckets;

    public bool HasRoom => buckets.HasRoom;

    public long DirectoryBytes => buckets.MappedBytes;

    public bool HasUsed(byte keyspace) => _byKeyspace[keyspace] is not null;

    public PartitionState? Get(byte keyspace, ushort partition)
    {
        PartitionState?[]? partitions = _byKeyspace[keyspace];
        return partitions != null && partition < partitions.Length ? partitions[partition] : null;
    }

    /// <summary>Prefetches a partition's state and directory. Returns false if it has none.</summary>
    public bool TryPrefetch(byte keyspace, ushort partition)
    {
        if (Get(keyspace, partition) is not { } state)
            return false;
        CpuCache.Prefetch(state, PrefetchedBytes);
        CpuCache.Prefetch(_directories[keyspace]![partition]!, PrefetchedBytes);
        return true;
    }

    public PartitionState GetOrAdd(byte keyspace, ushort partition) => Get(keyspace, partition) ?? Create(keyspace, partition);

    /// <summary>
    /// Removes a partition's state, leaving the partition empty. The caller takes ownership of the result.
    /// </summary>
    public PartitionState? Detach(byte keyspace, ushort partition)
    {
        PartitionState? state = Get(keyspace, partition);
        if (state == null)
            return null;
        _byKeyspace[keyspace]![partition] = null;
        _directories[keyspace]![partition] = null;
        return state;
    }

    /// <summary>Lists the partitions that exist now.</summary>
    public Queue<(byte Keyspace, ushort Partition)> ListAll()
    {
        var all = new Queue<(byte, ushort)>();
        for (int keyspace = 0; keyspace < _byKeyspace.Length; keyspace++)
        {
            for (int partition = 0; partition < _byKeyspace[keyspace]?.Length; partition++)
            {
                if (_byKeyspace[keyspace]![partition] is not null)
                    all.Enqueue(((byte)keyspace, (ushort)partition));
            }
        }
        return all;
    }

    public long CountRecords()
    {
        long records = 0;
        foreach (PartitionState?[]? partitions in _byKeyspace)
        {
            foreach (PartitionState? state in partitions ?? [])
                records += state?.Records ?? 0;
        }
        return records;
    }

    /// <summary>
    /// Sums the counts of the first <paramref name="keyspaces"/> keyspaces. The maximum version is not set.
    /// </summary>
    public PartitionCounts Sum(int keyspaces)
    {
        long records = 0, live = 0, withExpiry = 0, bytes = 0, withFieldExpiry = 0;
        for (int keyspace = 0; keyspace < keyspaces; keyspace++)
        {
            foreach (PartitionState? state in _byKeyspace[keyspace] ?? [])
            {
                if (state?.Counts is not { } counts)
                    continue;
                records += counts.Records;
                live += counts.Live;
                withExpiry += counts.WithExpiry;
                withFieldExpiry += counts.WithFieldExpiry;
                bytes += counts.Bytes;
            }
        }
        return new(records, live, withExpiry, bytes, default) { WithFieldExpiry = withFieldExpiry };
    }

    public void Dispose()
    {
        foreach (PartitionState?[]? partitions in _byKeyspace)
        {
            foreach (PartitionState? state in partitions ?? [])
                state?.Directory.Dispose();
        }
        buckets.Dispose();
    }

    private PartitionState Create(byte keyspace, ushort partition)
    {
        PartitionState?[] partitions = _byKeyspace[keyspace] ?? [];
        if (partition >= partitions.Length)
            Array.Resize(ref partitions, Math.Min(Math.Max(16, (partition + 1) * 2), ushort.MaxValue + 1));
        _byKeyspace[keyspace] = partitions;
        Array.Resize(ref _directories[keyspace], partitions.Length);
        KeyDirectory directory = _directories[keyspace]![partition] = new KeyDirectory(buckets, hashes);
        return partitions[partition] = new PartitionState(directory);
    }
}
