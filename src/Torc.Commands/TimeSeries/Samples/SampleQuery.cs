namespace Torc.Commands.TimeSeries.Samples;

/// <summary>The point in a bucket whose timestamp is reported with its aggregate.</summary>
internal enum BucketTime
{
    Start,
    Middle,
    End,
}

/// <summary>
/// A query on one series. It selects an inclusive time range, and then applies the filters, the aggregation and the
/// count limit, in that order.
/// </summary>
internal sealed record SampleQuery(long From, long To)
{
    /// <summary>The maximum number of samples in one reply.</summary>
    public const int SamplesMax = 2_000_000;

    public bool IsBackwards { get; init; }

    /// <summary>The sorted timestamps of FILTER_BY_TS, or null to accept any time.</summary>
    public long[]? Times { get; init; }

    public (double Min, double Max)? ValueRange { get; init; }

    public long Count { get; init; } = long.MaxValue;

    public Aggregation? Aggregation { get; init; }

    public BucketTime BucketTime { get; init; }

    /// <summary>
    /// EMPTY: buckets without samples are reported too, if the series has samples both before and after them.
    /// </summary>
    public bool ReportsEmpty { get; init; }

    /// <summary>
    /// Returns the matching samples. A result longer than <see cref="SamplesMax"/> is truncated, and the caller must
    /// report an error.
    /// </summary>
    /// <param name="row">The series.</param>
    /// <param name="floor">Samples before this time are ignored.</param>
    public List<Sample> Run(scoped in SeriesRow row, long floor)
    {
        List<Sample> found = [];
        long from = Math.Max(Math.Max(From, floor), Times?[0] ?? 0), to = Math.Min(To, Times?[^1] ?? long.MaxValue);
        if (from > to)
            return found;
        if (Aggregation is { } buckets)
        {
            Aggregate(row, buckets, (floor, from, to), found);
            return found;
        }
        for (SampleCursor cursor = row.Walk(from, to, IsBackwards); HasRoom(found) && Next(ref cursor) is { } sample;)
            found.Add(sample);
        return found;
    }

    private bool HasRoom(List<Sample> found) => found.Count < Count && found.Count <= SamplesMax;

    /// <summary>Aggregates skip NaN, which marks a missing measurement.</summary>
    private bool Accepts(Sample sample) =>
        (Times is null || Array.BinarySearch(Times, sample.Time) >= 0)
        && (ValueRange is not var (min, max) || (sample.Value >= min && sample.Value <= max))
        && !(double.IsNaN(sample.Value) && Aggregation is not null);

    private Sample? Next(ref SampleCursor cursor)
    {
        while (cursor.MoveNext())
        {
            if (Accepts(cursor.Current))
                return cursor.Current;
        }
        return null;
    }

    private void Aggregate(scoped in SeriesRow row, Aggregation buckets, (long Floor, long From, long To) range, List<Sample> found)
    {
        // Empty buckets and time-weighted averages (Twa) depend on the samples just outside the range.
        bool needsNeighbors = ReportsEmpty || buckets.Kind == Aggregator.Twa;
        Sample? earlier = needsNeighbors && row.NonNaNBefore(range.From) is { } before
            && before.Time >= range.Floor && Accepts(before) ? before : null;
        Sample? later = needsNeighbors && row.NonNaNAfter(range.To) is { } after && Accepts(after) ? after : null;
        (Sample? previous, Sample? pastRange, long scanStart, long scanEnd) = IsBackwards ? (later, earlier, range.To, range.From) : (earlier, later, range.From, range.To);
        SampleCursor cursor = row.Walk(range.From, range.To, IsBackwards);
        Sample? next = Next(ref cursor);
        for (long time = scanStart; HasRoom(found);)
        {
            bool reportsGap = ReportsEmpty && previous is not null && (next ?? pastRange) is not null;
            if (!reportsGap && next is null)
                return;
            long start = buckets.StartOf(reportsGap ? time : next!.Value.Time), last = buckets.LastOf(start), end = last == long.MaxValue ? last : last + 1;
            (var values, Sample? beforeBucket) = (new Accumulator(buckets.Kind), previous);
            for (; next is { } sample && sample.Time >= start && sample.Time <= last; (previous, next) = (sample, Next(ref cursor)))
                values.Add(sample);
            (earlier, later) = IsBackwards ? (next ?? pastRange, beforeBucket) : (beforeBucket, next ?? pastRange);
            long timestamp = BucketTime switch
            {
                BucketTime.Start => start,
                BucketTime.End => end,
                _ => Math.Min(start, long.MaxValue - (buckets.BucketMs / 2)) + (buckets.BucketMs / 2)
            };
            found.Add(new Sample(Math.Max(timestamp, 0), values.Result(earlier, later, Math.Max(start, range.From), Math.Min(end, range.To))));
            if (scanEnd >= start && scanEnd <= last)
                return;
            time = IsBackwards ? start - 1 : end;
        }
    }
}
