using System.Diagnostics;
using System.Globalization;
using System.Text;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Processes;

/// <summary>
/// One process of the built executable. Its output is kept; it is killed when this is disposed, and a node ends by
/// itself when the test process dies, because then its standard input ends.
/// </summary>
internal sealed class TorcProcess : IDisposable
{
    private const int OutputCharactersMax = 4 << 20;
    private const string OwnVariables = "TORC_";
    /// <summary>What <c>dotnet</c> runs.</summary>
    internal static readonly string Executable = Path.Combine(AppContext.BaseDirectory, "torc.dll");
    private readonly Process _process;
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _errors = new();

    private TorcProcess(Process process)
    {
        _process = process;
        Id = process.Id;
        _process.OutputDataReceived += (_, line) => Keep(_output, line.Data);
        _process.ErrorDataReceived += (_, line) => Keep(_errors, line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    internal int Id { get; }

    internal bool HasExited => _process.HasExited;

    /// <summary>What it wrote to standard output so far.</summary>
    internal string Output => Read(_output);

    /// <summary>What it wrote to standard error so far: a node's log.</summary>
    internal string Errors => Read(_errors);

    /// <summary>Runs any command line of torc without stopping with the test process.</summary>
    internal static TorcProcess Start(params IEnumerable<string> arguments) => StartIn([], Executable, arguments);

    /// <summary>The same with another build of it, in some directory.</summary>
    internal static TorcProcess StartOther(string program, string directory, params IEnumerable<string> arguments) => Start([program, .. arguments], directory);

    /// <summary>The same by way of programs that change their surroundings and become torc.</summary>
    private static TorcProcess StartIn(IEnumerable<string> surroundings, string executable, IEnumerable<string> arguments) =>
        Start([.. surroundings, "dotnet", executable, .. arguments], Environment.CurrentDirectory);

    private static TorcProcess Start(string[] commandLine, string directory)
    {
        var start = new ProcessStartInfo(commandLine[0], commandLine[1..])
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string variable in start.Environment.Keys.Where(static name => name.StartsWith(OwnVariables, StringComparison.Ordinal)).ToArray())
            start.Environment.Remove(variable);
        start.Environment["PWD"] = directory; // as a shell has it
        return new TorcProcess(Process.Start(start)!);
    }

    /// <summary>Runs one node, which ends with the test process.</summary>
    /// <param name="arguments">After <c>serve</c>.</param>
    /// <param name="networkNamespace">A host of a <see cref="Networks.TestNetwork"/>, or null.</param>
    /// <param name="openFilesMax">Its limit of file descriptors; 0: this process's.</param>
    /// <param name="executable">What <c>dotnet</c> runs; null: this build.</param>
    /// <param name="variables">Additional environment variables, as NAME=VALUE.</param>
    internal static TorcProcess Serve(
        IEnumerable<string> arguments, string? networkNamespace = null, int openFilesMax = 0, string? executable = null,
        string[]? variables = null) => StartIn(
        [
            .. networkNamespace is null ? (string[])[] : ["ip", "netns", "exec", networkNamespace],
            .. openFilesMax == 0 ? (string[])[] : ["prlimit", string.Create(CultureInfo.InvariantCulture, $"--nofile={openFilesMax}")],
            .. variables is null or [] ? (string[])[] : ["env", .. variables],
        ],
        executable ?? Executable,
        ["serve", "--stop-with-input", .. arguments]);

    /// <summary>kill -9, and waits until the process is gone.</summary>
    internal void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    internal void Signal(int signal) => Signals.Send(Id, signal);

    /// <summary>Waits for the end by itself; the exit code.</summary>
    internal int WaitForExit(TimeSpan? patience = null)
    {
        TimeSpan limit = patience ?? Wait.Patience;
        if (!_process.WaitForExit(limit))
            throw new TimeoutException($"torc (process {Id}) did not end in {limit.TotalSeconds} s:{Environment.NewLine}{Output}{Errors}");
        _process.WaitForExit(); // The one without a limit also waits for the rest of the output.
        return _process.ExitCode;
    }

    /// <summary>Ends it as a service manager does; the exit code.</summary>
    internal int Stop(TimeSpan? patience = null)
    {
        Signal(Signals.Terminate);
        return WaitForExit(patience);
    }

    public void Dispose()
    {
        if (!_process.HasExited)
            Kill();
        _process.Dispose();
    }

    private static void Keep(StringBuilder to, string? line)
    {
        if (line is null)
            return;
        lock (to)
        {
            if (to.Length < OutputCharactersMax)
                to.AppendLine(line);
        }
    }

    private static string Read(StringBuilder from)
    {
        lock (from)
            return from.ToString();
    }
}
