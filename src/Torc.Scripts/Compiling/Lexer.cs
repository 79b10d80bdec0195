using System.Text;
using Torc.Scripts.Values;

namespace Torc.Scripts.Compiling;

/// <summary>
/// Splits Lua source into tokens, with one token of lookahead. Names and string literals are interned.
/// </summary>
internal sealed class Lexer
{
    private readonly byte[] _source;
    private readonly string _chunk;
    private readonly Dictionary<string, LuaString> _texts = [];
    private int _at;
    private int _line = 1;
    private Token _ahead;
    private bool _hasAhead;

    public Lexer(byte[] source, string chunk)
    {
        _source = source;
        _chunk = chunk;
        Advance();
    }

    public Token Current { get; private set; }

    /// <summary>The line of the token before the current one.</summary>
    public int LastLine { get; private set; } = 1;

    public void Advance()
    {
        LastLine = Current.Line == 0 ? 1 : Current.Line;
        Current = _hasAhead ? _ahead : Read();
        _hasAhead = false;
    }

    public TokenKind Peek()
    {
        if (!_hasAhead)
            _ahead = Read();
        _hasAhead = true;
        return _ahead.Kind;
    }

    public bool TryTake(TokenKind kind)
    {
        if (Current.Kind != kind)
            return false;
        Advance();
        return true;
    }

    public void Take(TokenKind kind)
    {
        Expect(kind);
        Advance();
    }

    public void Expect(TokenKind kind)
    {
        if (Current.Kind != kind)
            throw Error($"'{Token.WordOf(kind)}' expected");
    }

    /// <summary>Consumes the closing token that matches <paramref name="opening"/>, or throws.</summary>
    public void TakeClosing(TokenKind kind, TokenKind opening, int line)
    {
        if (Current.Kind != kind && line != Current.Line)
            throw Error($"'{Token.WordOf(kind)}' expected (to close '{Token.WordOf(opening)}' at line {line})");
        Take(kind);
    }

    public LuaString TakeName()
    {
        Expect(TokenKind.Name);
        LuaString name = Current.Text!;
        Advance();
        return name;
    }

    public LuaString Intern(LuaString text) => Intern(text.Bytes);

    public CompileError Error(string message) => Error(message, Current);

    public CompileError ErrorWithoutToken(string message) => new($"{_chunk}:{Current.Line}: {message}");

    private CompileError Error(string message, Token near)
    {
        bool isLiteral = near.Kind is TokenKind.Name or TokenKind.Text or TokenKind.Number or TokenKind.Unknown;
        string word = isLiteral ? Encoding.Latin1.GetString(_source, near.Start, near.End - near.Start) : Token.WordOf(near.Kind);
        if (near.Kind == TokenKind.Unknown && word is [< ' ' or (char)127])
            word = $"char({(int)word[0]})";
        return Error(message, near.Line, word);
    }

    private CompileError Error(string message, int line, string near) => new($"{_chunk}:{line}: {message} near '{near}'");

    private int PeekByte(int ahead = 0) => _at + ahead < _source.Length ? _source[_at + ahead] : -1;

    private Token Read()
    {
        SkipBlanks();
        int start = _at, next = PeekByte();
        if (next < 0)
            return new Token(TokenKind.EndOfInput, _line, _at, _at);
        if (char.IsAsciiLetter((char)next) || next == '_')
            return ReadName();
        if (char.IsAsciiDigit((char)next) || (next == '.' && PeekByte(1) is >= '0' and <= '9'))
            return ReadNumber();
        if (next is '"' or '\'')
            return ReadQuoted();
        if (next == '[' && LongBracketLevel() is >= 0 and int level)
            return new Token(TokenKind.Text, _line, start, start, ReadLongString(level, "unfinished long string"), 0) with { End = _at };
        (TokenKind kind, int length) = Symbol(next, PeekByte(1));
        _at += length;
        return new Token(kind, _line, start, _at);
    }

    private (TokenKind Kind, int Length) Symbol(int first, int second) => (first, second) switch
    {
        ('=', '=') => (TokenKind.Equal, 2),
        ('~', '=') => (TokenKind.NotEqual, 2),
        ('<', '=') => (TokenKind.LessEqual, 2),
        ('>', '=') => (TokenKind.GreaterEqual, 2),
        ('.', '.') => PeekByte(2) == '.' ? (TokenKind.Ellipsis, 3) : (TokenKind.Concat, 2),
        ('=', _) => (TokenKind.Assign, 1),
        // The characters before and after "<>" are in the same order as their token kinds.
        _ => "+-*/%^#<>(){}[];:,.".IndexOf((char)first) switch
        {
            < 0 => (TokenKind.Unknown, 1),
            < 7 and int sign => ((TokenKind)((int)TokenKind.Plus + sign), 1),
            7 => (TokenKind.Less, 1),
            8 => (TokenKind.Greater, 1),
            int sign => ((TokenKind)((int)TokenKind.OpenParen + sign - 9), 1),
        },
    };

