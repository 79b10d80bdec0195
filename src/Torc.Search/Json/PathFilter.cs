using System.Text;

namespace Torc.Search.Json;

/// <summary>The condition of <c>[?(…)]</c>. Immutable: the shards share the paths of an index.</summary>
public abstract class PathFilter
{
    public abstract bool Accepts(JsonTree tree, int value);

    /// <summary>Conditions joined by <c>||</c>, or else by <c>&amp;&amp;</c>.</summary>
    public sealed class Joined(List<PathFilter> parts, bool byOr) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value)
        {
            foreach (PathFilter part in parts)
            {
                if (part.Accepts(tree, value) == byOr)
                    return byOr;
            }
            return !byOr;
        }
    }

    public sealed class Not(PathFilter inner) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value) => !inner.Accepts(tree, value);
    }

    public sealed class Exists(FilterTerm term) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value) => !term.Text(tree, value, out _).IsEmpty;
    }

    /// <summary>Values of different types, and what is missing, are only unequal.</summary>
    public sealed class Comparison(FilterTerm left, string sign, FilterTerm right) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value)
        {
            ReadOnlySpan<byte> first = left.Text(tree, value, out int firstValue), second = right.Text(tree, value, out int secondValue);
            if (first.IsEmpty || second.IsEmpty || JsonText.TypeOf(first) != JsonText.TypeOf(second))
                return sign == "!=";
            JsonType type = JsonText.TypeOf(first);
            if (type >= JsonType.Array)
                return sign is "==" or "!=" && tree.IsEqual(firstValue, tree, secondValue) == (sign == "==");
            tree.Limits.SpendOn(first);
            tree.Limits.SpendOn(second);
            if (sign == "=~")
                return type == JsonType.String && Matches(first, second, tree.Limits);
            int order = type switch
            {
                JsonType.Number => JsonNumber.Compare(JsonNumber.Of(first), JsonNumber.Of(second)),
                JsonType.String => JsonText.Unquote(first).SequenceCompareTo(JsonText.Unquote(second)),
                _ => first.SequenceCompareTo(second),
            };
            return sign switch { "==" => order == 0, "!=" => order != 0, "<" => order < 0, "<=" => order <= 0, ">" => order > 0, _ => order >= 0 };
        }

        private bool Matches(ReadOnlySpan<byte> text, ReadOnlySpan<byte> source, JsonLimits limits)
        {
            if (!limits.Patterns.TryGetValue(this, out (byte[] Source, TextPattern? Pattern) last) || !source.SequenceEqual(last.Source))
                limits.Patterns[this] = last = (source.ToArray(), TextPattern.Parse(Encoding.UTF8.GetString(JsonText.Unquote(source)), limits));
            return last.Pattern?.IsIn(JsonText.Unquote(text), limits) ?? false;
        }
    }
}

/// <summary>A side of a comparison: a constant as compact text, or a path from <c>@</c> or <c>$</c>.</summary>
public sealed record FilterTerm(byte[]? Constant, PathStep[] Steps, bool IsFromRoot = false)
{
    /// <summary>Empty unless the path finds exactly one value.</summary>
    public ReadOnlySpan<byte> Text(JsonTree tree, int current, out int value)
    {
        tree.Limits.Spend();
        int from = IsFromRoot ? JsonTree.Root : current;
        value = Constant is not null ? JsonTree.None : Steps switch
        {
            [] => from,
            [{ Descends: false, Selectors: [Selector.Member member] }] => tree.Member(from, member.Name),
            _ => PathStep.Follow(Steps, tree, from) is [int only] ? only : JsonTree.None,
        };
        return value == JsonTree.None ? Constant : tree.Text(value);
    }
}
