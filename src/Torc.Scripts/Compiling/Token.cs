using Torc.Scripts.Values;

namespace Torc.Scripts.Compiling;

internal enum TokenKind : byte
{
    EndOfInput, Name, Text, Number,
    And, Break, Do, Else, ElseIf, EndKeyword, False, For, Function, If, In, Local, Nil, Not, Or, Repeat, Return, Then, True, Until, While,
    Plus, Minus, Star, Slash, Percent, Caret, Hash, Equal, NotEqual, LessEqual, GreaterEqual, Less, Greater, Assign,
    OpenParen, CloseParen, OpenBrace, CloseBrace, OpenBracket, CloseBracket, Semicolon, Colon, Comma, Dot, Concat, Ellipsis,
    Unknown,
}

/// <summary>
/// A token of Lua source. Names and string literals carry their bytes, and numbers carry their value.
/// </summary>
internal readonly record struct Token(TokenKind Kind, int Line, int Start, int End, LuaString? Text = null, double Number = 0)
{
    private static readonly string[] Words =
    [
        "<eof>", "<name>", "<string>", "<number>",
        "and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not",
        "or", "repeat", "return", "then", "true", "until", "while",
        "+", "-", "*", "/", "%", "^", "#", "==", "~=", "<=", ">=", "<", ">", "=",
        "(", ")", "{", "}", "[", "]", ";", ":", ",", ".", "..", "...",
    ];

    public static string WordOf(TokenKind kind) => Words[(int)kind];

    /// <summary>
    /// Returns the kind of a reserved word, or <see cref="TokenKind.Name"/> if the name is not reserved.
    /// </summary>
    public static TokenKind Reserved(ReadOnlySpan<byte> name)
    {
        for (TokenKind kind = TokenKind.And; kind <= TokenKind.While; kind++)
        {
            if (System.Text.Ascii.Equals(name, Words[(int)kind]))
                return kind;
        }
        return TokenKind.Name;
    }
}
