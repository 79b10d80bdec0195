using System.Text;
using System.Text.RegularExpressions;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>LIKE, and regular expressions in an engine that never backtracks.</summary>
internal static partial class Patterns
{
    /// <summary>Nothing interrupts the compiling of an expression, whose time grows quickly with both.</summary>
    private const int PatternLengthMax = 2_000, DifferentLettersMax = 200;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Most statements have one, and use it for each row.</summary>
    private static Compiled? _last;

    public static IEnumerable<Scalar> All =>
    [
        new("~~(text, text) bool", static a => IsLike(a.Text(0), a.Text(1), a.Session.Budget)),
        new("~~*(text, text) bool", static a => IsLike(a.Text(0).ToLowerInvariant(), a.Text(1).ToLowerInvariant(), a.Session.Budget)),
        new("like_escape(text, text) text", static a => WithBackslashes(a.Text(0), a.Text(1))),
        new("~ regexp_like(text, text, text?) bool", static a => Of(a.Text(1), a.Count > 2 ? a.Text(2) : "").IsMatch(a.Text(0))),
        new("~*(text, text) bool", static a => Of(a.Text(1), "i").IsMatch(a.Text(0))),
        new("regexp_replace(text, text, text, text?) text", static a => Replace(a.Text(0), a.Text(1), a.Text(2), a.Count > 3 ? a.Text(3) : "")),
        new("regexp_match(text, text, text?) text[]", static a =>
            Of(a.Text(1), a.Count > 2 ? a.Text(2) : "").Match(a.Text(0)) is { Success: true } found
                ? Groups(found)
                : null),
        new("regexp_matches(text, text, text?) text[][]", static a =>
            Matches(a.Text(0), a.Text(1), a.Count > 2 ? a.Text(2) : ""))
        {
            ReturnsRows = true,
        },
    ];

    public static Regex Of(string pattern, string flags)
    {
        RegexOptions options = RegexOptions.NonBacktracking | RegexOptions.Singleline | RegexOptions.CultureInvariant | (flags.Contains('i', StringComparison.Ordinal) ? RegexOptions.IgnoreCase : 0);
        if (_last is { } last && last.Pattern == pattern && last.Regex.Options == options)
            return last.Regex;
        if (pattern.Length > PatternLengthMax || pattern.Distinct().Count() + pattern.AsSpan().Count("\\u") > DifferentLettersMax || flags.AsSpan().ContainsAnyExcept("gic"))
            throw new SqlException(SqlState.BadRegex,
                $"a regular expression is limited to {PatternLengthMax} characters, {DifferentLettersMax} distinct "
                    + "characters, and the flags g, i and c");
        try
        {
            return (_last = new Compiled(pattern, new Regex(PatternSyntax.Translate(pattern), options, Patience)))
                .Regex;
        }
        catch (Exception refusal) when (refusal is ArgumentException or NotSupportedException)
        {
            throw new SqlException(SqlState.BadRegex, $"invalid regular expression: {SqlException.Quote(pattern)}")
            {
                Hint = "Backreferences, lookahead, lookbehind, embedded options, \\m and \\M are not supported.",
            };
        }
    }

    private static string Groups(Match found) => Arrays.Write(
        found.Groups.Values.Skip(found.Groups.Count > 1 ? 1 : 0).Select(static group =>
            group.Success ? group.Value : null));

    private static string Matches(string text, string pattern, string flags) =>
        Arrays.Write(Of(pattern, flags).Matches(text)
            .Take(flags.Contains('g', StringComparison.Ordinal) ? int.MaxValue : 1).Select(Groups));

    private static string Replace(string text, string pattern, string replacement, string flags)
    {
        double length = text.Length;
        string Counted(string part)
        {
            Scalar.RequireRoom(length += part.Length);
            return part;
        }
        string Expanded(Match found) => Reference().Replace(Counted(replacement), reference => Counted(reference.Value[1] switch { '\\' => "\\", '&' => found.Value, var digit => found.Groups[digit - '0'].Value }));
        return Of(pattern, flags).Replace(text, Expanded, flags.Contains('g', StringComparison.Ordinal) ? -1 : 1);
    }

    private static string WithBackslashes(string pattern, string escape)
    {
        if (escape.Length > 1)
            throw new SqlException("22025", "invalid escape string")
            {
                Hint = "The escape string must be empty or one character.",
            };
        var plain = new StringBuilder();
        for (int at = 0; at < pattern.Length; at++)
        {
            bool escapes = escape.Contains(pattern[at], StringComparison.Ordinal) && at + 1 < pattern.Length;
            plain.Append(escapes || pattern[at] == '\\' ? "\\" : "").Append(pattern[escapes ? ++at : at]);
        }
        return plain.ToString();
    }

    /// <summary>After a mismatch it goes on one letter further behind the last %.</summary>
    private static bool IsLike(string text, string pattern, Budget budget)
    {
        int at = 0, next = 0, behindAny = -1, anyEnd = 0;
        while (at < text.Length)
        {
            char sign = next < pattern.Length ? pattern[next] : '\0';
            if (sign == '\\' && next + 1 == pattern.Length)
                throw new SqlException("22025", "LIKE pattern must not end with escape character");
            if (sign == '%')
                (behindAny, anyEnd) = (++next, at);
            else if (sign == '_')
                (at, next) = (at + (char.IsHighSurrogate(text[at]) ? 2 : 1), next + 1);
            else if (next < pattern.Length && text[at] == pattern[sign == '\\' ? next + 1 : next])
                (at, next) = (at + 1, next + (sign == '\\' ? 2 : 1));
            else if (behindAny < 0)
                return false;
            else
                (at, next) = (anyEnd = Further(text, anyEnd, budget), behindAny);
        }
        return !pattern.AsSpan(next).ContainsAnyExcept('%');
    }

    private static int Further(string text, int at, Budget budget)
    {
        if (at % 256 >= 254)
            budget.Check();
        return at + (char.IsHighSurrogate(text[at]) ? 2 : 1);
    }

    [GeneratedRegex(@"\\[1-9&\\]")]
    private static partial Regex Reference();

    private sealed record Compiled(string Pattern, Regex Regex);
}
