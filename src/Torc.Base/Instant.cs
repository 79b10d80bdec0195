namespace Torc.Base;

/// <summary>
/// A reading of the monotonic and wall clocks. It is taken once for each batch of work that a shard runs (a turn), and
/// passed down.
/// </summary>
/// <param name="MonotonicMicros">
/// Microseconds since an arbitrary start, for intervals and timeouts. It never decreases.
/// </param>
/// <param name="WallMs">The machine's Unix time in milliseconds, for timestamps and expiry. It may jump.</param>
public readonly record struct Instant(long MonotonicMicros, long WallMs)
{
    public const long MicrosPerMs = 1_000;

    /// <summary>Milliseconds from <paramref name="earlier"/> to this instant, by the monotonic clock.</summary>
    public long MsSince(Instant earlier) => (MonotonicMicros - earlier.MonotonicMicros) / MicrosPerMs;
}
