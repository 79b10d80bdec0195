namespace Torc.Core.Membership;

/// <summary>
/// The range in which a clock's epoch lies. An epoch is what the clock showed when this node's monotonic clock was 0.
/// Clocks are compared by their epochs, because an epoch changes only when its clock jumps or drifts.
/// </summary>
public readonly record struct EpochRange(long EarliestMs, long LatestMs)
{
    public long WidthMs => LatestMs - EarliestMs;

    /// <summary>The epoch of the wall clock that gave a reading.</summary>
    public static long EpochOf(Instant now) => now.WallMs - (now.MonotonicMicros / Instant.MicrosPerMs);

    /// <summary>The smallest range that contains both, either of which may be missing.</summary>
    public static EpochRange? Cover(EpochRange? one, EpochRange? other) => one is { } a && other is { } b
        ? new EpochRange(Math.Min(a.EarliestMs, b.EarliestMs), Math.Max(a.LatestMs, b.LatestMs))
        : one ?? other;

    /// <summary>The value of the range that is nearest to an epoch.</summary>
    public long Clamp(long epochMs) => Math.Clamp(epochMs, EarliestMs, LatestMs);

    /// <summary>The gap between the ranges. It is not positive if they overlap.</summary>
    public long GapMsTo(EpochRange other) => Math.Max(EarliestMs - other.LatestMs, other.EarliestMs - LatestMs);
}
