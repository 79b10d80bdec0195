using Torc.Base;

namespace Torc.Storage;

/// <summary>Identifies a record by its keyspace, partition and key, and caches the key's hash.</summary>
public readonly ref struct RecordKey
{
    public RecordKey(byte keyspace, ushort partition, ReadOnlySpan<byte> key)
        : this(keyspace, partition, StableHash.Hash64(key), key)
    {
    }

    /// <summary>Uses a precomputed hash, which must be <see cref="StableHash.Hash64"/> of the key.</summary>
    public RecordKey(byte keyspace, ushort partition, ulong hash, ReadOnlySpan<byte> key)
    {
        Check.Deep(hash == StableHash.Hash64(key));
        Keyspace = keyspace;
        Partition = partition;
        Hash = hash;
        Key = key;
    }

    public byte Keyspace { get; }

    public ushort Partition { get; }

    public ulong Hash { get; }

    public ReadOnlySpan<byte> Key { get; }
}
