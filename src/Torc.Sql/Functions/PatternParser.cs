using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Torc.Sql.Functions;

/// <summary>
/// Parses a regular expression in PostgreSQL's syntax. .NET's syntax looks alike, but some constructs differ in
/// meaning: in .NET, <c>$</c> also matches before a final newline, <c>\b</c> is a word boundary, and <c>.</c> matches
/// half of a surrogate pair.
/// </summary>
/// <remarks>
/// A released version accepted .NET's syntax, so the parser also accepts these forms, which are errors in PostgreSQL:
/// <c>\z</c>, <c>\p{…}</c>, named groups, <c>(?i)</c> and <c>(?-i)</c> for part of a pattern, and counts above 255.
/// It also reads two <c>\u</c> escapes that form a surrogate pair as one character.
/// </remarks>
internal sealed partial class PatternParser(string pattern, PatternOptions options)
{
    private const int DepthMax = 100, CodePointMax = 0x10FFFF;

    private PatternOptions _options = options;
    private int _at, _namedGroups;

    public int GroupCount { get; private set; }

    /// <exception cref="NotSupportedException">The pattern is invalid, or has an unsupported construct.</exception>
    public PatternNode Parse()
    {
        if (!_options.IsLiteral && Take(EmbeddedOptions()) is { } embedded)
            _options = _options.WithFlags(embedded.Value);
        if (_options.IsLiteral)
            return new PatternNode.Sequence([.. pattern[_at..].EnumerateRunes().Select(rune => Literal(rune.Value))]);
        PatternNode root = Alternatives(0);
        // .NET numbers named groups after all others, and other dialects number them from left to right.
        bool isAmbiguous = _namedGroups > 0 && _namedGroups < GroupCount;
        return _at == pattern.Length && !isAmbiguous ? root : throw new NotSupportedException();
    }

    private PatternNode Alternatives(int depth)
    {
        List<PatternNode> branches = [];
        do
        {
            List<PatternNode> items = [];
            for (SkipComments(); _at < pattern.Length && pattern[_at] is not ('|' or ')'); SkipComments())
            {
                if (!TakeCaseOption(')'))
                    items.Add(Quantified(pattern[_at] == '(' ? Group(depth + 1) : Atom()));
            }
            branches.Add(new PatternNode.Sequence([.. items]));
        }
        while (Take("|"));
        return branches is [var only] ? only : new PatternNode.Choice([.. branches]);
    }

    private PatternNode Group(int depth)
    {
        PatternOptions outside = _options;
        bool isNamed = Take(GroupName()) is not null;
        int? number = isNamed || (!Take("(?:") && !TakeCaseOption(':') && Take("(")) ? ++GroupCount : null;
        _namedGroups += isNamed ? 1 : 0;
        PatternNode inner = depth <= DepthMax ? Alternatives(depth) : throw new NotSupportedException();
        _options = outside;
        return !Take(")") ? throw new NotSupportedException()
            : number is null ? inner
            : new PatternNode.Capture(number.Value, inner);
    }

    private bool TakeCaseOption(char end)
    {
        bool isOn = Take($"(?i{end}");
        if (!isOn && !Take($"(?-i{end}"))
            return false;
        _options = _options with { IgnoresCase = isOn };
        return true;
    }

    private PatternNode.Atom Atom()
    {
        if (Take(AnchorForm()) is { } anchor)
            return Anchor(anchor.Value);
        if (Take("."))
            return new PatternNode.CharacterClass(NewSet(isNegated: true));
        if (Take("["))
            return new PatternNode.CharacterClass(Bracketed());
        if (Take(ClassEscape()) is { } escape)
        {
            CharacterSet set = NewSet(isNegated: false);
            set.AddClass(escape.Value);
            return new PatternNode.CharacterClass(set);
        }
        return pattern.AsSpan(_at) is ['*' or '+' or '?', ..] or ['{', >= '0' and <= '9', ..]
            ? throw new NotSupportedException()
            : Literal(Character());
    }

    private PatternNode.Anchor Anchor(string anchor) => new(anchor switch
    {
        "^" or "$" when _options.AnchorsLines => $"(?m:{anchor})",
        "^" or @"\A" => @"\A",
        @"\y" => PatternNode.Anchor.Boundary,
        @"\Y" => PatternNode.Anchor.NonBoundary,
        _ => @"\z",
    });

    private PatternNode.CharacterClass Literal(int codePoint) => new(CharacterSet.Of(codePoint, _options.IgnoresCase));

    private CharacterSet NewSet(bool isNegated)
    {
        var set = new CharacterSet(isNegated, _options.IgnoresCase);
        if (isNegated && _options.StopsAtNewline)
            set.AddRange('\n', '\n');
        return set;
    }

