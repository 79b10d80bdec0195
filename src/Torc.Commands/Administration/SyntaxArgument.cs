using System.Text.RegularExpressions;

namespace Torc.Commands.Administration;

/// <summary>
/// One argument of a usage line such as <c>key value [NX | XX] [EX seconds] [key ...]</c>, as COMMAND DOCS describes
/// it. Uppercase words and symbols are tokens, and other words are values. Square brackets mark optional parts, bars
/// separate alternatives, angle brackets group them, and an ellipsis means repetition.
/// </summary>
/// <param name="Type">string, integer, key, pattern, unix-time, pure-token, oneof or block.</param>
/// <param name="Token">The uppercase keyword that precedes the value, or that is the entire argument.</param>
internal sealed record SyntaxArgument(string Name, string Type, string? Token, bool IsOptional, bool IsMultiple, IReadOnlyList<SyntaxArgument> Parts)
{
    /// <summary>Whether each repetition includes the token, as in <c>GET pattern [GET pattern ...]</c>.</summary>
    public bool RepeatsToken { get; init; }

    public static IReadOnlyList<SyntaxArgument> Parse(string syntax)
    {
        string[] words = Regex.Replace(syntax, @"[\[\]<>]", " $0 ", RegexOptions.CultureInvariant).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        int at = 0;
        IReadOnlyList<SyntaxArgument> choices = Choices(words, ref at);
        return choices is [{ Type: "block", IsMultiple: false } block] ? block.Parts : choices;
    }

    /// <summary>
    /// Parses alternatives separated by bars, up to a closing bracket. Several alternatives become a "oneof" argument.
    /// </summary>
    private static List<SyntaxArgument> Choices(string[] words, ref int at)
    {
        var choices = new List<SyntaxArgument>();
        var sequence = new List<SyntaxArgument>();
        for (; at < words.Length && words[at] is not ("]" or ">"); at++)
        {
            if (words[at] == "|")
            {
                choices.Add(Block(sequence));
                sequence = [];
            }
            else if (words[at] == "[")
            {
                at++;
                AddOptional(sequence, Choices(words, ref at));
            }
            else if (words[at] == "<")
            {
                at++;
                sequence.AddRange(Choices(words, ref at));
            }
            else
            {
                AddWord(sequence, words[at]);
            }
        }
        if (sequence.Count > 0)
            choices.Add(Block(sequence));
        return choices.Count > 1 ? [new SyntaxArgument(choices[0].Name, "oneof", null, false, false, choices)] : choices;
    }

    private static SyntaxArgument Block(List<SyntaxArgument> sequence) => sequence.Count == 1
        ? sequence[0]
        : new SyntaxArgument(sequence[0].Name, "block", null, false, false, [.. sequence]);

    /// <summary>
    /// Adds a part in square brackets. <c>key [key ...]</c> becomes a repeated key, and <c>key value [key value
    /// ...]</c> a repeated block. Anything else becomes an optional argument.
    /// </summary>
    private static void AddOptional(List<SyntaxArgument> sequence, List<SyntaxArgument> choices)
    {
        if (choices.Count == 0)
            return;
        SyntaxArgument inner = choices[0];
        int repeated = inner.Type == "block" ? inner.Parts.Count : 1;
        bool repeatsPrevious = inner.IsMultiple && sequence.Count >= repeated && sequence[^repeated].Name == inner.Name;
        if (!repeatsPrevious)
        {
            sequence.Add(inner with { IsOptional = true });
            return;
        }
        List<SyntaxArgument> before = sequence.GetRange(sequence.Count - repeated, repeated);
        sequence.RemoveRange(sequence.Count - repeated, repeated);
        sequence.Add(Block(before) with { IsMultiple = true, RepeatsToken = inner.Token is not null });
    }

    private static void AddWord(List<SyntaxArgument> sequence, string word)
    {
        if (word == "...")
        {
            SyntaxArgument all = Block(sequence);
            sequence.Clear();
            sequence.Add(all with { IsMultiple = true });
        }
        else if (word.ToUpperInvariant() == word && !char.IsAsciiDigit(word[0]))
        {
            sequence.Add(new SyntaxArgument(word.ToLowerInvariant(), "pure-token", word, false, false, []));
        }
        else if (sequence is [.., { Type: "pure-token", IsOptional: false } token])
        {
            sequence[^1] = new SyntaxArgument(word, TypeOf(word), token.Token, false, false, []);
        }
        else
        {
            sequence.Add(new SyntaxArgument(word, TypeOf(word), null, false, false, []));
        }
    }

    private static string TypeOf(string word) => word switch
    {
        "key" or "key1" or "key2" or "newkey" or "source" or "destination" or "sourcekey" or "destkey" or "src"
            or "dst" => "key",
        "pattern" => "pattern",
        "unix-time-seconds" or "unix-time-milliseconds" => "unix-time",
        "seconds" or "milliseconds" or "count" or "cursor" or "increment" or "decrement" or "offset" or "start" or "end" or "index" or "slot"
            or "min-match-len" or "destination-db" or "client-id" or "protover" => "integer",
        _ => "string",
    };
}
