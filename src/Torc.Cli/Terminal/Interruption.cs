using System.Runtime.InteropServices;

namespace Torc.Cli.Terminal;

/// <summary>
/// Handles Ctrl-C and SIGTERM for commands that wait for a cluster operation. The first signal cancels the wait, so
/// that the command can report that the operation continues. A second signal terminates the process. The handler is not
/// global, because <c>torc serve</c> has its own shutdown sequence.
/// </summary>
internal static class Interruption
{
    internal static async Task<int> RunCancelable(Func<CancellationToken, Task<int>> run)
    {
        using var stop = new CancellationTokenSource();
        using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => CancelOrExit(signal, stop));
        using PosixSignalRegistration terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => CancelOrExit(signal, stop));
        return await run(stop.Token);
    }

    /// <summary>Requests cancellation on the first signal, and lets a second signal terminate the process.</summary>
    internal static void CancelOrExit(PosixSignalContext signal, CancellationTokenSource stop)
    {
        signal.Cancel = !stop.IsCancellationRequested;
        stop.Cancel();
    }
}
