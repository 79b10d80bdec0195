using System.Text;

namespace Torc.Cli.Shell.Editing;

/// <summary>How the editing of a line ended.</summary>
internal enum LineEnd
{
    Entered,

    /// <summary>Ctrl-C: the line is dropped.</summary>
    Cancelled,

    /// <summary>Ctrl-D on an empty line, which ends the input.</summary>
    EndOfInput,
}

/// <summary>
/// A terminal line editor with readline key bindings, history, tab completion and a dimmed hint after the input.
/// Existing packages either lack some of these features or take longer to load than a command takes to run.
/// </summary>
/// <param name="terminal">The terminal to read keys from and draw on.</param>
/// <param name="history">Earlier lines.</param>
/// <param name="complete">Returns the completions of the text before the cursor, each as a full replacement.</param>
/// <param name="hint">Returns the hint to display after a line. The hint is not part of the input.</param>
internal sealed class LineEditor(ITerminal terminal, LineHistory history, Func<string, IReadOnlyList<string>> complete, Func<string, string> hint)
{
    private const char CtrlA = '\x01', CtrlB = '\x02', CtrlC = '\x03', CtrlD = '\x04', CtrlE = '\x05',
        CtrlF = '\x06', CtrlH = '\b', CtrlK = '\v', CtrlL = '\f', CtrlN = '\x0e',
        CtrlP = '\x10', CtrlU = '\x15', CtrlW = '\x17', Escape = '\x1b', Delete = '\x7f';

    private const string ClearBelow = "\x1b[J", ClearAll = "\x1b[H\x1b[2J", Dim = "\x1b[2m", Plain = "\x1b[0m";

    private readonly LineBuffer _line = new();
    private string _prompt = "";
    private int _cursorRow;
    private int _historyAt;
    private string _draft = "";

    internal (LineEnd End, string Text) Read(string prompt)
    {
        _prompt = prompt;
        _line.Set("");
        _cursorRow = 0;
        _historyAt = history.Lines.Count;
        Draw(withHint: true);
        while (true)
        {
            ConsoleKeyInfo key = terminal.ReadKey();
            LineEnd? end = EndOf(key);
            if (end is null)
                Edit(key);
            else if (end == LineEnd.Entered)
                _line.MoveTo(_line.Text.Length);
            Draw(withHint: end is null);
            if (end is not { } ended)
                continue;
            terminal.Write(ended == LineEnd.Cancelled ? "^C\r\n" : "\r\n");
            return (ended, _line.Text);
        }
    }

    private LineEnd? EndOf(ConsoleKeyInfo key) => key.KeyChar switch
    {
        '\r' or '\n' => LineEnd.Entered,
        CtrlC => LineEnd.Cancelled,
        CtrlD when _line.Text.Length == 0 => LineEnd.EndOfInput,
        _ => key.Key == ConsoleKey.Enter ? LineEnd.Entered : null,
    };

    private void Edit(ConsoleKeyInfo key)
    {
        if (key.Key == ConsoleKey.Tab || key.KeyChar == '\t')
            Complete();
        else if ((key.Modifiers & ConsoleModifiers.Alt) != 0)
            EditByWord(key);
        else if (!TryEditByKey(key) && !TryEditByControl(key.KeyChar) && key.KeyChar >= ' ')
            _line.Insert(key.KeyChar.ToString());
    }

    private void EditByWord(ConsoleKeyInfo key)
    {
        switch (key.Key)
        {
            case ConsoleKey.B or ConsoleKey.LeftArrow:
                _line.MoveTo(_line.WordLeft);
                break;
            case ConsoleKey.F or ConsoleKey.RightArrow:
                _line.MoveTo(_line.WordRight);
                break;
            case ConsoleKey.D:
                _line.DeleteTo(_line.WordRight);
                break;
            case ConsoleKey.Backspace:
                _line.DeleteTo(_line.WordLeft);
                break;
        }
    }

    private bool TryEditByKey(ConsoleKeyInfo key)
    {
        bool byWord = (key.Modifiers & ConsoleModifiers.Control) != 0;
        switch (key.Key)
        {
            case ConsoleKey.LeftArrow:
                _line.MoveTo(byWord ? _line.WordLeft : _line.Left);
                return true;
            case ConsoleKey.RightArrow:
                _line.MoveTo(byWord ? _line.WordRight : _line.Right);
                return true;
            case ConsoleKey.Home:
                _line.MoveTo(0);
                return true;
            case ConsoleKey.End:
                _line.MoveTo(_line.Text.Length);
                return true;
            case ConsoleKey.Delete:
                _line.DeleteTo(_line.Right);
                return true;
            case ConsoleKey.UpArrow:
                Recall(_historyAt - 1);
                return true;
            case ConsoleKey.DownArrow:
                Recall(_historyAt + 1);
                return true;
            default:
                return false;
        }
    }

