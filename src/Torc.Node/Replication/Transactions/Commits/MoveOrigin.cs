using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Says that a key's new value is the chunked value of another key in its partition, which the same write batch deletes
/// or replaces. No chunks have been sent for the new key, so each replica hands over its own
/// (<see cref="PreparedMoves"/>). It needs cluster level 10.
/// <code>
/// keyspace u8 | key blob | version 16 | patch blob | storage name blob
/// </code>
/// </summary>
/// <param name="Keyspace">The keyspace of the old key.</param>
/// <param name="Key">The old key.</param>
/// <param name="Version">The version of its row.</param>
/// <param name="Patch">The transaction's changes to the value, if any.</param>
internal sealed record MoveOrigin(byte Keyspace, byte[] Key, Version Version, byte[] Patch)
{
    /// <summary>
    /// Where the replica stores the value (<see cref="Chunks.OwnerRecord"/>). It is set only in the replica's log.
    /// </summary>
    public byte[] StorageName { get; init; } = [];

    public int Bytes => 1 + VersionCodec.Bytes + (3 * sizeof(uint)) + Key.Length + Patch.Length + StorageName.Length;

    public static MoveOrigin Read(ref ByteReader from) =>
        new(from.ReadByte(), from.ReadBlob().ToArray(), from.ReadVersion(), from.ReadBlob().ToArray())
        {
            StorageName = from.ReadBlob().ToArray(),
        };

    public void Write(ByteWriter to)
    {
        to.WriteByte(Keyspace);
        to.WriteBlob(Key);
        to.WriteVersion(Version);
        to.WriteBlob(Patch);
        to.WriteBlob(StorageName);
    }

    public bool Is(BatchKey key) => key.Entry.Keyspace == Keyspace && key.Entry.Key.AsSpan().SequenceEqual(Key);
}
