using Torc.Platform.Runtime;

namespace Torc.Services.Backups.Uploads;

/// <summary>
/// Limits the combined rate at which a node's tasks write to and read from the backup destination. Transferring and
/// checksumming a megabyte takes 3 to 4 ms of CPU time, so the lower rate for a busy node costs about 2% of each CPU.
/// Thread-safe.
/// </summary>
/// <param name="bytesPerSecondMax">Returns the configured rate limit.</param>
/// <param name="isBusy">Returns whether the node is under client load and the upload is not urgent.</param>
internal sealed class BackupThrottle(Func<long> bytesPerSecondMax, Func<bool> isBusy)
{
    private const long BusyBytesPerSecondAndProcessor = 5 << 20;
    private const long MicrosPerSecond = 1_000_000, StepsPerSecond = 4;

    /// <summary>The maximum credit for unused time, which lets small transfers proceed without waiting.</summary>
    private const long CatchUpMicros = 50_000;

    private readonly Lock _gate = new();
    private long _nextFreeMicros;

    /// <summary>
    /// Waits as long as the given number of bytes takes at the current rate. A rate change takes effect during the
    /// wait.
    /// </summary>
    /// <param name="slowsWhenBusy">
    /// Whether to slow down on a busy node. False for the archive, which must keep up with the log.
    /// </param>
    internal async Task Take(long bytes, bool slowsWhenBusy, CancellationToken cancelled)
    {
        while (bytes > 0)
        {
            long rate = Math.Min(bytesPerSecondMax(), slowsWhenBusy && isBusy() ? BusyBytesPerSecondAndProcessor * Environment.ProcessorCount : long.MaxValue);
            long step = Math.Min(bytes, rate / StepsPerSecond), now = HostClock.MonotonicMicros, due;
            lock (_gate)
                due = _nextFreeMicros = Math.Max(_nextFreeMicros, now - CatchUpMicros) + (step * MicrosPerSecond / rate);
            await Task.Delay(TimeSpan.FromMicroseconds(Math.Max(0, due - now)), cancelled);
            bytes -= step;
        }
    }
}
