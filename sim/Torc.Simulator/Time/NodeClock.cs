using Torc.Base;

namespace Torc.Simulator.Time;

/// <summary>
/// The two clocks of a simulated machine: a monotonic clock that drifts, and a wall clock that also has an offset and
/// can jump. The event queue supplies the true time.
/// </summary>
public sealed class NodeClock(EventQueue queue, long epochWallMs)
{
    private const long Million = 1_000_000;
    private long _driftPartsPerMillion;
    private long _rateSinceMicros;
    private long _monotonicAtRateChange;
    private long _wallOffsetMicros;

    public Instant Now
    {
        get
        {
            long monotonic = MonotonicMicros;
            long wallMicros = monotonic + _wallOffsetMicros;
            return new Instant(monotonic, epochWallMs + FloorToMs(wallMicros));
        }
    }

    /// <summary>How far the wall clock is from true time now, in milliseconds.</summary>
    public long ErrorMs => Now.WallMs - TrueWallMs(queue.NowMicros, epochWallMs);

    private static long FloorToMs(long micros) =>
        micros >= 0 ? micros / Instant.MicrosPerMs : -((-micros + Instant.MicrosPerMs - 1) / Instant.MicrosPerMs);

    private long MonotonicMicros =>
        _monotonicAtRateChange + Elapsed + Elapsed * _driftPartsPerMillion / Million;

    private long Elapsed => queue.NowMicros - _rateSinceMicros;

    public static long TrueWallMs(long trueMicros, long epochWallMs) => epochWallMs + trueMicros / Instant.MicrosPerMs;

    /// <summary>
    /// Sets the clock's drift from now on. A good crystal is within 50 ppm, and a bad one within 500 ppm.
    /// </summary>
    public void SetDrift(long partsPerMillion)
    {
        _monotonicAtRateChange = MonotonicMicros;
        _rateSinceMicros = queue.NowMicros;
        _driftPartsPerMillion = partsPerMillion;
    }

    /// <summary>Steps the wall clock forward or backward, without affecting the monotonic clock.</summary>
    public void Jump(long milliseconds) => _wallOffsetMicros += milliseconds * Instant.MicrosPerMs;

    /// <summary>Resets the wall clock to the true time, as NTP does once faults have healed.</summary>
    public void Correct() => _wallOffsetMicros = queue.NowMicros - MonotonicMicros;
}
