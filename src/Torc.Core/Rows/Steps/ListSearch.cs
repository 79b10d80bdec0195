using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Steps;

/// <summary>Which occurrences of an element to find, counted in the direction of the search.</summary>
/// <param name="IsFromEnd">Whether to search from the tail.</param>
/// <param name="Wanted">The maximum number of matches to return.</param>
/// <param name="Skipped">The number of matches to pass over first.</param>
/// <param name="ExaminedMax">The maximum number of elements to examine.</param>
public readonly record struct ListQuery(bool IsFromEnd, int Wanted, int Skipped = 0, int ExaminedMax = int.MaxValue)
{
    internal bool Continues(int examined, long matches) => examined < ExaminedMax && matches < (long)Skipped + Wanted;
}

/// <summary>Adjacent matches, with the rank and the content offset of the one that is nearest to the head.</summary>
public readonly record struct ListMatches(int Rank, int Count, long Offset, int ElementBytes)
{
    public long Bytes => (long)Count * ElementBytes;
}

/// <summary>
/// Searches a list in steps. The content is divided into segments of whole elements, and each segment remembers its
/// matches relative to its own start. An edit between two steps therefore invalidates only the segments that it
/// touches, and the result is always that of the list's latest version.
/// </summary>
public sealed class ListSearch : IEditFollower
{
    /// <summary>A segment takes this share of a step, or more if the list would have too many segments.</summary>
    private const int SegmentsPerStep = 8, SegmentsMax = 8_192;

    private readonly List<Segment> _segments = []; // in the order of the search
    private bool _isFromEnd;
    private long _length;
    private long _runCount;

    /// <summary>Returns the matches in the order of the search. The row must be a live list.</summary>
    public static List<ListMatches> Find(scoped in RowView row, scoped ReadOnlySpan<byte> element, in ListQuery query)
    {
        if (row.Large is LargeRow large)
        {
            var progress = CommandProgress.Of(row);
            ListSearch search = progress.Resume<ListSearch>();
            search.ScanAsNeeded(large.Elements, element, query, progress);
            return Collect(CollectionsMarshal.AsSpan(search._segments), query, large.Count, large.ContentLength);
        }
        ReadOnlySpan<byte> content = row.Value[ValuePatch.HeaderBytesOf(RowKind.List, row.Value)..];
        var whole = new Segment { IsScanned = true };
        whole.Append(content, element);
        return Collect([whole], query, whole.Count, whole.Length);
    }

    long IEditFollower.OnSplice(long offset, long removed, long added)
    {
        if (_segments.Count == 0)
            return 0;
        long start = _isFromEnd ? _length - offset - removed : offset, position = 0, invalidated = 0;
        int first = 0;
        for (; first < _segments.Count - 1 && position + _segments[first].Length <= start; first++)
            position += _segments[first].Length;
        long mergedBytes = 0;
        int end = first;
        do
        {
            Segment touched = _segments[end++];
            mergedBytes += touched.Length;
            invalidated += touched.IsScanned ? touched.Length : 0;
            _runCount -= touched.Runs?.Count ?? 0;
        }
        while (position + mergedBytes < start + removed);
        _segments.RemoveRange(first, end - first);
        if (mergedBytes - removed + added > 0)
            _segments.Insert(first, new Segment { Length = mergedBytes - removed + added });
        _length += added - removed;
        return invalidated == 0 ? 0 : Math.Max(invalidated - removed, 0) + added;
    }

    private static List<ListMatches> Collect(ReadOnlySpan<Segment> segments, in ListQuery query, int count, long length)
    {
        List<ListMatches> found = [];
        long position = 0, passed = 0, last = (long)query.Skipped + query.Wanted;
        for (int index = 0, examined = 0; index < segments.Length && query.Continues(examined, passed); index++)
        {
            ref readonly Segment segment = ref segments[index];
            ReadOnlySpan<Run> runs = CollectionsMarshal.AsSpan(segment.Runs);
            int rank = query.IsFromEnd ? count - examined - segment.Count : examined;
            long offset = query.IsFromEnd ? length - position - segment.Length : position, before = passed;
            for (int next = 0; next < runs.Length; next++)
            {
                Run run = runs[query.IsFromEnd ? runs.Length - 1 - next : next];
                int distance = query.IsFromEnd ? count - rank - run.Rank - run.Count : rank + run.Rank;
                long from = Math.Max(query.Skipped - passed, 0);
                long to = Math.Min(run.Count, Math.Min(last - passed, query.ExaminedMax - distance));
                passed += run.Count;
                if (from >= to)
                    continue;
                int lowest = (int)(query.IsFromEnd ? run.Count - to : from);
                found.Add(new ListMatches(
                    rank + run.Rank + lowest, (int)(to - from), offset + run.Offset + (lowest * run.ElementBytes),
                    run.ElementBytes));
            }
            passed = before + segment.Matches;
            examined += segment.Count;
            position += segment.Length;
        }
        return found;
    }

