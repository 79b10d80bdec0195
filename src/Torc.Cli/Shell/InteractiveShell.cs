using System.Runtime.InteropServices;
using System.Text;
using Torc.Cli.Shell.Editing;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell;

/// <summary>
/// The interactive mode of <c>torc cli</c>, with history, completion and hints. Ctrl-C interrupts the command instead
/// of exiting, and the shell fails over to another node if its node dies.
/// </summary>
internal sealed class InteractiveShell
{
    private static readonly string[] Help =
    [
        "Type a command, for example: set hello world",
        "  help COMMAND     explains a command, for example help SET or help CONFIG GET",
        "  Tab              completes command names",
        "  Up, Down         recall earlier lines",
        "  Ctrl-C           interrupts the running command, or clears the line",
        "  exit, Ctrl-D     leaves the shell",
    ];

    private readonly ServerLink _link;
    private readonly SessionState _session;
    private readonly CommandRunner _runner;
    private readonly LineHistory _history;
    private readonly LineEditor _editor;
    private readonly TextWriter _output;
    private Task<ServerInfo> _serverInfo = Task.FromResult(ServerInfo.None);
    private HostAndPort _lastAddress;
    private volatile bool _isInterrupted;

    internal InteractiveShell(ServerLink link, SessionState session, CommandRunner runner, ITerminal terminal, LineHistory history, TextWriter output)
    {
        _link = link;
        _session = session;
        _runner = runner;
        _history = history;
        _output = output;
        _editor = new LineEditor(terminal, history, Complete, Hint);
    }

    private CommandDocs Docs => _serverInfo.IsCompletedSuccessfully ? _serverInfo.Result.Docs : CommandDocs.Empty;

    internal int Run()
    {
        using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnInterrupt);
        TryConnect();
        while (true)
        {
            Console.TreatControlCAsInput = true;
            (LineEnd end, string text) = _editor.Read(Prompt());
            Console.TreatControlCAsInput = false;
            if (end == LineEnd.EndOfInput)
                return ExitCode.Done;
            if (end == LineEnd.Entered && !Enter(text))
                return ExitCode.Done;
        }
    }

    /// <summary>Handles an entered line. Returns false if the user asked to exit.</summary>
    private bool Enter(string text)
    {
        using var command = new CommandBuffer();
        if (!command.TryAddLine(Encoding.UTF8.GetBytes(text)))
        {
            if (!Secrets.MayAppearIn(text))
                _history.Add(text);
            _output.WriteLine("Invalid argument(s): quotes do not match");
            return true;
        }
        if (command.Count == 0)
            return true;
        if (!Secrets.AppearIn(command))
            _history.Add(text);
        string[] words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        switch (words[0].ToLowerInvariant())
        {
            case "exit" or "quit":
                return false;
            case "help" or "?":
                ShowHelp(words[1..]);
                return true;
            case "clear" when words.Length == 1:
                _output.Write("\x1b[H\x1b[2J");
                return true;
            default:
                Execute(command);
                return true;
        }
    }

    private void Execute(CommandBuffer command)
    {
        _isInterrupted = false;
        UpdateFailoverNodes();
        try
        {
            _runner.Run(command);
            TrackServerChange();
        }
        catch (LostReplyException) when (_isInterrupted)
        {
            if (!_runner.IsStreamingMessages)
                _output.WriteLine("Stopped waiting for the reply. The command may still take effect on the server.");
            TryConnect();
        }
        catch (LostReplyException error)
        {
            _output.WriteLine($"The connection to {_link.Address} was lost before the reply arrived ({error.Message}). "
                + "The command may have been executed.");
            TryConnect();
        }
        catch (NoConnectionException error)
        {
            _output.WriteLine($"Not sent: {error.Message}");
        }
    }

    private void TryConnect()
    {
        UpdateFailoverNodes();
        try
        {
            _link.Connect();
            TrackServerChange();
        }
        catch (NoConnectionException error)
        {
            _output.WriteLine($"{error.Message}. The next command tries again.");
        }
    }

    private void UpdateFailoverNodes()
    {
        if (_serverInfo.IsCompletedSuccessfully && _serverInfo.Result.OtherNodes.Count > 0)
            _link.FailoverNodes = _serverInfo.Result.OtherNodes;
    }

    /// <summary>
    /// If the connection has moved to another server, reports the move and fetches that server's commands and peers in
    /// the background.
    /// </summary>
    private void TrackServerChange()
    {
        if (_lastAddress == _link.Address)
            return;
        if (_lastAddress != default)
            _output.WriteLine($"Connected to {_link.Address}.");
        _lastAddress = _link.Address;
        (HostAndPort at, SessionState session) = (_link.Address, new SessionState(_session));
        _serverInfo = Task.Run(() => ServerInfo.Fetch(at, session));
    }

    /// <summary>Handles Ctrl-C while a command runs. During line editing, Ctrl-C arrives as a key instead.</summary>
    private void OnInterrupt(PosixSignalContext context)
    {
        context.Cancel = true;
        _isInterrupted = true;
        _link.Close();
    }

    private string Prompt()
    {
        if (!_link.IsConnected)
            return "not connected> ";
        string database = _session.Database == "0" ? "" : $"[{_session.Database}]";
        return $"{_link.Address}{database}{(_session.IsInTransaction ? "(TX)" : "")}> ";
    }

    private IReadOnlyList<string> Complete(string typed)
    {
        string prefix = typed.StartsWith("help ", StringComparison.OrdinalIgnoreCase) ? typed[..5] : "";
        string name = string.Join(' ', typed[prefix.Length..].TrimStart().Split(' ').Where(static (word, index) => index == 0 || word.Length > 0));
        if (typed.EndsWith(' ') && name.Length > 0)
            name += " ";
        bool isLower = name.Any(char.IsAsciiLetterLower) || name.Length == 0;
        return [.. Docs.Completions(name).Select(found => prefix + (isLower ? found.ToLowerInvariant() : found))];
    }

    /// <summary>
    /// Returns an argument hint only after a space, because an unfinished word may still become another command.
    /// </summary>
    private string Hint(string text) => text.EndsWith(' ') ? Docs.Hint(text.Split(' ', StringSplitOptions.RemoveEmptyEntries)) : "";

    private void ShowHelp(string[] words)
    {
        if (words.Length == 0)
        {
            foreach (string line in Help)
                _output.WriteLine(line);
            return;
        }
        CommandDocs docs = _serverInfo.GetAwaiter().GetResult().Docs;
        CommandDoc? command = docs.FindIn(words);
        if (command is null)
        {
            string? nearest = NearestName.Of(string.Join(' ', words).ToUpperInvariant(), docs.All.Select(static known => known.Name));
            _output.WriteLine("The server has no command "
                + $"{string.Join(' ', words)}.{(nearest is null ? "" : $" Did you mean {nearest}?")}");
            return;
        }
        _output.WriteLine($"{command.Usage}");
        if (command.Summary.Length > 0)
            _output.WriteLine($"  {command.Summary}");
        if (command.Group.Length > 0)
            _output.WriteLine($"  group {command.Group}, since {command.Since}, complexity {command.Complexity}");
        foreach (CommandDoc subcommand in docs.All.Where(known => known.Name.StartsWith(command.Name + " ", StringComparison.Ordinal)))
            _output.WriteLine($"  {subcommand.Usage}");
    }
}
