namespace Torc.Node.Replication.Paxos;

/// <summary>
/// The time by which the request IDs in rows expire. It is the wall clock, except that it follows a forward jump only
/// after the lifetime of an ID. The jump would otherwise expire the IDs of requests that can still be retried.
/// </summary>
internal sealed class RequestIdClock(long lifetimeMs)
{
    /// <summary>A smaller step is within the clock skew that the lifetime allows for.</summary>
    private const long JumpMsMin = 1_000;

    private Instant? _lastTick;
    private long _lagMs;
    private long _lagEndsMicros;

    public long WallMsAt(Instant now) => now.WallMs - _lagMs - JumpMsSinceTick(now);

    public void OnTick(Instant now)
    {
        if (JumpMsSinceTick(now) is > 0 and long jumpMs)
        {
            _lagMs += jumpMs;
            _lagEndsMicros = now.MonotonicMicros + (lifetimeMs * Instant.MicrosPerMs);
        }
        else if (now.MonotonicMicros >= _lagEndsMicros)
        {
            _lagMs = 0;
        }
        _lastTick = now;
    }

    private long JumpMsSinceTick(Instant now)
    {
        long jumpMs = _lastTick is { } last ? now.WallMs - last.WallMs - now.MsSince(last) : 0;
        return jumpMs >= JumpMsMin ? jumpMs : 0;
    }
}
