using System.Diagnostics;

namespace Torc.Platform.Runtime;

/// <summary>A thread that runs one action at a short interval, and optionally another once a second.</summary>
internal sealed class HostTimer : IDisposable
{
    private const long SlowIntervalMs = 1_000;
    // Spinning is useless, as it is set only once.
    private readonly ManualResetEventSlim _stop = new(false, spinCount: 0);
    private readonly Thread _thread;

    internal HostTimer(string name, int intervalMs, Action fast, Action? slow, IFatalErrorHandler fatalErrors)
    {
        _thread = new Thread(() => Run(intervalMs, fast, slow, fatalErrors)) { IsBackground = true, Name = name };
        _thread.Start();
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
    }

    private void Run(int intervalMs, Action fast, Action? slow, IFatalErrorHandler fatalErrors)
    {
        try
        {
            var sinceSlow = Stopwatch.StartNew();
            while (!_stop.Wait(intervalMs))
            {
                fast();
                if (sinceSlow.ElapsedMilliseconds < SlowIntervalMs)
                    continue;
                sinceSlow.Restart();
                slow?.Invoke();
            }
        }
        catch (Exception error)
        {
            fatalErrors.Fail(error);
        }
    }
}
