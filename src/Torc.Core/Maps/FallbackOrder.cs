using System.Buffers.Binary;

namespace Torc.Core.Maps;

/// <summary>
/// Orders the fallback nodes, which store hints for replicas that are down, by a hash of the partition and the node
/// (rendezvous hashing). All coordinators therefore use the same order, a node's partitions fall back to many different
/// nodes, and the loss of a fallback affects only the partitions that it served.
/// </summary>
public static class FallbackOrder
{
    /// <summary>Returns a node's rank as a fallback for a partition. Lower ranks are preferred.</summary>
    public static ulong Rank(int partition, ushort node)
    {
        Span<byte> bytes = stackalloc byte[6];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, partition);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[4..], node);
        return StableHash.Hash64(bytes);
    }
}
