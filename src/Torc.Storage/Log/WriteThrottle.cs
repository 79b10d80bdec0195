using Torc.Base;

namespace Torc.Storage.Log;

/// <summary>
/// A token bucket that limits the rate at which clients append to the log. Writers are slowed down instead of stopped,
/// because garbage is freed in bursts that can be further apart than a request's timeout.
/// </summary>
internal sealed class WriteThrottle
{
    public const long Unlimited = long.MaxValue;

    /// <summary>Unused credit is kept for this long, to bridge the time between two maintenance steps.</summary>
    private const long BurstMicros = 100_000;

    /// <summary>The longest time for which one large record makes later writers wait.</summary>
    private const long WaitMicrosMax = 500_000;

    private const double MicrosPerSecond = 1_000_000;

    private Instant _refilledAt;
    private double _creditBytes;

    public bool IsLimited { get; private set; }

    public bool MustWait => IsLimited && _creditBytes <= 0;

    /// <summary>Whether the backlog has reached its limit, although coordinators were told to slow down.</summary>
    public bool DelaysReplicas { get; set; }

    /// <summary>
    /// Whether the store itself makes an append wait. Replicated writes wait only as a last resort, because a replica
    /// that falls behind on a large value has to copy it again, which creates even more garbage.
    /// </summary>
    public bool Delays(AppendPriority priority) =>
        MustWait && (priority == AppendPriority.Put || (priority == AppendPriority.Replicated && DelaysReplicas));

    public void Charge(long bytes) => _creditBytes -= bytes;

    /// <summary>Adds the credit for the time since the last call.</summary>
    public void Refill(long bytesPerSecond, Instant now)
    {
        double bytesPerMicro = bytesPerSecond / MicrosPerSecond, burstBytes = bytesPerMicro * BurstMicros;
        double earnedBytes = bytesPerMicro * Math.Max(0, now.MonotonicMicros - _refilledAt.MonotonicMicros);
        _creditBytes = IsLimited
            ? Math.Min(burstBytes, Math.Max(_creditBytes, -bytesPerMicro * WaitMicrosMax) + earnedBytes)
            : burstBytes;
        _refilledAt = now;
        IsLimited = bytesPerSecond != Unlimited;
    }
}
