namespace Torc.Cli.Bench.Keys;

/// <summary>
/// The numbered keys of a benchmark: the preloaded keys, followed by those inserted during the run. All threads share
/// one instance.
/// </summary>
internal sealed class KeySpace
{
    private readonly long _loaded;
    private readonly int _inFlightMax;
    private long _next;

    internal KeySpace(long loaded, int inFlightMax)
    {
        _loaded = loaded;
        _inFlightMax = inFlightMax;
        _next = loaded;
    }

    /// <summary>
    /// The number of keys that reads may choose from, at least 1. It excludes the most recently reserved keys, whose
    /// inserts may still be in flight. An unusually slow insert can still be overtaken by a read, which then counts as
    /// a miss.
    /// </summary>
    internal long ReadableCount => Math.Max(Math.Max(_loaded, 1), Volatile.Read(ref _next) - _inFlightMax);

    /// <summary>Reserves the number of a new key for an insert.</summary>
    internal long Reserve() => Interlocked.Increment(ref _next) - 1;
}
