using System.Globalization;
using System.Text;

namespace Torc.Search.Json.Patterns;

/// <summary>The character classes that a pattern can refer to by name.</summary>
internal static class NamedClasses
{
    /// <summary>The abbreviations of the general categories, in the order of <see cref="UnicodeCategory"/>.</summary>
    private static readonly string[] Categories =
        "Lu Ll Lt Lm Lo Mn Mc Me Nd Nl No Zs Zl Zp Cc Cf Cs Co Pc Pd Ps Pe Pi Pf Po Sm Sc Sk So Cn".Split(' ');

    /// <summary><c>\w</c>, which includes combining marks and the two joiners, so that words stay whole.</summary>
    public static bool IsWord(Rune rune) => Rune.IsLetterOrDigit(rune) || rune.Value is 0x200C or 0x200D
        || Rune.GetUnicodeCategory(rune) is UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark
            or UnicodeCategory.EnclosingMark or UnicodeCategory.LetterNumber or UnicodeCategory.ConnectorPunctuation;

    /// <summary>The class of <c>\p{name}</c>, or null. A single letter names a group of categories.</summary>
    public static Predicate<Rune>? FindCategory(string name)
    {
        uint members = 0;
        for (int category = 0; category < Categories.Length && name.Length > 0; category++)
        {
            if (Categories[category].StartsWith(name, StringComparison.OrdinalIgnoreCase))
                members |= 1u << category;
        }
        return members == 0 ? null : rune => (members & (1u << (int)Rune.GetUnicodeCategory(rune))) != 0;
    }

    /// <summary>The class of <c>[[:name:]]</c>, which has only ASCII characters, or null.</summary>
    public static Predicate<Rune>? FindPosix(string name)
    {
        Predicate<char>? contains = name switch
        {
            "alnum" => char.IsAsciiLetterOrDigit,
            "alpha" => char.IsAsciiLetter,
            "ascii" => char.IsAscii,
            "blank" => static letter => letter is ' ' or '\t',
            "cntrl" => char.IsControl,
            "digit" => char.IsAsciiDigit,
            "graph" => static letter => letter is >= '!' and <= '~',
            "lower" => char.IsAsciiLetterLower,
            "print" => static letter => letter is >= ' ' and <= '~',
            "punct" => static letter => char.IsPunctuation(letter) || char.IsSymbol(letter),
            "space" => static letter => letter is ' ' or (>= '\t' and <= '\r'),
            "upper" => char.IsAsciiLetterUpper,
            "word" => static letter => char.IsAsciiLetterOrDigit(letter) || letter == '_',
            "xdigit" => char.IsAsciiHexDigit,
            _ => null,
        };
        return contains is null ? null : rune => rune.IsAscii && contains((char)rune.Value);
    }
}
