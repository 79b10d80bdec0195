using System.Runtime.InteropServices;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Shows whether two replicas of a partition give a query the same result. It is enough that they agree on one of two
/// hashes: the partition's Merkle root when the replica began its task (its share of the query), or the digest of the
/// rows that matched.
/// </summary>
/// <remarks>
/// Digests are unaffected by writes to other keys. Roots do not require running the query, and are all taken at one
/// instant.
/// <code>
/// | count u16 | (partition u16 | root u64) …   for partitions whose Merkle tree is built
/// | has digests u8 | count u16 | (partition u16 | digest u64) …   for partitions with matching rows
/// </code>
/// </remarks>
internal sealed class TaskDigests
{
    private readonly Dictionary<ushort, ulong> _roots = [];
    private readonly Dictionary<ushort, ulong> _digests = [];
    private readonly bool _hasDigests;

    /// <summary>Decodes the hashes. Malformed input yields an instance that agrees with no other.</summary>
    public TaskDigests(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        Read(ref from, _roots);
        _hasDigests = from.ReadByte() != 0;
        Read(ref from, _digests);
        if (from.IsFullyRead)
            return;
        _roots.Clear();
        _hasDigests = false;
    }

    public bool Agree(TaskDigests other, ushort partition) =>
        (_hasDigests && other._hasDigests && _digests.GetValueOrDefault(partition) == other._digests.GetValueOrDefault(partition))
        || (_roots.TryGetValue(partition, out ulong root)
            && other._roots.TryGetValue(partition, out ulong others) && root == others);

    /// <summary>
    /// A fast path that returns whether both encodings are identical and contain digests but no roots. Such an encoding
    /// begins with a root count of 0 (two bytes) and a "has digests" byte of 1.
    /// </summary>
    public static bool AreSameDigests(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) =>
        one is [0, 0, 1, ..] && one.SequenceEqual(other);

    /// <summary>Writes the first section of the encoding, the Merkle roots.</summary>
    public static void WriteRoots(ByteWriter to, Shard shard, byte keyspace, ReadOnlySpan<ushort> partitions)
    {
        int countAt = BeginPairs(to);
        foreach (ushort partition in partitions)
        {
            if (shard.TryGetTreeRoot(keyspace, partition, out ulong root))
                WritePair(to, countAt, partition, root);
        }
    }

    /// <summary>Writes the second section, the digests. <paramref name="job"/> is null if there are none.</summary>
    public static void WriteDigests(ByteWriter to, ShardJob? job)
    {
        to.WriteByte(job is null ? (byte)0 : (byte)1);
        int countAt = BeginPairs(to);
        foreach (ushort partition in job?.Partitions ?? [])
        {
            if (job!.DigestOf(partition) is not 0 and ulong digest)
                WritePair(to, countAt, partition, digest);
        }
    }

    private static int BeginPairs(ByteWriter to)
    {
        to.WriteUInt16(0);
        return to.Length - sizeof(ushort);
    }

    private static void WritePair(ByteWriter to, int countAt, ushort partition, ulong hash)
    {
        to.WriteUInt16(partition);
        to.WriteUInt64(hash);
        MemoryMarshal.AsRef<ushort>(to.Patch(countAt, sizeof(ushort)))++;
    }

    private static void Read(ref ByteReader from, Dictionary<ushort, ulong> pairs)
    {
        for (int left = from.ReadUInt16(); left > 0 && !from.Failed; left--)
            pairs[from.ReadUInt16()] = from.ReadUInt64();
    }
}
