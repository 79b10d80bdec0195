using System.Text;
using Torc.Cli.Shell.Editing;
using Torc.Cli.Terminal;

namespace Torc.Cli.Shell.Sql;

/// <summary>
/// Formats rows as a table that fits the screen. Values in the widest columns are wrapped, never truncated.
/// </summary>
internal static class TableText
{
    private const string Separator = " | ", Null = "NULL";

    /// <summary>
    /// The minimum width of a wrapped column. If the table would need narrower columns, each value is printed on its
    /// own line instead.
    /// </summary>
    private const int WrappedWidthMin = 10;

    /// <summary>Limits padding, so that one long value does not widen every line of redirected output.</summary>
    private const int PaddingMax = 200;

    internal static IEnumerable<string> Lines(ResultRows result, int columns)
    {
        string[] names = [.. result.Names.Select(TerminalEscaping.Text)];
        string[][] rows = [.. result.Rows.Select(static row => row.Select(static value => value is null ? Null : TerminalEscaping.Text(value)).ToArray())];
        int[] wanted = [.. names.Select((_, column) => rows.Append(names).Max(row => TerminalCells.WidthOf(row[column])))];
        int available = columns - (Separator.Length * (names.Length - 1)), maxWidth = Math.Min(wanted.Max(), columns);
        while (maxWidth >= WrappedWidthMin && wanted.Sum(width => (long)Math.Min(width, maxWidth)) > available)
            maxWidth--;
        int[] widths = [.. wanted.Select(width => Math.Min(width, maxWidth))];
        IEnumerable<string> lines = widths.Sum() > available || maxWidth < Math.Min(WrappedWidthMin, wanted.Max()) ? Records(names, rows, columns)
            : Row(names, widths, static _ => false)
                .Append(string.Join("-+-", widths.Select(static width => new string('-', Math.Min(width, PaddingMax)))))
                .Concat(rows.SelectMany(row => Row(row, widths, result.IsNumber)));
        return lines.Append(rows.Length == 1 ? "(1 row)" : $"({rows.Length} rows)");
    }

    private static IEnumerable<string> Records(string[] names, string[][] rows, int columns)
    {
        int left = Math.Min(names.Max(TerminalCells.WidthOf), columns / 3);
        int[] widths = [left, columns - left - Separator.Length];
        return rows.SelectMany((row, number) => row
            .SelectMany((value, column) => Row([names[column], value], widths, static _ => false))
            .Prepend($"-- row {number + 1}"));
    }

    private static IEnumerable<string> Row(string[] values, int[] widths, Func<int, bool> isRightAligned)
    {
        List<string>[] pieces = [.. values.Select((value, column) => Wrap(value, widths[column]))];
        return Enumerable.Range(0, pieces.Max(static cell => cell.Count)).Select(line => string.Join(Separator, pieces.Select((cell, column) =>
        {
            string piece = line < cell.Count ? cell[line] : "", padding = new(' ', Math.Max(0, Math.Min(widths[column], PaddingMax) - TerminalCells.WidthOf(piece)));
            return isRightAligned(column) ? padding + piece : piece + padding;
        })).TrimEnd(' '));
    }

    private static List<string> Wrap(string value, int width)
    {
        List<string> pieces = [];
        int start = 0, end = 0, used = 0;
        foreach (Rune rune in value.EnumerateRunes())
        {
            if (used + TerminalCells.WidthOf(rune) > width && end > start)
            {
                pieces.Add(value[start..end]);
                (start, used) = (end, 0);
            }
            used += TerminalCells.WidthOf(rune);
            end += rune.Utf16SequenceLength;
        }
        pieces.Add(value[start..]);
        return pieces;
    }
}