    private void SkipBlanks()
    {
        while (true)
        {
            int next = PeekByte();
            if (next == '\n')
                _line++;
            if (next is ' ' or (>= 9 and <= 13))
                _at++;
            else if (next == '-' && PeekByte(1) == '-')
                SkipComment();
            else
                return;
        }
    }

    private void SkipComment()
    {
        _at += 2;
        if (PeekByte() == '[' && LongBracketLevel() is >= 0 and int level)
        {
            ReadLongString(level, "unfinished long comment");
            return;
        }
        while (PeekByte() is not ('\n' or < 0))
            _at++;
    }

    private Token ReadName()
    {
        int start = _at;
        while (PeekByte() is var next && next >= 0 && (char.IsAsciiLetterOrDigit((char)next) || next == '_'))
            _at++;
        ReadOnlySpan<byte> name = _source.AsSpan(start, _at - start);
        TokenKind kind = Token.Reserved(name);
        return new Token(kind, _line, start, _at, kind == TokenKind.Name ? Intern(name) : null);
    }

    private Token ReadNumber()
    {
        int start = _at;
        while (PeekByte() is var next && next >= 0 && (char.IsAsciiLetterOrDigit((char)next) || next is '.' or '_'))
        {
            bool isExponent = next is 'e' or 'E' && PeekByte(1) is '+' or '-';
            _at += isExponent && !_source.AsSpan(start, _at - start).StartsWith("0x"u8) ? 2 : 1;
        }
        if (!NumberText.TryParse(_source.AsSpan(start, _at - start), out double value))
            throw Error("malformed number", new Token(TokenKind.Number, _line, start, _at));
        return new Token(TokenKind.Number, _line, start, _at, null, value);
    }

    /// <summary>
    /// Returns the number of equals signs in the opening long bracket at the current position, such as 2 for
    /// <c>[==[</c>, or -1 if there is none.
    /// </summary>
    private int LongBracketLevel()
    {
        int level = 0;
        while (PeekByte(level + 1) == '=')
            level++;
        return PeekByte(level + 1) == '[' ? level : -1;
    }

    private LuaString ReadLongString(int level, string unfinished)
    {
        _at += level + 2;
        if (PeekByte() == '\r')
            _at++;
        if (PeekByte() == '\n')
        {
            _line++;
            _at++;
        }
        byte[] close = [(byte)']', .. Enumerable.Repeat((byte)'=', level), (byte)']'];
        int length = _source.AsSpan(_at).IndexOf(close);
        if (length < 0)
            throw Error(unfinished, new Token(TokenKind.EndOfInput, _line + _source.AsSpan(_at).Count((byte)'\n'), _at, _at));
        ReadOnlySpan<byte> text = _source.AsSpan(_at, length);
        _line += text.Count((byte)'\n');
        _at += length + close.Length;
        return Intern(text);
    }

    private Token ReadQuoted()
    {
        int start = _at, quote = _source[_at++];
        var text = new List<byte>();
        while (PeekByte() != quote)
        {
            int next = PeekByte();
            if (next is '\n' or < 0)
                throw Error("unfinished string", _line, next < 0 ? Token.WordOf(TokenKind.EndOfInput) : PartialLiteral(quote, text));
            _at++;
            if (next == '\\')
                ReadEscape(text, quote);
            else
                text.Add((byte)next);
        }
        _at++;
        return new Token(TokenKind.Text, _line, start, _at, Intern(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(text)));
    }

    /// <summary>Returns the part of a string literal that has been read so far, for error messages.</summary>
    private static string PartialLiteral(int quote, List<byte> text) => (char)quote + Encoding.Latin1.GetString([.. text]);

    private void ReadEscape(List<byte> text, int quote)
    {
        int next = PeekByte();
        if (next < 0)
            return;
        if (char.IsAsciiDigit((char)next))
        {
            int value = 0;
            for (int digits = 0; digits < 3 && PeekByte() is >= '0' and <= '9'; digits++)
                value = value * 10 + _source[_at++] - '0';
            text.Add(value <= 255 ? (byte)value : throw Error("escape sequence too large", _line, PartialLiteral(quote, text)));
            return;
        }
        _at++;
        if (next == '\n')
            _line++;
        int letter = "abfnrtv".IndexOf((char)next);
        text.Add(letter < 0 ? (byte)next : "\a\b\f\n\r\t\v"u8[letter]);
    }

    private LuaString Intern(ReadOnlySpan<byte> text)
    {
        string key = Encoding.Latin1.GetString(text);
        if (!_texts.TryGetValue(key, out LuaString? known))
            _texts[key] = known = LuaString.Constant(text);
        return known;
    }
}
