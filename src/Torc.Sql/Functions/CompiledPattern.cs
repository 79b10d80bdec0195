using System.Text;
using System.Text.RegularExpressions;
using Torc.Sql.Tables;

namespace Torc.Sql.Functions;

/// <summary>
/// A regular expression with PostgreSQL's meaning. .NET's non-backtracking engine does the search, unless it would
/// misread a surrogate pair in the text. The slower <see cref="PatternMatcher"/> searches such a text.
/// </summary>
internal sealed partial class CompiledPattern
{
    /// <summary>Compilation cannot be interrupted, and its time grows quickly with both of these numbers.</summary>
    private const int PatternLengthMax = 2_000, DistinctCharsMax = 200;

    /// <summary>.NET takes exponential time on nested quantifiers, during which it ignores its timeout.</summary>
    private const int NestedQuantifiersMax = 8;

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Caches the last pattern, because most statements apply a single pattern to every row.</summary>
    private static CompiledPattern? _last;

    private readonly (string Pattern, string Flags) _source;
    private readonly PatternNode _root;
    private readonly Regex _regex;
    private readonly int _groupCount;
    /// <summary>Whether the .NET pattern only approximates a character class for characters above U+FFFF.</summary>
    private readonly bool _isApproximate;

    /// <summary>
    /// Whether the pattern has no alternation and at most one variable-length repetition, of a single character. .NET
    /// then finds the same match as PostgreSQL.
    /// </summary>
    private readonly bool _isSimple;

    private CompiledPattern(string pattern, string flags)
    {
        var parser = new PatternParser(pattern, new PatternOptions().WithFlags(flags));
        _source = (pattern, flags);
        _root = parser.Parse();
        if (QuantifierDepth(_root) > NestedQuantifiersMax)
        {
            throw new SqlException(SqlState.BadRegex,
                $"quantifiers in a regular expression can be nested at most {NestedQuantifiersMax} deep");
        }
        _groupCount = parser.GroupCount;
        _regex = new Regex(
            _root.Translation, RegexOptions.CultureInvariant | RegexOptions.NonBacktracking, MatchTimeout);
        _isApproximate = _root.Descendants.Any(static node => node is PatternNode.Atom { IsApproximate: true });
        // Find the nodes at which the engines could choose differently. A fixed repetition count has no greed.
        PatternNode[] decisions = [.. _root.Descendants.Where(static node =>
            node is PatternNode.Choice or PatternNode.Repeat { Greed: not Greed.None }
                or PatternNode.Repeat { Parts: [not PatternNode.Atom] })];
        _isSimple = decisions is [] or [PatternNode.Repeat { Parts: [PatternNode.Atom] }]
            // a {0} quantifier drops its groups from the tree
            && _root.Descendants.OfType<PatternNode.Capture>().Count() == _groupCount;
    }

    public static CompiledPattern Of(string pattern, string flags)
    {
        if (_last is { } last && last._source == (pattern, flags))
            return last;
        if (flags.AsSpan().ContainsAnyExcept("g" + PatternOptions.FlagLetters) || pattern.Length > PatternLengthMax
            || pattern.Distinct().Count() + WideEscape().Count(pattern) > DistinctCharsMax)
        {
            throw new SqlException(SqlState.BadRegex,
                $"a regular expression is limited to {PatternLengthMax} characters, {DistinctCharsMax} distinct "
                    + $"characters, and the flags g, {string.Join(", ", PatternOptions.FlagLetters.AsEnumerable())}");
        }
        try
        {
            return _last = new CompiledPattern(pattern, flags);
        }
        catch (Exception error) when (error is ArgumentException or NotSupportedException)
        {
            throw new SqlException(SqlState.BadRegex, $"invalid regular expression: {SqlException.Quote(pattern)}")
            {
                Hint = "Backreferences, lookahead, lookbehind, \\m, \\M, and the options (?b) and (?e) are not "
                    + "supported.",
            };
        }
    }

    public bool IsMatch(string text, Budget budget) =>
        FindStartsIfMisread(text, budget) is { } starts ? starts.Count > 0 : _regex.IsMatch(text);

    /// <summary>For each match, its range followed by the ranges of its groups. An unmatched group is null.</summary>
    public IEnumerable<Range?[]> Matches(string text, Budget budget)
    {
        List<int>? starts = FindStartsIfMisread(text, budget);
        for (int from = 0; from <= text.Length && FirstMatch(text, from, starts, budget) is { } groups;)
        {
            yield return groups;
            budget.CheckTimeout();
            Range matchRange = groups[0]!.Value;
            from = matchRange.End.Value;
            if (from == matchRange.Start.Value)
                from += from < text.Length && char.IsHighSurrogate(text[from]) ? 2 : 1;
        }
    }

    private Range?[]? FirstMatch(string text, int from, List<int>? starts, Budget budget)
    {
        Range?[] MatchAt(int start) => new PatternMatcher(text, _groupCount, budget).Match(_root, start);
        if (starts is not null)
        {
            int index = starts.BinarySearch(from);
            index = index < 0 ? ~index : index;
            return index < starts.Count ? MatchAt(starts[index]) : null;
        }
        Match found = _regex.Match(text, from);
        return !found.Success ? null
            : _isSimple ? [.. found.Groups.Values.Select(static group => group.Index..(group.Index + group.Length))]
            : MatchAt(found.Index);
    }

    /// <summary>
    /// Finds all match starts with <see cref="PatternMatcher"/> if .NET would misread a surrogate pair in the text.
    /// Returns null if .NET can search the text.
    /// </summary>
    private List<int>? FindStartsIfMisread(string text, Budget budget)
    {
        bool isMisread = text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF')
            && (_isApproximate || text.EnumerateRunes().Any(IsSupplementaryWordCharacter));
        return isMisread ? new PatternMatcher(text, _groupCount, budget).FindStarts(_root) : null;
    }

    private static bool IsSupplementaryWordCharacter(Rune rune) => !rune.IsBmp && CharacterSet.IsWord(rune);

    private static int QuantifierDepth(PatternNode node) =>
        (node is PatternNode.Repeat ? 1 : 0) + node.Parts.Select(QuantifierDepth).DefaultIfEmpty().Max();

    [GeneratedRegex(@"\\(?:[uU]|x[0-9A-Fa-f]{3})")]
    private static partial Regex WideEscape();
}
