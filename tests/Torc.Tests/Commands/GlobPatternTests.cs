using System.Text;
using Torc.Node.Replication.Contracts;

namespace Torc.Tests.Commands;

public sealed class GlobPatternTests
{
    private static readonly string[] Pieces =
    [
        "a", "a", "a", "b", "A", "*", "**", "?", "[ab]", "[^a]", "[b-a]", "[]", "[", "]", "\\", "\\*", "[\\]A]", "-",
        "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "[xxxxxxxxxxxxxxxxxxxxxxxxx*A-B]",
    ];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Matching_agrees_with_a_naive_implementation(int seed)
    {
        var random = new Random(seed);
        int matches = 0;
        for (int round = 0; round < 5_000; round++)
        {
            string[] pieces = random.GetItems(Pieces, random.Next(7));
            string pattern = round % 2 == 0 ? string.Concat(pieces) : $"*{string.Concat(pieces)}*";
            string text = string.Concat(random.GetItems(Pieces, random.Next(3)).Concat(pieces).Select(Sample));
            bool ignoreCase = round % 5 == 0;
            bool expected = Naive(pattern, text, ignoreCase);
            Compile(pattern, ignoreCase).Matches(Encoding.ASCII.GetBytes(text))
                .ShouldBe(expected, $"seed {seed}: {pattern} on {text}, ignoreCase {ignoreCase}");
            matches += expected ? 1 : 0;
        }
        matches.ShouldBeInRange(500, 4_500);

        string Sample(string piece) => piece[0] switch
        {
            '*' => new string('a', random.Next(2) * random.Next(150)),
            '?' or '[' => "abA*"[random.Next(4)].ToString(),
            _ => piece,
        };
    }

    [Theory]
    [InlineData("*", "a", 15_000, "b")]
    [InlineData("*", "a", 15_000, "b*")]
    [InlineData("*", "?", 15_000, "b*")]
    [InlineData("*", "[a-c]", 15_000, "z*")]
    [InlineData("*[", "z", 20_000, "]")]
    [InlineData("*[", "z", 20_000, "]*")]
    [InlineData("", "*a", 15_000, "*b*")]
    [InlineData("", "*", 1_000_000, "b*")]
    public void The_work_is_bounded_by_the_length_of_the_text(string head, string repeated, int times, string tail)
    {
        const int StepsPerByteMax = 16 + GlobPattern.SearchElementsMax / 64;
        GlobPattern pattern = Compile(head + string.Concat(Enumerable.Repeat(repeated, times)) + tail);
        foreach (int length in (int[])[200, 30_000])
        {
            pattern.Matches(Encoding.ASCII.GetBytes(new string('a', length)), out long steps).ShouldBeFalse();
            steps.ShouldBeLessThanOrEqualTo(StepsPerByteMax * length);
        }
    }

    private static GlobPattern Compile(string pattern, bool ignoreCase = false) =>
        new(Encoding.ASCII.GetBytes(pattern), ignoreCase);

    /// <summary>
    /// A reference matcher, which tracks every text position at which the pattern read so far can end.
    /// </summary>
    private static bool Naive(string pattern, string text, bool ignoreCase)
    {
        int[] ends = [0];
        for (int at = 0; at < pattern.Length && ends.Length > 0;)
        {
            if (pattern[at] == '*')
            {
                at++;
                ends = [.. Enumerable.Range(ends[0], text.Length - ends[0] + 1)];
                continue;
            }
            Func<char, bool> accepts = ReadElement(pattern, ref at, ignoreCase ? char.ToLowerInvariant : static c => c);
            ends = [.. ends.Where(end => end < text.Length && accepts(text[end])).Select(static end => end + 1)];
        }
        return ends.Contains(text.Length);
    }

    private static Func<char, bool> ReadElement(string pattern, ref int at, Func<char, char> fold)
    {
        char first = pattern[at++];
        if (first == '?')
            return static _ => true;
        if (first != '[')
        {
            char literal = first == '\\' && at < pattern.Length ? pattern[at++] : first;
            return c => fold(c) == fold(literal);
        }
        bool isNegated = at < pattern.Length && pattern[at] == '^';
        at += isNegated ? 1 : 0;
        var members = new List<Func<char, bool>>();
        for (; at < pattern.Length && pattern[at] != ']'; at++)
        {
            if (pattern[at] == '\\' && at + 1 < pattern.Length)
            {
                char escaped = pattern[++at];
                members.Add(c => c == escaped);
                continue;
            }
            char from = fold(pattern[at]);
            at += at + 2 < pattern.Length && pattern[at + 1] == '-' ? 2 : 0;
            char to = fold(pattern[at]);
            members.Add(c => fold(c) >= Math.Min(from, to) && fold(c) <= Math.Max(from, to));
        }
        at++;
        return c => members.Exists(member => member(c)) != isNegated;
    }
}
