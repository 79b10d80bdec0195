using Torc.Base;

namespace Torc.Search.Aggregates.Expressions;

/// <summary>
/// The string functions of aggregation expressions. As in RediSearch, offsets count bytes, and only ASCII letters
/// change case.
/// </summary>
internal static class TextFunctions
{
    private const int PiecesMax = 1024;
    private const int StackItemsMax = 128;

    public static Value ChangeCase(in Value value, bool toUpper)
    {
        if (!value.IsText)
            return Value.Null;
        byte[] text = value.Text.ToArray();
        foreach (ref byte letter in text.AsSpan())
        {
            if (toUpper ? char.IsAsciiLetterLower((char)letter) : char.IsAsciiLetterUpper((char)letter))
                letter ^= 0x20;
        }
        return Value.Of(text);
    }

    /// <summary>
    /// Implements <c>substr</c>. A negative offset counts from the end, and a negative count leaves that many bytes off
    /// the end. The exception is a count of -1, which takes the rest of the string, as documented for both Redis and
    /// earlier releases of Torc.
    /// </summary>
    public static Value Substring(ReadOnlySpan<Value> arguments, Budget budget)
    {
        if (!Arithmetic.TryNumber(arguments[1], budget, out double from) || !Arithmetic.TryNumber(arguments[2], budget, out double wanted))
            return Value.Missing;
        ReadOnlySpan<byte> text = arguments[0].Text;
        long offset = (int)from, count = (int)wanted;
        offset = offset < 0 ? text.Length + offset : offset;
        text = offset < 0 || offset > text.Length ? default : text[(int)offset..];
        count = count == -1 ? text.Length : count < 0 ? text.Length + count : count;
        return Value.Of(text[..(int)Math.Clamp(count, 0, text.Length)].ToArray());
    }

    /// <summary>
    /// Counts the occurrences of one string in another, including overlapping ones. It uses the Knuth-Morris-Pratt
    /// algorithm, which takes linear time for any input.
    /// </summary>
    public static Value Contains(ReadOnlySpan<Value> arguments, Budget budget)
    {
        ReadOnlySpan<byte> text = arguments[0].Text, pattern = arguments[1].Text;
        if (pattern.IsEmpty || pattern.Length > text.Length)
            return Value.Of(pattern.IsEmpty ? text.Length + 1 : 0);
        Span<int> borders = pattern.Length <= StackItemsMax ? stackalloc int[StackItemsMax] : new int[pattern.Length];
        for (int at = 1; at < pattern.Length; at++)
            borders[at] = Extend(pattern, borders, borders[at - 1], pattern[at]);
        int count = 0, matched = 0;
        foreach (byte letter in text)
        {
            matched = Extend(pattern, borders, matched, letter);
            if (matched < pattern.Length)
                continue;
            count++;
            matched = borders[matched - 1];
        }
        return Value.Of(count);
    }

    public static Value Format(ReadOnlySpan<Value> arguments, Budget budget)
    {
        ReadOnlySpan<byte> format = arguments[0].Text;
        using var text = new ByteWriter();
        int next = 1;
        for (int mark; (mark = format.IndexOf((byte)'%')) >= 0; format = format[(mark + 2)..])
        {
            text.Write(format[..mark]);
            if (format[mark..].StartsWith("%%"u8))
                text.WriteByte((byte)'%');
            else if (!format[mark..].StartsWith("%s"u8))
                return budget.Fail("Unknown format specifier passed: expected %s or %%");
            else if (next == arguments.Length)
                return budget.Fail("Not enough arguments for format");
            else
                text.Write(arguments[next++] is { IsNullOrMissing: false } argument ? argument.AsText() : "(null)"u8);
        }
        text.Write(format);
        return Value.Of(text.Written.ToArray());
    }

    /// <summary>Splits a string at any of the separators, trims the pieces, and drops the empty ones.</summary>
    public static Value Split(ReadOnlySpan<Value> arguments, Budget budget)
    {
        ReadOnlySpan<byte> text = arguments[0].Text, separators = arguments.Length > 1 ? arguments[1].Text : ","u8,
            stripped = arguments.Length > 2 ? arguments[2].Text : " "u8;
        if (!budget.SpendBytes(text.Length * (1L + separators.Length + stripped.Length)))
            return Value.Missing;
        var pieces = new List<Value>();
        while (!text.IsEmpty && pieces.Count < PiecesMax)
        {
            int end = text.IndexOfAny(separators);
            if ((end < 0 ? text : text[..end]).Trim(stripped) is { IsEmpty: false } piece)
                pieces.Add(Value.Of(piece.ToArray()));
            text = end < 0 ? default : text[(end + 1)..];
        }
        return Value.Of([.. pieces]);
    }

    private static int Extend(ReadOnlySpan<byte> pattern, ReadOnlySpan<int> borders, int matched, byte letter)
    {
        while (matched > 0 && pattern[matched] != letter)
            matched = borders[matched - 1];
        return pattern[matched] == letter ? matched + 1 : 0;
    }
}
