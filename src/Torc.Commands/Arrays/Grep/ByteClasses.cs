using System.Collections;

namespace Torc.Commands.Arrays.Grep;

/// <summary>Sets of bytes. Only ASCII characters have a case or belong to a named class.</summary>
internal static class ByteClasses
{
    public const int Size = 256;

    public static bool IsWord(int value) => char.IsAsciiLetterOrDigit((char)value) || value == '_';

    public static BitArray Of(Predicate<char> contains)
    {
        var members = new BitArray(Size);
        for (int value = 0; value < Size; value++)
            members[value] = contains((char)value);
        return members;
    }

    /// <summary>A number above 255 matches nothing.</summary>
    public static BitArray Of(long value)
    {
        var members = new BitArray(Size);
        if (value < Size)
            members[(int)value] = true;
        return members;
    }

    /// <summary>Adds the other case of each letter.</summary>
    public static BitArray WithBothCases(BitArray members)
    {
        for (int upper = 'A', lower = 'a'; upper <= 'Z'; upper++, lower++)
            members[upper] = members[lower] = members[upper] || members[lower];
        return members;
    }

    /// <summary>The class of <c>[[:name:]]</c>, or null.</summary>
    public static BitArray? FindNamed(string name) => name switch
    {
        "alnum" => Of(char.IsAsciiLetterOrDigit),
        "alpha" => Of(char.IsAsciiLetter),
        "blank" => Of(static value => value is ' ' or '\t'),
        "cntrl" => Of(static value => value is < ' ' or '\x7F'),
        "digit" => Of(char.IsAsciiDigit),
        "graph" => Of(static value => value is >= '!' and <= '~'),
        "lower" => Of(char.IsAsciiLetterLower),
        "print" => Of(static value => value is >= ' ' and <= '~'),
        "punct" => Of(static value => value is >= '!' and <= '~' && !char.IsAsciiLetterOrDigit(value)),
        "space" => Of(static value => value is ' ' or (>= '\t' and <= '\r')),
        "upper" => Of(char.IsAsciiLetterUpper),
        "xdigit" => Of(char.IsAsciiHexDigit),
        _ => null,
    };

    /// <summary>The class that a backslash and this character stand for.</summary>
    public static BitArray OfEscape(char escaped) => escaped switch
    {
        'a' => Of('\a'),
        'e' => Of('\e'),
        'f' => Of('\f'),
        'n' => Of('\n'),
        'r' => Of('\r'),
        't' => Of('\t'),
        'd' => FindNamed("digit")!,
        's' => FindNamed("space")!,
        'w' => Of(static value => IsWord(value)),
        'D' or 'S' or 'W' => OfEscape(char.ToLowerInvariant(escaped)).Not(),
        _ => Of(escaped),
    };
}
