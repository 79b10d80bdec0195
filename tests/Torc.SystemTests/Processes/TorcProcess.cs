using System.Diagnostics;
using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Processes;

/// <summary>
/// A child process, usually torc, whose output is captured. It is killed on disposal. A node also exits when the test
/// process dies, because its standard input closes.
/// </summary>
internal sealed class TorcProcess : IDisposable
{
    private const int OutputCharactersMax = 4 << 20;
    private const string VariablePrefix = "TORC_";
    /// <summary>The path of <c>torc.dll</c>, to be run with <c>dotnet</c>.</summary>
    internal static readonly string Executable = Path.Combine(AppContext.BaseDirectory, "torc.dll");
    private readonly Process _process;
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _errors = new();

    private TorcProcess(Process process)
    {
        _process = process;
        Id = process.Id;
        _process.OutputDataReceived += (_, line) => Capture(_output, line.Data);
        _process.ErrorDataReceived += (_, line) => Capture(_errors, line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    internal int Id { get; }

    internal bool HasExited => _process.HasExited;

    /// <summary>The standard output so far.</summary>
    internal string Output => Read(_output);

    /// <summary>The standard error output so far, which for a node is its log.</summary>
    internal string Errors => Read(_errors);

    /// <summary>
    /// Starts torc with any arguments. Unlike with <see cref="Serve"/>, it does not exit when the test process dies.
    /// </summary>
    internal static TorcProcess Start(params IEnumerable<string> arguments) => StartWrapped([], Executable, arguments);

    /// <summary>Starts any program in the given working directory.</summary>
    internal static TorcProcess StartProgram(string program, string directory, params IEnumerable<string> arguments) =>
        Start([program, .. arguments], directory);

    /// <summary>Starts torc through wrapper commands, such as <c>env</c> or <c>prlimit</c>, that exec it.</summary>
    private static TorcProcess StartWrapped(IEnumerable<string> wrappers, string executable, IEnumerable<string> arguments) =>
        Start([.. wrappers, "dotnet", executable, .. arguments], Environment.CurrentDirectory);

    private static TorcProcess Start(string[] commandLine, string directory)
    {
        var start = new ProcessStartInfo(commandLine[0], commandLine[1..])
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string variable in start.Environment.Keys
            .Where(static name => name.StartsWith(VariablePrefix, StringComparison.Ordinal)).ToArray())
            start.Environment.Remove(variable);
        if (PortableMode.IsOn) // Portable mode uses .NET APIs in place of Linux system calls.
            start.Environment[PortableMode.Variable] = "1";
        start.Environment["PWD"] = directory; // A shell would set this too.
        return new TorcProcess(Process.Start(start)!);
    }

    /// <summary>Starts a node that exits when the test process dies.</summary>
    /// <param name="arguments">The arguments after <c>serve</c>.</param>
    /// <param name="networkNamespace">A namespace of a <see cref="Networks.TestNetwork"/>, or null.</param>
    /// <param name="openFilesMax">The file descriptor limit, or 0 to inherit the test's limit.</param>
    /// <param name="executable">The <c>torc.dll</c> to run, or null for the current build.</param>
    /// <param name="variables">Additional environment variables, as NAME=VALUE.</param>
    internal static TorcProcess Serve(
        IEnumerable<string> arguments, string? networkNamespace = null, int openFilesMax = 0, string? executable = null,
        string[]? variables = null) => StartWrapped(
        [
            .. networkNamespace is null ? (string[])[] : ["ip", "netns", "exec", networkNamespace],
            .. openFilesMax == 0
                ? (string[])[]
                : ["prlimit", string.Create(CultureInfo.InvariantCulture, $"--nofile={openFilesMax}")],
            .. variables is null or [] ? (string[])[] : ["env", .. variables],
        ],
        executable ?? Executable,
        ["serve", "--stop-with-input", .. arguments]);

    /// <summary>Sends SIGKILL, and waits for the process to exit.</summary>
    internal void Kill()
    {
        _process.Kill();
        // A node that runs under strace survives it, and would keep the output open. It exits when its input closes.
        _process.StandardInput.Close();
        _process.WaitForExit();
    }

    internal void Signal(int signal) => Signals.Send(Id, signal);

    /// <summary>Waits for the process to exit, and returns its exit code.</summary>
    internal int WaitForExit(TimeSpan? timeout = null)
    {
        TimeSpan limit = timeout ?? Wait.Timeout;
        if (!_process.WaitForExit(limit))
            throw new TimeoutException(
                $"torc (process {Id}) did not end in {limit.TotalSeconds} s:{Environment.NewLine}{Output}{Errors}");
        _process.WaitForExit(); // Only the overload without a timeout waits for the remaining output.
        return _process.ExitCode;
    }

    /// <summary>Sends SIGTERM, waits for the process to exit, and returns its exit code.</summary>
    internal int Stop(TimeSpan? timeout = null)
    {
        Signal(Signals.Terminate);
        return WaitForExit(timeout);
    }

    public void Dispose()
    {
        if (!_process.HasExited)
            Kill();
        _process.Dispose();
    }

    private static void Capture(StringBuilder to, string? line)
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
