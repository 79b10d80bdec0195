using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Parses JSON into Lua values for <c>cjson.decode</c>. An error reports the unexpected token and its position.
/// </summary>
internal ref struct JsonDecoder(ReadOnlySpan<byte> text, JsonOptions options, Heap heap)
{
    private readonly ReadOnlySpan<byte> _text = text;
    private int _at;
    private JsonToken _token;
    private LuaTable? _arrayMark;

    public LuaValue ReadDocument()
    {
        Advance();
        LuaValue value = ReadValue(0);
        Advance();
        return _token.Kind == JsonKind.End ? value : throw Expected("the end");
    }

    private LuaValue ReadValue(int depth)
    {
        switch (_token.Kind)
        {
            case JsonKind.Text or JsonKind.Number or JsonKind.Boolean or JsonKind.Null:
                return _token.Value;
            case JsonKind.ObjectStart:
                return ReadObject(depth + 1);
            case JsonKind.ArrayStart:
                return ReadArray(depth + 1);
            default:
                throw Expected("value");
        }
    }

    private LuaTable ReadObject(int depth)
    {
        CheckDepth(depth);
        var table = new LuaTable(heap);
        Advance();
        if (_token.Kind == JsonKind.ObjectEnd)
            return table;
        while (true)
        {
            if (_token.Kind != JsonKind.Text)
                throw Expected("object key string");
            LuaValue key = _token.Value;
            Advance();
            if (_token.Kind != JsonKind.Colon)
                throw Expected("colon");
            Advance();
            table.Set(key, ReadValue(depth));
            Advance();
            if (_token.Kind == JsonKind.ObjectEnd)
                return table;
            if (_token.Kind != JsonKind.Comma)
                throw Expected("comma or object end");
            Advance();
        }
    }

    private LuaTable ReadArray(int depth)
    {
        CheckDepth(depth);
        var table = new LuaTable(heap);
        if (options.MarkArrays == JsonOptions.On)
            table.Metatable = _arrayMark ??= JsonArrayMark.Create(heap);
        Advance();
        if (_token.Kind == JsonKind.ArrayEnd)
            return table;
        for (int index = 1; ; index++)
        {
            table[index] = ReadValue(depth);
            Advance();
            if (_token.Kind == JsonKind.ArrayEnd)
                return table;
            if (_token.Kind != JsonKind.Comma)
                throw Expected("comma or array end");
            Advance();
        }
    }

    private readonly void CheckDepth(int depth)
    {
        if (depth > options.DecodeDepthMax || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw new LuaError($"Found too many nested data structures ({depth}) at character {_at}");
    }

    private readonly LuaError Expected(string what) => new($"Expected {what} but found {_token.Name} at character {_token.Start + 1}");

    private void Advance()
    {
        while (Peek() is ' ' or '\t' or '\n' or '\r')
            _at++;
        int start = _at, next = Peek();
        int punctuation = "{}[]:,"u8.IndexOf((byte)next);
        if (next > 0 && punctuation >= 0)
        {
            _at++;
            _token = new JsonToken((JsonKind)punctuation, start);
        }
        else if (next <= 0)
        {
            _token = new JsonToken(JsonKind.End, start);
        }
        else if (next == '"')
        {
            ReadText();
        }
        else if (next == '-' || char.IsAsciiDigit((char)next))
        {
            ReadNumber(isAllowed: options.DecodeInvalidNumbers == JsonOptions.On || !IsInvalidNumber());
        }
        else if (TakeWord("true"u8) || TakeWord("false"u8))
        {
            _token = new JsonToken(JsonKind.Boolean, start, next == 't');
        }
        else if (TakeWord("null"u8))
        {
            _token = new JsonToken(JsonKind.Null, start, LuaUserdata.Null);
        }
        else if (options.DecodeInvalidNumbers == JsonOptions.On && IsInvalidNumber())
        {
            ReadNumber(isAllowed: true);
        }
        else
        {
            _token = new JsonToken(JsonKind.Error, start, Error: "invalid token");
        }
    }

    private readonly int Peek(int ahead = 0) => _at + ahead < _text.Length ? _text[_at + ahead] : -1;

    private bool TakeWord(ReadOnlySpan<byte> word)
    {
        if (!_text[_at..].StartsWith(word))
            return false;
        _at += word.Length;
        return true;
    }

    /// <summary>
    /// Whether the input is a number that C's strtod accepts but JSON does not: +1, 01, hexadecimal, inf or nan.
    /// </summary>
    private readonly bool IsInvalidNumber()
    {
        int sign = Peek() == '-' ? 1 : 0, first = Peek(sign);
        if (Peek() == '+')
            return true;
        if (first == '0')
            return (Peek(sign + 1) | 0x20) == 'x' || Peek(sign + 1) is >= '0' and <= '9';
        ReadOnlySpan<byte> rest = _text[Math.Min(_at + sign, _text.Length)..];
        return rest.Length >= 3 && (Ascii.EqualsIgnoreCase(rest[..3], "inf"u8) || Ascii.EqualsIgnoreCase(rest[..3], "nan"u8));
    }

    private void ReadNumber(bool isAllowed)
    {
        int length = isAllowed ? NumberText.NumberPrefixLength(_text[_at..]) : 0;
        if (length == 0 || !NumberText.TryParse(_text.Slice(_at, length), out double value))
        {
            _token = new JsonToken(JsonKind.Error, _at, Error: "invalid number");
            return;
        }
        _token = new JsonToken(JsonKind.Number, _at, value);
        _at += length;
    }

    private void ReadText()
    {
        int start = _at++, plain = _text[_at..].IndexOfAny((byte)'"', (byte)'\\', (byte)0);
        if (plain >= 0 && _text[_at + plain] == '"')
        {
            _token = new JsonToken(JsonKind.Text, start, heap.NewString(_text.Slice(_at, plain)));
            _at += plain + 1;
            return;
        }
        using var decoded = new TextBuilder(heap);
        while (Peek() != '"')
        {
            string? error = Peek() <= 0 ? "unexpected end of string" : Peek() == '\\' ? ReadEscape(decoded) : null;
            if (error is not null)
            {
                _token = new JsonToken(JsonKind.Error, _at, Error: error);
                return;
            }
            if (Peek() is not ('"' or '\\' or <= 0))
                decoded.WriteByte(_text[_at++]);
        }
        _at++;
        _token = new JsonToken(JsonKind.Text, start, heap.NewString(decoded.Written));
    }

    /// <summary>Decodes an escape sequence. Returns an error message, or null on success.</summary>
    private string? ReadEscape(TextBuilder to)
    {
        int kind = Peek(1), simple = "\"\\/bfnrt"u8.IndexOf((byte)kind);
        if (kind > 0 && simple >= 0)
        {
            to.WriteByte("\"\\/\b\f\n\r\t"u8[simple]);
            _at += 2;
            return null;
        }
        if (kind != 'u')
            return "invalid escape code";
        const string Invalid = "invalid unicode escape code";
        if (!TryReadHex(2, out int code) || char.IsLowSurrogate((char)code))
            return Invalid;
        int length = 6;
        if (char.IsHighSurrogate((char)code))
        {
            if (Peek(6) != '\\' || Peek(7) != 'u' || !TryReadHex(8, out int low) || !char.IsLowSurrogate((char)low))
                return Invalid;
            code = char.ConvertToUtf32((char)code, (char)low);
            length = 12;
        }
        to.Advance(new Rune(code).EncodeToUtf8(to.GetSpan(4)));
        _at += length;
        return null;
    }

    private readonly bool TryReadHex(int ahead, out int value)
    {
        value = 0;
        return _at + ahead + 4 <= _text.Length
            && int.TryParse(_text.Slice(_at + ahead, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value);
    }
}

internal enum JsonKind : byte
{
    ObjectStart,
    ObjectEnd,
    ArrayStart,
    ArrayEnd,
    Colon,
    Comma,
    Text,
    Number,
    Boolean,
    Null,
    End,
    Error,
}

internal readonly record struct JsonToken(JsonKind Kind, int Start, LuaValue Value = default, string? Error = null)
{
    private static readonly string[] Names =
        ["T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_COLON", "T_COMMA", "T_STRING", "T_NUMBER", "T_BOOLEAN", "T_NULL", "T_END"];

    /// <summary>The token's name in error messages.</summary>
    public string Name => Error ?? Names[(int)Kind];
}
