using System.Text;
using Torc.Base;
using Torc.Search.Json.Patterns;

namespace Torc.Search.Json;

/// <summary>Reads the condition that follows <c>?</c> in a path (RFC 9535, sections 2.3.5 and 2.4).</summary>
/// <param name="readSteps">Reads the steps that follow <c>@</c> or <c>$</c>.</param>
internal sealed class FilterParser(PathScanner scanner, Func<PathStep[]> readSteps)
{
    private const int NestingMax = 32;

    private static readonly (string Sign, Relation Relation)[] Relations =
    [
        ("==", Relation.Equal), ("<=", Relation.LessOrEqual), (">=", Relation.GreaterOrEqual),
        ("<", Relation.Less), (">", Relation.Greater),
    ];

    private int _nesting;
    private bool _readsChildren;

    /// <summary>The error of the first condition that is well-formed but cannot be evaluated.</summary>
    public string? FilterError { get; private set; }

    public Selector ReadSelector()
    {
        bool outer = _readsChildren;
        _readsChildren = false;
        // A condition that uses only @ itself, as in [?(@ > 0)], can also be applied to a scalar.
        var selector = new Selector.Children(ReadJoined(isOr: true), TestsScalar: !_readsChildren);
        _readsChildren = outer;
        return selector;
    }

    private static PathFilter CacheIfConstant(PathFilter filter, FilterTerm left, FilterTerm right) =>
        left.DependsOnCurrent || right.DependsOnCurrent ? filter : new PathFilter.Cached(filter);

    private static FilterTerm CacheIfConstant(FilterTerm term) =>
        term.DependsOnCurrent ? term : new FilterTerm.Cached(term);

    /// <summary>
    /// Detects a selector list that cannot be compared. RFC 9535 allows no such lists in a comparison, and RedisJSON
    /// allows only lists that are all names or all indices.
    /// </summary>
    private static bool HasMixedSelectors(FilterTerm term) => Array.Exists(term.Steps ?? [], static step =>
        step.Selectors.Length > 1
        && !Array.TrueForAll(step.Selectors, static selector => selector is Selector.Member)
        && !Array.TrueForAll(step.Selectors, static selector => selector is Selector.Element));

    private PathFilter ReadJoined(bool isOr)
    {
        List<PathFilter> parts = [];
        do
            parts.Add(isOr ? ReadJoined(isOr: false) : Nested(ReadCondition));
        while (scanner.Take(isOr ? "||" : "&&"));
        return parts is [{ } only] ? only : new PathFilter.Joined(parts, isOr);
    }

    private T Nested<T>(Func<T> read)
    {
        if (++_nesting > NestingMax)
        {
            throw JsonRefusalException.Limit(
                $"ERR the path is over the limit of {NestingMax} nested filters and parentheses");
        }
        T result = read();
        _nesting--;
        return result;
    }

    private PathFilter ReadCondition()
    {
        if (scanner.Take("!"))
            return new PathFilter.Not(Nested(ReadCondition));
        if (scanner.Take("("))
        {
            PathFilter inner = ReadJoined(isOr: true);
            return scanner.Take(")") ? inner : throw scanner.Expected("a comparison, '&&', '||' or ')'");
        }
        if (scanner.TakeFunction("match"))
            return ReadPatternFunction(RegexMode.Match);
        return scanner.TakeFunction("search") ? ReadPatternFunction(RegexMode.Search) : ReadTest();
    }

    private PathFilter ReadTest()
    {
        FilterTerm left = ReadTerm();
        if (scanner.Take("=~"))
            return ReadPattern(left, RegexMode.Operator);
        if (scanner.Take("!="))
            return new PathFilter.Not(ReadComparison(left, Relation.Equal));
        foreach ((string sign, Relation relation) in Relations)
        {
            if (scanner.Take(sign))
                return ReadComparison(left, relation);
        }
        if (left.IsPath || (left is FilterTerm.Literal literal && literal.Text.AsSpan().SequenceEqual("true"u8)))
            return new PathFilter.Exists(left);
        return Refuse(scanner.Expected("a comparison, because only a path can be a condition by itself"));
    }

