using System.Diagnostics;
using Torc.Cli.Serve;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;

namespace Torc.Cli.Dev;

/// <summary>The addresses, data directory and command-line arguments of one node of a development cluster.</summary>
internal sealed record DevNodePlan(
    int Number, HostAndPort RespAddress, HostAndPort PeerAddress, HostAndPort HttpAddress, string Directory,
    IReadOnlyList<string> Arguments)
{
    internal string LogFile => Directory + ".log";

    /// <summary>The port for PostgreSQL clients, or 0 if it is disabled.</summary>
    internal int SqlPort { get; init; }

    /// <summary>Whether clients need a password, regardless of where it was configured.</summary>
    internal bool HasPassword { get; init; }

    /// <summary>
    /// The TLS arguments that CLI commands need for this node, with a leading space. Empty if it accepts plaintext.
    /// </summary>
    internal string TlsOptions { get; init; } = "";
}

/// <summary>
/// One node of a development cluster, run as a child process of the same executable. The child exits when its standard
/// input is closed, so it also stops if this process crashes or is killed.
/// </summary>
internal sealed class DevNode : IDisposable
{
    private const int SignalBase = 128; // a process that signal N (1 to 64) kills has the exit code 128 + N
    private readonly Process _process;
    private readonly LastLines _lastLines = new();
    private readonly Task _logPump;

    private DevNode(DevNodePlan plan, Process process)
    {
        Plan = plan;
        _process = process;
        ProcessId = process.Id;
        _logPump = PumpLog();
        Ended = WaitForEnd();
    }

    internal DevNodePlan Plan { get; }

    internal int ProcessId { get; }

    /// <summary>Completes when the process has exited and all its log output has been read.</summary>
    internal Task Ended { get; }

    internal IReadOnlyList<string> LastLines => _lastLines.Snapshot();

    internal static DevNode Start(DevNodePlan plan)
    {
        var start = new ProcessStartInfo { RedirectStandardInput = true, RedirectStandardError = true, UseShellExecute = false };
        (start.FileName, string[] leadingArguments) = SelfInvocation.Executable();
        foreach (string argument in leadingArguments.Concat(["serve", ServerProcess.StopOnStdinCloseOption]).Concat(plan.Arguments))
            start.ArgumentList.Add(argument);
        Process process = Process.Start(start) ?? throw new InvalidOperationException("the node's process did not start");
        return new DevNode(plan, process);
    }

    /// <summary>Describes the exit status for the user.</summary>
    internal string DescribeExit()
    {
        int code = _process.ExitCode;
        return code switch
        {
            ExitCode.Done => "it stopped by itself (exit code 0)",
            > SignalBase and < SignalBase + 65 => $"it was killed by signal {code - SignalBase} (exit code {code})",
            _ => $"exit code {code}",
        };
    }

    internal async Task Stop(TimeSpan timeout)
    {
        CloseInput();
        try
        {
            await Ended.WaitAsync(timeout);
        }
        catch (TimeoutException)
        {
            _process.Kill();
            await Ended;
        }
    }

    public void Dispose()
    {
        CloseInput();
        _process.Dispose();
    }

    private void CloseInput()
    {
        try
        {
            _process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The child has already exited, which was the purpose of closing its input.
        }
    }

    private async Task WaitForEnd()
    {
        await _process.WaitForExitAsync();
        await _logPump;
    }

    private async Task PumpLog()
    {
        await using var log = new StreamWriter(Plan.LogFile, append: true) { AutoFlush = true };
        while (await _process.StandardError.ReadLineAsync() is { } line)
        {
            _lastLines.Add(line);
            await log.WriteLineAsync(line);
        }
    }
}
