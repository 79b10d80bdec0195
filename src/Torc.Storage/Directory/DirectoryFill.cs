using System.Runtime.CompilerServices;
using Torc.Base;

namespace Torc.Storage.Directory;

/// <summary>
/// Bulk loads a <see cref="KeyDirectory"/> from entries sorted by hash. Each region (leaf) and each branch is allocated
/// once, at its final size, and the result is a structure that ordinary inserts could have produced. Inserting sorted
/// entries one by one would split each region many times and leave narrow, deep branches.
/// A link is a 64-bit word that points to a region or branch, and memory is allocated in cache lines.
/// </summary>
internal unsafe struct DirectoryFill(DirectoryLines lines)
{
    /// <summary>The maximum number of entries that a region can hold without being due for a split.</summary>
    private static readonly int RegionEntriesMax = RegionSizes.GrowAt(Region.BucketsMax) - 1;

    /// <summary>
    /// Builds a subtree and returns its link. All hashes must share their first <paramref name="depth"/> bits.
    /// </summary>
    public readonly Link Build(ReadOnlySpan<DirectoryEntry> sorted, int depth)
    {
        if (IsOneRegion(sorted))
            return BuildRegion(sorted, depth);
        int fanoutBits = FanoutBitsOf(sorted, depth);
        var branch = Link.Branch(lines.RentCleared(KeyDirectory.CacheLinesOf(fanoutBits)), fanoutBits, depth);
        FillLinks(sorted, depth, new Span<ulong>(lines.Pointer(branch.FirstCacheLine), 1 << fanoutBits));
        return branch;
    }

    private static bool IsOneRegion(ReadOnlySpan<DirectoryEntry> sorted) => sorted.Length <= RegionEntriesMax || !CanSplit(sorted);

    /// <summary>Whether splits can separate the hashes. If not, they share a region with overflow buckets.</summary>
    private static bool CanSplit(ReadOnlySpan<DirectoryEntry> sorted) => (sorted[0].Hash ^ sorted[^1].Hash) >> (64 - RegionReshape.DepthMax) != 0;

    // The recursion depth is bounded by the fanout bits within one branch, and by DepthMax overall.
    private readonly void FillLinks(ReadOnlySpan<DirectoryEntry> sorted, int depth, Span<ulong> links)
    {
        if (IsOneRegion(sorted))
        {
            links.Fill(BuildRegion(sorted, depth).Word);
        }
        else if (links.Length == 1)
        {
            links[0] = Build(sorted, depth).Word;
        }
        else
        {
            int middle = Middle(sorted, depth);
            FillLinks(sorted[..middle], depth + 1, links[..(links.Length / 2)]);
            FillLinks(sorted[middle..], depth + 1, links[(links.Length / 2)..]);
        }
    }

    /// <summary>
    /// Chooses a branch's fanout: as many hash bits as the fullest subrange needs, provided that enough of the links
    /// point to distinct children.
    /// </summary>
    private static int FanoutBitsOf(ReadOnlySpan<DirectoryEntry> sorted, int depth)
    {
        int bits = KeyDirectory.FanoutBitsMin;
        while (bits < KeyDirectory.FanoutBitsMax && bits + 1 + depth <= RegionReshape.DepthMax
            && CountRegions(sorted, depth, bits, out bool needsMore) * KeyDirectory.LinksPerChildMax >= 2 << bits && needsMore)
            bits++;
        return bits;
    }

    /// <summary>Counts the children of a branch with the given fanout bits, and reports if any is too large.</summary>
    private static int CountRegions(ReadOnlySpan<DirectoryEntry> sorted, int depth, int bits, out bool needsMore)
    {
        needsMore = !IsOneRegion(sorted);
        if (!needsMore || bits == 0)
            return 1;
        int middle = Middle(sorted, depth);
        int low = CountRegions(sorted[..middle], depth + 1, bits - 1, out bool lowNeedsMore);
        int high = CountRegions(sorted[middle..], depth + 1, bits - 1, out bool highNeedsMore);
        needsMore = lowNeedsMore || highNeedsMore;
        return low + high;
    }

    /// <summary>
    /// Returns the index of the first entry whose hash has a 1 after its first <paramref name="depth"/> bits.
    /// </summary>
    private static int Middle(ReadOnlySpan<DirectoryEntry> sorted, int depth)
    {
        ulong bit = 1UL << (63 - depth);
        int low = 0, high = sorted.Length;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if ((sorted[middle].Hash & bit) != 0)
                high = middle;
            else
                low = middle + 1;
        }
        return low;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // Recovery ends before tiered JIT would optimize this.
    private readonly Link BuildRegion(ReadOnlySpan<DirectoryEntry> sorted, int depth)
    {
        Region region = Region.Rent(lines, sorted.Length, depth, Math.Max(0, depth - RegionReshape.TagStartMax));
        foreach (DirectoryEntry entry in sorted)
        {
            Check.Deep((ulong)entry.Address < (ulong)KeyDirectory.AddressesMax);
            region.Add(region.TagOf(entry.Hash), entry.Address);
        }
        return region.Link;
    }
}
