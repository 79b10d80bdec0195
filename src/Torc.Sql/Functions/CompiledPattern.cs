using System.Text.RegularExpressions;
using Torc.Sql.Tables;

namespace Torc.Sql.Functions;

/// <summary>A regular expression with PostgreSQL's meaning. .NET's non-backtracking engine does the search.</summary>
internal sealed class CompiledPattern
{
    /// <summary>Compilation cannot be interrupted, and its time grows quickly with both of these numbers.</summary>
    private const int PatternLengthMax = 2_000, DifferentLettersMax = 200;

    /// <summary>.NET takes exponential time on nested quantifiers, during which it ignores its timeout.</summary>
    private const int NestedQuantifiersMax = 8;

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Most statements have one pattern, and use it for each row.</summary>
    private static CompiledPattern? _last;

    private readonly (string Pattern, bool IgnoresCase) _source;
    private readonly PatternNode _root;
    private readonly Regex _regex;
    private readonly int _groupCount;

    /// <summary>With no alternatives and only one repeated character to decide on, .NET finds the same match.</summary>
    private readonly bool _isSimple;

    private CompiledPattern(string pattern, bool ignoresCase)
    {
        var parser = new PatternParser(pattern, ignoresCase);
        _source = (pattern, ignoresCase);
        _root = parser.Parse();
        if (QuantifierDepth(_root) > NestedQuantifiersMax)
        {
            throw new SqlException(SqlState.BadRegex,
                $"quantifiers in a regular expression can be nested at most {NestedQuantifiersMax} deep");
        }
        _groupCount = parser.GroupCount;
        _regex = new Regex(_root.Translation, parser.Options | RegexOptions.NonBacktracking, MatchTimeout);
        PatternNode[] decisions = [.. _root.Descendants.Where(static node =>
            node is PatternNode.Choice or PatternNode.Repeat { Greed: not Greed.None }
                or PatternNode.Repeat { Parts: [not PatternNode.Atom] })];
        _isSimple = decisions is [] or [PatternNode.Repeat { Parts: [PatternNode.Atom] }];
    }

    public static CompiledPattern Of(string pattern, string flags)
    {
        bool ignoresCase = flags.LastIndexOf('i') > flags.LastIndexOf('c');
        bool areFlagsKnown = !flags.AsSpan().ContainsAnyExcept("gic");
        if (areFlagsKnown && _last is { } last && last._source == (pattern, ignoresCase))
            return last;
        if (!areFlagsKnown || pattern.Length > PatternLengthMax
            || pattern.Distinct().Count() + pattern.AsSpan().Count("\\u") > DifferentLettersMax)
        {
            throw new SqlException(SqlState.BadRegex,
                $"a regular expression is limited to {PatternLengthMax} characters, {DifferentLettersMax} distinct "
                    + "characters, and the flags g, i and c");
        }
        try
        {
            return _last = new CompiledPattern(pattern, ignoresCase);
        }
        catch (Exception refusal) when (refusal is ArgumentException or NotSupportedException)
        {
            throw new SqlException(SqlState.BadRegex, $"invalid regular expression: {SqlException.Quote(pattern)}")
            {
                Hint = "Backreferences, lookahead, lookbehind, \\m, \\M, and embedded options other than (?i), (?c) "
                    + "and (?s) are not supported.",
            };
        }
    }

    public bool IsMatch(string text) => _regex.IsMatch(text);

    /// <summary>For each match, its range followed by the ranges of its groups. An unmatched group is null.</summary>
    public IEnumerable<Range?[]> Matches(string text, Budget budget)
    {
        for (int from = 0; from <= text.Length && _regex.Match(text, from) is { Success: true } found;)
        {
            Range?[] groups = _isSimple
                ? [.. found.Groups.Values.Select(static group => group.Index..(group.Index + group.Length))]
                : new PatternMatcher(text, _groupCount, budget).Match(_root, found.Index);
            yield return groups;
            budget.Check();
            from = groups[0]!.Value.End.Value;
            if (from == found.Index)
                from += from < text.Length && char.IsHighSurrogate(text[from]) ? 2 : 1;
        }
    }

    private static int QuantifierDepth(PatternNode node) =>
        (node is PatternNode.Repeat ? 1 : 0) + node.Parts.Select(QuantifierDepth).DefaultIfEmpty().Max();
}
