using System.Text;

namespace Torc.Search.Json.Patterns;

/// <summary>The syntax tree of a regular expression.</summary>
internal abstract record PatternNode
{
    /// <param name="Steps">The cost of testing one character, which is charged to the command's work budget.</param>
    public sealed record Character(Predicate<Rune> Contains, int Steps) : PatternNode;

    /// <param name="Holds">Tests a zero-width assertion, given the characters before and after the position.</param>
    public sealed record Assertion(Func<int, int, bool> Holds) : PatternNode;

    public sealed record Sequence(List<PatternNode> Parts) : PatternNode;

    public sealed record Choice(List<Sequence> Branches) : PatternNode;

    /// <param name="Max">The maximum number of repetitions, or null if there is no limit.</param>
    public sealed record Repeat(PatternNode Part, int Min, int? Max) : PatternNode;
}
