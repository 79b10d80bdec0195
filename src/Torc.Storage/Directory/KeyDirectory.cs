using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Torc.Base;

namespace Torc.Storage.Directory;

/// <summary>
/// An off-heap index from a key's 64-bit hash to the addresses of the records that may hold the key. There is one per
/// (keyspace, partition). It is ordered by the high bits of the hash, so the keys of a hash range are contiguous.
/// <code>
///  root ──► region                                 up to 73 keys: a region of 1 to 12 cache-line buckets
///  root ──► branch of 2^3 … 2^9 links ──► region   then an extendible hash table (Fagin et al., 1979) over regions,
///                                 └─────► branch   by the next 3 to 9 hash bits, and so on
/// </code>
/// A full region grows by one bucket or splits in two. A branch that runs out of links doubles if it is dense enough,
/// and otherwise gets a child branch. Regardless of the directory's size, one insert therefore moves at most one
/// region's entries a few times and copies at most 512 links. Regions grow independently, which spreads the work over
/// many inserts. A lookup reads one link, which is almost always cached, and one bucket.
/// <para>
/// Invariants: a region of depth d holds exactly the entries whose hashes start with its d-bit prefix. Each entry
/// stores a tag of 24 hash bits that starts at or before bit d, so the tag determines the entry's bucket and its side
/// in a split. When the tag bits run out (or after ten splits, to keep false matches rare), the
/// <see cref="IHashSource"/> supplies new tags. If it cannot, the region adds overflow buckets and retries whenever one
/// fills up.
/// </para>
/// <para>
/// Linear hashing over one ordered array is not used, because inserting a bucket in the middle would move all later
/// buckets. Doubling a single table would cause a pause and temporarily need twice the memory.
/// </para>
/// </summary>
public sealed unsafe class KeyDirectory : IDisposable
{
    /// <summary>Addresses are in [0, AddressesMax): 40 bits.</summary>
    public const long AddressesMax = 1L << Bucket.AddressBits;

    internal const int FanoutBitsMin = 3; // one cache line
    internal const int FanoutBitsMax = 9; // 64 cache lines, the arena's largest allocation

    /// <summary>
    /// A branch doubles only if it has at most this many links per distinct child. Otherwise skewed hashes would keep
    /// doubling it without benefit.
    /// </summary>
    internal const int LinksPerChildMax = 4;

    private readonly IHashSource _hashes;
    private readonly DirectoryLines _lines;
    private readonly PrefetchedEntries _prefetched;
    private ulong _root; // a Link

    public KeyDirectory(BucketArena buckets, IHashSource hashes)
    {
        _lines = new DirectoryLines(buckets);
        _prefetched = buckets.Prefetched;
        _hashes = hashes;
        Id = buckets.NextDirectoryId();
    }

    public long Count { get; private set; }

    /// <summary>The directory's ID, which is unique within its arena.</summary>
    internal int Id { get; }

    /// <summary>Native memory of this directory's own buckets and branches.</summary>
    public long MemoryBytes => _lines.Bytes;

    /// <summary>The addresses whose tag matches; the caller compares keys. Valid until the directory changes.</summary>
    public CandidateEnumerator Candidates(ulong hash) => new(_lines, RegionLinkOf(hash), hash);

    /// <summary>Prefetches the home bucket of a hash. Call it for a batch of keys before probing them.</summary>
    public void Prefetch(ulong hash)
    {
        Link link = RegionLinkOf(hash);
        if (!Sse.IsSupported || link.BucketCount == 0)
            return;
        var region = new Region(_lines, link);
        Sse.Prefetch0(region.BucketAt(region.HomeBucketOf(region.TagOf(hash))));
    }

    /// <summary>
    /// Starts a stepwise prefetch of a hash's bucket, which <see cref="DirectoryPrefetch.Advance"/> continues.
    /// </summary>
    internal void BeginPrefetch(ulong hash, ref DirectoryPrefetch prefetch)
    {
        var root = new Link(_root);
        if (root.IsBranch)
            prefetch.Begin(LinksOf(root) + root.IndexOf(hash), hash);
        else if (root.BucketCount > 0)
            prefetch.Begin(_lines.Pointer(root.FirstCacheLine), root, hash);
        else
            prefetch.End();
    }

