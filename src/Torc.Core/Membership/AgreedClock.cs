namespace Torc.Core.Membership;

/// <summary>
/// The cluster's median wall clock, expressed as an offset from this node's monotonic clock. A jump or a correction of
/// the local wall clock is therefore detected on the next reading, without waiting for a peer.
/// </summary>
/// <param name="EpochMs">
/// The agreed time at which the monotonic clock was 0. Null if too few clocks are known to identify an outlier.
/// </param>
/// <param name="SkewMsMax">The maximum tolerated deviation of the local wall clock.</param>
public readonly record struct AgreedClock(long? EpochMs, long SkewMsMax)
{
    /// <summary>Smaller differences are measurement noise.</summary>
    private const long NoiseMs = 5;

    /// <summary>
    /// Returns how many milliseconds the local wall clock is ahead of the agreed time, or 0 if the deviation is
    /// tolerated.
    /// </summary>
    public long ErrorMsOf(Instant now)
    {
        long error = EpochMs is { } epoch ? now.WallMs - epoch - (now.MonotonicMicros / Instant.MicrosPerMs) : 0;
        return Math.Abs(error) > SkewMsMax ? error : 0;
    }

    /// <summary>Replaces an instant's wall time with the agreed time if the local clock is too far off.</summary>
    public Instant Correct(Instant now) => ErrorMsOf(now) is not 0 and var error ? now with { WallMs = now.WallMs - error } : now;

    /// <summary>Whether another measurement is equal to this one, apart from noise.</summary>
    public bool IsNear(AgreedClock other) =>
        EpochMs.HasValue == other.EpochMs.HasValue && SkewMsMax == other.SkewMsMax && Math.Abs((EpochMs - other.EpochMs) ?? 0) < NoiseMs;
}
