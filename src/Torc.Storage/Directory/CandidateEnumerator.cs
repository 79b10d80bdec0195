using System.Numerics;

namespace Torc.Storage.Directory;

/// <summary>
/// Enumerates the record addresses whose tag (partial hash) matches a hash. There is almost never more than one. The
/// enumerator is valid until the directory changes.
/// It searches one region (a leaf of the key directory): first the hash's home bucket, then the following buckets into
/// which entries have spilled, and finally the home bucket's overflow chain.
/// </summary>
public unsafe ref struct CandidateEnumerator
{
    private readonly DirectoryLines _lines;
    private readonly ulong* _first; // the region's first bucket
    private readonly ulong* _home;
    private readonly uint _tag;
    private ulong* _bucket;
    private uint _matches;
    private int _bucketsLeft; // includes the current bucket; 0 while following the overflow chain
    private readonly ulong* _last;

    internal CandidateEnumerator(DirectoryLines lines, Link link, ulong hash)
    {
        _lines = lines;
        if (link.BucketCount == 0)
            return;
        var region = new Region(lines, link);
        _tag = region.TagOf(hash);
        _first = region.BucketAt(0);
        _last = region.BucketAt(link.BucketCount - 1);
        _home = region.BucketAt(region.HomeBucketOf(_tag));
        _bucket = _home;
        _bucketsLeft = link.BucketCount;
        _matches = Bucket.MatchTag(_home, _tag);
    }

    public long Current { get; private set; }

    public readonly CandidateEnumerator GetEnumerator() => this;

    public bool MoveNext()
    {
        while (_matches == 0)
        {
            if (!MoveToNextBucket())
                return false;
            _matches = Bucket.MatchTag(_bucket, _tag);
        }
        Current = Bucket.AddressOf(_bucket[BitOperations.TrailingZeroCount(_matches)]);
        _matches &= _matches - 1;
        return true;
    }

    private bool MoveToNextBucket()
    {
        if (_bucket == null)
            return false;
        if (_bucketsLeft > 0)
        {
            if (--_bucketsLeft > 0 && Bucket.HasSpills(_bucket))
            {
                _bucket = _bucket == _last ? _first : _bucket + Bucket.WordsPerBucket;
                return true;
            }
            _bucketsLeft = 0;
            _bucket = _home;
        }
        uint overflow = Bucket.OverflowLine(_bucket);
        _bucket = overflow == 0 ? null : _lines.Pointer(overflow);
        return overflow != 0;
    }
}