    /// <summary>A bracket expression, after its opening bracket. Its first member may be a closing bracket.</summary>
    private CharacterSet Bracketed()
    {
        CharacterSet set = NewSet(isNegated: Take("^"));
        do
        {
            if ((Take(ClassEscape()) ?? Take(NamedClass())) is { } name)
            {
                set.AddClass(name.Value);
                continue;
            }
            int first = Character();
            bool isRange = pattern.AsSpan(_at) is ['-', not ']', ..] and not ['-', '[', ':', ..];
            set.AddRange(first, isRange && Take("-") ? Character() : first);
            if (pattern.AsSpan(_at) is ['-', '[', not (':' or ']'), ..])
                throw new NotSupportedException(); // class subtraction in .NET, an error in PostgreSQL
        }
        while (!Take("]"));
        return set;
    }

    /// <summary>Returns the code point of the next character, which may be written as an escape.</summary>
    private int Character()
    {
        if (Take(CodeEscape()) is { } code)
            return CodePointOf(code.Value[1..]);
        bool isEscaped = Take(@"\");
        Rune letter = _at < pattern.Length ? Rune.GetRuneAt(pattern, _at) : throw new NotSupportedException();
        _at += letter.Utf16SequenceLength;
        return !isEscaped || !Rune.IsLetterOrDigit(letter) ? letter.Value : letter.Value switch
        {
            'a' => '\a',
            'b' => '\b',
            'B' => '\\',
            'e' => '\e',
            'f' => '\f',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\v',
            _ => throw new NotSupportedException(),
        };
    }

    private int CodePointOf(string escape)
    {
        static int Hex(string digits) =>
            uint.TryParse(digits, NumberStyles.AllowHexSpecifier, null, out uint code) && code <= CodePointMax
                ? (int)code
                : throw new NotSupportedException();
        return escape[0] switch
        {
            'c' => escape[1] & 0x1F,
            'u' when escape.Split(@"\u") is [var high, var low] =>
                char.ConvertToUtf32((char)Hex(high[1..]), (char)Hex(low)),
            'u' or 'U' or 'x' => Hex(escape[1..]),
            not '0' when int.Parse(escape, CultureInfo.InvariantCulture) <= GroupCount =>
                throw new NotSupportedException(), // a backreference
            _ => Convert.ToInt32(escape, 8),
        };
    }

    private PatternNode Quantified(PatternNode item)
    {
        SkipComments();
        if (item is PatternNode.Anchor || Take(Quantifier()) is not { } quantifier)
            return item;
        int? Count(string name) => quantifier.Groups[name] is { Success: true } digits
            ? int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture)
            : null;
        bool isExact = quantifier.Value[0] == '{' && !quantifier.Value.Contains(',', StringComparison.Ordinal);
        int min = Count("min") ?? (quantifier.Value == "+" ? 1 : 0);
        int? max = isExact ? min : quantifier.Value == "?" ? 1 : Count("max");
        Greed greed = Take("?") ? Greed.Shortest : Greed.Longest;
        return min > max ? throw new NotSupportedException()
            : max == 0 ? new PatternNode.Sequence([])
            : new PatternNode.Repeat(item, min, max, isExact ? Greed.None : greed);
    }

    private void SkipComments() => Take(_options.IgnoresWhitespace ? CommentsAndSpaces() : Comments());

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

    [GeneratedRegex($@"\G\(\?[{PatternOptions.FlagLetters}]+\)")]
    private static partial Regex EmbeddedOptions();

    [GeneratedRegex(@"\G(?:\(\?#[^)]*\)?)*")]
    private static partial Regex Comments();

    [GeneratedRegex(@"\G(?:\(\?#[^)]*\)?|\s|#.*)*")]
    private static partial Regex CommentsAndSpaces();

    [GeneratedRegex(@"\G\(\?(?:<[A-Za-z_]\w*>|'[A-Za-z_]\w*')")]
    private static partial Regex GroupName();

    [GeneratedRegex(@"\G(?:[$^]|\\[AZzyY])")]
    private static partial Regex AnchorForm();

    [GeneratedRegex(@"\G\\(?:[dDsSwW]|[pP]\{[\w-]+\})")]
    private static partial Regex ClassEscape();

    /// <summary>Also matches the start of a collating element or an equivalence class, which are refused.</summary>
    [GeneratedRegex(@"\G\[(?::[a-z]+:\]|[.=])")]
    private static partial Regex NamedClass();

    [GeneratedRegex("""
        \G\\ (?: u[dD][89abAB][0-9A-Fa-f]{2} \\u[dD][c-fC-F][0-9A-Fa-f]{2} | u[0-9A-Fa-f]{4} | U[0-9A-Fa-f]{8}
            | x[0-9A-Fa-f]+ | c[\x20-\x7E] | [0-3][0-7]{2} | [0-7]{2} | 0 )
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex CodeEscape();

    [GeneratedRegex(@"\G(?:[*+?]|\{(?<min>[0-9]{1,4})(?:,(?<max>[0-9]{1,4})?)?\})")]
    private static partial Regex Quantifier();
}
