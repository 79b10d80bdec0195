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

    /// <summary>For each command that was queued since MULTI, its effect on this state.</summary>
    private readonly List<Action?> _queued = [];
    private bool _isWatching;

    internal SessionState(ShellOptions options)
    {
        if (options.Password is { } password)
            Record("auth", options.User is { } user ? ["AUTH", user, password] : ["AUTH", password]);
        if (options.IsResp3)
            Record("hello", ["HELLO", "3"]);
        if (options.Database > 0)
            Record("select", ["SELECT", $"{options.Database}"]);
        Database = $"{options.Database}";
        Access = options.Tls.LoadAccess() with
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

    /// <summary>Whether MULTI or WATCH is in effect, so that a command must not move to another connection.</summary>
    internal bool NeedsSameConnection => IsInTransaction || _isWatching;

    /// <summary>A transaction ends with its connection.</summary>
    internal void OnNewConnection() => EndTransaction();

    /// <summary>Updates the state after the server has answered a command.</summary>
    internal void OnReply(CommandBuffer command, RespValue reply)
    {
        string name = Encoding.ASCII.GetString(command[0]).ToLowerInvariant();
        if (IsInTransaction && name == "exec")
        {
            // EXEC ends the transaction even if it fails, in which case its reply has no items.
            foreach ((Action? effect, RespValue result) in _queued.Zip(reply.Items))
            {
                if (!result.IsError)
                    effect?.Invoke();
            }
            EndTransaction();
        }
        else if (IsInTransaction && reply.Bytes.Span.SequenceEqual("QUEUED"u8))
        {
            _queued.Add(EffectOf(name, command));
        }
        else if (!reply.IsError)
        {
            EffectOf(name, command)?.Invoke();
        }
    }

    /// <summary>Returns the change that a command makes to this state if it succeeds, or null if it has none.</summary>
    private Action? EffectOf(string name, CommandBuffer command) => name switch
    {
        "auth" or "hello" when command.Count > 1 => RecordLater(name, Encode(command)),
        "select" when command.Count == 2 => SelectLater(Encoding.ASCII.GetString(command[1])),
        // Each command may set a different level, so keep all distinct commands, in order.
        "torc.consistency" when command.Count > 1 =>
            RecordLater(Encoding.Latin1.GetString(Encode(command)), Encode(command)),
        "watch" or "unwatch" => () => _isWatching = name == "watch",
        "multi" => BeginTransaction,
        "discard" => EndTransaction,
        "reset" => Reset,
        _ => null,
    };

    private Action RecordLater(string name, byte[] command) => () => Record(name, command);

    private Action SelectLater(string database) => () =>
    {
        Record("select", ["SELECT", database]);
        Database = database;
    };

    private void BeginTransaction()
    {
        _queued.Clear();
        IsInTransaction = true;
    }

    private void EndTransaction()
    {
        IsInTransaction = false;
        _isWatching = false;
    }

    private void Reset()
    {
        _setup.Clear();
        Database = "0";
        EndTransaction();
    }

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
