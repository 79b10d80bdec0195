using System.Text;

namespace Torc.Search.Json.Patterns;

/// <summary>The syntax tree of a regular expression.</summary>
internal abstract record PatternNode
{
    /// <param name="Steps">The work of one test.</param>
    public sealed record Character(Predicate<Rune> Contains, int Steps) : PatternNode;

    /// <param name="Holds">Takes the characters on both sides of a position.</param>
    public sealed record Assertion(Func<int, int, bool> Holds) : PatternNode;

    public sealed record Sequence(List<PatternNode> Parts) : PatternNode;

    public sealed record Choice(List<Sequence> Branches) : PatternNode;

    /// <param name="Most">Null if there is no limit.</param>
    public sealed record Repeat(PatternNode Part, int Least, int? Most) : PatternNode;
}
