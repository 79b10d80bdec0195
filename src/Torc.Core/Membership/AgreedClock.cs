namespace Torc.Core.Membership;

/// <summary>What a node's knowledge of the cluster's time rests on.</summary>
public enum ClockBasis
{
    /// <summary>The node is the only member, or is not a member, so it has only its own clock.</summary>
    OwnClock,

    /// <summary>A majority of the clocks agrees, within the tolerated skew.</summary>
    Majority,

    /// <summary>The node has heard from a majority of the nodes, but their clocks are too far apart.</summary>
    Disputed,

    /// <summary>Too few nodes are reachable, so the node counts on from the time that was last agreed.</summary>
    Extrapolated,

    /// <summary>
    /// Since it started, the node has heard neither from a majority nor from a node that knows the time.
    /// </summary>
    Unknown,
}

/// <summary>
/// The cluster's time as <see cref="ClockAgreement"/> found it. It is relative to this node's monotonic clock, so a
/// jump of the local wall clock has no effect, even before a peer has been asked.
/// </summary>
/// <param name="Basis">What the result rests on.</param>
/// <param name="Epoch">The range in which the time lies. If that is unknown, the range of the known clocks.</param>
/// <param name="SkewMsMax">The difference between clocks from which on it is reported.</param>
public readonly record struct AgreedClock(ClockBasis Basis, EpochRange Epoch, long SkewMsMax)
{
    /// <summary>Differences up to this size are measurement noise.</summary>
    public const int NoiseMs = 5;

    /// <summary>The local clock is used as it is while it is at most this far from the agreed time.</summary>
    public int UncorrectedMsMax { get; init; } = NoiseMs;

    /// <summary>Whether the time is known to within the tolerated skew.</summary>
    public bool IsPrecise => Basis != ClockBasis.Unknown && Epoch.WidthMs <= SkewMsMax;

    /// <summary>
    /// Returns how many milliseconds the local wall clock is ahead of the agreed time, or 0 if the deviation is
    /// tolerated.
    /// </summary>
    public long ErrorMsOf(Instant now)
    {
        long ownMs = EpochRange.EpochOf(now), errorMs = ownMs - Epoch.Clamp(ownMs);
        return Basis is not (ClockBasis.OwnClock or ClockBasis.Unknown) && Math.Abs(errorMs) > SkewMsMax ? errorMs : 0;
    }

    /// <summary>Turns a reading of the local clocks into the cluster's time.</summary>
    public Instant Correct(Instant now)
    {
        if (Basis == ClockBasis.OwnClock)
            return now;
        long ownMs = EpochRange.EpochOf(now);
        long earliestMs = now.WallMs + CorrectionOf(Epoch.EarliestMs - ownMs);
        long latestMs = now.WallMs + CorrectionOf(Epoch.LatestMs - ownMs);
        return Basis == ClockBasis.Unknown
            ? now with { EarliestMs = Instant.UnknownMs, LatestMs = Math.Max(now.WallMs, latestMs) }
            : new Instant(now.MonotonicMicros, Math.Clamp(now.WallMs, earliestMs, latestMs), earliestMs, latestMs);
    }

    /// <summary>Whether another measurement is equal to this one, apart from noise.</summary>
    public bool IsNear(AgreedClock other) => Basis == other.Basis && SkewMsMax == other.SkewMsMax
        && Math.Abs(Epoch.EarliestMs - other.Epoch.EarliestMs) < NoiseMs
        && Math.Abs(Epoch.LatestMs - other.Epoch.LatestMs) < NoiseMs;

    private long CorrectionOf(long differenceMs) => Math.Abs(differenceMs) > UncorrectedMsMax ? differenceMs : 0;
}
