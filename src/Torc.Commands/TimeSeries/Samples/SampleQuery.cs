using Torc.Core.Rows.Steps;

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

    /// <summary>Reading a sample takes about as long as searching this many bytes.</summary>
    private const int SampleCostBytes = 32;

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
    /// <param name="progress">Lets a query that reads many samples pause.</param>
    public List<Sample> Run(scoped in SeriesRow row, long floor, CommandProgress progress)
    {
        long from = Math.Max(Math.Max(From, floor), Times?[0] ?? 0), to = Math.Min(To, Times?[^1] ?? long.MaxValue);
        State state = progress.Resume<State>();
        if (from > to || state.IsDone)
            return state.Found;
        if (Aggregation is { } buckets)
        {
            Aggregate(row, buckets, (floor, from, to), state, progress);
        }
        else
        {
            SampleCursor cursor = Walk(row, from, to, state);
            while (HasRoom(state.Found) && Next(ref cursor, state, progress) is { } sample)
            {
                state.Found.Add(sample);
                state.Pass(sample, progress);
            }
        }
        state.IsDone = true;
        return state.Found;
    }

    private bool HasRoom(List<Sample> found) => found.Count < Count && found.Count <= SamplesMax;

    /// <summary>Aggregates skip NaN, which marks a missing measurement.</summary>
    private bool Accepts(Sample sample) =>
        (Times is null || Array.BinarySearch(Times, sample.Time) >= 0)
        && (ValueRange is not var (min, max) || (sample.Value >= min && sample.Value <= max))
        && !(double.IsNaN(sample.Value) && Aggregation is not null);

    /// <summary>Returns a cursor that begins after the last sample of the earlier steps.</summary>
    private SampleCursor Walk(scoped in SeriesRow row, long from, long to, State state)
    {
        if (state.LastTime is not { } last)
            return row.Walk(from, to, IsBackwards);
        SampleCursor cursor = IsBackwards ? row.Walk(from, last, isBackwards: true) : row.Walk(last, to);
        cursor.MoveNext();
        return cursor;
    }

    private Sample? Next(ref SampleCursor cursor, State state, CommandProgress progress)
    {
        while (cursor.MoveNext())
        {
            if (Accepts(cursor.Current))
                return cursor.Current;
            state.Pass(cursor.Current, progress);
        }
        return null;
    }

    private void Aggregate(
        scoped in SeriesRow row, Aggregation buckets, (long Floor, long From, long To) range, State state,
        CommandProgress progress)
    {
        // Empty buckets and time-weighted averages (Twa) depend on the samples just outside the range.
        bool needsNeighbors = ReportsEmpty || buckets.Kind == Aggregator.Twa;
        Sample? earlier = needsNeighbors && row.NonNaNBefore(range.From) is { } before
            && before.Time >= range.Floor && Accepts(before) ? before : null;
        Sample? later = needsNeighbors && row.NonNaNAfter(range.To) is { } after && Accepts(after) ? after : null;
        Sample? pastRange = IsBackwards ? earlier : later;
        long scanEnd = IsBackwards ? range.From : range.To;
        state.Previous ??= IsBackwards ? later : earlier;
        state.Time ??= IsBackwards ? range.To : range.From;
        SampleCursor cursor = Walk(row, range.From, range.To, state);
        Sample? next = Next(ref cursor, state, progress);
        while (HasRoom(state.Found))
        {
            if (state.BucketStart is null)
            {
                bool reportsGap = ReportsEmpty && state.Previous is not null && (next ?? pastRange) is not null;
                if (!reportsGap && next is null)
                    return;
                state.BucketStart = buckets.StartOf(reportsGap ? state.Time.Value : next!.Value.Time);
                state.Values = new Accumulator(buckets.Kind);
                state.BeforeBucket = state.Previous;
            }
            long start = state.BucketStart.Value, last = buckets.LastOf(start);
            long end = last == long.MaxValue ? last : last + 1;
            while (next is { } sample && sample.Time >= start && sample.Time <= last)
            {
                state.Values.Add(sample);
                state.Previous = sample;
                state.Pass(sample, progress);
                next = Next(ref cursor, state, progress);
            }
            earlier = IsBackwards ? next ?? pastRange : state.BeforeBucket;
            later = IsBackwards ? state.BeforeBucket : next ?? pastRange;
            double value = state.Values.Result(earlier, later, Math.Max(start, range.From), Math.Min(end, range.To));
            state.Found.Add(new Sample(Math.Max(TimestampOf(buckets, start, end), 0), value));
            if (scanEnd >= start && scanEnd <= last)
                return;
            state.Time = IsBackwards ? start - 1 : end;
            state.BucketStart = null;
        }
    }

    private long TimestampOf(Aggregation buckets, long start, long end) => BucketTime switch
    {
        BucketTime.Start => start,
        BucketTime.End => end,
        _ => Math.Min(start, long.MaxValue - (buckets.BucketMs / 2)) + (buckets.BucketMs / 2),
    };

    private sealed class State
    {
        private Accumulator _values;

        public List<Sample> Found { get; } = [];

        public bool IsDone { get; set; }

        /// <summary>The last sample that has been used or rejected.</summary>
        public long? LastTime { get; private set; }

        /// <summary>The last accepted sample.</summary>
        public Sample? Previous { get; set; }

        /// <summary>A time in the bucket that follows the reported ones.</summary>
        public long? Time { get; set; }

        /// <summary>The bucket that <see cref="Values"/> belong to, or null between two buckets.</summary>
        public long? BucketStart { get; set; }

        public Sample? BeforeBucket { get; set; }

        public ref Accumulator Values => ref _values;

        public void Pass(Sample sample, CommandProgress progress)
        {
            LastTime = sample.Time;
            progress.Advance(SampleCostBytes);
        }
    }
}
