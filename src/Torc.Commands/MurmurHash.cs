using System.Buffers.Binary;

namespace Torc.Commands;

/// <summary>Austin Appleby's hashes, on which Redis's HyperLogLog and Bloom filter formats depend.</summary>
internal static class MurmurHash
{
    /// <summary>MurmurHash64A.</summary>
    public static ulong Hash64(ReadOnlySpan<byte> bytes, ulong seed)
    {
        const ulong multiplier = 0xC6A4A7935BD1E995;
        const int shift = 47;
        ulong hash = seed ^ (ulong)bytes.Length * multiplier;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            ulong word = BinaryPrimitives.ReadUInt64LittleEndian(bytes) * multiplier;
            hash = (hash ^ (word ^ word >> shift) * multiplier) * multiplier;
        }
        if (!bytes.IsEmpty)
            hash = (hash ^ PartialWord(bytes)) * multiplier;
        hash = (hash ^ hash >> shift) * multiplier;
        return hash ^ hash >> shift;
    }

    /// <summary>MurmurHash2.</summary>
    public static uint Hash32(ReadOnlySpan<byte> bytes, uint seed)
    {
        const uint multiplier = 0x5BD1E995;
        uint hash = seed ^ (uint)bytes.Length;
        for (; bytes.Length >= sizeof(uint); bytes = bytes[sizeof(uint)..])
        {
            uint word = BinaryPrimitives.ReadUInt32LittleEndian(bytes) * multiplier;
            hash = hash * multiplier ^ (word ^ word >> 24) * multiplier;
        }
        if (!bytes.IsEmpty)
            hash = (hash ^ (uint)PartialWord(bytes)) * multiplier;
        hash = (hash ^ hash >> 13) * multiplier;
        return hash ^ hash >> 15;
    }

    private static ulong PartialWord(ReadOnlySpan<byte> bytes)
    {
        ulong word = 0;
        for (int i = bytes.Length - 1; i >= 0; i--)
            word = word << 8 | bytes[i];
        return word;
    }
}
