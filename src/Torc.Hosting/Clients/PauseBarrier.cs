using Torc.Node.Cluster.Control;
using Torc.Platform.Runtime;

namespace Torc.Hosting.Clients;

/// <summary>
/// Makes clients of all protocols wait after the process was suspended, until <see cref="PauseRecovery"/> allows the
/// node to serve them again.
/// </summary>
/// <param name="recovery">The node's pause recovery state.</param>
/// <param name="stopping">
/// Opens the barrier permanently, because a stopping node no longer runs the ticks that would open it.
/// </param>
internal sealed class PauseBarrier(PauseRecovery recovery, CancellationToken stopping)
{
    private const int PollMs = 5;

    private readonly Lock _gate = new();
    private Task _polling = Task.CompletedTask;

    /// <summary>
    /// Whether clients may be served. Reads the clock instead of the event loop's cached time, because a pause can
    /// begin in the middle of an iteration.
    /// </summary>
    internal bool IsOpen => recovery.MayServe(HostClock.MonotonicMicros) || stopping.IsCancellationRequested;

    internal long ResumedMicros => recovery.ResumedMicros;

    /// <summary>Completes when the barrier is open. All waiting clients share one timer.</summary>
    internal Task WhenOpen()
    {
        if (IsOpen)
            return Task.CompletedTask;
        lock (_gate)
        {
            if (_polling.IsCompleted)
                _polling = Poll();
            return _polling;
        }
    }

    private async Task Poll()
    {
        while (!IsOpen)
            await Task.Delay(PollMs, CancellationToken.None);
    }
}
