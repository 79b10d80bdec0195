using System.Diagnostics;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Faults;

/// <summary>Attaches strace to every thread of a node, so that each sync returns late until this is disposed.</summary>
internal sealed class DelayedSyncs : IDisposable
{
    private readonly Process _tracer;

    internal DelayedSyncs(TorcNode node, TimeSpan delay)
    {
        var start = new ProcessStartInfo(
            Tool.Find("strace"), ["-f", "-p", $"{node.Process.Id}", "-o", "/dev/null", "-e", "trace=fdatasync,fsync",
                "-e", $"inject=fdatasync,fsync:delay_exit={(long)delay.TotalMicroseconds}"])
        {
            RedirectStandardError = true,
        };
        _tracer = Process.Start(start)!;
        string? attached = _tracer.StandardError.ReadLine();
        attached.ShouldNotBeNull();
        attached.ShouldContain("attached", Case.Insensitive);
        _ = _tracer.StandardError.ReadToEndAsync();
    }

    /// <summary>strace detaches from the node when it exits, and a delayed sync then returns.</summary>
    public void Dispose()
    {
        Signals.Send(_tracer.Id, Signals.Terminate);
        _tracer.WaitForExit(Wait.Timeout).ShouldBeTrue();
        _tracer.Dispose();
    }
}
