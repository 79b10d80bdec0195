using System.Text.RegularExpressions;
using Torc.Tests.Architecture;

namespace Torc.Tests.Commands.Growth;

/// <summary>Reads the cases of <c>bench/compare growth</c>. The header of their file describes the format.</summary>
internal static partial class GrowthCases
{
    public const string Path = "bench/comparison/growth/cases.txt";
    private const string LinearPrefix = "O(N) ", ExceptionPrefix = "EXCEPTION ";
    private const int BatchElements = 25;

    private static readonly string[] Lines =
        [.. Repository.Read(Path).Split('\n').Where(static line => line.Length > 0 && line[0] != '#')];

    public static IEnumerable<string> Values => WithPrefix(Lines, "value ");

    public static IEnumerable<string> SkippedCommands =>
        WithPrefix(Lines, "skip ").Select(static line => line.Split(' ')[0]);

    public static IEnumerable<string> CasesOf(string value) => Section(value).Where(static line => !Prepares(line));

    /// <summary>The cases that take linear time only in Torc, for a reason that is inherent in a cluster.</summary>
    public static IEnumerable<string> Exceptions => WithPrefix(Lines, ExceptionPrefix);

    public static bool IsLinear(string line) =>
        line.StartsWith(LinearPrefix, StringComparison.Ordinal)
        || line.StartsWith(ExceptionPrefix, StringComparison.Ordinal);

    public static IEnumerable<(string[] Words, bool IsMeasured)> StepsOf(string line) =>
        line[(IsLinear(line) ? line.IndexOf(' ', StringComparison.Ordinal) + 1 : 0)..].Split(" ; ")
            .Select(static step => (WordsOf(step.TrimStart('~')), step[0] != '~'));

    /// <summary>Returns the commands that build a value.</summary>
    public static IEnumerable<string[]> Build(string value, int size)
    {
        Dictionary<string, string> names = NamesOf(value, size);
        return Section(value).Where(Prepares).Select(WordsOf).SelectMany(words => words[0] == "once"
            ? [Expand(words[1..], names)]
            : Enumerable.Range(1, size).Chunk(BatchElements).SelectMany(batch => Fill(words[1..], names, batch)));
    }

    public static Dictionary<string, string> NamesOf(string value, int size) =>
        new() { ["k"] = $"{value}:{size}:key", ["n"] = $"{size}", ["value"] = new string('v', 64) };

    public static Dictionary<string, string> WithNumber(this Dictionary<string, string> names, string name, int number)
    {
        names[name] = $"{number}";
        names[$"0{name}"] = $"{number:0000000}";
        return names;
    }

    public static string[] Expand(string[] words, Dictionary<string, string> names) =>
        Array.ConvertAll(words, word => Placeholder.Replace(word, found => names[found.Groups[1].Value]));

    private static IEnumerable<string[]> Fill(string[] words, Dictionary<string, string> names, int[] batch)
    {
        names.WithNumber("count", batch.Length);
        int start = Array.IndexOf(words, "[");
        IEnumerable<string[]> elements =
            batch.Select(number => Expand(start < 0 ? words : words[(start + 1)..^1], names.WithNumber("i", number)));
        if (start >= 0)
            return [[.. Expand(words[..start], names), .. elements.SelectMany(static element => element)]];
        bool isForEach = Array.Exists(words, static word => word.Contains("i>", StringComparison.Ordinal));
        return isForEach ? elements : [Expand(words, names)];
    }

    private static IEnumerable<string> Section(string value) => Lines.SkipWhile(line => line != $"value {value}")
        .Skip(1).TakeWhile(static line => !line.StartsWith("value ", StringComparison.Ordinal));

    private static bool Prepares(string line) => line.Split(' ')[0] is "once" or "fill";

    private static IEnumerable<string> WithPrefix(string[] lines, string prefix) =>
        lines.Where(line => line.StartsWith(prefix, StringComparison.Ordinal)).Select(line => line[prefix.Length..]);

    private static string[] WordsOf(string text) => [.. Word.Matches(text).Select(static found =>
        found.Groups[1].Success ? found.Groups[1].Value.Replace(@"\n", "\n", StringComparison.Ordinal) : found.Value)];

    [GeneratedRegex(@"'([^']*)'|\S+")]
    private static partial Regex Word { get; }

    [GeneratedRegex(@"<(\w+)>")]
    private static partial Regex Placeholder { get; }
}
