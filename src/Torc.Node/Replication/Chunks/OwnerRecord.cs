using Torc.Core.Maps;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// The log record that says which key owns the chunks and tree nodes of a storage name (<see cref="OwnerTable"/>). It
/// is in the partition of that key, and needs cluster level 10.
/// <code>
/// name   storage name
/// value  is detached u8 | key blob | previous key blob
/// </code>
/// A storage name or a key is encoded as <c>keyspace u8 | name</c>.
/// </summary>
/// <param name="StorageName">The storage name.</param>
/// <param name="IsDetached">Whether the key has lost the storage name, and no other key has it.</param>
/// <param name="Key">The key.</param>
/// <param name="PreviousKey">
/// The key that had the storage name before. A backup that ends in the middle of a rename may still have its row.
/// </param>
internal sealed record OwnerRecord(byte[] StorageName, bool IsDetached, byte[] Key, byte[] PreviousKey)
{
    public static byte[] Encode(in RecordKey name) => [name.Keyspace, .. name.Key];

    public static RecordKey Decode(byte[] encoded, ushort partition) => new(encoded[0], partition, encoded.AsSpan(1));

    /// <summary>The record that gives an owner to a key.</summary>
    public static OwnerRecord Of(ChunkOwner owner, in RecordKey key) =>
        new(Encode(owner.StorageName), IsDetached: false, Encode(key), Encode(owner.Key));

    /// <summary>Reads a partition's records from disk, synchronously.</summary>
    public static List<OwnerRecord> ReadAll(ShardStore store, IDisk disk, ushort partition, out bool isComplete)
    {
        var reader = new Reader();
        long count = store.Counts(KeyspaceSettings.ChunkOwnersId, partition).Records;
        if (count > 0)
            ShardRecovery.Scan(store, disk, KeyspaceSettings.ChunkOwnersId, partition, reader);
        isComplete = reader.Records.Count >= count;
        return reader.Records;
    }

    /// <summary>Returns false if the caller has to wait for storage and try again.</summary>
    public static bool TryRemove(ShardStore store, in RecordKey storageName, ColdRead? finished, out ColdRead? cold)
    {
        var name = new RecordKey(KeyspaceSettings.ChunkOwnersId, storageName.Partition, Encode(storageName));
        return store.Find(name, finished, out _, out cold) != FindOutcome.Cold && store.Forget(name) == PutOutcome.Done;
    }

    /// <summary>Returns false if the caller has to wait for storage and try again.</summary>
    public bool TryWrite(ShardStore store, ushort partition, ColdRead? finished, out ColdRead? cold)
    {
        var name = new RecordKey(KeyspaceSettings.ChunkOwnersId, partition, StorageName);
        if (store.Find(name, finished, out _, out cold) == FindOutcome.Cold)
            return false;
        using var value = new ByteWriter();
        value.WriteByte(IsDetached ? (byte)1 : (byte)0);
        value.WriteBlob(Key);
        value.WriteBlob(PreviousKey);
        return store.PutMetadata(name, value.Written) == PutOutcome.Done;
    }

    private sealed class Reader : IScanVisitor
    {
        public List<OwnerRecord> Records { get; } = [];

        public void Visit(in RecordView record)
        {
            var value = new ByteReader(record.Row);
            var read = new OwnerRecord(
                record.Key.ToArray(), value.ReadByte() != 0, value.ReadBlob().ToArray(), value.ReadBlob().ToArray());
            if (value.IsFullyRead)
                Records.Add(read);
        }
    }
}
