using System.Globalization;

namespace Torc.Cli.Shell.Editing;

/// <summary>The line being edited and its cursor position. The cursor moves by grapheme clusters.</summary>
internal sealed class LineBuffer
{
    internal string Text { get; private set; } = "";

    /// <summary>Index in <see cref="Text"/>.</summary>
    internal int Cursor { get; private set; }

    internal string BeforeCursor => Text[..Cursor];

    internal bool IsAtEnd => Cursor == Text.Length;

    internal void Set(string text)
    {
        Text = text;
        Cursor = text.Length;
    }

    internal void Insert(string text) => Replace(Cursor, Cursor, text);

    /// <summary>Replaces all text before the cursor.</summary>
    internal void ReplaceBeforeCursor(string text) => Replace(0, Cursor, text);

    internal void MoveTo(int index) => Cursor = Math.Clamp(index, 0, Text.Length);

    internal void DeleteTo(int index)
    {
        int other = Math.Clamp(index, 0, Text.Length);
        Replace(Math.Min(other, Cursor), Math.Max(other, Cursor), "");
    }

    internal int Left
    {
        get
        {
            int at = 0;
            for (int next = 0; next < Cursor; next += StringInfo.GetNextTextElementLength(Text, next))
                at = next;
            return at;
        }
    }

    internal int Right => IsAtEnd ? Cursor : Cursor + StringInfo.GetNextTextElementLength(Text, Cursor);

    internal int WordLeft
    {
        get
        {
            int at = Cursor;
            while (at > 0 && Text[at - 1] == ' ')
                at--;
            while (at > 0 && Text[at - 1] != ' ')
                at--;
            return at;
        }
    }

    internal int WordRight
    {
        get
        {
            int at = Cursor;
            while (at < Text.Length && Text[at] == ' ')
                at++;
            while (at < Text.Length && Text[at] != ' ')
                at++;
            return at;
        }
    }

    private void Replace(int from, int to, string text)
    {
        Text = string.Concat(Text.AsSpan(0, from), text, Text.AsSpan(to));
        Cursor = from + text.Length;
    }
}
