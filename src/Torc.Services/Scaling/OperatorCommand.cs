using System.Diagnostics;
using System.Text;

namespace Torc.Services.Scaling;

/// <summary>
/// Runs a shell command from the settings. The shell never interprets the arguments. The command and its output may
/// contain secrets, so an error message quotes only its last line of standard error.
/// </summary>
internal static class OperatorCommand
{
    private const int KeptLengthMax = 64 << 10;

    /// <summary>A process that the command has left running may keep the output open indefinitely.</summary>
    private static readonly TimeSpan OutputTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the lines of standard output that are not empty.</summary>
    /// <exception cref="ProvisionerException">The command failed.</exception>
    internal static async Task<string[]> Run(
        string setting, string command, IEnumerable<string> arguments, CancellationToken cancelled)
    {
        if (OperatingSystem.IsWindows())
            throw new ProvisionerException($"{setting} needs /bin/sh, which Windows does not have.");
        var start = new ProcessStartInfo("/bin/sh", ["-c", $"{command.TrimEnd()} \"$@\"", setting, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process process = Process.Start(start)!;
        process.StandardInput.Close();
        StringBuilder output = new(), errors = new();
        Task reading = Task.WhenAll(KeepTail(process.StandardOutput, output), KeepTail(process.StandardError, errors));
        try
        {
            await process.WaitForExitAsync(cancelled);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw;
        }
        await Task.WhenAny(reading, Task.Delay(OutputTimeout, cancelled));
        if (process.ExitCode == 0)
            return LinesOf(output);
        string printed = LinesOf(errors) is [.., string last] ? $" and printed '{last}'" : "";
        throw new ProvisionerException($"{setting} exited with status {process.ExitCode}{printed}.");
    }

    private static async Task KeepTail(StreamReader from, StringBuilder kept)
    {
        using StreamReader reader = from;
        char[] piece = new char[4_096];
        while (await reader.ReadAsync(piece) is > 0 and int length)
        {
            lock (kept)
                kept.Append(piece, 0, length).Remove(0, Math.Max(0, kept.Length - KeptLengthMax));
        }
    }

    private static string[] LinesOf(StringBuilder kept)
    {
        lock (kept)
            return kept.ToString().Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }
}
