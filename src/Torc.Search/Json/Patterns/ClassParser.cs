using System.Globalization;
using System.Text;

namespace Torc.Search.Json.Patterns;

/// <summary>Reads a part of a pattern that matches one character: a literal, an escape or a class.</summary>
internal sealed class ClassParser(PatternScanner scanner, bool ignoresCase)
{
    private bool IsAtSetOperator => scanner.Rest is ['&', '&', ..] or ['-', '-', ..] or ['~', '~', ..];

    public Predicate<Rune> Read() => scanner.Take("[") ? ReadBracketed() : ReadNamed() ?? ReadRange(inClass: false);

    private static Predicate<Rune> NegateIf(bool isNegated, Predicate<Rune> contains) =>
        isNegated ? rune => !contains(rune) : contains;

    private static Rune Fold(Rune rune) => Rune.ToLowerInvariant(Rune.ToUpperInvariant(rune));

    /// <summary>Must be applied before a negation, so that <c>(?i)[^a]</c> excludes <c>A</c> too.</summary>
    private Predicate<Rune> WithCases(Predicate<Rune> contains) => ignoresCase
        ? rune => contains(rune) || contains(Fold(rune)) || contains(Rune.ToUpperInvariant(Fold(rune)))
        : contains;

    private Predicate<Rune> ReadBracketed()
    {
        bool isNegated = scanner.Take("^");
        List<Predicate<Rune>> items = [];
        do
        {
            if (IsAtSetOperator)
                throw scanner.Invalid("the class operators &&, -- and ~~ are not supported");
            if (scanner.Take("[:"))
                items.Add(ReadPosixClass());
            else if (scanner.Take("["))
                items.Add(scanner.Nested(ReadBracketed));
            else
                items.Add(ReadNamed() ?? ReadRange(inClass: true));
        }
        while (!scanner.Take("]"));
        return NegateIf(isNegated, rune => items.Exists(item => item(rune)));
    }

    private Predicate<Rune> ReadPosixClass()
    {
        bool isNegated = scanner.Take("^");
        string name = scanner.TakeWhile(char.IsAsciiLetter);
        Predicate<Rune> contains = NamedClasses.FindPosix(name) ?? throw scanner.Invalid($"unknown class '{name}'");
        scanner.Expect(":]");
        return NegateIf(isNegated, WithCases(contains));
    }

    /// <summary>Reads an escape such as <c>\d</c> or <c>\p{Lu}</c>. Returns null if none is next.</summary>
    private Predicate<Rune>? ReadNamed()
    {
        if (scanner.Rest is not ['\\', char letter, ..] || !"dDwWsSpP".Contains(letter))
            return null;
        scanner.Take($"\\{letter}");
        return NegateIf(char.IsUpper(letter), letter switch
        {
            'd' or 'D' => Rune.IsDigit,
            'w' or 'W' => NamedClasses.IsWord,
            's' or 'S' => Rune.IsWhiteSpace,
            _ => WithCases(ReadCategory()),
        });
    }

    private Predicate<Rune> ReadCategory()
    {
        bool hasBraces = scanner.Take("{");
        string name = scanner.TakeWhile(static letter => letter != '}', hasBraces ? 32 : 1);
        Predicate<Rune> contains = NamedClasses.FindCategory(name)
            ?? throw scanner.Invalid($"the property '{name}' is not supported; use a general category such as L or Nd");
        if (hasBraces)
            scanner.Expect("}");
        return contains;
    }

    private Predicate<Rune> ReadRange(bool inClass)
    {
        Rune low = ReadLiteral();
        if (!inClass || IsAtSetOperator || scanner.Rest is ['-', ']', ..] || !scanner.Take("-"))
        {
            Rune folded = Fold(low);
            return ignoresCase ? rune => Fold(rune) == folded : rune => rune == low;
        }
        Rune high = ReadLiteral();
        return high >= low
            ? WithCases(rune => rune >= low && rune <= high)
            : throw scanner.Invalid("the range ends before it starts");
    }

    private Rune ReadLiteral()
    {
        if (!scanner.Take("\\"))
            return scanner.ReadRune();
        Rune escaped = scanner.ReadRune();
        return escaped.Value switch
        {
            'a' => new Rune('\a'),
            'f' => new Rune('\f'),
            'n' => new Rune('\n'),
            'r' => new Rune('\r'),
            't' => new Rune('\t'),
            'v' => new Rune('\v'),
            'x' => ReadCodePoint(2),
            'u' => ReadCodePoint(4),
            'U' => ReadCodePoint(8),
            _ when Rune.IsLetterOrDigit(escaped) => throw scanner.Invalid($"the escape \\{escaped} is not supported"),
            _ => escaped,
        };
    }

    /// <param name="digits">The number of hexadecimal digits, unless they are in braces.</param>
    private Rune ReadCodePoint(int digits)
    {
        bool hasBraces = scanner.Take("{");
        string text = scanner.TakeWhile(char.IsAsciiHexDigit, hasBraces ? 8 : digits);
        return (hasBraces ? scanner.Take("}") : text.Length == digits)
            && uint.TryParse(text, NumberStyles.AllowHexSpecifier, null, out uint value) && Rune.IsValid(value)
            ? new Rune(value)
            : throw scanner.Invalid("expected the hexadecimal code of a character");
    }
}