    private void ScanAsNeeded(
        ElementContent list, scoped ReadOnlySpan<byte> element, in ListQuery query, CommandProgress progress)
    {
        if (_segments.Count == 0)
        {
            _isFromEnd = query.IsFromEnd;
            _length = list.Length;
            _segments.Add(new Segment { Length = _length });
        }
        Check.That(_length == list.Length);
        long bytesMax = Math.Clamp(_length / SegmentsMax, progress.StepBytes / SegmentsPerStep, progress.StepBytes);
        long position = 0, passed = 0;
        for (int index = 0, examined = 0; index < _segments.Count && query.Continues(examined, passed); index++)
        {
            Segment segment = _segments[index];
            bool lacksRuns = segment is { Matches: > 0, Runs: null } && passed + segment.Matches > query.Skipped;
            if (!segment.IsScanned || lacksRuns)
            {
                // Most searches end near their start, so the first segments are short.
                long unscanned = segment.Length;
                segment = Scan(list, element, position, unscanned, Math.Min(position, bytesMax));
                if (passed + segment.Matches <= query.Skipped)
                    segment.Runs = null;
                list.CheckMemory((_runCount + (segment.Runs?.Count ?? 0)) * Unsafe.SizeOf<Run>());
                _runCount += segment.Runs?.Count ?? 0;
                _segments[index] = segment;
                if (segment.Length < unscanned)
                    _segments.Insert(index + 1, new Segment { Length = unscanned - segment.Length });
                progress.Advance(segment.Length);
            }
            passed += segment.Matches;
            examined += segment.Count;
            position += segment.Length;
        }
    }

    /// <summary>Scans at least one page, and about the wanted number of bytes, of a range that is unscanned.</summary>
    private Segment Scan(
        ElementContent list, scoped ReadOnlySpan<byte> element, long position, long length, long wanted)
    {
        long start = position, end = position + length;
        if (_isFromEnd)
        {
            end = _length - position;
            start = Math.Max(end - length, list.PageStartOf(Math.Max(end - Math.Max(wanted, 1), 0)));
        }
        var segment = new Segment { IsScanned = true };
        do
        {
            ReadOnlySpan<byte> page = list.BytesFrom(start + segment.Length);
            segment.Append(page[..(int)Math.Min(page.Length, end - start - segment.Length)], element);
        }
        while (start + segment.Length < end && (_isFromEnd || segment.Length < wanted));
        return segment;
    }

    /// <summary>Like <see cref="ListMatches"/>, relative to a segment.</summary>
    private record struct Run(int Rank, int Count, int Offset, int ElementBytes);

    private struct Segment
    {
        public long Length;
        public bool IsScanned;
        public int Count;
        public int Matches;

        /// <summary>In ascending order. Null if there are no matches, or the search skips all of them.</summary>
        public List<Run>? Runs;

        public void Append(scoped ReadOnlySpan<byte> packed, scoped ReadOnlySpan<byte> element)
        {
            PackedElement next = default;
            int count = Count;
            for (; next.MoveNext(RowKind.List, packed); count++)
            {
                if (next.HasName(packed, element))
                    AddMatch(count, (int)Length + next.Start, next.End - next.Start);
            }
            Check.That(next.End == packed.Length);
            Count = count;
            Length += packed.Length;
        }

        private void AddMatch(int rank, int offset, int bytes)
        {
            Matches++;
            Runs ??= [];
            if (Runs is [.., Run last] && last.Rank + last.Count == rank && last.ElementBytes == bytes)
                Runs[^1] = last with { Count = last.Count + 1 };
            else
                Runs.Add(new Run(rank, 1, offset, bytes));
        }
    }
}
