using System.Text;
using System.Text.RegularExpressions;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>LIKE, and the functions and operators of regular expressions.</summary>
internal static partial class Patterns
{
    /// <summary>
    /// Each signature lists a function's names, its parameter types (? marks an optional one) and its result type. As
    /// in PostgreSQL, ~~ is LIKE and ~~* is ILIKE.
    /// </summary>
    public static IEnumerable<Scalar> All =>
    [
        new("~~(text, text) bool", static a => IsLike(a.Text(0), a.Text(1), a.Session.Budget)),
        new("~~*(text, text) bool", static a => IsLike(a.Text(0).ToLowerInvariant(), a.Text(1).ToLowerInvariant(), a.Session.Budget)),
        new("like_escape(text, text) text", static a => ToBackslashEscapes(a.Text(0), a.Text(1))),
        new("~ regexp_like(text, text, text?) bool", static a =>
            CompiledPattern.Of(a.Text(1), FlagsOfOneMatch(a)).IsMatch(a.Text(0), a.Session.Budget)),
        new("~*(text, text) bool", static a =>
            CompiledPattern.Of(a.Text(1), "i").IsMatch(a.Text(0), a.Session.Budget)),
        new("substring(text, text) text", static a =>
            Matches(a, "").Select(found => Groups(a.Text(0), found).First()).FirstOrDefault()),
        new("regexp_replace(text, text, text, text?) text", static a => Replace(a, a.Count > 3 ? a.Text(3) : "")),
        new("regexp_match(text, text, text?) text[]", static a => Captures(a, FlagsOfOneMatch(a)).FirstOrDefault()),
        new("regexp_matches(text, text, text?) text[][]", static a =>
            Arrays.Write(Captures(a, a.Count > 2 ? a.Text(2) : "")))
        {
            ReturnsRows = true,
        },
    ];

    private static string FlagsOfOneMatch(in Arguments a) => a.Count < 3 ? ""
        : !a.Text(2).Contains('g', StringComparison.Ordinal) ? a.Text(2)
        : throw Scalar.InvalidArgument("this function does not support the flag g: use regexp_matches");

    /// <summary>
    /// Finds the first match, or all matches with the flag g. The first two SQL arguments are the text and the pattern.
    /// </summary>
    private static IEnumerable<Range?[]> Matches(in Arguments a, string flags) =>
        CompiledPattern.Of(a.Text(1), flags).Matches(a.Text(0), a.Session.Budget)
            .Take(flags.Contains('g', StringComparison.Ordinal) ? int.MaxValue : 1);

    /// <summary>Returns the text of each capture group, or the entire match if the pattern has no groups.</summary>
    private static IEnumerable<string?> Groups(string text, Range?[] found) =>
        found.Skip(found.Length > 1 ? 1 : 0).Select(group => group is { } range ? text[range] : null);

    private static IEnumerable<string> Captures(Arguments a, string flags) =>
        Matches(a, flags).Select(found => Arrays.Write(Groups(a.Text(0), found)));

    private static string Replace(in Arguments a, string flags)
    {
        string text = a.Text(0);
        string[] replacement = BackreferenceRegex().Split(a.Text(2));
        var result = new StringBuilder();
        Index copied = 0;
        foreach (Range?[] found in Matches(a, flags))
        {
            ReadOnlySpan<char> Group(int number) => text.AsSpan(found.ElementAtOrDefault(number) ?? ..0);
            result.Append(text.AsSpan(copied..found[0]!.Value.Start));
            foreach (string part in replacement)
            {
                result.Append(part switch
                {
                    @"\\" => @"\",
                    @"\&" => Group(0),
                    ['\\', >= '1' and <= '9' and var digit] => Group(digit - '0'),
                    _ => part,
                });
                Scalar.CheckLength(result.Length);
            }
            copied = found[0]!.Value.End;
        }
        return result.Append(text.AsSpan(copied)).ToString();
    }

    private static string ToBackslashEscapes(string pattern, string escape)
    {
        if (TextForm.OffsetOf(escape, 1) < escape.Length)
            throw new SqlException("22025", "invalid escape string")
            {
                Hint = "The escape string must be empty or one character.",
            };
        var plain = new StringBuilder();
        for (int at = 0; at < pattern.Length; at++)
        {
            bool escapes = escape.Length > 0 && at + escape.Length < pattern.Length
                && pattern.AsSpan(at).StartsWith(escape, StringComparison.Ordinal);
            at += escapes ? escape.Length : 0;
            plain.Append(escapes || pattern[at] == '\\' ? "\\" : "").Append(pattern[at]);
        }
        return plain.ToString();
    }

    /// <summary>
    /// Matches a LIKE pattern. After a mismatch, it backtracks to the last % and lets that wildcard consume one more
    /// character.
    /// </summary>
    private static bool IsLike(string text, string pattern, Budget budget)
    {
        int at = 0, next = 0, afterWildcard = -1, wildcardEnd = 0;
        while (at < text.Length)
        {
            char symbol = next < pattern.Length ? pattern[next] : '\0';
            if (symbol == '\\' && next + 1 == pattern.Length)
                throw new SqlException("22025", "LIKE pattern must not end with escape character");
            if (symbol == '%')
                (afterWildcard, wildcardEnd) = (++next, at);
            else if (symbol == '_')
                (at, next) = (at + (char.IsHighSurrogate(text[at]) ? 2 : 1), next + 1);
            else if (next < pattern.Length && text[at] == pattern[symbol == '\\' ? next + 1 : next])
                (at, next) = (at + 1, next + (symbol == '\\' ? 2 : 1));
            else if (afterWildcard < 0)
                return false;
            else
                (at, next) = (wildcardEnd = Advance(text, wildcardEnd, budget), afterWildcard);
        }
        return !pattern.AsSpan(next).ContainsAnyExcept('%');
    }

    private static int Advance(string text, int at, Budget budget)
    {
        // Check the timeout about every 256 characters. Two positions qualify, as a surrogate pair may skip one.
        if (at % 256 >= 254)
            budget.CheckTimeout();
        return at + (char.IsHighSurrogate(text[at]) ? 2 : 1);
    }

    [GeneratedRegex(@"(\\[1-9&\\])")]
    private static partial Regex BackreferenceRegex();
}
