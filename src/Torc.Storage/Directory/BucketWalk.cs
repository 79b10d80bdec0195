using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Torc.Storage.Directory;

/// <summary>
/// The probe sequence of a hash within one region (a small hash table): first its home bucket, then the following
/// buckets into which entries may have spilled. Overflow buckets are not visited. The struct has no managed references,
/// so it can be stored in bulk. It is valid until the directory changes.
/// </summary>
internal unsafe struct BucketWalk
{
    private ulong* _first; // the region's first bucket
    private ulong* _home;
    private uint _tag;
    private int _buckets;
    private ulong* _bucket;
    private int _probed;

    public BucketWalk(scoped in Region region, ulong hash)
        : this(region.BucketAt(0), region.Link, hash)
    {
    }

    private BucketWalk(ulong* first, Link region, ulong hash) => Begin(first, region, hash);

    /// <param name="first">The region's first bucket.</param>
    /// <param name="region">The link that describes the region.</param>
    /// <param name="hash">The hash to look up.</param>
    public void Begin(ulong* first, Link region, ulong hash)
    {
        _tag = Region.TagOf(hash, region);
        _buckets = region.BucketCount;
        _first = first;
        _bucket = _home = first + Region.HomeBucketOf(_tag, region) * Bucket.WordsPerBucket;
        _probed = 0;
    }

    public void End() => _bucket = null;

    /// <summary>Whether a bucket remains to be probed.</summary>
    public readonly bool IsActive => _bucket != null;

    /// <summary>Whether the home bucket has overflow buckets.</summary>
    public readonly bool HasOverflow => _home != null && Bucket.OverflowLine(_home) != 0;

    /// <summary>Prefetches the current bucket into the CPU cache.</summary>
    public readonly void Prefetch()
    {
        if (Sse.IsSupported && _bucket != null)
            Sse.Prefetch0(_bucket);
    }

    /// <summary>Finds the first entry in the current bucket whose tag (partial hash) matches.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly bool TryMatch(out ulong* entry)
    {
        uint matches = Bucket.MatchTag(_bucket, _tag);
        entry = matches == 0 ? null : _bucket + BitOperations.TrailingZeroCount(matches);
        return matches != 0;
    }

    /// <summary>Moves to the next bucket that may contain the hash. Returns false if there is none.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MoveNext()
    {
        if (!Bucket.HasSpills(_bucket) || ++_probed == _buckets)
        {
            _bucket = null;
            return false;
        }
        _bucket += Bucket.WordsPerBucket;
        if (_bucket == _first + _buckets * Bucket.WordsPerBucket)
            _bucket = _first;
        return true;
    }
}