    private bool TryEditByControl(char letter)
    {
        switch (letter)
        {
            case CtrlA:
                _line.MoveTo(0);
                return true;
            case CtrlE:
                _line.MoveTo(_line.Text.Length);
                return true;
            case CtrlB:
                _line.MoveTo(_line.Left);
                return true;
            case CtrlF:
                _line.MoveTo(_line.Right);
                return true;
            case CtrlH or Delete:
                _line.DeleteTo(_line.Left);
                return true;
            case CtrlD:
                _line.DeleteTo(_line.Right);
                return true;
            case CtrlK:
                _line.DeleteTo(_line.Text.Length);
                return true;
            case CtrlU:
                _line.DeleteTo(0);
                return true;
            case CtrlW:
                _line.DeleteTo(_line.WordLeft);
                return true;
            case CtrlP:
                Recall(_historyAt - 1);
                return true;
            case CtrlN:
                Recall(_historyAt + 1);
                return true;
            case CtrlL:
                terminal.Write(ClearAll);
                _cursorRow = 0;
                return true;
            default:
                return letter == Escape;
        }
    }

    /// <summary>Loads a history entry. The index after the last entry restores the line that was being typed.</summary>
    private void Recall(int index)
    {
        if (index < 0 || index > history.Lines.Count)
            return;
        if (_historyAt == history.Lines.Count)
            _draft = _line.Text;
        _historyAt = index;
        _line.Set(index == history.Lines.Count ? _draft : history.Lines[index]);
    }

    /// <summary>
    /// Extends the input to the longest common prefix of the completions, or lists them if that adds nothing.
    /// </summary>
    private void Complete()
    {
        string typed = _line.BeforeCursor;
        IReadOnlyList<string> candidates = complete(typed);
        if (candidates.Count == 0)
            return;
        string common = candidates.Aggregate(CommonStart);
        if (common.Length > typed.Length || candidates.Count == 1)
            _line.ReplaceBeforeCursor(common + (candidates.Count == 1 ? " " : ""));
        else
            List(candidates);
    }

    private static string CommonStart(string one, string other)
    {
        int length = 0;
        while (length < one.Length && length < other.Length && one[length] == other[length])
            length++;
        return one[..length];
    }

    private void List(IReadOnlyList<string> candidates)
    {
        int width = candidates.Max(static name => name.Length) + 2;
        int inRow = Math.Max(1, terminal.Columns / width);
        var text = new StringBuilder("\r\n");
        foreach (string[] row in candidates.Chunk(inRow))
            text.Append(string.Concat(row.Select(name => name.PadRight(width))).TrimEnd()).Append("\r\n");
        Draw(withHint: false);
        terminal.Write(text.ToString());
        _cursorRow = 0;
    }

    /// <summary>Redraws the whole line, starting at its first row.</summary>
    private void Draw(bool withHint)
    {
        int columns = terminal.Columns;
        var output = new StringBuilder();
        if (_cursorRow > 0)
            output.Append($"\x1b[{_cursorRow}A");
        output.Append('\r').Append(ClearBelow).Append(_prompt).Append(_line.Text);
        (int Row, int Column) start = TerminalCells.After((0, 0), _prompt, columns);
        (int Row, int Column) end = TerminalCells.After(start, _line.Text, columns);
        (int Row, int Column) cursor = TerminalCells.After(start, _line.BeforeCursor, columns);
        if (end.Column == 0 && end.Row > 0)
            output.Append("\r\n"); // Force the wrap, which a terminal defers until the next character.
        string rest = withHint && _line.IsAtEnd ? hint(_line.Text) : "";
        if (rest.Length > 0 && end.Column + TerminalCells.WidthOf(rest) < columns)
            output.Append(Dim).Append(rest).Append(Plain);
        if (end.Row > cursor.Row)
            output.Append($"\x1b[{end.Row - cursor.Row}A");
        output.Append('\r');
        if (cursor.Column > 0)
            output.Append($"\x1b[{cursor.Column}C");
        _cursorRow = cursor.Row;
        terminal.Write(output.ToString());
    }
}
