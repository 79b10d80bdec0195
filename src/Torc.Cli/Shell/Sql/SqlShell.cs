using System.Runtime.InteropServices;
using Torc.Cli.Shell.Editing;
using Torc.Cli.Terminal;

namespace Torc.Cli.Shell.Sql;

/// <summary>The interactive mode of <c>torc sql</c>.</summary>
internal sealed class SqlShell(SqlClient client, SqlRunner runner, ITerminal terminal, LineHistory history)
{
    private readonly List<string> _typed = [];
    private StatementLines _lines = new();
    private bool _keepsLineBreaks;

    private string Prompt => $"sql{(client.IsInTransaction ? "*" : "")}{(_lines.IsEmpty ? ">" : _lines.IsInQuotes ? "'" : "-")} ";

    internal int Run()
    {
        using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, static context => context.Cancel = true);
        // This completion function turns each tab in a pasted statement into a space.
        var editor = new LineEditor(terminal, history, static typed => [typed], static _ => "");
        WriteLine($"Connected to {client.Address}. Type \\? for help.");
        while (true)
        {
            Console.TreatControlCAsInput = true;
            (LineEnd end, string text) = editor.Read(Prompt);
            Console.TreatControlCAsInput = false;
            if (end == LineEnd.EndOfInput || (end == LineEnd.Entered && !Enter(text)))
                return ExitCode.Done;
            if (end != LineEnd.Cancelled)
                continue;
            _lines = new StatementLines();
            AddToHistory();
        }
    }

    /// <summary>Handles an entered line. Returns false if the user asked to exit.</summary>
    private bool Enter(string line)
    {
        if (_lines.IsEmpty && line.Trim().TrimEnd(';') is "exit" or "quit")
            return false;
        _keepsLineBreaks |= _lines.IsInQuotes || line.Contains("--", StringComparison.Ordinal) || line.TrimStart().StartsWith('\\');
        _typed.Add(line);
        List<InputStatement> statements = _lines.Add(line + "\n");
        if (_lines.IsEmpty)
            AddToHistory();
        return statements.Select(Execute).FirstOrDefault(static end => end != StatementEnd.Done) != StatementEnd.Quit;
    }

    /// <summary>
    /// Saves the typed statement in the history as one line, unless joining its lines would change its meaning.
    /// </summary>
    private void AddToHistory()
    {
        string[] kept = _keepsLineBreaks ? [.. _typed] : [string.Join(' ', _typed.Select(static line => line.Trim()))];
        foreach (string line in kept.Where(static line => !string.IsNullOrWhiteSpace(line)))
            history.Add(line);
        _typed.Clear();
        _keepsLineBreaks = false;
    }

    private StatementEnd Execute(InputStatement statement)
    {
        try
        {
            return client.IsConnected || statement.Text == "\\q" || Reconnect() ? runner.Run(statement, linePrefix: null) : StatementEnd.Failed;
        }
        catch (LostReplyException lost)
        {
            WriteLine("The connection was closed before the reply arrived "
                + $"({(client.IsInterrupted ? "Ctrl-C" : lost.Message)}). "
                + "The statement may have been executed, and any open transaction has ended.");
        }
        catch (NoConnectionException error)
        {
            WriteLine($"Not sent: {error.Message}");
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
            WriteLine("Not sent: the connection was lost, so the transaction was rolled back.");
        client.Connect();
        WriteLine($"Reconnected to {client.Address}. Settings changed with SET are back at their defaults.");
        return !wasInTransaction;
    }

    private void WriteLine(string text) => terminal.Write(TerminalEscaping.Text(text) + "\r\n");
}
