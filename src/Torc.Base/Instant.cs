namespace Torc.Base;

/// <summary>
/// A reading of the monotonic and wall clocks. It is taken once for each batch of work that a shard runs (a turn), and
/// passed down.
/// </summary>
/// <remarks>
/// If the nodes' clocks disagree, a node may only know that the time lies within a range. A TTL therefore starts at
/// <see cref="LatestMs"/>, and has passed when <see cref="EarliestMs"/> reaches its deadline, so it never ends early.
/// Normally both equal <see cref="WallMs"/>.
/// </remarks>
/// <param name="MonotonicMicros">
/// Microseconds since an arbitrary start, for intervals and timeouts. It never decreases.
/// </param>
/// <param name="WallMs">The best estimate of the Unix time in milliseconds, for timestamps. It may jump.</param>
/// <param name="EarliestMs">A time that has certainly been reached. Deadlines are judged by it.</param>
/// <param name="LatestMs">A time that has certainly not been passed. TTLs are counted from it.</param>
public readonly record struct Instant(long MonotonicMicros, long WallMs, long EarliestMs, long LatestMs)
{
    public const long MicrosPerMs = 1_000;

    /// <summary>
    /// The value of <see cref="EarliestMs"/> if the time is not known, so that no deadline has passed.
    /// </summary>
    public const long UnknownMs = 1;

    /// <summary>A reading of one machine's clocks.</summary>
    public Instant(long monotonicMicros, long wallMs)
        : this(monotonicMicros, wallMs, wallMs, wallMs)
    {
    }

    /// <summary>It has no setter, because the other times would have to change with it.</summary>
    public long WallMs { get; } = WallMs;

    /// <summary>If false, <see cref="LatestMs"/> is only the latest clock of a minority of the nodes.</summary>
    public bool IsTimeKnown => EarliestMs != UnknownMs;

    /// <summary>Milliseconds from <paramref name="earlier"/> to this instant, by the monotonic clock.</summary>
    public long MsSince(Instant earlier) => (MonotonicMicros - earlier.MonotonicMicros) / MicrosPerMs;

    /// <summary>
    /// The TTL that is certainly left until a deadline. It is at least 1 until the deadline has passed, because clients
    /// pass it to RESTORE, for which 0 means no expiry.
    /// </summary>
    public long MsUntil(long deadlineMs) => deadlineMs > EarliestMs ? Math.Max(deadlineMs - LatestMs, 1) : 0;
}
