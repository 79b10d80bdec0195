namespace Torc.Commands.Sketches.CountMin;

/// <summary>
/// The head of a count-min sketch (Cormode and Muthukrishnan 2005): width, depth and total, as u64. The blocks hold
/// depth rows of width counters, as u32. An item has one counter in each row, and its estimate is their minimum.
/// </summary>
internal sealed class CountMinHead(long width, long depth) : SketchHead
{
    public const int DepthMax = 1_024;

    public static readonly string Limits = $"{BlockRow.BytesMax >> 20} MB or {DepthMax} rows";

    public long Width => width;

    public long Depth => depth;

    /// <summary>The sum of all increments.</summary>
    public long Total { get; set; }

    public override bool IsWellFormed => width > 0 && depth > 0;

    public override bool IsWithinLimits => depth <= DepthMax && width <= BlockRow.BytesMax / sizeof(uint) / depth;

    public override int Bytes => (int)(width * depth * sizeof(uint));

    public static CountMinHead Read(ReadOnlySpan<byte> encoded)
    {
        var from = new ByteReader(encoded);
        return new CountMinHead(from.ReadInt64(), from.ReadInt64()) { Total = from.ReadInt64() };
    }

    /// <summary>The index of an item's counter in a row, with the hash function of RedisBloom.</summary>
    public int CounterOf(ReadOnlySpan<byte> item, uint row) =>
        (int)((row * width) + (MurmurHash.Hash32(item, seed: row) % width));

    protected override void Write(ByteWriter to)
    {
        to.WriteInt64(width);
        to.WriteInt64(depth);
        to.WriteInt64(Total);
    }
}
