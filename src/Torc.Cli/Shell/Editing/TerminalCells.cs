using System.Globalization;
using System.Text;

namespace Torc.Cli.Shell.Editing;

/// <summary>Computes the display width of text and cursor positions on a terminal that wraps long lines.</summary>
internal static class TerminalCells
{
    /// <summary>The inclusive code point ranges of double-width characters: East Asian scripts and emoji.</summary>
    private static readonly (int First, int Last)[] Wide =
    [
        (0x1100, 0x115F), (0x2E80, 0xA4CF), (0xAC00, 0xD7A3), (0xF900, 0xFAFF), (0xFE30, 0xFE6F), (0xFF00, 0xFF60),
        (0xFFE0, 0xFFE6), (0x1F300, 0x1F64F), (0x1F680, 0x1F6FF),
        (0x1F900, 0x1F9FF), (0x20000, 0x3FFFD),
    ];

    /// <summary>
    /// Returns the cursor position after printing text from a start position. If the text fills its last row exactly,
    /// that is the start of the next row.
    /// </summary>
    internal static (int Row, int Column) After((int Row, int Column) start, string text, int columns)
    {
        (int row, int column) = start;
        foreach (Rune rune in text.EnumerateRunes())
        {
            int width = WidthOf(rune);
            if (column + width > columns)
                (row, column) = (row + 1, 0);
            column += width;
        }
        return column >= columns ? (row + 1, 0) : (row, column);
    }

    internal static int WidthOf(string text) => text.EnumerateRunes().Sum(WidthOf);

    internal static int WidthOf(Rune rune)
    {
        if (rune.IsAscii)
            return 1;
        if (Rune.GetUnicodeCategory(rune) is UnicodeCategory.NonSpacingMark or UnicodeCategory.EnclosingMark or UnicodeCategory.Format)
            return 0;
        return Array.Exists(Wide, range => rune.Value >= range.First && rune.Value <= range.Last) ? 2 : 1;
    }
}
