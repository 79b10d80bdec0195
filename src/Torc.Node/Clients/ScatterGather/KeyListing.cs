namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Lists the rows that a query reads on one replica, so that <see cref="TaskComparison"/> can find the keys on which
/// replicas differ. Each entry is <c>partition u16 | digest u64 | key blob</c>, where the digest is a hash that differs
/// when the rows differ.
/// </summary>
internal sealed class KeyListing(ByteWriter to)
{
    public void Add(ushort partition, ReadOnlySpan<byte> key, ulong digest)
    {
        to.WriteUInt16(partition);
        to.WriteUInt64(StableHash.Hash64(key, digest));
        to.WriteBlob(key);
    }

    /// <summary>
    /// Appends, as length-prefixed blobs, the keys of the given partitions that are in only one listing or have
    /// different digests.
    /// </summary>
    public static void WriteDiffering(
        ReadOnlySpan<byte> one, ReadOnlySpan<byte> other, ReadOnlySpan<ushort> partitions,
        HashSet<ulong> written, ByteWriter keys)
    {
        WriteLacking(one, other, partitions, written, keys);
        WriteLacking(other, one, partitions, written, keys);
    }

    private static void WriteLacking(
        ReadOnlySpan<byte> having, ReadOnlySpan<byte> lacking, ReadOnlySpan<ushort> partitions,
        HashSet<ulong> written, ByteWriter keys)
    {
        HashSet<ulong> digests = [];
        for (var from = new ByteReader(lacking); TryRead(ref from, out _, out ulong digest, out _);)
            digests.Add(digest);
        for (var from = new ByteReader(having);
            TryRead(ref from, out ushort partition, out ulong digest, out ReadOnlySpan<byte> key);)
        {
            if (!digests.Contains(digest) && partitions.Contains(partition) && written.Add(StableHash.Hash64(key)))
                keys.WriteBlob(key);
        }
    }

    private static bool TryRead(ref ByteReader from, out ushort partition, out ulong digest, out ReadOnlySpan<byte> key)
    {
        partition = from.ReadUInt16();
        digest = from.ReadUInt64();
        key = from.ReadBlob();
        return !from.Failed;
    }
}