    /// <summary>
    /// Finds the first address with a matching tag, ignoring overflow buckets. If the key exists, this is almost always
    /// its address. If there is no match, <paramref name="isAbsent"/> is true unless overflow buckets remain to be
    /// searched.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryFindFirst(ulong hash, out long address, out bool isAbsent)
    {
        isAbsent = false;
        ulong* entry = _prefetched.Find(this, hash);
        if (entry == null && !TryWalk(hash, out entry, out isAbsent))
        {
            address = -1;
            return false;
        }
        address = Bucket.AddressOf(*entry);
        return true;
    }

    /// <summary>Adds an entry that the caller knows is not there. The arena must have room: <see cref="BucketArena.HasRoom"/>.</summary>
    public void Insert(ulong hash, long address)
    {
        Check.That((ulong)address < (ulong)AddressesMax);
        LinkRun slot = Descend(hash, out LinkRun parent);
        while (TryMakeRoom(hash, slot, parent))
            slot = Descend(hash, out parent);
        var region = new Region(_lines, slot.Link);
        region.Add(region.TagOf(hash), address);
        slot.SetCount(region.Link);
        Count++;
    }

    /// <summary>Fills an empty directory with entries in ascending order of hash.</summary>
    public void BulkLoad(ReadOnlySpan<DirectoryEntry> sorted)
    {
        Check.That(_root == 0);
        if (sorted.IsEmpty)
            return;
        _root = new DirectoryFill(_lines).Build(sorted, depth: 0).Word;
        Count = sorted.Length;
    }

    /// <summary>Changes an entry's address. Returns false if the entry does not exist.</summary>
    public bool Replace(ulong hash, long oldAddress, long newAddress)
    {
        Check.That((ulong)newAddress < (ulong)AddressesMax);
        ulong* entry = _prefetched.Find(this, hash);
        if (entry != null && Bucket.AddressOf(*entry) == oldAddress)
        {
            *entry = Bucket.EntryOf(Bucket.TagOf(*entry), newAddress);
            return true;
        }
        var region = new Region(_lines, RegionLinkOf(hash));
        return region.Replace(region.TagOf(hash), oldAddress, newAddress);
    }

    /// <summary>Removes an entry. Returns false if the entry does not exist.</summary>
    public bool Remove(ulong hash, long address)
    {
        LinkRun slot = Descend(hash, out _);
        var region = new Region(_lines, slot.Link);
        if (!region.Remove(region.TagOf(hash), address))
            return false;
        _lines.Arena.NoteRemoval();
        Count--;
        if (Count == 0)
        {
            slot.SetCount(region.Link);
            Clear();
        }
        else
        {
            bool shrink = region.Link.Count < RegionSizes.ShrinkBelow(region.Link.BucketCount);
            if (shrink)
                slot.SetAll(RegionReshape.Resize(_lines, region.Link, more: 0));
            else
                slot.SetCount(region.Link);
        }
        return true;
    }

    public bool Contains(ulong hash, long address)
    {
        var region = new Region(_lines, RegionLinkOf(hash));
        return region.Contains(region.TagOf(hash), address);
    }

    /// <summary>
    /// Visits, in no particular order, every entry whose hash may be in [<paramref name="fromHash"/>, end), and returns
    /// end, or 0 at the end of the hash space. The end is chosen so that about <paramref name="budget"/> entries are
    /// visited, plus at most one region. Tags hold only part of the hash, so the sink may receive entries just outside
    /// the range and must filter by the full hash. An entry that exists throughout a series of calls is always visited,
    /// even if the directory changes between them.
    /// </summary>
    public ulong Scan<TSink>(ulong fromHash, int budget, ref TSink sink)
        where TSink : IAddressSink, allows ref struct =>
        Scan(fromHash, endHash: 0, budget, ref sink);

