namespace Torc.Core.Membership;

/// <summary>
/// The measurements of one peer's wall clock. The peer read its clock at some point during a round trip, so each
/// measurement is a range, and several measurements narrow it down.
/// </summary>
internal sealed class PeerClock
{
    private const int SamplesMax = 9;

    /// <summary>
    /// How far <see cref="Estimate"/> may be from the truth. Without this allowance, every round trip between two sites
    /// would make the time uncertain, and lengthen every TTL.
    /// </summary>
    private const long ErrorMsMax = 100;

    private readonly List<EpochRange> _samples = []; // newest first
    private EpochRange _measured;

    /// <summary>How far the peer's agreed time was ahead of its own clock, or null if it did not say.</summary>
    private EpochRange? _agreedOffsets;

    public long MeasuredMicros { get; private set; }

    /// <summary>Records a reading that the peer took after <paramref name="askedMicros"/>.</summary>
    public void Observe(long wallMs, EpochRange? agreedOffsets, long askedMicros, Instant now)
    {
        _measured = new EpochRange(
            wallMs - (now.MonotonicMicros / Instant.MicrosPerMs), wallMs - (askedMicros / Instant.MicrosPerMs));
        _samples.Insert(0, _measured);
        int kept = 1;
        // A sample that contradicts the newer ones is from before a jump or a drift.
        for (; kept < Math.Min(_samples.Count, SamplesMax) && _samples[kept].GapMsTo(_measured) <= 0; kept++)
            _measured = new(_measured.Clamp(_samples[kept].EarliestMs), _measured.Clamp(_samples[kept].LatestMs));
        _samples.RemoveRange(kept, _samples.Count - kept);
        _agreedOffsets = agreedOffsets;
        MeasuredMicros = now.MonotonicMicros;
    }

    /// <summary>Estimates the epoch of the peer's clock.</summary>
    public EpochRange Estimate(long ownEpochMs) => Narrow(_measured, ownEpochMs);

    /// <summary>Estimates the time that the peer has agreed on with the other nodes, if it has reported one.</summary>
    public EpochRange? EstimateAgreed(long ownEpochMs) => _agreedOffsets is { } offsets
        ? new EpochRange(
            Narrow(Shifted(offsets.EarliestMs), ownEpochMs).EarliestMs,
            Narrow(Shifted(offsets.LatestMs), ownEpochMs).LatestMs)
        : null;

    private EpochRange Shifted(long offsetMs) => new(_measured.EarliestMs + offsetMs, _measured.LatestMs + offsetMs);

    /// <summary>
    /// Returns the value that is nearest to this node's own clock, so that synchronized clocks are not corrected by
    /// noise. The result is a range only if the round trip was long.
    /// </summary>
    private static EpochRange Narrow(EpochRange measured, long ownEpochMs)
    {
        long nearestMs = measured.Clamp(ownEpochMs);
        return new EpochRange(
            Math.Min(nearestMs, measured.EarliestMs + ErrorMsMax), Math.Max(nearestMs, measured.LatestMs - ErrorMsMax));
    }
}
