using System.Text;
using Torc.Base;
using Torc.Cli.Client;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell;

/// <summary>
/// Tracks the server-side state of the shell's connection: the login, protocol version, database, consistency levels
/// and whether a transaction is open. The setup commands are replayed on each new connection, so that the shell keeps
/// its settings after a failover.
/// </summary>
internal sealed class SessionState
{
    private readonly List<(string Name, byte[] Command)> _setup = [];

    internal SessionState(ShellOptions options)
    {
        if (options.Password is { } password)
            Record("auth", options.User is { } user ? ["AUTH", user, password] : ["AUTH", password]);
        if (options.IsResp3)
            Record("hello", ["HELLO", "3"]);
        if (options.Database > 0)
            Record("select", ["SELECT", $"{options.Database}"]);
        Database = $"{options.Database}";
        Access = options.Tls.Open() with
        {
            Password = options.Password ?? "",
            User = options.User ?? "",
            TimeoutMs = options.TimeoutMs,
        };
    }

    /// <summary>Copies the state for use by a second connection.</summary>
    internal SessionState(SessionState other)
    {
        _setup.AddRange(other._setup);
        Database = other.Database;
        Access = other.Access;
    }

    /// <summary>The TLS and timeout of every connection, and the login for a node's HTTP port.</summary>
    internal NodeAccess Access { get; }

    internal string Database { get; private set; }

    internal bool IsInTransaction { get; set; }

    /// <summary>
    /// The encoded commands that restore this state on a new connection, in order. If a command marked <c>IsNeeded</c>
    /// fails, the connection must not be used.
    /// </summary>
    internal IEnumerable<(byte[] Command, bool IsNeeded)> SetupCommands => _setup.Select(static entry => (entry.Command, entry.Name == "select"));

    /// <summary>A transaction ends with its connection.</summary>
    internal void OnNewConnection() => IsInTransaction = false;

    /// <summary>Updates the state after a command has succeeded.</summary>
    internal void OnDone(CommandBuffer command)
    {
        string name = Encoding.ASCII.GetString(command[0]).ToLowerInvariant();
        switch (name)
        {
            case "auth" or "hello":
                Record(name, command);
                break;
            case "select" when command.Count == 2:
                Record(name, command);
                Database = Encoding.ASCII.GetString(command[1]);
                break;
            case "torc.consistency" when command.Count > 1:
                // Each command may set a different level, so keep all distinct commands, in order.
                Record(Encoding.Latin1.GetString(Encode(command)), command);
                break;
            case "reset":
                _setup.Clear();
                Database = "0";
                IsInTransaction = false;
                break;
            case "multi":
                IsInTransaction = true;
                break;
            case "exec" or "discard":
                IsInTransaction = false;
                break;
        }
    }

    private void Record(string name, CommandBuffer command) => Record(name, Encode(command));

    private static byte[] Encode(CommandBuffer command)
    {
        using var bytes = new ByteWriter();
        bytes.Command(command);
        return bytes.Written.ToArray();
    }

    private void Record(string name, string[] words)
    {
        using var bytes = new ByteWriter();
        bytes.Command(words);
        Record(name, bytes.Written.ToArray());
    }

    /// <summary>
    /// Records a setup command, replacing any with the same name. AUTH goes first, because the others may require
    /// authentication.
    /// </summary>
    private void Record(string name, byte[] command)
    {
        _setup.RemoveAll(entry => entry.Name == name);
        _setup.Insert(name == "auth" ? 0 : _setup.Count, (name, command));
    }
}