    /// <summary>
    /// Scans within [<paramref name="fromHash"/>, <paramref name="endHash"/>), and returns <paramref name="endHash"/>
    /// when that range is finished. 0 means the end of the hash space.
    /// </summary>
    public ulong Scan<TSink>(ulong fromHash, ulong endHash, int budget, ref TSink sink)
        where TSink : IAddressSink, allows ref struct
    {
        Check.That(budget > 0 && (endHash == 0 || fromHash < endHash));
        ulong at = fromHash;
        int spent = 0;
        while (spent < budget)
        {
            Link link = Descend(at, out _).Link;
            ulong tail = ulong.MaxValue >> link.Depth;
            spent += Math.Max(1, Visit(link, at & ~tail, fromHash, endHash, ref sink));
            ulong last = at | tail;
            if (last >= endHash - 1) // an endHash of 0 wraps around to the largest hash
                return endHash;
            at = last + 1;
        }
        return at;
    }

    /// <summary>
    /// Removes all entries and returns the memory to the arena, in time linear in the number of regions.
    /// </summary>
    public void Clear()
    {
        Free(new Link(_root));
        _root = 0;
        Count = 0;
        Check.That(_lines.Bytes == 0);
    }

    public void Dispose() => Clear();

    /// <summary>
    /// Moves the regions from a hash on, and their branches, out of the arena's closed chunks. Returns the hash to
    /// continue at, or 0 at the end of the hash space.
    /// </summary>
    /// <param name="fromHash">The first hash to visit.</param>
    /// <param name="regions">The number of regions that may still be visited, which this method reduces.</param>
    internal ulong LeaveClosedChunks(ulong fromHash, ref int regions)
    {
        ulong at = fromHash;
        do
        {
            var slot = new LinkRun(ref _root, 1);
            while (slot.Link.IsBranch)
            {
                if (_lines.Arena.IsClosed(slot.Link.FirstCacheLine))
                    slot.SetAll(Move(slot.Link));
                slot = ChildOf(slot.Link, at);
            }
            if (_lines.Arena.IsClosed(slot.Link.FirstCacheLine) || new Region(_lines, slot.Link).CountOverflow() > 0)
                slot.SetAll(RegionReshape.Resize(_lines, slot.Link, more: 0));
            at = (at | (ulong.MaxValue >> slot.Link.Depth)) + 1;
        }
        while (--regions > 0 && at != 0);
        return at;
    }

    internal static int CacheLinesOf(int fanoutBits) => 1 << (fanoutBits - FanoutBitsMin);

    private bool TryWalk(ulong hash, out ulong* entry, out bool isAbsent)
    {
        isAbsent = false;
        Link link = RegionLinkOf(hash);
        if (link.BucketCount == 0)
        {
            entry = null;
            isAbsent = true;
            return false;
        }
        var walk = new BucketWalk(new Region(_lines, link), hash);
        do
        {
            if (walk.TryMatch(out entry))
                return true;
        }
        while (walk.MoveNext());
        isAbsent = !walk.HasOverflow;
        return false;
    }

    private ulong* LinksOf(Link branch) => _lines.Pointer(branch.FirstCacheLine);

    private Link RegionLinkOf(ulong hash)
    {
        var link = new Link(_root);
        while (link.IsBranch)
            link = new Link(LinksOf(link)[link.IndexOf(hash)]);
        return link;
    }

    /// <summary>
    /// Finds the links that point to a hash's region, and to its parent branch (empty if it has none).
    /// </summary>
    private LinkRun Descend(ulong hash, out LinkRun parent)
    {
        parent = default;
        var slot = new LinkRun(ref _root, 1);
        while (slot.Link.IsBranch)
        {
            parent = slot;
            slot = ChildOf(slot.Link, hash);
        }
        return slot;
    }

    /// <summary>
    /// Grows or splits the region if necessary. Returns true if it did, so the caller must descend again.
    /// </summary>
    private bool TryMakeRoom(ulong hash, LinkRun slot, LinkRun parent)
    {
        Link link = slot.Link;
        int growAt = RegionSizes.GrowAt(link.BucketCount);
        if (link.Count < growAt)
            return false;
        if (link.BucketCount < Region.BucketsMax)
        {
            slot.SetAll(RegionReshape.Resize(_lines, link, more: 1));
            return true;
        }

        // A postponed split is retried when the region is full, and then before each new overflow bucket.
        var region = new Region(_lines, link);
        if (link.Count != growAt && !region.NeedsOverflowLine(region.TagOf(hash)))
            return false;
        if (!RegionReshape.TrySplit(_lines, _hashes, link, out Link left, out Link right))
            return false;
        if (slot.Length == 1)
            slot = Widen(hash, slot, parent);
        slot.SetHalves(left, right);
        return true;
    }

