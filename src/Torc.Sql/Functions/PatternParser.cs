using System.Globalization;
using System.Text.RegularExpressions;

namespace Torc.Sql.Functions;

/// <summary>
/// Parses a regular expression in PostgreSQL's syntax, and translates its atoms to .NET's. The two look alike, but
/// some constructs differ in meaning: in .NET, <c>$</c> also matches before a final newline, <c>\b</c> is a word
/// boundary, and <c>.</c> matches half of a surrogate pair.
/// </summary>
internal sealed partial class PatternParser(string pattern, bool ignoresCase)
{
    private const int DepthMax = 100, CountMax = 255;
    private const string Surrogates = @"\uD800-\uDFFF", SurrogatePair = @"[\uD800-\uDBFF][\uDC00-\uDFFF]";

    private int _at;

    public int GroupCount { get; private set; }

    /// <summary>The options that the translation needs. <see cref="Parse"/> sets them.</summary>
    public RegexOptions Options { get; private set; }

    /// <exception cref="NotSupportedException">The pattern is invalid, or has an unsupported construct.</exception>
    public PatternNode Parse()
    {
        string flags = (ignoresCase ? "i" : "c") + Take(EmbeddedOptions())?.Value;
        Options = RegexOptions.CultureInvariant
            | (flags.LastIndexOf('i') > flags.LastIndexOf('c') ? RegexOptions.IgnoreCase : 0);
        PatternNode root = Alternatives(0);
        return _at == pattern.Length ? root : throw new NotSupportedException();
    }

    private static string AllExcept(string members) => $"(?:{SurrogatePair}|[^{Surrogates}{members}])";

    /// <summary>Whether a bracket expression lists a class that contains the characters outside the BMP.</summary>
    private static bool HasNegatedClass(string members) =>
        Member().Matches(members).Any(static member => member.Value is @"\D" or @"\S" or @"\W");

    private static string Translate(string atom) => atom switch
    {
        "^" or @"\A" => @"\A",
        "$" or @"\Z" => @"\z",
        @"\y" => @"\b",
        @"\Y" => @"\B",
        "." => AllExcept(""),
        @"\d" => "[0-9]",
        @"\D" => AllExcept("0-9"),
        @"\S" => AllExcept(@"\s"),
        @"\W" => AllExcept(@"\w"),
        ['[', '^', .. var members, ']'] when HasNegatedClass(members) => $"[^{Surrogates}{Members(members)}]",
        ['[', '^', .. var members, ']'] => AllExcept(Members(members)),
        ['[', .. var members, ']'] when HasNegatedClass(members) =>
            $"(?:{SurrogatePair}|[{Members(members)}-[{Surrogates}]])",
        ['[', .. var members, ']'] => $"[{Members(members)}]",
        ['\\', ..] => Escape(atom),
        _ => $"(?:{Regex.Escape(atom)})",
    };

    private static string Members(string members) => Member().Replace(members, static member => member.Value switch
    {
        "[:alpha:]" => @"\p{L}",
        "[:digit:]" or @"\d" => "0-9",
        "[:xdigit:]" => "0-9A-Fa-f",
        "[:alnum:]" => @"\p{L}0-9",
        "[:space:]" => @"\s",
        "[:upper:]" => @"\p{Lu}",
        "[:lower:]" => @"\p{Ll}",
        "[" or "]" or "-" => $@"\u{(int)member.Value[0]:x4}",
        ['\\', ..] => Escape(member.Value),
        _ => throw new NotSupportedException(),
    });

    private static string Escape(string escape) => escape[1] switch
    {
        'b' => @"\x08",
        'B' => @"\\",
        'a' or 'e' or 'f' or 'n' or 'r' or 't' or 'v' or 's' or 'S' or 'w' or 'W' or 'D' => escape,
        'x' when escape.Length == 4 => escape,
        'u' when escape.Length == 6 => escape,
        var letter when char.IsLetterOrDigit(letter) || char.IsSurrogate(letter) => throw new NotSupportedException(),
        var letter => $@"\u{(int)letter:x4}",
    };

