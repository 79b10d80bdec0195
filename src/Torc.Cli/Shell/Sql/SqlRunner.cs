using Torc.Cli.Shell.Editing;
using Torc.Cli.Terminal;
using Torc.Platform.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell.Sql;

internal enum StatementEnd
{
    Done,
    Failed,

    /// <summary>The user entered <c>\q</c>.</summary>
    Quit,
}

/// <summary>Runs SQL statements and backslash commands, and prints their results.</summary>
/// <param name="screen">
/// The terminal that displays <paramref name="output"/>, or null if the output is redirected.
/// </param>
internal sealed class SqlRunner(SqlClient client, ReplyStyle style, TextWriter output, TextWriter errors, ITerminal? screen)
{
    private const string Tables = "SELECT table_name AS \"table\" FROM information_schema.tables WHERE table_schema = 'public' ORDER BY 1";

    private const string Columns = "SELECT column_name AS \"column\", data_type AS \"type\", is_nullable AS \"nullable\", column_default AS \"default\" " +
        "FROM information_schema.columns WHERE table_schema = 'public' AND table_name = $1 ORDER BY ordinal_position";

    private const string Help = """
        A statement can span several lines, and ends with a semicolon: SELECT 1;
          \dt          lists the tables
          \d NAME      lists the columns of a table
          Up, Down     recall earlier statements
          Ctrl-C       cancels the running statement, or clears the one you are typing
          \q, Ctrl-D   leaves the shell
        """;

    /// <summary>Runs a script up to its first error, and returns the exit code.</summary>
    /// <param name="path">The script's path for error messages, or null if it does not come from a file.</param>
    internal int RunScript(TextReader script, string? path)
    {
        foreach (InputStatement statement in StatementLines.Of(script))
        {
            string linePrefix = path is null ? "line " : $"{path}:";
            StatementEnd end;
            try
            {
                end = Run(statement, linePrefix);
            }
            catch (LostReplyException lost)
            {
                throw new LostReplyException(
                    $"{linePrefix}{statement.Line}: no reply arrived ({lost.Message}); "
                        + "the statement may have been executed");
            }
            if (end == StatementEnd.Quit)
                break;
            if (end == StatementEnd.Failed || client.IsInterrupted)
                return ExitCode.Failed;
        }
        if (!client.IsInTransaction)
            return ExitCode.Done;
        errors.WriteLine("torc: BEGIN has no COMMIT, so the transaction was rolled back.");
        return ExitCode.Failed;
    }

    /// <param name="linePrefix">
    /// The text before the line number in an error message, or null to omit the line number.
    /// </param>
    internal StatementEnd Run(InputStatement statement, string? linePrefix)
    {
        if (!statement.Text.StartsWith('\\'))
            return Show(client.Run(statement.Text), statement, linePrefix);
        var command = new InputStatement("", statement.Line);
        switch (statement.Text.TrimEnd(';').Split(' ', 2, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            case ["\\q"]:
                return StatementEnd.Quit;
            case ["\\?"]:
                Write([Help]);
                return StatementEnd.Done;
            case ["\\dt" or "\\d"]:
                return Show(client.Run(Tables), command, linePrefix);
            case ["\\d", var name]:
                return Describe(
                    name is ['"', .. var quoted, '"']
                        ? quoted.Replace("\"\"", "\"", StringComparison.Ordinal)
                        : name.ToLowerInvariant(),
                    command, linePrefix);
            default:
                errors.WriteLine(ErrorText.Of($"ERR there is no command {statement.Text}. Type \\? for a list.",
                    command, linePrefix, int.MaxValue));
                return StatementEnd.Failed;
        }
    }

    /// <summary>
    /// Lists a table's columns. A key prefix without an index can be queried as a table but is not in the catalog, so
    /// its columns are taken from an empty query.
    /// </summary>
    private StatementEnd Describe(string table, InputStatement command, string? linePrefix)
    {
        RespValue reply = client.Run(Columns, table);
        if (reply["rows"] is not { Items.Count: 0 })
            return Show(reply, command, linePrefix);
        reply = client.Run($"SELECT * FROM \"{table.Replace("\"", "\"\"", StringComparison.Ordinal)}\" LIMIT 0");
        if (reply.IsError)
            return Show(reply, command, linePrefix);
        ResultRows found = ResultRows.Of(reply);
        Write(Lines(new ResultRows(["column", "type"], ["text", "text"], [.. found.Names.Select((name, column) => new[] { name, found.Types[column] })])));
        return StatementEnd.Done;
    }

    private StatementEnd Show(RespValue reply, InputStatement statement, string? linePrefix)
    {
        if (reply.IsError)
        {
            errors.WriteLine(ErrorText.Of(reply.Text, statement, linePrefix, screen?.Columns ?? ErrorText.DefaultColumns));
            return StatementEnd.Failed;
        }
        foreach (RespValue notice in reply["notices"]?.Items ?? [])
            errors.WriteLine(TerminalEscaping.Text(notice.Text));
        if (reply["columns"] is { Items.Count: > 0 })
            Write(Lines(ResultRows.Of(reply)));
        else if (style == ReplyStyle.Auto)
            Write([TerminalEscaping.Text(reply["done"]?.Text ?? "")]);
        return StatementEnd.Done;
    }

    private IEnumerable<string> Lines(ResultRows rows) => style switch
    {
        ReplyStyle.Csv => rows.Csv(isForTerminal: screen is not null),
        ReplyStyle.Json => rows.Json(),
        _ => TableText.Lines(rows, screen?.Columns ?? int.MaxValue),
    };

    private void Write(IEnumerable<string> lines)
    {
        foreach (string line in lines)
            output.WriteLine(line);
        output.Flush();
    }
}
