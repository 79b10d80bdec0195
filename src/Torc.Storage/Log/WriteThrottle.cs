using Torc.Base;

namespace Torc.Storage.Log;

/// <summary>
/// A token bucket that limits the rate at which clients append to the log. Writers are slowed down instead of stopped,
/// because garbage is freed in bursts that can be further apart than a request's timeout.
/// <para>
/// Appends that cannot be delayed, such as other nodes' writes, overdraw the bucket. They are charged for at most half
/// of each refill, because they would otherwise keep the credit negative and starve the writers that do wait.
/// </para>
/// </summary>
internal sealed class WriteThrottle
{
    public const long Unlimited = long.MaxValue;

    /// <summary>Unused credit is kept for this long, to bridge the time between two refills.</summary>
    private const long BurstMicros = 100_000;

    /// <summary>The longest time for which one large record makes later writers wait.</summary>
    private const long WaitMicrosMax = 500_000;

    /// <summary>The time without a refill after which maintenance steps in for the host's tick.</summary>
    private const long OverdueMicros = BurstMicros / 2;

    private const double MicrosPerSecond = 1_000_000;

    private Instant _refilledAt;
    private long _bytesPerSecond = Unlimited;
    private double _creditBytes;
    private double _overdraftBytesLeft; // how much more may be charged for overdrafts until the next refill

    public bool IsLimited => _bytesPerSecond != Unlimited;

    public bool MustWait => IsLimited && _creditBytes <= 0;

    /// <summary>Whether the backlog has reached its limit, although coordinators were told to slow down.</summary>
    public bool DelaysReplicas { get; set; }

    /// <summary>
    /// Whether the store itself makes an append wait. Replicated writes wait only as a last resort, because a replica
    /// that falls behind on a large value has to copy it again, which creates even more garbage.
    /// </summary>
    public bool Delays(AppendPriority priority) =>
        MustWait && (priority == AppendPriority.Put || (priority == AppendPriority.Replicated && DelaysReplicas));

    /// <summary>Whether an append that goes ahead now does so although other writers are waiting for credit.</summary>
    public bool IsOverdraft(AppendPriority priority) =>
        MustWait && (!DelaysReplicas || priority is AppendPriority.Delivery or AppendPriority.Removal);

    /// <param name="bytes">The cost of an append.</param>
    /// <param name="isOverdraft">The result of <see cref="IsOverdraft"/> before the append.</param>
    public void Charge(long bytes, bool isOverdraft)
    {
        double chargedBytes = isOverdraft ? Math.Min(bytes, _overdraftBytesLeft) : bytes;
        _overdraftBytesLeft -= isOverdraft ? chargedBytes : 0;
        _creditBytes -= chargedBytes;
    }

    /// <summary>
    /// Sets the rate. Credit is normally left to <see cref="Refill"/>, so that waiting writers get it first.
    /// </summary>
    public void SetRate(long bytesPerSecond, Instant now)
    {
        bool wasLimited = IsLimited;
        _bytesPerSecond = bytesPerSecond;
        if (!wasLimited)
        {
            _creditBytes = bytesPerSecond / MicrosPerSecond * BurstMicros;
            _overdraftBytesLeft = 0;
            _refilledAt = now;
        }
        else if (now.MonotonicMicros - _refilledAt.MonotonicMicros >= OverdueMicros)
        {
            Refill(now);
        }
    }

    /// <summary>Adds the credit for the time since the last refill.</summary>
    public void Refill(Instant now)
    {
        double bytesPerMicro = _bytesPerSecond / MicrosPerSecond, burstBytes = bytesPerMicro * BurstMicros;
        double earnedBytes = bytesPerMicro * Math.Max(0, now.MonotonicMicros - _refilledAt.MonotonicMicros);
        _creditBytes = Math.Min(burstBytes, Math.Max(_creditBytes, -bytesPerMicro * WaitMicrosMax) + earnedBytes);
        _overdraftBytesLeft = Math.Min(burstBytes, earnedBytes) / 2;
        _refilledAt = now;
    }
}
