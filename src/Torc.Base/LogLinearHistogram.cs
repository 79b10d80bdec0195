using System.Numerics;

namespace Torc.Base;

/// <summary>
/// A histogram of durations whose percentiles have a relative error of at most 1/256, as in Gil Tene's HdrHistogram.
/// Each value below 512 has its own bucket. Above that, each power of two is divided into 256 equal buckets. Larger
/// values than the maximum are clamped. The class is not thread-safe, so keep one histogram per thread and add them up.
/// <code>
/// value      0 .. 511      512 .. 1023     1024 .. 2047    ...   up to 2^40 - 1 (18 minutes in ns)
/// bucket     0 .. 511      512 .. 767      768 .. 1023     ...
/// width      1             2               4
/// </code>
/// </summary>
public sealed class LogLinearHistogram
{
    public const long ValueMax = (1L << 40) - 1;

    private const int DivisionBits = 8;
    private const int Divisions = 1 << DivisionBits;
    private static readonly int BucketsCount = BucketOf(ValueMax) + 1;
    private readonly long[] _counts = new long[BucketsCount];
    private double _sum;

    public long Count { get; private set; }

    /// <summary>The exact maximum of the added values, or 0 if the histogram is empty.</summary>
    public long Max { get; private set; }

    public double Mean => Count == 0 ? 0 : _sum / Count;

    public void Add(long value)
    {
        value = Math.Clamp(value, 0, ValueMax);
        _counts[BucketOf(value)]++;
        Count++;
        _sum += value;
        if (value > Max)
            Max = value;
    }

    public void Add(LogLinearHistogram other)
    {
        for (int bucket = 0; bucket < _counts.Length; bucket++)
            _counts[bucket] += other._counts[bucket];
        Count += other.Count;
        _sum += other._sum;
        Max = Math.Max(Max, other.Max);
    }

    public void Clear()
    {
        Array.Clear(_counts);
        Count = 0;
        _sum = 0;
        Max = 0;
    }

    /// <summary>
    /// Returns the value at the given quantile (0 to 1), rounded up to its bucket's upper bound, or 0 if the histogram
    /// is empty.
    /// </summary>
    public long Percentile(double quantile)
    {
        Check.That(quantile is >= 0 and <= 1);
        long rank = Math.Max(1, (long)Math.Ceiling(quantile * Count)), seen = 0;
        for (int bucket = 0; bucket < _counts.Length; bucket++)
        {
            seen += _counts[bucket];
            if (seen >= rank)
                return Math.Min(UpperBoundOf(bucket), Max);
        }
        return Max;
    }

    public static int BucketOf(long value)
    {
        if (value < 2 * Divisions)
            return (int)value;
        int shift = BitOperations.Log2((ulong)value) - DivisionBits;
        return shift * Divisions + (int)(value >> shift);
    }

    public static long UpperBoundOf(int bucket)
    {
        if (bucket < 2 * Divisions)
            return bucket;
        int shift = bucket / Divisions - 1;
        return ((long)(bucket - shift * Divisions + 1) << shift) - 1;
    }
}
