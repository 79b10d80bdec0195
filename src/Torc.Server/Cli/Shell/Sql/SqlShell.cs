using System.Runtime.InteropServices;
using Torc.Server.Cli.Shell.Editing;
using Torc.Server.Cli.Terminal;

namespace Torc.Server.Cli.Shell.Sql;

/// <summary>The interactive mode of <c>torc sql</c>.</summary>
internal sealed class SqlShell(SqlClient client, SqlRunner runner, ITerminal terminal, LineHistory history)
{
    private readonly List<string> _typed = [];
    private StatementLines _lines = new();
    private bool _needsItsLines;

    private string Prompt => $"sql{(client.IsInTransaction ? "*" : "")}{(_lines.IsEmpty ? ">" : _lines.IsInQuotes ? "'" : "-")} ";

    internal int Run()
    {
        using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, static context => context.Cancel = true);
        // This completion function turns each tab in a pasted statement into a space.
        var editor = new LineEditor(terminal, history, static typed => [typed], static _ => "");
        Say($"Connected to {client.At}. Type \\? for help.");
        while (true)
        {
            Console.TreatControlCAsInput = true;
            (LineEnd end, string text) = editor.Read(Prompt);
            Console.TreatControlCAsInput = false;
            if (end == LineEnd.Left || (end == LineEnd.Entered && !Enter(text)))
                return ExitCode.Done;
            if (end != LineEnd.Cancelled)
                continue;
            _lines = new StatementLines();
            Remember();
        }
    }

    /// <summary>Handles an entered line. Returns false if the user asked to exit.</summary>
    private bool Enter(string line)
    {
        if (_lines.IsEmpty && line.Trim().TrimEnd(';') is "exit" or "quit")
            return false;
        _needsItsLines |= _lines.IsInQuotes || line.Contains("--", StringComparison.Ordinal) || line.TrimStart().StartsWith('\\');
        _typed.Add(line);
        List<TypedStatement> statements = _lines.Add(line + "\n");
        if (_lines.IsEmpty)
            Remember();
        return statements.Select(Carry).FirstOrDefault(static end => end != StatementEnd.Done) != StatementEnd.Left;
    }

    /// <summary>
    /// Saves the typed statement in the history as one line, unless joining its lines would change its meaning.
    /// </summary>
    private void Remember()
    {
        string[] kept = _needsItsLines ? [.. _typed] : [string.Join(' ', _typed.Select(static line => line.Trim()))];
        foreach (string line in kept.Where(static line => !string.IsNullOrWhiteSpace(line)))
            history.Add(line);
        _typed.Clear();
        _needsItsLines = false;
    }

    private StatementEnd Carry(TypedStatement statement)
    {
        try
        {
            return client.IsConnected || statement.Text == "\\q" || Reconnect() ? runner.Run(statement, place: null) : StatementEnd.Failed;
        }
        catch (LostReplyException lost)
        {
            Say("The connection was closed before the reply arrived "
                + $"({(client.IsInterrupted ? "Ctrl-C" : lost.Message)}). "
                + "The statement may have been executed, and any open transaction has ended.");
        }
        catch (NoConnectionException error)
        {
            Say($"Not sent: {error.Message}");
        }
        return StatementEnd.Failed;
    }

    /// <summary>
    /// Reconnects. Returns false if a transaction was lost, in which case the pending statement must not be sent.
    /// </summary>
    private bool Reconnect()
    {
        bool wasInTransaction = client.IsInTransaction;
        if (wasInTransaction)
            Say("Not sent: the connection was lost, so the transaction was rolled back.");
        client.Connect();
        Say($"Reconnected to {client.At}. Settings changed with SET are back at their defaults.");
        return !wasInTransaction;
    }

    private void Say(string text) => terminal.Write(TerminalEscaping.Text(text) + "\r\n");
}
