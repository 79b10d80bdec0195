using System.Text.RegularExpressions;
using Torc.Sql.Tables;

namespace Torc.Sql.Functions;

/// <summary>A regular expression with PostgreSQL's meaning. .NET's non-backtracking engine does the search.</summary>
internal sealed class CompiledPattern
{
    /// <summary>Nothing interrupts the compiling of an expression, whose time grows quickly with both.</summary>
    private const int PatternLengthMax = 2_000, DifferentLettersMax = 200;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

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
        RegexOptions options = RegexOptions.CultureInvariant | (ignoresCase ? RegexOptions.IgnoreCase : 0);
        var parser = new PatternParser(pattern, options);
        _source = (pattern, ignoresCase);
        _root = parser.Parse();
        _groupCount = parser.GroupCount;
        _regex = new Regex(_root.Translation, options | RegexOptions.NonBacktracking, Patience);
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
                Hint = "Backreferences, lookahead, lookbehind, embedded options, \\m and \\M are not supported.",
            };
        }
    }

    public bool IsMatch(string text) => _regex.IsMatch(text);

    /// <summary>For each match, its place followed by those of its groups. A group that took no part is null.</summary>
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
}