    /// <summary>Prepares to split a region that has a single link, by doubling its parent or adding a branch.</summary>
    private LinkRun Widen(ulong hash, LinkRun slot, LinkRun parent)
    {
        if (parent.Length > 0 && parent.Link.FanoutBits < FanoutBitsMax && IsDense(parent.Link))
        {
            parent.SetAll(Double(parent.Link));
        }
        else
        {
            Link region = slot.Link;
            var branch = Link.Branch(_lines.RentCleared(1), FanoutBitsMin, region.Depth);
            new Span<ulong>(LinksOf(branch), 1 << FanoutBitsMin).Fill(region.Word);
            slot.SetAll(branch);
        }
        return Descend(hash, out _);
    }

    private bool IsDense(Link branch)
    {
        int links = 1 << branch.FanoutBits, distinct = 0;
        for (int index = 0; index < links; index += branch.LinkCountTo(new Link(LinksOf(branch)[index])))
            distinct++;
        return distinct * LinksPerChildMax >= links;
    }

    private Link Double(Link branch)
    {
        var larger = Link.Branch(_lines.RentCleared(CacheLinesOf(branch) * 2), branch.FanoutBits + 1, branch.Depth);
        ulong* from = LinksOf(branch), to = LinksOf(larger);
        for (int index = 0; index < 1 << branch.FanoutBits; index++)
            to[2 * index] = to[2 * index + 1] = from[index];
        _lines.Return(branch.FirstCacheLine, CacheLinesOf(branch));
        return larger;
    }

    private Link Move(Link branch)
    {
        var moved = Link.Branch(_lines.RentCleared(CacheLinesOf(branch)), branch.FanoutBits, branch.Depth);
        int links = 1 << branch.FanoutBits;
        new Span<ulong>(LinksOf(branch), links).CopyTo(new Span<ulong>(LinksOf(moved), links));
        _lines.Return(branch.FirstCacheLine, CacheLinesOf(branch));
        return moved;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private LinkRun ChildOf(Link branch, ulong hash)
    {
        ulong* links = LinksOf(branch);
        int index = branch.IndexOf(hash);
        int run = branch.LinkCountTo(new Link(links[index]));
        return new LinkRun(ref links[index & -run], run);
    }

    private static int CacheLinesOf(Link branch) => CacheLinesOf(branch.FanoutBits);

    private int Visit<TSink>(Link link, ulong prefix, ulong fromHash, ulong endHash, ref TSink sink)
        where TSink : IAddressSink, allows ref struct
    {
        int visited = 0;
        int unknownBits = 64 - Bucket.TagBits - link.TagStart;
        ulong beforeTag = prefix & ~(ulong.MaxValue >> link.TagStart);
        foreach (ulong entry in new Region(_lines, link).Entries())
        {
            ulong lowest = beforeTag | (ulong)Bucket.TagOf(entry) << unknownBits;
            ulong highest = lowest | ((1UL << unknownBits) - 1);
            if (highest < fromHash || lowest > endHash - 1)
                continue;
            sink.Visit(Bucket.AddressOf(entry));
            visited++;
        }
        return visited;
    }

    // Recursion is bounded by the depth of branches: at most DepthMax / FanoutBitsMin.
    private void Free(Link link)
    {
        if (!link.IsBranch)
        {
            new Region(_lines, link).Return();
            return;
        }
        int run;
        for (int index = 0; index < 1 << link.FanoutBits; index += run)
        {
            var child = new Link(LinksOf(link)[index]);
            run = link.LinkCountTo(child);
            Free(child);
        }
        _lines.Return(link.FirstCacheLine, CacheLinesOf(link));
    }
}
