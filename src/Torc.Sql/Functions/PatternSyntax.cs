using System.Text.RegularExpressions;

namespace Torc.Sql.Functions;

/// <summary>
/// Translates a regular expression from PostgreSQL's syntax to .NET's. The two look alike, but some constructs differ
/// in meaning: in .NET, <c>$</c> also matches before a final newline, and <c>\b</c> is a word boundary.
/// </summary>
internal static partial class PatternSyntax
{
    /// <exception cref="NotSupportedException">The pattern has a construct without an equivalent.</exception>
    public static string Translate(string pattern) => Construct().Replace(pattern, static found => found.Value switch
    {
        "$" or @"\Z" => @"\z",
        @"\A" => @"\A",
        @"\y" => @"\b",
        @"\Y" => @"\B",
        @"\d" => "[0-9]",
        @"\D" => "[^0-9]",
        ['[', .. var members, ']'] => $"[{Member().Replace(members, static member => InBrackets(member.Value))}]",
        ['\\', ..] => Escape(found.Value),
        _ => throw new NotSupportedException(),
    });

    private static string InBrackets(string member) => member switch
    {
        "[:alpha:]" => @"\p{L}",
        "[:digit:]" or @"\d" => "0-9",
        "[:xdigit:]" => "0-9A-Fa-f",
        "[:alnum:]" => @"\p{L}0-9",
        "[:space:]" => @"\s",
        "[:upper:]" => @"\p{Lu}",
        "[:lower:]" => @"\p{Ll}",
        "[" => @"\[",
        ['\\', ..] => Escape(member),
        _ => throw new NotSupportedException(),
    };

    private static string Escape(string escape) => escape[1] switch
    {
        'b' => @"\x08",
        'B' => @"\\",
        'a' or 'e' or 'f' or 'n' or 'r' or 't' or 'v' or 'u' or 's' or 'S' or 'w' or 'W' or 'D' => escape,
        'x' when escape.Length == 4 => escape,
        var letter => char.IsLetterOrDigit(letter) ? throw new NotSupportedException() : $@"\u{(int)letter:x4}",
    };

    /// <summary>An escape, a bracket expression, an end anchor, or a group with options.</summary>
    [GeneratedRegex(@"\\x[0-9A-Fa-f]+|\\.|\[\^?\]?(?>\[:[a-z]+:\]|\\.|[^\]])*\]|\$|\(\?(?!:)", RegexOptions.Singleline)]
    private static partial Regex Construct();

    [GeneratedRegex(@"\\x[0-9A-Fa-f]+|\\.|\[:[a-z]+:\]|\[[.=]?", RegexOptions.Singleline)]
    private static partial Regex Member();
}
