using Torc.Platform.Runtime;

namespace Torc.Cli.Terminal;

/// <summary>
/// Shows the state of a step whose end is unknown, on standard error. A terminal gets one line that is overwritten. A
/// log gets a line when the phase changes, and otherwise every ten seconds.
/// </summary>
internal sealed class StatusLine : IDisposable
{
    private const string Erase = "\r\e[K";

    private static readonly bool IsOnTerminal = !Console.IsErrorRedirected;
    private static readonly long IntervalMicros = IsOnTerminal ? 250_000 : 10_000_000;

    private long _shownMicros = HostClock.MonotonicMicros;
    private string? _phase;

    /// <summary>
    /// Whether it is time for an update. False during the first interval, so that a short step prints nothing.
    /// </summary>
    internal bool IsDue => HostClock.MonotonicMicros - _shownMicros >= IntervalMicros;

    internal void Show(string phase, string details)
    {
        if (phase == _phase && !IsDue)
            return;
        _phase = phase;
        _shownMicros = HostClock.MonotonicMicros;
        Console.Error.Write(IsOnTerminal ? $"{Erase}torc: {phase}: {details}" : $"torc: {phase}: {details}\n");
    }

    public void Dispose()
    {
        if (IsOnTerminal && _phase is not null)
            Console.Error.Write(Erase);
    }
}
