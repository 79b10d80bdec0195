using Torc.Base;

namespace Torc.Storage.Directory;

/// <summary>
/// Resizes or splits a region, which is a leaf of a <see cref="KeyDirectory"/>. This is the only rehashing that the
/// directory does, and it moves at most <see cref="Region.EntriesMax"/> entries at a time, plus any overflow.
/// Each entry stores a tag of 24 hash bits. Every split "spends" one tag bit, which is then the same for all entries of
/// a region, so tags must occasionally be refreshed from the full hashes.
/// </summary>
internal static class RegionReshape
{
    /// <summary>The longest hash prefix of a region. It leaves four bits for choosing a bucket.</summary>
    public const int DepthMax = 60;

    /// <summary>The last bit position at which a full tag still fits within the hash.</summary>
    public const int TagStartMax = 64 - Bucket.TagBits;

    /// <summary>
    /// A split tries to refresh the tags once this many bits are spent. The remaining 14 bits give about one false
    /// match per 1,500 lookups.
    /// </summary>
    private const int RefreshAtSpentBits = 10;

    /// <summary>
    /// A split must refresh the tags at this many spent bits, as the last four are needed to pick a bucket.
    /// </summary>
    private const int SpentBitsMax = 20;

    /// <summary>
    /// Rebuilds a region with room for <paramref name="more"/> additional entries. Returns its new link (a packed
    /// pointer with the region's metadata), and invalidates the old one.
    /// </summary>
    public static Link Resize(DirectoryLines lines, Link old, int more)
    {
        var from = new Region(lines, old);
        Region to = Region.Rent(lines, old.Count + from.CountOverflow() + more, old.Depth, old.TagBitsInPrefix);
        foreach (ulong entry in from.Entries())
            to.Add(Bucket.TagOf(entry), Bucket.AddressOf(entry));
        from.Return();
        return to.Link;
    }

    /// <summary>
    /// Splits a region by the next hash bit, which invalidates the old link. Returns false without changes if more bits
    /// would not separate the entries, or if it needs the hashes of records that are not in memory.
    /// </summary>
    public static bool TrySplit(DirectoryLines lines, IHashSource hashes, Link old, out Link left, out Link right)
    {
        left = right = default;
        if (old.Depth == DepthMax)
            return false;
        var from = new Region(lines, old);
        bool tagsDiffer = TagsDiffer(from, out int leftCount, out int rightCount);
        bool refresh = (!tagsDiffer || old.TagBitsInPrefix >= RefreshAtSpentBits) && HashesDiffer(from, hashes);
        if (!refresh && (!tagsDiffer || old.TagBitsInPrefix == SpentBitsMax))
            return false;

        int tagStart = refresh ? Math.Min(old.Depth, TagStartMax) : old.TagStart;
        int depth = old.Depth + 1;
        Region low = Region.Rent(lines, leftCount, depth, depth - tagStart);
        Region high = Region.Rent(lines, rightCount, depth, depth - tagStart);
        foreach (ulong entry in from.Entries())
        {
            uint tag = Bucket.TagOf(entry);
            bool isHigh = IsHigh(tag, old);
            if (tagStart != old.TagStart)
                tag = FreshTag(hashes, entry, old.TagStart, tagStart);
            if (isHigh)
                high.Add(tag, Bucket.AddressOf(entry));
            else
                low.Add(tag, Bucket.AddressOf(entry));
        }
        from.Return();
        left = low.Link;
        right = high.Link;
        return true;
    }

    private static bool IsHigh(uint tag, Link link) => (tag >> (Bucket.TagBits - 1 - link.TagBitsInPrefix) & 1) != 0;

    /// <summary>
    /// Counts the entries on each side of the split, and returns whether this or a later split can separate them using
    /// only their tags.
    /// </summary>
    private static bool TagsDiffer(in Region region, out int leftCount, out int rightCount)
    {
        uint firstTag = 0, differingBits = 0;
        leftCount = rightCount = 0;
        foreach (ulong entry in region.Entries())
        {
            uint tag = Bucket.TagOf(entry);
            if (leftCount + rightCount == 0)
                firstTag = tag;
            differingBits |= tag ^ firstTag;
            if (IsHigh(tag, region.Link))
                rightCount++;
            else
                leftCount++;
        }
        return differingBits >> (Bucket.TagBits - SpentBitsMax) != 0;
    }

    /// <summary>
    /// Whether all full hashes are available and differ within their first <see cref="DepthMax"/> bits.
    /// </summary>
    private static bool HashesDiffer(in Region region, IHashSource hashes)
    {
        ulong first = 0, differingBits = 0;
        bool isFirst = true;
        foreach (ulong entry in region.Entries())
        {
            if (!hashes.TryHashOf(Bucket.AddressOf(entry), out ulong hash))
                return false;
            if (isFirst)
                first = hash;
            isFirst = false;
            differingBits |= hash ^ first;
        }
        return differingBits >> (64 - DepthMax) != 0;
    }

    private static uint FreshTag(IHashSource hashes, ulong entry, int oldStart, int newStart)
    {
        bool known = hashes.TryHashOf(Bucket.AddressOf(entry), out ulong hash);
        Check.That(known); // HashesDiffer just read it, and nothing has been evicted since.
        // The hash must match the old tag, or the key would move to a bucket where lookups cannot find it.
        Check.That((uint)(hash << oldStart >> Bucket.AddressBits) == Bucket.TagOf(entry));
        return (uint)(hash << newStart >> Bucket.AddressBits);
    }
}
