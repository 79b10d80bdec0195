using System.Text;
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
internal abstract class PatternNode(Greed ownGreed, PatternNode[] parts)
{
    public PatternNode[] Parts => parts;

    /// <summary>The node's own greed, or else the greed of its first part that has one.</summary>
    public Greed Greed { get; } =
        parts.Select(static part => part.Greed).Prepend(ownGreed).FirstOrDefault(static greed => greed != Greed.None);

    /// <summary>Whether the node contains both greedy and non-greedy parts.</summary>
    public bool HasMixedGreed { get; } = parts.Any(static part => part.HasMixedGreed)
        || parts.Select(static part => part.Greed).Append(ownGreed).Except([Greed.None]).Count() > 1;

    public bool HasGroups { get; protected init; } = parts.Any(static part => part.HasGroups);

    /// <summary>The same expression in .NET's syntax.</summary>
    public abstract string Translation { get; }

    public IEnumerable<PatternNode> Descendants => parts.SelectMany(static part => part.Descendants).Prepend(this);

    public abstract class Atom(string translation) : PatternNode(Greed.None, [])
    {
        public override string Translation => translation;

        /// <summary>Whether the translation may be wrong for any text that contains a surrogate pair.</summary>
        public abstract bool IsApproximate { get; }

        protected Regex AnchoredRegex => field ??= new Regex(@"\G" + translation, RegexOptions.CultureInvariant);

        public abstract bool MatchesAt(string text, int at);
    }

    /// <summary>One character out of a set.</summary>
    public sealed class CharacterClass(CharacterSet set) : Atom(set.DotNetPattern)
    {
        public override bool IsApproximate => set.IsApproximate;

        public override bool MatchesAt(string text, int at) =>
            char.IsSurrogate(text[at]) ? set.Contains(Rune.GetRuneAt(text, at)) : AnchoredRegex.IsMatch(text, at);
    }

    public sealed class Anchor(string translation) : Atom(translation)
    {
        public const string Boundary = @"\b", NonBoundary = @"\B";

        /// <summary>.NET also finds a non-boundary between the halves of a surrogate pair.</summary>
        public override bool IsApproximate => Translation == NonBoundary;

        public override bool MatchesAt(string text, int at) => Translation is Boundary or NonBoundary
            ? AnchoredRegex.IsMatch($"{WordCharSubstitute(text, at - 1)}{WordCharSubstitute(text, at)}", 1)
            : AnchoredRegex.IsMatch(text, at);

        /// <summary>A code unit that is a word character exactly if the character at this position is.</summary>
        private static char WordCharSubstitute(string text, int at) => at < 0 || at == text.Length ? ' '
            : !char.IsSurrogate(text[at]) ? text[at]
            : CharacterSet.IsWord(Rune.GetRuneAt(text, char.IsLowSurrogate(text[at]) ? at - 1 : at)) ? 'a'
            : ' ';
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