    private PathFilter ReadComparison(FilterTerm left, Relation relation)
    {
        FilterTerm right = ReadTerm();
        if (HasMixedSelectors(left) || HasMixedSelectors(right))
            return Refuse(scanner.Invalid("a compared path can list only names or only indices", scanner.Position));
        return CacheIfConstant(new PathFilter.Comparison(left, relation, right), left, right);
    }

    private PathFilter ReadPatternFunction(RegexMode mode)
    {
        FilterTerm text = ReadSingleValue();
        PathFilter filter = scanner.Take(",") ? ReadPattern(text, mode) : throw scanner.Expected("',' and a pattern");
        return scanner.Take(")") ? filter : throw scanner.Expected("')'");
    }

    private PathFilter ReadPattern(FilterTerm text, RegexMode mode)
    {
        FilterTerm pattern = mode == RegexMode.Operator ? ReadTerm(isPattern: true) : ReadSingleValue();
        if (pattern is FilterTerm.Literal literal && JsonText.TypeOf(literal.Text) == JsonType.String)
        {
            try
            {
                PatternParser.Parse(Encoding.UTF8.GetString(JsonText.Unquote(literal.Text)), mode);
            }
            catch (JsonRefusalException refusal)
            {
                return Refuse(refusal);
            }
        }
        return CacheIfConstant(new PathFilter.Matches(text, pattern, mode), text, pattern);
    }

    private PathFilter.Refused Refuse(JsonRefusalException refusal)
    {
        FilterError ??= refusal.Message;
        return new PathFilter.Refused(refusal.Message);
    }

    private FilterTerm ReadTerm(bool isPattern = false)
    {
        if (scanner.Take("$"))
            return new FilterTerm.Cached(new FilterTerm.Path(readSteps(), isFromRoot: true));
        if (scanner.Take("@"))
        {
            PathStep[] steps = readSteps();
            _readsChildren |= steps.Length > 0;
            return new FilterTerm.Path(steps, isFromRoot: false);
        }
        if (scanner.TakeFunction("length"))
            return EndFunction(new FilterTerm.Length(Nested(ReadSingleValue)));
        if (scanner.TakeFunction("count"))
            return EndFunction(new FilterTerm.Count(Nested(ReadPath)));
        if (scanner.TakeFunction("value"))
            return EndFunction(new FilterTerm.OnlyValue(Nested(ReadPath)));
        return new FilterTerm.Literal(
            scanner.Next is '"' or '\'' ? JsonText.Quote(scanner.ReadString(isPattern)) : ReadUnquotedLiteral());
    }

    private FilterTerm EndFunction(FilterTerm function) =>
        scanner.Take(")") ? CacheIfConstant(function) : throw scanner.Expected("')'");

    private FilterTerm ReadPath() => ReadArgument(static term => term.IsPath, "a path that begins with '@' or '$'");

    private FilterTerm ReadSingleValue() => ReadArgument(
        static term => term.IsSingular, "a single value, but this path can select several");

    private FilterTerm ReadArgument(Predicate<FilterTerm> fits, string expected)
    {
        scanner.SkipWhiteSpace();
        int start = scanner.Position;
        FilterTerm term = ReadTerm();
        return fits(term) ? term : throw scanner.Invalid($"expected {expected}", start);
    }

    private byte[] ReadUnquotedLiteral()
    {
        int start = scanner.Position;
        string word = scanner.TakeWhile(static next => char.IsAsciiLetterOrDigit(next) || next is '-' or '+' or '.');
        using var compact = new ByteWriter();
        try
        {
            JsonText.Compact(Encoding.ASCII.GetBytes(word), compact);
        }
        catch (JsonRefusalException)
        {
            throw scanner.Invalid(
                "expected '@', '$', a number, a quoted string, true, false, null, length(), count() or value()", start);
        }
        return compact.Written.ToArray();
    }
}
