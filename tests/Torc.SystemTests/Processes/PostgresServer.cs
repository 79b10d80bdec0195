using System.Diagnostics;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Processes;

/// <summary>
/// Runs Debian's PostgreSQL on loopback, as the reference for Torc's SQL. PostgreSQL refuses to run as root, so under
/// root it is started as the user <c>nobody</c>.
/// </summary>
internal sealed class PostgresServer : IDisposable
{
    internal const string User = "twin";
    private const string Programs = "/usr/lib/postgresql";

    private readonly TemporaryDirectory _directory = new();
    private readonly Process _process;

    internal PostgresServer()
    {
        string folder = Path.Combine(Directory.Exists(Programs) ? Directory.GetDirectories(Programs).Max()! : Programs, "bin");
        string[] asUser = Environment.IsPrivilegedProcess ? ["--reuid=65534", "--regid=65534", "--clear-groups"] : [];
        if (Environment.IsPrivilegedProcess)
            Tool.Run("chown", "65534:65534", _directory.Path).ShouldSucceed();
        Tool.Run("setpriv", [.. asUser, Tool.Find($"{folder}/initdb"), "-D", _directory.Path, "-U", User,
            "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync"]).ShouldSucceed();
        string[] settings =
            ["--listen_addresses=127.0.0.1", "--unix_socket_directories=", "--fsync=off", "--timezone=UTC", "--jit=off"];
        _process = Process.Start(new ProcessStartInfo(
            Tool.Find("setpriv"), [.. asUser, $"{folder}/postgres", "-D", _directory.Path, "-p", $"{Port}", .. settings])
        {
            RedirectStandardError = true
        })!;
        _ = _process.StandardError.ReadToEndAsync();
        Wait.Until("PostgreSQL to take connections",
            () => Tool.Run($"{folder}/pg_isready", "-h", "127.0.0.1", "-p", $"{Port}").ExitCode == 0);
    }

    internal int Port { get; } = FreePorts.Take();

    public void Dispose()
    {
        Signals.Send(_process.Id, Signals.Interrupt);
        if (!_process.WaitForExit(Wait.Timeout))
            _process.Kill(entireProcessTree: true);
        _process.Dispose();
        _directory.Dispose();
    }
}
