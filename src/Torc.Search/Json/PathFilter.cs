using Torc.Search.Json.Patterns;

namespace Torc.Search.Json;

internal enum Relation { Equal, Less, LessOrEqual, Greater, GreaterOrEqual }

/// <summary>
/// The condition of a JSONPath filter, <c>[?…]</c>. It is immutable, because several threads share the parsed paths of
/// a search index.
/// </summary>
public abstract class PathFilter
{
    public abstract bool Accepts(JsonTree tree, int value);

    /// <summary>Conditions joined by <c>||</c>, or else by <c>&amp;&amp;</c>.</summary>
    internal sealed class Joined(List<PathFilter> parts, bool isOr) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value)
        {
            foreach (PathFilter part in parts)
            {
                if (part.Accepts(tree, value) == isOr)
                    return isOr;
            }
            return !isOr;
        }
    }

    internal sealed class Not(PathFilter inner) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value) => !inner.Accepts(tree, value);
    }

    internal sealed class Exists(FilterTerm term) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value)
        {
            tree.Limits.SpendSteps();
            return term.Evaluate(tree, value).Count > 0;
        }
    }

    /// <summary>
    /// As in RedisJSON, a comparison holds if it holds for any pair of values. Two paths without a value are therefore
    /// unequal, and <c>!=</c>, which negates <c>==</c>, means that no pair is equal. Functions, which Redis 8.2 lacks,
    /// follow RFC 9535: a missing result equals a missing value.
    /// </summary>
    internal sealed class Comparison(FilterTerm left, Relation relation, FilterTerm right) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value)
        {
            tree.Limits.SpendSteps(2);
            TermValues lefts = left.Evaluate(tree, value);
            TermValues rights = right.Evaluate(tree, value);
            if (lefts.Count == 0 && rights.Count == 0)
                return (left.IsFunction || right.IsFunction) && relation is not (Relation.Less or Relation.Greater);
            for (int first = 0; first < lefts.Count && rights.Count > 0; first++)
            {
                for (int second = 0; second < rights.Count; second++)
                {
                    if (Holds(tree, lefts, first, rights, second))
                        return true;
                }
            }
            return false;
        }

        private bool Holds(JsonTree tree, in TermValues lefts, int first, in TermValues rights, int second)
        {
            JsonType type = lefts.TypeOf(tree, first);
            tree.Limits.SpendSteps();
            if (type != rights.TypeOf(tree, second))
                return false;
            // Arrays and objects can only be compared for equality.
            if (type >= JsonType.Array)
                return relation == Relation.Equal && tree.IsEqual(lefts.Node(first), tree, rights.Node(second));
            ReadOnlySpan<byte> one = lefts.Text(tree, first);
            ReadOnlySpan<byte> other = rights.Text(tree, second);
            if (type == JsonType.String && relation == Relation.Equal && one.Length != other.Length)
                return false;
            tree.Limits.SpendStepsOn(one.Length > other.Length ? one : other);
            int order = type switch
            {
                JsonType.Number => JsonNumber.Compare(JsonNumber.Of(one), JsonNumber.Of(other)),
                JsonType.String => JsonText.Unquote(one).SequenceCompareTo(JsonText.Unquote(other)),
                _ => one.SequenceCompareTo(other),
            };
            return relation switch
            {
                Relation.Equal => order == 0,
                Relation.Less => order < 0,
                Relation.LessOrEqual => order <= 0,
                Relation.Greater => order > 0,
                _ => order >= 0,
            };
        }
    }

    /// <summary>
    /// Any of the strings matches any of the patterns. An invalid pattern is an error instead of a mismatch, because
    /// its negation would otherwise select, and perhaps delete, every value.
    /// </summary>
    internal sealed class Matches(FilterTerm text, FilterTerm pattern, RegexMode mode) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value)
        {
            TermValues texts = text.Evaluate(tree, value);
            TermValues patterns = pattern.Evaluate(tree, value);
            tree.Limits.SpendSteps(2);
            for (int index = 0; index < patterns.Count; index++)
            {
                tree.Limits.SpendSteps();
                if (patterns.TypeOf(tree, index) == JsonType.String
                    && MatchesAny(tree, texts, patterns.Text(tree, index)))
                    return true;
            }
            return false;
        }

        private bool MatchesAny(JsonTree tree, in TermValues texts, ReadOnlySpan<byte> source)
        {
            for (int index = 0; index < texts.Count; index++)
            {
                if (texts.TypeOf(tree, index) != JsonType.String)
                {
                    tree.Limits.SpendSteps();
                    continue;
                }
                ReadOnlySpan<byte> quoted = texts.Text(tree, index);
                tree.Limits.SpendStepsOn(quoted);
                if (tree.FilterCache.PatternOf(this, source, mode).IsMatch(JsonText.Unquote(quoted), tree.Limits))
                    return true;
            }
            return false;
        }
    }

    /// <summary>A condition that does not depend on <c>@</c>, and is therefore evaluated once per document.</summary>
    internal sealed class Cached(PathFilter inner) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value)
        {
            tree.Limits.SpendSteps();
            if (!tree.FilterCache.Conditions.TryGetValue(this, out bool holds))
            {
                holds = inner.Accepts(tree, value);
                tree.FilterCache.Conditions[this] = holds;
            }
            return holds;
        }
    }

    /// <summary>
    /// Replaces a condition that cannot be evaluated, and throws its error (see <see cref="DocumentPath.FilterError"/>).
    /// </summary>
    internal sealed class Refused(string error) : PathFilter
    {
        public override bool Accepts(JsonTree tree, int value) => throw new JsonRefusalException(error);
    }
}
