using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Torc.Storage.Directory;

/// <summary>
/// A key directory lookup that advances by one memory load per step, so that the cache misses of many lookups overlap.
/// It visits the link to the key's region (leaf), the home bucket, and then the buckets into which the key may have
/// spilled. Each step reads the memory that the previous step prefetched, and prefetches the next.
/// The struct has no managed references, so it can be stored in bulk. It is initialized in place, because copying it
/// would stall on the preceding stores. It is valid until the directory changes.
/// </summary>
internal unsafe struct DirectoryPrefetch
{
    private ulong* _link; // points to the key's link, a packed pointer to a tree node; null once the walk has begun
    private BucketWalk _walk;

    public ulong Hash { get; private set; }

    /// <summary>Whether the lookup has more steps.</summary>
    public readonly bool IsActive => _link != null || _walk.IsActive;

    /// <param name="link">The root branch's link for this hash.</param>
    /// <param name="hash">The key's hash.</param>
    public void Begin(ulong* link, ulong hash)
    {
        Hash = hash;
        _link = link;
        _walk.End();
        if (Sse.IsSupported)
            Sse.Prefetch0(link);
    }

    /// <param name="first">The first bucket of a directory that has only one region.</param>
    /// <param name="region">The link that describes the region.</param>
    /// <param name="hash">The key's hash.</param>
    public void Begin(ulong* first, Link region, ulong hash)
    {
        Hash = hash;
        _link = null;
        _walk.Begin(first, region, hash);
        _walk.Prefetch();
    }

    /// <summary>Ends the lookup.</summary>
    public void End()
    {
        _link = null;
        _walk.End();
    }

    /// <summary>
    /// Performs one step. Returns true, and ends the lookup, if it found an entry that matches the hash.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Advance(BucketArena lines, out ulong* entry)
    {
        if (_link != null)
        {
            BeginWalk(lines);
            entry = null;
            return false;
        }
        if (_walk.TryMatch(out entry))
        {
            _walk.End();
            return true;
        }
        if (_walk.MoveNext())
            _walk.Prefetch();
        return false;
    }

    private void BeginWalk(BucketArena lines)
    {
        var link = new Link(*_link);
        while (link.IsBranch) // branches below the root are rare, so they are not prefetched
            link = new Link(((ulong*)lines.Pointer(link.FirstCacheLine))[link.IndexOf(Hash)]);
        _link = null;
        if (link.BucketCount == 0)
            return;
        _walk.Begin((ulong*)lines.Pointer(link.FirstCacheLine), link, Hash);
        _walk.Prefetch();
    }
}
