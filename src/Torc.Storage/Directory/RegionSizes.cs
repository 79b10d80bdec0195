namespace Torc.Storage.Directory;

/// <summary>The load factors at which a <see cref="Region"/> grows and shrinks.</summary>
internal static class RegionSizes
{
    /// <summary>
    /// Returns the entry count at which a region grows: 7/8 of its capacity, or all of it if it is small.
    /// </summary>
    public static int GrowAt(int buckets) => buckets <= 2 ? buckets * Bucket.EntriesPerBucket : buckets * Bucket.EntriesPerBucket * 7 / 8;

    /// <summary>Returns the entry count below which a region shrinks: 3/8 of its capacity.</summary>
    public static int ShrinkBelow(int buckets) => Math.Max(buckets * Bucket.EntriesPerBucket * 3 / 8, 1);

    /// <summary>
    /// Returns the smallest bucket count that holds the entries without being due to grow, up to the maximum. Zero
    /// entries need no buckets.
    /// </summary>
    public static int BucketsFor(int entries)
    {
        if (entries == 0)
            return 0;
        int buckets = 1;
        while (buckets < Region.BucketsMax && GrowAt(buckets) <= entries)
            buckets++;
        return buckets;
    }
}
