using System.Text;

namespace Torc.Search.Json.Patterns;

/// <summary>A position in the text of a regular expression.</summary>
internal sealed class PatternScanner(string source)
{
    private const int NestingMax = 32, ShownCharactersMax = 100;

    private int _nesting;

    public int Position { get; private set; }

    public ReadOnlySpan<char> Rest => source.AsSpan(Position);

    public static JsonRefusalException TooLarge() => JsonRefusalException.Limit(
        $"ERR the regular expression is over the limit of {TextPattern.StatesMax} states "
        + $"or {NestingMax} nested groups");

    public bool Take(string token)
    {
        bool found = Rest.StartsWith(token, StringComparison.Ordinal);
        Position += found ? token.Length : 0;
        return found;
    }

    public void Expect(string token)
    {
        if (!Take(token))
            throw Invalid($"expected '{token}'");
    }

    public string TakeWhile(Predicate<char> accepts, int lengthMax = int.MaxValue)
    {
        int start = Position;
        while (Position < source.Length && Position - start < lengthMax && accepts(source[Position]))
            Position++;
        return source[start..Position];
    }

    public Rune ReadRune()
    {
        if (Rest.IsEmpty)
            throw Invalid("unexpected end");
        Rune.DecodeFromUtf16(Rest, out Rune rune, out int length);
        Position += length;
        return rune;
    }

    public T Nested<T>(Func<T> read)
    {
        T result = ++_nesting <= NestingMax ? read() : throw TooLarge();
        _nesting--;
        return result;
    }

    public JsonRefusalException Invalid(string reason)
    {
        string shown = source.Length > ShownCharactersMax ? source[..ShownCharactersMax] + "..." : source;
        return new($"ERR invalid regular expression '{shown}' at position {Position + 1}: {reason}");
    }
}
