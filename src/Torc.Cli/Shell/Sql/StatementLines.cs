using System.Text;
using Torc.Sql.Syntax;

namespace Torc.Cli.Shell.Sql;

/// <summary>A statement without its semicolon, or a line that begins with a backslash.</summary>
/// <param name="Line">The 1-based number of the line on which the statement starts.</param>
internal readonly record struct InputStatement(string Text, int Line);

/// <summary>Gathers lines into statements.</summary>
internal sealed class StatementLines
{
    private readonly StringBuilder _partial = new();

    /// <summary>The text from the start of an unclosed quote or comment. It continues <see cref="_partial"/>.</summary>
    private string _open = "";
    private int _line = 1, _firstLine;

    internal bool IsEmpty => _partial.Length == 0 && !IsInQuotes;

    internal bool IsInQuotes => _open.Length > 0;

    /// <summary>
    /// Splits a script into statements. Line endings are preserved, because inside quotes they are part of a value.
    /// </summary>
    internal static IEnumerable<InputStatement> Of(TextReader script)
    {
        var lines = new StatementLines();
        var line = new StringBuilder();
        for (int letter = 0; letter >= 0;)
        {
            line.Clear();
            while (line is not [.., '\n'] && (letter = script.Read()) >= 0)
                line.Append((char)letter);
            foreach (InputStatement statement in lines.Add(line.ToString()))
                yield return statement;
        }
        if (!lines.IsEmpty)
            yield return new InputStatement(lines._partial + lines._open, lines._partial.Length > 0 ? lines._firstLine : lines._line);
    }

    /// <summary>Adds a line, and returns the statements that it completes.</summary>
    internal List<InputStatement> Add(string line)
    {
        if (!IsInQuotes && line.TrimStart().StartsWith('\\'))
        {
            _partial.Append('\n', _partial.Length > 0 ? 1 : 0);
            return [new InputStatement(line.Trim(), _line++)];
        }
        List<InputStatement> ended = [];
        string text = _open + line;
        for (int from = 0; ;)
        {
            StatementBounds bounds = StatementBounds.Of(text, from);
            int start = _partial.Length > 0 ? from : bounds.Start;
            if (_partial.Length == 0)
                _firstLine = _line + text.AsSpan(from..start).Count('\n');
            _line += text.AsSpan(from..bounds.End).Count('\n');
            _partial.Append(text.AsSpan(start..bounds.End));
            if (!bounds.IsTerminated)
            {
                _open = text[bounds.End..];
                return ended;
            }
            if (_partial.Length > 0)
                ended.Add(new InputStatement(_partial.ToString(), _firstLine));
            _partial.Clear();
            from = bounds.End + 1;
        }
    }
}
