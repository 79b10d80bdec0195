using System.Text;

namespace Torc.Sql.Functions;

/// <summary>
/// The characters that one atom of a regular expression matches. A .NET character class matches a single UTF-16 code
/// unit, so <see cref="Contains"/> answers for the supplementary characters (those above U+FFFF).
/// <see cref="DotNetPattern"/> treats all of them like an emoji, and never matches half of a surrogate pair.
/// </summary>
internal sealed class CharacterSet(bool isNegated, bool ignoresCase)
{
    private const string Surrogates = @"\uD800-\uDFFF", SurrogatePair = @"[\uD800-\uDBFF][\uDC00-\uDFFF]";

    private static readonly Rune Emoji = new(0x1F600);
    private static readonly string[] WordCategories = ["L", "Mn", "Nd", "Pc"];

    /// <summary>Unicode category codes, indexed by <see cref="System.Globalization.UnicodeCategory"/>.</summary>
    private static readonly string[] Categories =
        "Lu Ll Lt Lm Lo Mn Mc Me Nd Nl No Zs Zl Zp Cc Cf Cs Co Pc Pd Ps Pe Pi Pf Po Sm Sc Sk So Cn".Split(' ');

    private readonly StringBuilder _members = new();
    private readonly List<Predicate<Rune>> _supplementary = [];
    private Rune? _literal;

    /// <summary>
    /// Whether the .NET pattern may be wrong even for supplementary characters that are not letters or digits, because
    /// the set matches only some of them.
    /// </summary>
    public bool IsApproximate { get; private set; }

    public string DotNetPattern => $"(?{(ignoresCase ? "i" : "")}:{_literal switch
    {
        { } literal => string.Concat(literal.ToString().Select(static unit => Escaped(unit))),
        _ when Contains(Emoji) => $"{SurrogatePair}|{BmpClass}",
        _ => BmpClass,
    }})";

    private string BmpClass => $"[{(isNegated ? "^" : "")}{_members}{Surrogates}-[{Surrogates}]]";

    public static CharacterSet Of(int codePoint, bool ignoresCase)
    {
        var set = new CharacterSet(isNegated: false, ignoresCase);
        set.AddRange(codePoint, codePoint);
        set._literal = Rune.IsValid(codePoint) ? new Rune(codePoint) : null;
        set.IsApproximate = false;
        return set;
    }

    public static bool IsWord(Rune rune) => HasCategory(rune, WordCategories);

    /// <summary>Whether the set matches a character, which must be above U+FFFF.</summary>
    public bool Contains(Rune rune) => isNegated != (IsListed(rune) || (ignoresCase && IsOtherCaseListed(rune)));

    public void AddRange(int first, int last)
    {
        if (first > last)
            throw new NotSupportedException();
        if (first <= char.MaxValue)
            _members.Append(Escaped(first)).Append('-').Append(Escaped(Math.Min(last, char.MaxValue)));
        if (last > char.MaxValue)
        {
            _supplementary.Add(rune => rune.Value >= first && rune.Value <= last);
            IsApproximate = true;
        }
    }

    /// <param name="name">The class as written in a pattern, such as <c>\w</c> or <c>[:alpha:]</c>.</param>
    public void AddClass(string name)
    {
        (string members, string[] categories) = name switch
        {
            @"\d" or "[:digit:]" => ("0-9", []),
            @"\D" => (@"\u0000-/:-\uFFFF", []),
            "[:xdigit:]" => ("0-9A-Fa-f", []),
            "[:alpha:]" => (@"\p{L}", ["L"]),
            "[:alnum:]" => (@"\p{L}0-9", ["L"]),
            "[:upper:]" => (@"\p{Lu}", ["Lu"]),
            "[:lower:]" => (@"\p{Ll}", ["Ll"]),
            "[:space:]" => (@"\s", []),
            @"\s" or @"\S" => (name, []),
            @"\w" or @"\W" => (name, WordCategories),
            ['\\', 'p' or 'P', '{', .. var category, '}'] => (name, (string[])[category]),
            _ => throw new NotSupportedException(),
        };
        bool isComplement = char.IsAsciiLetterUpper(name[1]);
        _members.Append(members);
        _supplementary.Add(rune => isComplement != HasCategory(rune, categories));
        IsApproximate |= name[1] is 'p' or 'P';
    }

    private static string Escaped(int codeUnit) => $@"\u{codeUnit:x4}";

    private static bool HasCategory(Rune rune, string[] prefixes) => Array.Exists(prefixes, prefix =>
        Categories[(int)Rune.GetUnicodeCategory(rune)].StartsWith(prefix, StringComparison.Ordinal));

    private bool IsListed(Rune rune) => _supplementary.Exists(test => test(rune));

    private bool IsOtherCaseListed(Rune rune) =>
        IsListed(Rune.ToLowerInvariant(rune)) || IsListed(Rune.ToUpperInvariant(rune));
}
