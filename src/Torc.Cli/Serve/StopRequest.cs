using System.Runtime.InteropServices;

namespace Torc.Cli.Serve;

/// <summary>
/// Completes when the process is asked to stop: by a signal, by SHUTDOWN or, with <c>--stop-with-input</c>, by the end
/// of standard input.
/// </summary>
internal sealed class StopRequest : IDisposable
{
    private readonly TaskCompletionSource<string> _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _signals;

    internal StopRequest(bool stopOnStdinClose)
    {
        _signals =
        [
            .. new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM }
                .Select(signal => PosixSignalRegistration.Create(signal, OnSignal)),
        ];
        if (stopOnStdinClose)
            new Thread(WatchInput) { IsBackground = true, Name = "input" }.Start();
    }

    /// <summary>Completes with a short description of the reason for stopping.</summary>
    internal Task<string> Requested => _requested.Task;

    internal void Request(string reason) => _requested.TrySetResult(reason);

    public void Dispose()
    {
        foreach (PosixSignalRegistration signal in _signals)
            signal.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        _requested.TrySetResult($"signal {context.Signal}");
    }

    private void WatchInput()
    {
        using Stream input = Console.OpenStandardInput();
        byte[] ignored = new byte[256];
        try
        {
            while (input.Read(ignored) > 0)
            {
            }
        }
        catch (IOException)
        {
            // Treat a read error as the end of the input.
        }
        _requested.TrySetResult("the parent process exited or closed its input");
    }
}
