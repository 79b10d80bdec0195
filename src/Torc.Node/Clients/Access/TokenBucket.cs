namespace Torc.Node.Clients.Access;

/// <summary>
/// A token bucket that holds one second's worth of tokens. It can go into debt, because the size of a reply is known
/// only afterward, and because a request that is larger than the bucket must be possible too. Thread-safe.
/// </summary>
/// <remarks>
/// The only state is the time at which the balance is zero, so the bucket needs neither a lock nor a timer.
/// </remarks>
/// <param name="debtSecondsMax">Debt that would take longer than this to repay is forgiven.</param>
internal sealed class TokenBucket(int debtSecondsMax)
{
    private const long NanosPerMicro = 1_000;
    private const long NanosPerSecond = 1_000_000_000;

    private long _emptyNanos = long.MinValue;

    /// <summary>Returns the time until the balance is positive, or 0 if it is already positive.</summary>
    public long WaitMicros(Instant now)
    {
        long emptyMicros = Volatile.Read(ref _emptyNanos) / NanosPerMicro;
        return Math.Max(emptyMicros - now.MonotonicMicros + 1, 0);
    }

    /// <summary>Does nothing if <paramref name="perSecond"/> is 0.</summary>
    public void Take(long tokens, long perSecond, Instant now)
    {
        if (perSecond == 0)
            return;
        long nowNanos = now.MonotonicMicros * NanosPerMicro;
        long costNanos = (long)Math.Round(Math.Min((double)tokens / perSecond, debtSecondsMax + 1) * NanosPerSecond);
        long latestNanos = nowNanos + (debtSecondsMax * NanosPerSecond);
        long before, after;
        do
        {
            before = Volatile.Read(ref _emptyNanos);
            after = Math.Min(Math.Max(before, nowNanos - NanosPerSecond) + costNanos, latestNanos);
        }
        while (Interlocked.CompareExchange(ref _emptyNanos, after, before) != before);
    }

    public void Fill() => Volatile.Write(ref _emptyNanos, long.MinValue);
}
