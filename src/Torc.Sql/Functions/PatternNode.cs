using System.Text.RegularExpressions;

namespace Torc.Sql.Functions;

/// <summary>Which of several possible matches a part of a regular expression takes.</summary>
internal enum Greed
{
    None,
    Longest,
    Shortest,
}

/// <summary>A part of a parsed regular expression.</summary>
internal abstract class PatternNode(Greed own, PatternNode[] parts)
{
    public PatternNode[] Parts => parts;

    /// <summary>The node's own greed, or else the greed of its first part that has one.</summary>
    public Greed Greed { get; } =
        parts.Select(static part => part.Greed).Prepend(own).FirstOrDefault(static greed => greed != Greed.None);

    /// <summary>Whether the node contains both greedy and non-greedy parts.</summary>
    public bool IsMixed { get; } = parts.Any(static part => part.IsMixed)
        || parts.Select(static part => part.Greed).Append(own).Except([Greed.None]).Count() > 1;

    public bool HasGroups { get; protected init; } = parts.Any(static part => part.HasGroups);

    /// <summary>The same expression in .NET's syntax.</summary>
    public abstract string Translation { get; }

    public IEnumerable<PatternNode> Descendants => parts.SelectMany(static part => part.Descendants).Prepend(this);

    /// <summary>One character out of a set, or an anchor.</summary>
    public sealed class Atom(string translation, bool isAnchor, RegexOptions options) : PatternNode(Greed.None, [])
    {
        private Regex? _test;

        public bool IsAnchor => isAnchor;

        public override string Translation => translation;

        public bool IsAt(string text, int at) => (_test ??= new Regex(@"\G" + translation, options)).IsMatch(text, at);
    }

    public sealed class Sequence(PatternNode[] items) : PatternNode(Greed.None, items)
    {
        public override string Translation => $"(?:{string.Concat(Parts.Select(static part => part.Translation))})";
    }

    public sealed class Choice(PatternNode[] branches) : PatternNode(Greed.Longest, branches)
    {
        public override string Translation => $"(?:{string.Join('|', Parts.Select(static part => part.Translation))})";
    }

    public sealed class Capture : PatternNode
    {
        public Capture(int number, PatternNode inner)
            : base(Greed.None, [inner])
        {
            Number = number;
            HasGroups = true;
        }

        public int Number { get; }

        public override string Translation => $"({Parts[0].Translation})";
    }

    /// <param name="max">Null if there is no limit.</param>
    public sealed class Repeat(PatternNode item, int min, int? max, Greed greed) : PatternNode(greed, [item])
    {
        public int Min => min;

        public int? Max => max;

        /// <summary>
        /// The extra group keeps .NET from merging nested loops, by which it misses the empty match of
        /// <c>(?:a+|){2,}</c>.
        /// </summary>
        public override string Translation => (Parts[0] is Atom ? Parts[0].Translation : $"({Parts[0].Translation})")
            + $"{{{min},{max}}}{(Greed == Greed.Shortest ? "?" : "")}";
    }
}
