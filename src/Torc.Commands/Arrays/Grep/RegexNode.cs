using System.Collections;

namespace Torc.Commands.Arrays.Grep;

/// <summary>What a zero-width assertion requires of a position.</summary>
internal enum Anchor
{
    None,
    Start,
    End,
    WordBoundary,
    NoWordBoundary,
    WordStart,
    WordEnd,
}

/// <summary>The syntax tree of a regular expression over bytes.</summary>
internal abstract record RegexNode
{
    /// <param name="Members">Has a bit for each of the 256 bytes.</param>
    public sealed record ByteClass(BitArray Members) : RegexNode;

    public sealed record Assertion(Anchor Anchor) : RegexNode;

    public sealed record Sequence(List<RegexNode> Parts) : RegexNode;

    public sealed record Choice(List<Sequence> Branches) : RegexNode;

    /// <param name="Part">What is repeated.</param>
    /// <param name="Min">The minimum number of repetitions.</param>
    /// <param name="Max">The maximum number, or null if there is no limit.</param>
    public sealed record Repeat(RegexNode Part, int Min, int? Max) : RegexNode;
}
