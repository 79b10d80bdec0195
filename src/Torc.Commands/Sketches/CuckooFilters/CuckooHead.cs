using System.Numerics;

namespace Torc.Commands.Sketches.CuckooFilters;

/// <summary>The place of a sub-filter in the filter's array, which has one byte for each slot.</summary>
internal readonly record struct SubFilter(int Offset, int Buckets, int BucketSize)
{
    public int Bytes => Buckets * BucketSize;

    public int End => Offset + Bytes;

    /// <summary>Returns the hash of a fingerprint's other bucket, given that of either one.</summary>
    public static ulong OtherHash(ulong hash, byte fingerprint) => hash ^ (fingerprint * 0x5BD1E995UL);

    public int OffsetOfBucket(ulong hash) => Offset + ((int)(hash & (ulong)(Buckets - 1)) * BucketSize);
}

/// <summary>
/// The head of a cuckoo filter, which is also the first chunk of CF.SCANDUMP. The sub-filters follow it without gaps.
/// <code>
///  items u64 | buckets u64 | deletes u64 | sub-filters u64 | bucket size u16 | iterations u16 | expansion u16
/// </code>
/// </summary>
internal sealed class CuckooHead : SketchHead
{
    public const int EncodedBytes = 38, BucketSizeMax = 255, ExpansionMax = 32_768, SubFiltersMax = 1_024;

    public static readonly string Limits = $"{BlockRow.BytesMax >> 20} MB or {SubFiltersMax} sub-filters";

    public long Items { get; set; }

    /// <summary>The number of buckets in the first sub-filter, a power of two.</summary>
    public long Buckets { get; init; }

    /// <summary>The number of items that were deleted since the last compaction.</summary>
    public long Deletes { get; set; }

    public long SubFilterCount { get; set; } = 1;

    public int BucketSize { get; init; }

    /// <summary>How many fingerprints an insertion may displace before the filter counts as full.</summary>
    public int IterationsMax { get; init; }

    /// <summary>The size of a sub-filter relative to the previous one: a power of two, or 0 for no growth.</summary>
    public int Expansion { get; init; }

    public override bool IsWellFormed => BitOperations.IsPow2(Buckets) && BucketSize is >= 1 and <= BucketSizeMax
        && IterationsMax >= 1 && SubFilterCount >= 1
        && (Expansion == 0 ? SubFilterCount == 1 : BitOperations.IsPow2(Expansion));

    public override bool IsWithinLimits => CanHave(SubFilterCount);

    public override int Bytes => (int)BytesOf(SubFilterCount);

    public static CuckooHead Read(ReadOnlySpan<byte> encoded)
    {
        var from = new ByteReader(encoded);
        return new CuckooHead
        {
            Items = from.ReadInt64(),
            Buckets = from.ReadInt64(),
            Deletes = from.ReadInt64(),
            SubFilterCount = from.ReadInt64(),
            BucketSize = from.ReadUInt16(),
            IterationsMax = from.ReadUInt16(),
            Expansion = from.ReadUInt16(),
        };
    }

    public bool CanHave(long subFilters) => subFilters <= SubFiltersMax && BytesOf(subFilters) <= BlockRow.BytesMax;

    public List<SubFilter> ListSubFilters()
    {
        List<SubFilter> all = [new(0, (int)Buckets, BucketSize)];
        while (all.Count < SubFilterCount)
            all.Add(After(all[^1]));
        return all;
    }

    public SubFilter After(SubFilter previous) => new(previous.End, previous.Buckets * Expansion, BucketSize);

    protected override void Write(ByteWriter to)
    {
        to.WriteInt64(Items);
        to.WriteInt64(Buckets);
        to.WriteInt64(Deletes);
        to.WriteInt64(SubFilterCount);
        to.WriteUInt16((ushort)BucketSize);
        to.WriteUInt16((ushort)IterationsMax);
        to.WriteUInt16((ushort)Expansion);
    }

    /// <summary>Returns a double, which is exact within the limits and cannot overflow beyond them.</summary>
    private double BytesOf(long subFilters)
    {
        double total = 0, next = (double)Buckets * BucketSize;
        for (; subFilters > 0; subFilters--, next *= Expansion)
            total += next;
        return total;
    }
}
