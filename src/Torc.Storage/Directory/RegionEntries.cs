using System.Numerics;

namespace Torc.Storage.Directory;

/// <summary>
/// Enumerates all entries of a <see cref="Region"/>, including overflow buckets, in no particular order.
/// </summary>
internal unsafe ref struct RegionEntries
{
    private readonly DirectoryLines _lines;
    private readonly Region _region;
    private ulong* _bucket;
    private uint _left; // bit mask of the current bucket's unvisited entries
    private int _index;

    public RegionEntries(DirectoryLines lines, Region region)
    {
        _lines = lines;
        _region = region;
        _index = -1;
    }

    public ulong Current { get; private set; }

    public readonly RegionEntries GetEnumerator() => this;

    public bool MoveNext()
    {
        while (_left == 0)
        {
            uint overflow = _bucket == null ? 0 : Bucket.OverflowLine(_bucket);
            if (overflow != 0)
                _bucket = _lines.Pointer(overflow);
            else if (++_index < _region.Link.BucketCount)
                _bucket = _region.BucketAt(_index);
            else
                return false;
            _left = Bucket.OccupiedMask(_bucket);
        }
        Current = _bucket[BitOperations.TrailingZeroCount(_left)];
        _left &= _left - 1;
        return true;
    }
}
