namespace Torc.Commands.Sketches.TDigests;

/// <summary>The mean and the number of some neighboring observations. It is stored as f64 and u64.</summary>
internal readonly record struct Centroid(double Mean, long Weight)
{
    public const int Bytes = 16;
}

/// <summary>
/// The head of a t-digest. The blocks hold the merged centroids in ascending order, and then the unmerged ones in the
/// order in which they were added.
/// <code>
///  compression u64 | min f64 | max f64 | merged, unmerged u64 | their weights u64 | compressions u64
/// </code>
/// </summary>
internal sealed class TDigestHead(long compression) : SketchHead
{
    public const int CompressionMax = 100_000;

    /// <summary>Every read sorts the unmerged centroids, so a high compression must not allow more of them.</summary>
    private const int UnmergedMax = 8_192;

    public long Compression => compression;

    public double Min { get; set; } = double.MaxValue;

    public double Max { get; set; } = double.MinValue;

    public long Merged { get; set; }

    public long Unmerged { get; set; }

    public long MergedWeight { get; set; }

    public long UnmergedWeight { get; set; }

    public long Compressions { get; set; }

    public long Weight => MergedWeight + UnmergedWeight;

    /// <summary>The most centroids that Redis can load.</summary>
    public long Capacity => (6 * compression) + 10;

    /// <summary>How many centroids can be added before the digest has to be compressed.</summary>
    public long Room => Math.Min(Capacity - 1 - Merged, UnmergedMax) - Unmerged;

    /// <summary>
    /// An upper bound for the stored size. Compressing leaves fewer centroids than the compression, and the extra byte
    /// for each covers the lengths of the blocks and the head.
    /// </summary>
    public long StoredBytesMax => Math.Min(Capacity, compression + UnmergedMax) * (Centroid.Bytes + 1);

    public override bool IsWellFormed => compression is > 0 and <= int.MaxValue
        && Merged >= 0 && Unmerged is >= 0 and <= UnmergedMax && Merged <= Capacity - Unmerged
        && MergedWeight >= 0 && UnmergedWeight >= 0 && Weight >= 0;

    public override bool IsWithinLimits => compression <= CompressionMax;

    public override int Bytes => (int)(Merged + Unmerged) * Centroid.Bytes;

    public static TDigestHead Read(ReadOnlySpan<byte> encoded)
    {
        var from = new ByteReader(encoded);
        return new TDigestHead(from.ReadInt64())
        {
            Min = BitConverter.Int64BitsToDouble(from.ReadInt64()),
            Max = BitConverter.Int64BitsToDouble(from.ReadInt64()),
            Merged = from.ReadInt64(),
            Unmerged = from.ReadInt64(),
            MergedWeight = from.ReadInt64(),
            UnmergedWeight = from.ReadInt64(),
            Compressions = from.ReadInt64(),
        };
    }

    /// <summary>Counts an unmerged centroid. Returns false if it does not fit, or the weight would overflow.</summary>
    public bool TryCount(Centroid added)
    {
        if (Merged + Unmerged >= Capacity || added.Weight < 0 || added.Weight > long.MaxValue - Weight)
            return false;
        Min = added.Mean < Min ? added.Mean : Min;
        Max = added.Mean > Max ? added.Mean : Max;
        Unmerged++;
        UnmergedWeight += added.Weight;
        return true;
    }

    protected override void Write(ByteWriter to)
    {
        to.WriteInt64(compression);
        to.WriteInt64(BitConverter.DoubleToInt64Bits(Min));
        to.WriteInt64(BitConverter.DoubleToInt64Bits(Max));
        to.WriteInt64(Merged);
        to.WriteInt64(Unmerged);
        to.WriteInt64(MergedWeight);
        to.WriteInt64(UnmergedWeight);
        to.WriteInt64(Compressions);
    }
}
