// Makes threads that are about to allocate large buffers wait while the process is above its memory limit.
//
// The stores give up memory a few ticks after something else has taken it (MemoryGovernor), and in that time clients
// can make the process grow by a hundred megabytes. The brake bridges that gap. It is released if the excess lasts,
// because then the stores have nothing left to give up, and waiting would only stop the node.

namespace Torc.Hosting.Shards;

/// <param name="readResidentBytes">Measures the resident memory of the process.</param>
internal sealed class MemoryBrake(Func<long> readResidentBytes)
{
    internal const long HeldMicrosMax = 1_000_000; // the brake is released after an excess this long

    /// <summary>
    /// The brake tolerates an excess of the limit divided by this number, because a full node is often slightly above
    /// its limit.
    /// </summary>
    private const int ToleranceDivisor = 50;

    private const long MeasuredEveryBytes = 512 << 10;

    private long _thresholdBytes = long.MaxValue;
    private long _unmeasuredBytes;
    private long _lastWithinMicros; // when the process was last within the threshold
    private volatile bool _isOn;

    internal bool IsOn => _isOn;

    /// <summary>
    /// Whether the process is only a little above its limit, and neither the stores nor the garbage collector can free
    /// more. Only the clients could then make it smaller.
    /// </summary>
    internal bool IsAtMinimum { get; set; }

    /// <summary>Call it on every tick, from one thread.</summary>
    internal void Tick(long limitBytes, long residentBytes, long nowMicros)
    {
        long thresholdBytes = limitBytes + (limitBytes / ToleranceDivisor);
        if (residentBytes <= thresholdBytes)
            _lastWithinMicros = nowMicros;
        if (nowMicros - _lastWithinMicros > HeldMicrosMax)
            thresholdBytes = long.MaxValue;
        Volatile.Write(ref _thresholdBytes, thresholdBytes);
        _isOn = residentBytes > thresholdBytes;
    }

    /// <summary>Whether the caller should wait. Thread-safe.</summary>
    /// <param name="bytes">
    /// The size of the caller's allocation, which determines how soon resident memory is measured again.
    /// </param>
    internal bool ShouldWait(long bytes)
    {
        if (!_isOn && Interlocked.Add(ref _unmeasuredBytes, bytes) < MeasuredEveryBytes)
            return false;
        Volatile.Write(ref _unmeasuredBytes, 0);
        return _isOn = readResidentBytes() > Volatile.Read(ref _thresholdBytes);
    }
}
