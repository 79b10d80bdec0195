using System.Text;
using Torc.Server.Cli.Shell.Editing;
using Torc.Server.Cli.Terminal;

namespace Torc.Server.Cli.Shell.Sql;

/// <summary>
/// Formats rows as a table that fits the screen. Values in the widest columns are wrapped, never truncated.
/// </summary>
internal static class TableText
{
    private const string Between = " | ", Null = "NULL";

    /// <summary>
    /// The minimum width of a wrapped column. If the table would need narrower columns, each value is printed on its
    /// own line instead.
    /// </summary>
    private const int BrokenWidthMin = 10;

    /// <summary>Limits padding, so that one long value does not widen every line of redirected output.</summary>
    private const int PaddingMax = 200;

    internal static IEnumerable<string> Lines(ResultRows result, int columns)
    {
        string[] names = [.. result.Names.Select(TerminalEscaping.Text)];
        string[][] rows = [.. result.Rows.Select(static row => row.Select(static value => value is null ? Null : TerminalEscaping.Text(value)).ToArray())];
        int[] wanted = [.. names.Select((_, column) => rows.Append(names).Max(row => Cells.WidthOf(row[column])))];
        int room = columns - (Between.Length * (names.Length - 1)), most = Math.Min(wanted.Max(), columns);
        while (most >= BrokenWidthMin && wanted.Sum(width => (long)Math.Min(width, most)) > room)
            most--;
        int[] widths = [.. wanted.Select(width => Math.Min(width, most))];
        IEnumerable<string> lines = widths.Sum() > room || most < Math.Min(BrokenWidthMin, wanted.Max()) ? Records(names, rows, columns)
            : Row(names, widths, static _ => false)
                .Append(string.Join("-+-", widths.Select(static width => new string('-', Math.Min(width, PaddingMax)))))
                .Concat(rows.SelectMany(row => Row(row, widths, result.IsNumber)));
        return lines.Append(rows.Length == 1 ? "(1 row)" : $"({rows.Length} rows)");
    }

    private static IEnumerable<string> Records(string[] names, string[][] rows, int columns)
    {
        int left = Math.Min(names.Max(Cells.WidthOf), columns / 3);
        int[] widths = [left, columns - left - Between.Length];
        return rows.SelectMany((row, number) => row
            .SelectMany((value, column) => Row([names[column], value], widths, static _ => false))
            .Prepend($"-- row {number + 1}"));
    }

    private static IEnumerable<string> Row(string[] values, int[] widths, Func<int, bool> isAtRight)
    {
        List<string>[] pieces = [.. values.Select((value, column) => Broken(value, widths[column]))];
        return Enumerable.Range(0, pieces.Max(static cell => cell.Count)).Select(line => string.Join(Between, pieces.Select((cell, column) =>
        {
            string piece = line < cell.Count ? cell[line] : "", padding = new(' ', Math.Max(0, Math.Min(widths[column], PaddingMax) - Cells.WidthOf(piece)));
            return isAtRight(column) ? padding + piece : piece + padding;
        })).TrimEnd(' '));
    }

    private static List<string> Broken(string value, int width)
    {
        List<string> pieces = [];
        int start = 0, end = 0, used = 0;
        foreach (Rune rune in value.EnumerateRunes())
        {
            if (used + Cells.WidthOf(rune) > width && end > start)
            {
                pieces.Add(value[start..end]);
                (start, used) = (end, 0);
            }
            used += Cells.WidthOf(rune);
            end += rune.Utf16SequenceLength;
        }
        pieces.Add(value[start..]);
        return pieces;
    }
}
