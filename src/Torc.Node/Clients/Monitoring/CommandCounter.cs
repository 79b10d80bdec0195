using System.Numerics;

namespace Torc.Node.Clients.Monitoring;

/// <summary>
/// The call counts and latency histogram of one command. Each power-of-two latency bucket is divided into
/// <see cref="BinsPerBucket"/> bins of equal width, for more precise percentiles.
/// </summary>
/// <remarks>
/// Each thread counts in its own stripe, because shared counters would move between the cores' caches for every
/// pipeline. Readers add up the stripes.
/// </remarks>
public sealed class CommandCounter(string name)
{
    /// <summary>The total number of histogram bins.</summary>
    public const int Bins = NodeMetrics.LatencyBuckets * BinsPerBucket;

    private const int BinsPerBucket = 8;
    private const int BinBits = 3;
    private const int Stripes = 16;

    /// <summary>The index of the total time in a stripe, which follows the bins.</summary>
    private const int MicrosIndex = Bins;

    private static int _threads;

    [ThreadStatic]
    private static int _threadNumber;

    private readonly long[]?[] _stripes = new long[]?[Stripes]; // created on demand: a node never sees most commands
    private long _failed, _timedOut, _rejected;

    public string Name { get; } = name;

    public long Calls => Sum(0, Bins);

    public long Micros => Sum(MicrosIndex, 1);

    /// <summary>Calls answered with an error, timeouts included.</summary>
    public long Failed => Volatile.Read(ref _failed);

    /// <summary>Calls whose outcome is not known.</summary>
    public long TimedOut => Volatile.Read(ref _timedOut);

    /// <summary>Calls that were refused before they ran, for example for wrong arguments or a missing login.</summary>
    public long Rejected => Volatile.Read(ref _rejected);

    public long InBucket(int bucket) => Sum(bucket * BinsPerBucket, BinsPerBucket);

    /// <summary>
    /// Returns the latency in microseconds at a quantile between 0 and 1, rounded up by at most an eighth. Returns 0 if
    /// there were no calls.
    /// </summary>
    public long Percentile(double quantile)
    {
        Span<long> bins = stackalloc long[Bins];
        AddLatenciesTo(bins);
        return Percentile(bins, quantile);
    }

    /// <summary>
    /// Adds this command's histogram to a span of <see cref="Bins"/> counts, for percentiles across several commands
    /// or over an interval.
    /// </summary>
    public void AddLatenciesTo(Span<long> bins)
    {
        foreach (long[]? stripe in _stripes)
        {
            for (int bin = 0; stripe is not null && bin < Bins; bin++)
                bins[bin] += Volatile.Read(ref stripe[bin]);
        }
    }

    /// <summary>Returns a percentile of a histogram that <see cref="AddLatenciesTo"/> has filled.</summary>
    public static long Percentile(ReadOnlySpan<long> bins, double quantile)
    {
        long calls = 0, seen = 0;
        foreach (long count in bins)
            calls += count;
        long wanted = (long)Math.Ceiling(calls * quantile);
        for (int bin = 0; bin < bins.Length; bin++)
        {
            seen += bins[bin];
            if (seen >= wanted && seen > 0)
                return UpperBoundOf(bin);
        }
        return 0;
    }

    public void Count(long micros, int calls)
    {
        long[] stripe = StripeOfThisThread();
        Interlocked.Add(ref stripe[MicrosIndex], micros * calls);
        Interlocked.Add(ref stripe[BinOf(micros)], calls);
    }

    private long[] StripeOfThisThread()
    {
        if (_threadNumber == 0)
            _threadNumber = Interlocked.Increment(ref _threads);
        int index = _threadNumber & (Stripes - 1);
        if (_stripes[index] is null)
            Interlocked.CompareExchange(ref _stripes[index], new long[Bins + 1], null);
        return _stripes[index]!;
    }

    private long Sum(int first, int count)
    {
        long sum = 0;
        foreach (long[]? stripe in _stripes)
        {
            for (int bin = first; stripe is not null && bin < first + count; bin++)
                sum += Volatile.Read(ref stripe[bin]);
        }
        return sum;
    }

    public void CountFailed(long micros, bool timedOut)
    {
        Count(micros, 1);
        Interlocked.Increment(ref _failed);
        if (timedOut)
            Interlocked.Increment(ref _timedOut);
    }

    public void CountRejected() => Interlocked.Increment(ref _rejected);

    public void Reset()
    {
        Volatile.Write(ref _failed, 0);
        Volatile.Write(ref _timedOut, 0);
        Volatile.Write(ref _rejected, 0);
        foreach (long[]? stripe in _stripes)
            stripe.AsSpan().Clear();
    }

    /// <summary>
    /// Returns the bin of a latency. Its bit length selects the bucket, and the three bits after the leading one select
    /// the bin within the bucket.
    /// </summary>
    private static int BinOf(long micros)
    {
        const long longest = (1L << (NodeMetrics.LatencyBuckets - 1)) - 1;
        long clamped = Math.Clamp(micros, 0, longest);
        int bits = 64 - BitOperations.LeadingZeroCount((ulong)clamped);
        long mantissa = bits > BinBits ? clamped >> (bits - 1 - BinBits) : clamped << (BinBits + 1 - bits);
        return bits * BinsPerBucket + (int)(mantissa & (BinsPerBucket - 1));
    }

    private static long UpperBoundOf(int bin)
    {
        int bits = bin / BinsPerBucket;
        long mantissa = BinsPerBucket + bin % BinsPerBucket;
        return bits > BinBits ? ((mantissa + 1) << (bits - 1 - BinBits)) - 1 : bits == 0 ? 0 : mantissa >> (BinBits + 1 - bits);
    }
}