    private PatternNode Alternatives(int depth)
    {
        List<PatternNode> branches = [];
        do
        {
            List<PatternNode> items = [];
            while (_at < pattern.Length && pattern[_at] is not ('|' or ')'))
                items.Add(Quantified(pattern[_at] == '(' ? Group(depth + 1) : Atom()));
            branches.Add(new PatternNode.Sequence([.. items]));
        }
        while (Take("|"));
        return branches is [var only] ? only : new PatternNode.Choice([.. branches]);
    }

    private PatternNode Group(int depth)
    {
        int? number = !Take("(?:") && Take("(") ? ++GroupCount : null;
        PatternNode inner = depth <= DepthMax ? Alternatives(depth) : throw new NotSupportedException();
        return !Take(")") ? throw new NotSupportedException()
            : number is null ? inner
            : new PatternNode.Capture(number.Value, inner);
    }

    private PatternNode.Atom Atom()
    {
        string atom = Take(AtomForm())?.Value ?? throw new NotSupportedException();
        return new PatternNode.Atom(Translate(atom), atom is "^" or "$" or ['\\', 'A' or 'Z' or 'y' or 'Y'], Options);
    }

    private PatternNode Quantified(PatternNode item)
    {
        if (item is PatternNode.Atom { IsAnchor: true } || Take(Quantifier()) is not { } quantifier)
            return item;
        int? Count(string name) => quantifier.Groups[name] is { Success: true } digits
            ? int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture)
            : null;
        bool isExact = quantifier.Value[0] == '{' && !quantifier.Value.Contains(',', StringComparison.Ordinal);
        int min = Count("min") ?? (quantifier.Value == "+" ? 1 : 0);
        int? max = isExact ? min : quantifier.Value == "?" ? 1 : Count("max");
        Greed greed = Take("?") ? Greed.Shortest : Greed.Longest;
        return min > (max ?? CountMax) || max > CountMax ? throw new NotSupportedException()
            : max != 0 ? new PatternNode.Repeat(item, min, max, isExact ? Greed.None : greed)
            : item.HasGroups ? throw new NotSupportedException()
            : new PatternNode.Sequence([]);
    }

    private bool Take(string expected)
    {
        bool isNext = pattern.AsSpan(_at).StartsWith(expected, StringComparison.Ordinal);
        _at += isNext ? expected.Length : 0;
        return isNext;
    }

    private Match? Take(Regex form)
    {
        Match found = form.Match(pattern, _at);
        _at += found.Length;
        return found.Success ? found : null;
    }

    [GeneratedRegex("""
        \G(?: \\x[0-9A-Fa-f]+ | \\u[0-9A-Fa-f]{4} | \\.
            | \[ (?>\^?\]?) (?>\[:[a-z]+:\] | \\. | [^\]])* \]
            | [\uD800-\uDBFF]. | \{(?![0-9]) | [^*+?{\[\\] )
        """, RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex AtomForm();

    /// <summary>The option s, by which a dot matches a newline, is the default.</summary>
    [GeneratedRegex(@"\G\(\?[ics]+\)")]
    private static partial Regex EmbeddedOptions();

    [GeneratedRegex(@"\G(?:[*+?]|\{(?<min>[0-9]{1,3})(?:,(?<max>[0-9]{1,3})?)?\})")]
    private static partial Regex Quantifier();

    /// <summary>The members of a bracket expression that need translating.</summary>
    [GeneratedRegex(
        @"\\x[0-9A-Fa-f]+|\\u[0-9A-Fa-f]{4}|\\.|\[:[a-z]+:\]|\[[.=]?|^[-\]]|-\z|[\uD800-\uDBFF]",
        RegexOptions.Singleline)]
    private static partial Regex Member();
}
