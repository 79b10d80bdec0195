using System.Runtime.InteropServices;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// Lets the scans for one pattern skip the records on disk whose keys do not match. Scans go in hash order, so each key
/// would otherwise cost a random read.
/// </summary>
/// <remarks>
/// A segment's hint file is searched only after the scans have read a number of its records. A single SCAN call, or the
/// scan of a small database beside a large one, therefore does not pay for reading all hint files. Sealed segments
/// never change, so the result of a search stays valid.
/// </remarks>
internal sealed class PatternFilter(SegmentTable segments, ulong logId, IKeyPattern pattern)
{
    /// <summary>A segment is searched after one read for this many of its bytes.</summary>
    private const int SegmentBytesPerRead = 256 << 10;
    private const int ReadsMin = 16;

    /// <summary>If more keys match, in one segment or in all, the pattern is too common to gain much.</summary>
    private const int SegmentMatchesMax = 16 << 10, MatchesMax = 256 << 10;

    private readonly Dictionary<long, (int Reads, HintSearch? Search)> _bySequence = [];

    public IKeyPattern Pattern => pattern;

    public int CachedSegments => _bySequence.Count;

    /// <summary>Whether the record is only on disk, and known not to match.</summary>
    public bool Excludes(long address)
    {
        Segment segment = segments.SegmentAt(address, out int offset);
        return !segment.HasInMemory(offset)
            && _bySequence.TryGetValue(segment.Sequence, out (int Reads, HintSearch? Search) known)
            && known.Search is { } search && search.Excludes(offset);
    }

    /// <summary>Counts the read of a record, and adds the search of its segment to that read when it is due.</summary>
    public void OnReading(Segment segment, ColdRead read)
    {
        if (!segment.HasHintFile || segment.IsDamaged)
            return;
        if (_bySequence.Count > 2 * segments.InLogOrder.Count)
            _bySequence.Clear(); // most entries belong to deleted segments
        ref (int Reads, HintSearch? Search) known =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_bySequence, segment.Sequence, out _);
        if (known.Search is { WasPostponed: false } || read.HasSearch
            || ++known.Reads < Math.Max(ReadsMin, segment.End / SegmentBytesPerRead))
            return;
        int matchesLeft = MatchesMax - _bySequence.Values.Sum(static each => each.Search?.MatchCount ?? 0);
        known.Search = new HintSearch(logId, segment, pattern, Math.Min(SegmentMatchesMax, matchesLeft));
        read.Search = known.Search;
    }
}
