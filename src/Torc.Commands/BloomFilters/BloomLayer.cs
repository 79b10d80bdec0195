using Torc.Commands.Sketches;

namespace Torc.Commands.BloomFilters;

/// <summary>
/// Describes one fixed-size bit array of a filter, which Redis calls a sub-filter. Rows and BF.SCANDUMP share its
/// little-endian encoding:
/// <code>
///  bytes u64 | bits u64 | items u64 | error rate f64 | bits per item f64 | hashes u32 | capacity u64 | log2 of bits u8
/// </code>
/// The last field is 0 unless the size was rounded up to a power of two, as early versions of RedisBloom did.
/// </summary>
internal readonly record struct BloomLayer(
    long Bytes, long Bits, long Items, double ErrorRate, double BitsPerItem, uint Hashes, long Capacity, byte Log2Bits)
{
    public const int BlockBytes = BlockRow.BlockBytes;

    /// <summary>Rounded as in RedisBloom, so that both give a layer the same size.</summary>
    private const double Ln2 = 0.693147180559945, Ln2Squared = 0.480453013918201;

    /// <summary>Enough for the smallest positive error rate.</summary>
    private const int HashesMax = 1_100;

    /// <summary>Keeps sums over all layers, and a capacity times the expansion, from overflowing.</summary>
    private const long ItemsMax = 1L << 40;

    /// <summary>The number of blocks in all earlier layers. It is not stored.</summary>
    public int FirstBlock { get; init; }

    /// <summary>The offset of the layer in the blocks.</summary>
    public int Offset => FirstBlock * BlockBytes;

    public int EndBlock => FirstBlock + (int)((Bytes + BlockBytes - 1) / BlockBytes);

    /// <summary>The number of bits that a hash can select.</summary>
    public ulong Modulus => Log2Bits > 0 ? 1UL << Log2Bits : (ulong)Bits;

    public bool IsValid =>
        Bytes is > 0 and <= BloomLayout.BytesMax && Log2Bits < 64 && Modulus > 0 && Modulus <= (ulong)Bytes * 8
        && ErrorRate is > 0 and < 1 && Hashes is > 0 and <= HashesMax
        && Items is >= 0 and <= ItemsMax && Capacity is > 0 and <= ItemsMax;

    /// <summary>Sizes an empty layer. The result is not <see cref="IsValid"/> if it would be too large.</summary>
    public static BloomLayer For(long capacity, double errorRate, bool roundsUp)
    {
        double bitsPerItem = -Math.Log(errorRate) / Ln2Squared, needed = Math.Max(capacity * bitsPerItem, 1);
        if (needed > BloomLayout.BytesMax * 8.0)
            return default;
        int log2Bits = roundsUp ? Math.ILogB(needed) + 1 : 0;
        long bits = roundsUp ? 1L << log2Bits : (long)needed, bytes = (bits + 63) / 64 * 8;
        if (roundsUp)
            capacity += (long)(Math.Floor(bits - needed) / bitsPerItem);
        uint hashes = (uint)Math.Ceiling(Ln2 * bitsPerItem);
        return new BloomLayer(bytes, bytes * 8, Items: 0, errorRate, bitsPerItem, hashes, capacity, (byte)log2Bits);
    }

    public static BloomLayer Read(ref ByteReader from) => new(
        from.ReadInt64(), from.ReadInt64(), from.ReadInt64(), BitConverter.Int64BitsToDouble(from.ReadInt64()),
        BitConverter.Int64BitsToDouble(from.ReadInt64()), from.ReadUInt32(), from.ReadInt64(), from.ReadByte());

    public void Write(ByteWriter to)
    {
        to.WriteInt64(Bytes);
        to.WriteInt64(Bits);
        to.WriteInt64(Items);
        to.WriteInt64(BitConverter.DoubleToInt64Bits(ErrorRate));
        to.WriteInt64(BitConverter.DoubleToInt64Bits(BitsPerItem));
        to.WriteUInt32(Hashes);
        to.WriteInt64(Capacity);
        to.WriteByte(Log2Bits);
    }
}
