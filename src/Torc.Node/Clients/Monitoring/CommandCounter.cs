using System.Numerics;

namespace Torc.Node.Clients.Monitoring;

/// <summary>
/// The call counts and latency histogram of one command. Each power-of-two latency bucket is divided into
/// <see cref="Parts"/> bins of equal width, for more precise percentiles.
/// </summary>
/// <remarks>
/// Each thread counts in its own stripe, because shared counters would move between the cores' caches for every
/// pipeline. Readers add up the stripes.
/// </remarks>
public sealed class CommandCounter(string name)
{
    /// <summary>The total number of histogram bins.</summary>
    public const int Places = NodeMetrics.LatencyBuckets * Parts;

    private const int Parts = 8;
    private const int PartBits = 3;
    private const int Stripes = 16;

    /// <summary>The index of the total time in a stripe, which follows the bins.</summary>
    private const int MicrosPlace = Places;

    private static int _threads;

    [ThreadStatic]
    private static int _threadNumber;

    private readonly long[]?[] _stripes = new long[]?[Stripes]; // created on demand: a node never sees most commands
    private long _failed, _unknown, _rejected;

    public string Name { get; } = name;

    public long Calls => Sum(0, Places);

    public long Micros => Sum(MicrosPlace, 1);

    /// <summary>Calls answered with an error, timeouts included.</summary>
    public long Failed => Volatile.Read(ref _failed);

    /// <summary>Calls whose outcome is not known.</summary>
    public long TimedOut => Volatile.Read(ref _unknown);

    /// <summary>Calls that were refused before they ran, for example for wrong arguments or a missing login.</summary>
    public long Rejected => Volatile.Read(ref _rejected);

    public long InBucket(int bucket) => Sum(bucket * Parts, Parts);

    /// <summary>
    /// Returns the latency in microseconds at a quantile between 0 and 1, rounded up by at most an eighth. Returns 0 if
    /// there were no calls.
    /// </summary>
    public long Percentile(double share)
    {
        Span<long> places = stackalloc long[Places];
        AddLatenciesTo(places);
        return Percentile(places, share);
    }

    /// <summary>
    /// Adds this command's histogram to a span of <see cref="Places"/> counts, for percentiles across several commands
    /// or over an interval.
    /// </summary>
    public void AddLatenciesTo(Span<long> places)
    {
        foreach (long[]? stripe in _stripes)
        {
            for (int place = 0; stripe is not null && place < Places; place++)
                places[place] += Volatile.Read(ref stripe[place]);
        }
    }

    /// <summary>Returns a percentile of a histogram that <see cref="AddLatenciesTo"/> has filled.</summary>
    public static long Percentile(ReadOnlySpan<long> places, double share)
    {
        long calls = 0, seen = 0;
        foreach (long count in places)
            calls += count;
        long wanted = (long)Math.Ceiling(calls * share);
        for (int place = 0; place < places.Length; place++)
        {
            seen += places[place];
            if (seen >= wanted && seen > 0)
                return HighestOf(place);
        }
        return 0;
    }

    public void Count(long micros, int calls)
    {
        long[] stripe = StripeOfThisThread();
        Interlocked.Add(ref stripe[MicrosPlace], micros * calls);
        Interlocked.Add(ref stripe[PlaceOf(micros)], calls);
    }

    private long[] StripeOfThisThread()
    {
        if (_threadNumber == 0)
            _threadNumber = Interlocked.Increment(ref _threads);
        int index = _threadNumber & (Stripes - 1);
        if (_stripes[index] is null)
            Interlocked.CompareExchange(ref _stripes[index], new long[Places + 1], null);
        return _stripes[index]!;
    }

    private long Sum(int first, int count)
    {
        long sum = 0;
        foreach (long[]? stripe in _stripes)
        {
            for (int place = first; stripe is not null && place < first + count; place++)
                sum += Volatile.Read(ref stripe[place]);
        }
        return sum;
    }

    public void CountFailed(long micros, bool timedOut)
    {
        Count(micros, 1);
        Interlocked.Increment(ref _failed);
        if (timedOut)
            Interlocked.Increment(ref _unknown);
    }

    public void CountRejected() => Interlocked.Increment(ref _rejected);

    public void Reset()
    {
        Volatile.Write(ref _failed, 0);
        Volatile.Write(ref _unknown, 0);
        Volatile.Write(ref _rejected, 0);
        foreach (long[]? stripe in _stripes)
            stripe.AsSpan().Clear();
    }

    /// <summary>
    /// Returns the bin of a latency. Its bit length selects the bucket, and the three bits after the leading one select
    /// the bin within the bucket.
    /// </summary>
    private static int PlaceOf(long micros)
    {
        const long longest = (1L << (NodeMetrics.LatencyBuckets - 1)) - 1;
        long shown = Math.Clamp(micros, 0, longest);
        int bits = 64 - BitOperations.LeadingZeroCount((ulong)shown);
        long part = bits > PartBits ? shown >> (bits - 1 - PartBits) : shown << (PartBits + 1 - bits);
        return bits * Parts + (int)(part & (Parts - 1));
    }

    private static long HighestOf(int place)
    {
        int bits = place / Parts;
        long part = Parts + place % Parts;
        return bits > PartBits ? ((part + 1) << (bits - 1 - PartBits)) - 1 : bits == 0 ? 0 : part >> (PartBits + 1 - bits);
    }
}
