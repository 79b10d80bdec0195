using System.Numerics;
using Torc.Base;

namespace Torc.Storage.Directory;

/// <summary>
/// A leaf of a <see cref="KeyDirectory"/>, with the keys of one hash prefix in 0 to 12 adjacent buckets. The region's
/// hash range is divided evenly among its buckets, in order, which gives each entry a home bucket. The bucket count
/// need not be a power of two, so a region grows by one bucket at a time, and all but small regions stay 74 to 88
/// percent full. If its home is full, an entry spills into the next bucket with room, wrapping around. An overflow
/// bucket is chained to the home only if all buckets are full and the region can neither grow nor split.
/// <para>Invariant: an entry's tag (partial hash) determines its home, so growing never needs full hashes.</para>
/// <para>
/// Chaining is only a fallback, because at this load a quarter of the buckets would need a second cache line for one or
/// two entries, which costs both memory and a second, dependent cache miss.
/// </para>
/// </summary>
internal unsafe ref struct Region
{
    public const int BucketsMax = 12;
    public const int EntriesMax = BucketsMax * Bucket.EntriesPerBucket;

    private readonly DirectoryLines _lines;
    private readonly ulong* _buckets;

    public Region(DirectoryLines lines, Link link)
    {
        Check.Deep(!link.IsBranch);
        _lines = lines;
        _buckets = lines.Pointer(link.FirstCacheLine);
        Link = link;
    }

    /// <summary>
    /// The packed descriptor that points to the region, including its entry count. The caller must store it after a
    /// change.
    /// </summary>
    public Link Link { get; private set; }

    /// <summary>Allocates an empty region for <paramref name="entries"/> entries, up to the maximum size.</summary>
    public static Region Rent(DirectoryLines lines, int entries, int depth, int tagBitsInPrefix)
    {
        int buckets = RegionSizes.BucketsFor(entries);
        uint line = buckets == 0 ? 0 : lines.RentCleared(buckets);
        return new Region(lines, Link.Region(line, buckets, depth, tagBitsInPrefix, count: 0));
    }

    /// <summary>Frees the buckets, including overflow buckets.</summary>
    public void Return()
    {
        for (int index = 0; index < Link.BucketCount; index++)
        {
            uint line = Bucket.OverflowLine(BucketAt(index));
            while (line != 0)
            {
                uint next = Bucket.OverflowLine(_lines.Pointer(line));
                _lines.Return(line, 1);
                line = next;
            }
        }
        if (Link.BucketCount > 0)
            _lines.Return(Link.FirstCacheLine, Link.BucketCount);
        Link = Link.Region(0, 0, Link.Depth, Link.TagBitsInPrefix, 0);
    }

    public readonly uint TagOf(ulong hash) => TagOf(hash, Link);

    public static uint TagOf(ulong hash, Link link) => (uint)(hash << link.TagStart >> Bucket.AddressBits);

    public readonly ulong* BucketAt(int index) => _buckets + index * Bucket.WordsPerBucket;

    /// <summary>The bucket that a tag belongs to.</summary>
    public readonly int HomeBucketOf(uint tag) => HomeBucketOf(tag, Link);

    public static int HomeBucketOf(uint tag, Link link)
    {
        uint fraction = (tag << link.TagBitsInPrefix) & ((1u << Bucket.TagBits) - 1);
        return (int)(fraction * (uint)link.BucketCount >> Bucket.TagBits);
    }

    /// <summary>True when the next entry with this tag would take a new overflow bucket.</summary>
    public readonly bool NeedsOverflowLine(uint tag)
    {
        if (Link.Count < Link.BucketCount * Bucket.EntriesPerBucket)
            return false;
        uint overflow = Bucket.OverflowLine(BucketAt(HomeBucketOf(tag)));
        return overflow == 0 || Bucket.IsFull(_lines.Pointer(overflow));
    }

    public void Add(uint tag, long address)
    {
        Check.Deep(Link.BucketCount > 0);
        ulong entry = Bucket.EntryOf(tag, address);
        int index = HomeBucketOf(tag);
        if (Link.Count == Link.BucketCount * Bucket.EntriesPerBucket)
        {
            AddOverflow(BucketAt(index), entry);
            return;
        }
        while (Bucket.IsFull(BucketAt(index)))
        {
            Bucket.AddSpill(BucketAt(index));
            index = Next(index);
        }
        Bucket.Add(BucketAt(index), entry);
        Link = Link.WithCount(Link.Count + 1);
    }

    public readonly bool Replace(uint tag, long oldAddress, long newAddress)
    {
        ulong* slot = Find(Bucket.EntryOf(tag, oldAddress));
        if (slot == null)
            return false;
        *slot = Bucket.EntryOf(tag, newAddress);
        return true;
    }

    public readonly bool Contains(uint tag, long address) => Find(Bucket.EntryOf(tag, address)) != null;

    public bool Remove(uint tag, long address)
    {
        if (Link.BucketCount == 0)
            return false;
        ulong entry = Bucket.EntryOf(tag, address);
        int home = HomeBucketOf(tag), index = home;
        for (int probed = 0; probed < Link.BucketCount; probed++)
        {
            uint match = Bucket.MatchEntry(BucketAt(index), entry);
            if (match != 0)
            {
                Bucket.RemoveAt(BucketAt(index), BitOperations.TrailingZeroCount(match));
                for (int walked = home; walked != index; walked = Next(walked))
                    Bucket.RemoveSpill(BucketAt(walked));
                Link = Link.WithCount(Link.Count - 1);
                return true;
            }
            if (!Bucket.HasSpills(BucketAt(index)))
                break;
            index = Next(index);
        }
        return RemoveOverflow(BucketAt(home), entry);
    }

    /// <summary>Counts the entries in overflow buckets.</summary>
    public readonly int CountOverflow()
    {
        int count = 0;
        for (int index = 0; index < Link.BucketCount; index++)
        {
            for (uint line = Bucket.OverflowLine(BucketAt(index)); line != 0; line = Bucket.OverflowLine(_lines.Pointer(line)))
                count += BitOperations.PopCount(Bucket.OccupiedMask(_lines.Pointer(line)));
        }
        return count;
    }

    /// <summary>Enumerates all entries in no particular order. The region must not change during enumeration.</summary>
    public readonly RegionEntries Entries() => new(_lines, this);

    private readonly int Next(int index) => index + 1 == Link.BucketCount ? 0 : index + 1;

    private readonly ulong* Find(ulong entry)
    {
        if (Link.BucketCount == 0)
            return null;
        int home = HomeBucketOf(Bucket.TagOf(entry)), index = home;
        for (int probed = 0; probed < Link.BucketCount; probed++)
        {
            uint match = Bucket.MatchEntry(BucketAt(index), entry);
            if (match != 0)
                return BucketAt(index) + BitOperations.TrailingZeroCount(match);
            if (!Bucket.HasSpills(BucketAt(index)))
                break;
            index = Next(index);
        }
        for (uint line = Bucket.OverflowLine(BucketAt(home)); line != 0; line = Bucket.OverflowLine(_lines.Pointer(line)))
        {
            uint match = Bucket.MatchEntry(_lines.Pointer(line), entry);
            if (match != 0)
                return _lines.Pointer(line) + BitOperations.TrailingZeroCount(match);
        }
        return null;
    }

    // New overflow buckets go in front, so that adding never walks the chain.
    private readonly void AddOverflow(ulong* home, ulong entry)
    {
        uint first = Bucket.OverflowLine(home);
        if (first == 0 || Bucket.IsFull(_lines.Pointer(first)))
        {
            uint line = _lines.RentCleared(1);
            Bucket.SetOverflow(_lines.Pointer(line), first);
            Bucket.SetOverflow(home, line);
            first = line;
        }
        Bucket.Add(_lines.Pointer(first), entry);
    }

    private readonly bool RemoveOverflow(ulong* previous, ulong entry)
    {
        for (uint line = Bucket.OverflowLine(previous); line != 0; line = Bucket.OverflowLine(previous))
        {
            ulong* bucket = _lines.Pointer(line);
            uint match = Bucket.MatchEntry(bucket, entry);
            if (match != 0)
            {
                Bucket.RemoveAt(bucket, BitOperations.TrailingZeroCount(match));
                if (Bucket.OccupiedMask(bucket) == 0)
                {
                    Bucket.SetOverflow(previous, Bucket.OverflowLine(bucket));
                    _lines.Return(line, 1);
                }
                return true;
            }
            previous = bucket;
        }
        return false;
    }
}
