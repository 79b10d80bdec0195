using Json.Path;

namespace Torc.Search.Json;

/// <summary>
/// Reads the steps of a JSONPath: RFC 9535, with the additions of RedisJSON. JsonPath.Net reads the names, indices and
/// slices in brackets. It cannot do the rest, because it lacks <c>$.a-b</c>, <c>$.[0]</c> and <c>=~</c>, its filters
/// throw on numbers like 1e300, and its work cannot be bounded.
/// </summary>
internal sealed class PathParser
{
    private static readonly Selector All = new Selector.Children(null);

    private readonly PathScanner _scanner;
    private readonly FilterParser _filters;

    private PathParser(PathScanner scanner)
    {
        _scanner = scanner;
        _filters = new FilterParser(scanner, ReadFilterSteps);
    }

    /// <param name="text">Begins with <c>$</c>.</param>
    /// <param name="addedPrefixLength">The length of the prefix that was added to turn a legacy path into a JSONPath.</param>
    /// <param name="filterError">The error for a filter that is well-formed but cannot be evaluated, or null.</param>
    /// <param name="needsLevel7">
    /// Whether the path has syntax that older nodes (below cluster feature level 7) cannot parse.
    /// </param>
    public static PathStep[] Parse(string text, int addedPrefixLength, out string? filterError, out bool needsLevel7)
    {
        var parser = new PathParser(new PathScanner(text, addedPrefixLength));
        PathStep[] steps = parser.ReadSteps();
        filterError = parser._filters.FilterError;
        needsLevel7 = parser._scanner.NeedsClusterLevel7;
        return parser._scanner.IsAtEnd ? steps : throw parser._scanner.Expected("'.' or '['");
    }

    private static Selector Translate(ISelector selector) => selector switch
    {
        NameSelector name => new Selector.Member(JsonText.Quote(name.Name)),
        IndexSelector index => new Selector.Element(index.Index),
        SliceSelector slice => new Selector.Slice(slice.Start, slice.End, slice.Step ?? 1),
        _ => All,
    };

    /// <summary>In a filter, RedisJSON lets the first name follow <c>@</c> or <c>$</c> without a dot.</summary>
    private PathStep[] ReadFilterSteps() =>
        PathScanner.IsNameCharacter(_scanner.Next) ? [new PathStep([ReadName()]), .. ReadSteps()] : ReadSteps();

    private PathStep[] ReadSteps()
    {
        List<PathStep> steps = [];
        while (true)
        {
            bool descends = _scanner.Take("..");
            bool hasDot = descends || _scanner.Take(".");
            _scanner.TakeWhile(static letter => letter == ' '); // RedisJSON allows spaces after a dot.
            if (_scanner.TakeAdjacent("["))
                steps.Add(new PathStep(ReadSelectors(), descends));
            else if (hasDot)
                steps.Add(new PathStep([_scanner.TakeAdjacent("*") ? All : ReadName()], descends));
            else
                return [.. steps];
        }
    }

    private Selector.Member ReadName() => _scanner.TakeWhile(PathScanner.IsNameCharacter) is { Length: > 0 } name
        ? new Selector.Member(JsonText.Quote(name))
        : throw _scanner.Expected("a name, '*' or '['");

    private Selector[] ReadSelectors()
    {
        List<Selector> selectors = [];
        do
            selectors.Add(_scanner.Take("?") ? _filters.ReadSelector() : ReadPlainSelector());
        while (_scanner.Take(","));
        _scanner.NeedsClusterLevel7 |= selectors.Count > 1
            && selectors.Exists(static selector => selector is Selector.Children && !ReferenceEquals(selector, All));
        return _scanner.Take("]") ? [.. selectors] : throw _scanner.Expected("']'");
    }

    private Selector ReadPlainSelector()
    {
        int start = _scanner.Position;
        while (_scanner.Next is not (']' or ',' or '?' or '\0'))
        {
            if (_scanner.Next is '"' or '\'')
                _scanner.ReadString();
            else
                _scanner.Position++;
        }
        if (JsonPath.TryParse($"$[{_scanner.TextFrom(start)}]", out JsonPath? parsed)
            && parsed.Segments is [{ Selectors: [{ } only] }])
        {
            return Translate(only);
        }
        _scanner.Position = start;
        throw _scanner.Expected("quoted names, indices, a slice, '*' or '?'");
    }
}
