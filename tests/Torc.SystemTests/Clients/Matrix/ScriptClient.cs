using System.Diagnostics;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>
/// A client in a child process. It reads a check's name from stdin, and writes a one-line answer to stdout.
/// </summary>
internal sealed class ScriptClient : IMatrixClient
{
    private readonly Process _process;
    private readonly Task<string> _errors;

    internal ScriptClient(string[] command, params IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo(Tool.Find(command[0]), [.. command[1..], .. arguments])
        {
            WorkingDirectory = Tool.Scripts,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        _process = Process.Start(start)!;
        _errors = _process.StandardError.ReadToEndAsync();
    }

    public async Task<string> AskAsync(string check)
    {
        try
        {
            await _process.StandardInput.WriteLineAsync(check);
            await _process.StandardInput.FlushAsync();
        }
        catch (IOException)
        {
            // The process has exited. Its error output is reported below.
        }
        return await _process.StandardOutput.ReadLineAsync()
            ?? throw new EndOfStreamException($"the client ended: {await _errors}");
    }

    internal string Ask(string line, TimeSpan timeout) => AskAsync(line).WaitAsync(timeout).GetAwaiter().GetResult();

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }
}
