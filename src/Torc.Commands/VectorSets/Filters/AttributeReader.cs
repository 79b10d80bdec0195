using System.Buffers;
using Torc.Protocols.Resp;

namespace Torc.Commands.VectorSets.Filters;

/// <summary>
/// Finds a top-level field in an element's attributes. Attributes are never validated, so as in Redis, the text only
/// has to be JSON up to the end of that field. A strict parser would also throw for each element that has other text.
/// </summary>
internal ref struct AttributeReader(ReadOnlySpan<byte> json)
{
    private const int DepthMax = 32;

    private static readonly SearchValues<byte> WordEnds = SearchValues.Create(",]} \t\n\v\f\r"u8);

    private ReadOnlySpan<byte> _rest = json;

    public static ReadOnlySpan<byte> Spaces => " \t\n\v\f\r"u8;

    /// <summary>Takes the text between the first byte and its next occurrence that no backslash protects.</summary>
    public static bool TryTakeQuoted(scoped ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> text)
    {
        int end = 1;
        while (end < rest.Length && rest[end] != rest[0])
            end += rest[end] == '\\' ? 2 : 1;
        bool isClosed = end < rest.Length;
        text = isClosed ? rest[1..end] : default;
        rest = isClosed ? rest[(end + 1)..] : default;
        return isClosed;
    }

    /// <summary>Returns null if the field is missing, malformed, or contains an object.</summary>
    public FilterValue? Find(scoped ReadOnlySpan<byte> field)
    {
        if (!TryTake('{'))
            return null;
        while (Peek() == '"' && TryTakeQuoted(ref _rest, out ReadOnlySpan<byte> name) && TryTake(':'))
        {
            if (name.SequenceEqual(field))
                return ReadValue(depth: 0);
            SkipValue();
            if (!TryTake(','))
                break;
        }
        return null;
    }

    /// <summary>Redis knows only these escapes, and otherwise drops the backslash, also in <c>\u</c>.</summary>
    private static byte[] Unescape(ReadOnlySpan<byte> text)
    {
        byte[] plain = new byte[text.Length];
        int length = 0;
        for (int at = 0; at < text.Length; at++)
        {
            plain[length++] = text[at] != '\\' ? text[at] : text[++at] switch
            {
                (byte)'n' => (byte)'\n',
                (byte)'r' => (byte)'\r',
                (byte)'t' => (byte)'\t',
                byte other => other,
            };
        }
        return length == plain.Length ? plain : plain[..length];
    }

    /// <summary>Skips spaces, and returns the next character, or 0 at the end.</summary>
    private char Peek()
    {
        _rest = _rest.TrimStart(Spaces);
        return _rest.IsEmpty ? '\0' : (char)_rest[0];
    }

    private bool TryTake(char expected)
    {
        bool isNext = Peek() == expected;
        _rest = isNext ? _rest[1..] : _rest;
        return isNext;
    }

    private ReadOnlySpan<byte> TakeWord()
    {
        ReadOnlySpan<byte> word = _rest.IndexOfAny(WordEnds) is >= 0 and int end ? _rest[..end] : _rest;
        _rest = _rest[word.Length..];
        return word;
    }

    private FilterValue? ReadValue(int depth)
    {
        if (Peek() == '"')
            return TryTakeQuoted(ref _rest, out ReadOnlySpan<byte> text) ? new FilterValue(Unescape(text)) : null;
        if (TryTake('['))
            return depth < DepthMax ? ReadItems(depth + 1) : null;
        ReadOnlySpan<byte> word = TakeWord();
        if (word.SequenceEqual("true"u8) || word.SequenceEqual("false"u8))
            return new FilterValue(word[0] == 't');
        if (word.SequenceEqual("null"u8))
            return FilterValue.Null;
        return RespDouble.TryParse(word, out double number) && char.IsAsciiDigit((char)word[^1])
            ? new FilterValue(number)
            : null;
    }

    private FilterValue? ReadItems(int depth)
    {
        List<FilterValue> items = [];
        while (!TryTake(']'))
        {
            if ((items.Count > 0 && !TryTake(',')) || ReadValue(depth) is not { } item)
                return null;
            items.Add(item);
        }
        return new FilterValue(items);
    }

    private void SkipValue()
    {
        if (Peek() is not ('"' or '[' or '{'))
        {
            TakeWord();
            return;
        }
        int depth = 0;
        do
        {
            depth += _rest[0] is (byte)'[' or (byte)'{' ? 1 : _rest[0] is (byte)']' or (byte)'}' ? -1 : 0;
            if (_rest[0] == '"')
                TryTakeQuoted(ref _rest, out _);
            else
                _rest = _rest[1..];
        }
        while (depth > 0 && !_rest.IsEmpty);
    }
}
