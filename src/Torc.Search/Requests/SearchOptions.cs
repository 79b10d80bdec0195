using System.Text;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Words;

namespace Torc.Search.Requests;

/// <summary>A value that FT.SEARCH returns or sorts by: either a document field or a vector distance.</summary>
/// <param name="DistanceIndex">The index in <see cref="Query.DistanceNames"/>, or -1 for a document field.</param>
internal sealed record ResultField(byte[] Name, FieldPath? Path, Field? Field, int DistanceIndex = -1);

/// <summary>The arguments of FT.SEARCH after its query.</summary>
internal sealed class SearchOptions
{
    private const int ReturnedMax = 1024;

    private readonly IndexDefinition _definition;
    /// <summary>The RETURN list: each field or path to read (<c>What</c>), and its name in the reply.</summary>
    private List<(string What, string Name, bool HasAtSign)>? _returned;
    private string? _sortName;

    public SearchOptions(IndexDefinition definition, ArgumentReader arguments)
    {
        _definition = definition;
        while (!arguments.AtEnd)
        {
            if (!TryReadOutputOption(arguments) && !ParseOptions.TryRead(arguments) && !TryReadCondition(arguments) && !Highlighter.TryRead(arguments, definition))
                throw arguments.UnknownArgumentError();
        }
        if (ExplainsScores && !WithScores)
            throw new SearchException("ERR EXPLAINSCORE must be accompanied with WITHSCORES");
    }

    /// <summary>Creates the options of a search that only ranks documents, and returns none of their fields.</summary>
    /// <param name="distanceName">The distance to rank by, or null to rank by score.</param>
    public SearchOptions(Query query, int count, string? distanceName)
    {
        _definition = query.Definition;
        _sortName = distanceName;
        Count = count;
        WithContent = false;
        WithScores = distanceName is null;
        Resolve(query);
    }

    public QueryOptions ParseOptions { get; } = new();

    public Highlighter Highlighter { get; } = new();

    public int Offset { get; private set; }

    public int Count { get; private set; } = 10;

    /// <summary>
    /// The number of top hits that each shard must return so that the merged hits include the requested page.
    /// </summary>
    public int TopK { get; private set; }

    public bool WithContent { get; private set; } = true;

    public bool WithScores { get; private set; }

    public bool ExplainsScores { get; private set; }

    public bool WithPayloads { get; private set; }

    public bool WithSortKeys { get; private set; }

    /// <summary>The value to sort by, or null to sort by score.</summary>
    public ResultField? Sort { get; private set; }

    public bool IsDescending { get; private set; }

    /// <summary>
    /// The values that each hit starts with: the RETURN list or, without one, the distances and the SORTBY field.
    /// </summary>
    public ResultField[] ResultFields { get; private set; } = [];

    /// <summary>Whether the entire document follows <see cref="ResultFields"/> in each hit.</summary>
    public bool ReturnsAll => _returned is null;

    /// <summary>The names in the reply that RETURN requests only as <c>@field</c>, which Redis ignores.</summary>
    public WordSet NamesWithAtSign() => new((_returned ?? [])
        .GroupBy(item => item.Name)
        .Where(items => items.All(item => item.HasAtSign))
        .Select(items => Encoding.UTF8.GetBytes(items.Key)));

    /// <summary>Returns the hash fields to read for a hit, or null for all. Call <see cref="Resolve"/> first.</summary>
    public byte[][]? FieldsToRead()
    {
        if (WithContent && ReturnsAll)
            return null;
        IEnumerable<FieldPath?> paths = WithContent ? ResultFields.Select(static shown => shown.Path) : [];
        if (WithPayloads)
            paths = paths.Append(_definition.PayloadPath);
        return [.. paths.OfType<FieldPath>().Select(static path => path.Name)];
    }

    /// <summary>Resolves the names in SORTBY and RETURN against the schema and the query's named distances.</summary>
    public void Resolve(Query query)
    {
        TopK = Count == 0 && query.Knn is null ? 0 : query.NearestCount ?? (int)Math.Min((long)Offset + Count, int.MaxValue);
        if (_sortName is not null && !query.DistanceNames.Contains(_sortName) && _definition.Find(_sortName) is null or { Type: FieldType.Vector })
            throw new SearchException($"ERR Property `{_sortName}` not loaded nor in schema: SORTBY takes a field or a distance");
        if ((_sortName ?? query.Knn?.Target.DistanceName) is { } sortName)
            Sort = Find(query, sortName, sortName);
        ResultFields = _returned is not null
            ? [.. _returned.DistinctBy(item => item.Name).Select(item => Find(query, item.What, item.Name))]
            : [.. query.DistanceNames.Append(_sortName).OfType<string>().Distinct().Select(name => Find(query, name, name))];
    }

    private ResultField Find(Query query, string source, string name)
    {
        byte[] outputName = Encoding.UTF8.GetBytes(name);
        int distance = Array.FindIndex(query.VectorTargets, target => target.DistanceName == source);
        if (distance >= 0)
            return new ResultField(outputName, null, null, distance);
        if (_definition.Find(source) is { } field)
            return new ResultField(outputName, field.Path, field);
        return new ResultField(outputName, !_definition.IsJson || source.StartsWith('$') ? FieldPath.Parse(source, _definition.IsJson) : null, null);
    }

    private bool TryReadOutputOption(ArgumentReader arguments)
    {
        if (arguments.Take("LIMIT"))
            (Offset, Count) = ((int)arguments.Integer("the offset of LIMIT", 0, int.MaxValue), (int)arguments.Integer("the count of LIMIT", 0, int.MaxValue));
        else if (arguments.Take("NOCONTENT"))
            WithContent = false;
        else if (arguments.Take("RETURN"))
            ReadReturned(arguments);
        else if (arguments.Take("SORTBY"))
            (_sortName, IsDescending) = (WithoutAtSign(arguments.Text("a field to sort by")), !arguments.Take("ASC") && arguments.Take("DESC"));
        else if (arguments.Take("WITHSCORES"))
            WithScores = true;
        else if (arguments.Take("EXPLAINSCORE"))
            ExplainsScores = true;
        else if (arguments.Take("WITHPAYLOADS"))
            WithPayloads = true;
        else if (arguments.Take("WITHSORTKEYS"))
            WithSortKeys = true;
        else
            // Both options are ignored, because the count is always exact.
            return arguments.Take("WITHCOUNT") || arguments.Take("WITHOUTCOUNT");
        return true;
    }

    private string WithoutAtSign(string name) => name.StartsWith('@') && _definition.Find(name) is null ? name[1..] : name;

    private void ReadReturned(ArgumentReader arguments)
    {
        int count = arguments.ReadCount("the arguments of RETURN"), end = arguments.Position + count;
        WithContent &= count > 0;
        _returned ??= [];
        while (arguments.Position < end)
        {
            if (_returned.Count == ReturnedMax)
                throw arguments.Expected($"at most {ReturnedMax} fields to return");
            string given = arguments.Text("a field");
            string source = WithoutAtSign(given);
            string name = arguments.Position + 1 < end && arguments.Take("AS") ? arguments.Text("a name") : source;
            _returned.Add((source, name, source != given));
        }
    }

    private bool TryReadCondition(ArgumentReader arguments)
    {
        if (ParseOptions.Conditions.Count > ReturnedMax)
            throw arguments.Expected($"at most {ReturnedMax} filters");
        if (arguments.Take("INKEYS"))
            ParseOptions.Conditions.Add(new KeysClause([.. Enumerable.Range(0, arguments.ReadCount("keys")).Select(_ => arguments.Bytes("a key").ToArray())]));
        else if (arguments.Take("INFIELDS"))
            ParseOptions.Fields = ReadFields(arguments, _definition) is { Length: > 0 } fields ? fields : null;
        else if (arguments.Take("FILTER"))
            ParseOptions.Conditions.Add(ReadRange(arguments));
        else if (arguments.Take("GEOFILTER"))
            ParseOptions.Conditions.Add(ReadCircle(arguments));
        else
            return false;
        return true;
    }

    /// <summary>Reads a count followed by that many field names.</summary>
    public static Field[] ReadFields(ArgumentReader arguments, IndexDefinition definition) =>
        [.. Enumerable.Range(0, arguments.ReadCount("fields")).Select(_ => ReadField(arguments, definition, null)).Distinct()];

    public static Field ReadField(ArgumentReader arguments, IndexDefinition definition, FieldType? type)
    {
        if (arguments.AtEnd || definition.Find(Encoding.UTF8.GetString(arguments.Peek)) is not { } field || field.Type != (type ?? field.Type))
            throw arguments.Expected($"a {(type is null ? "" : type.ToString()!.ToUpperInvariant() + " ")}field of the index");
        arguments.Bytes("a field");
        return field;
    }

    private Clause ReadRange(ArgumentReader arguments)
    {
        (double Value, bool IsIncluded) Bound()
        {
            bool isIncluded = !arguments.Peek.StartsWith("("u8);
            if (!NumericField.TryParse(arguments.Peek[(isIncluded ? 0 : 1)..], out double value))
                throw arguments.Expected("a number, such as 5, (5 or -inf");
            arguments.Bytes("a number");
            return (value, isIncluded);
        }
        Field field = ReadField(arguments, _definition, FieldType.Numeric);
        (double Value, bool IsIncluded) min = Bound(), max = Bound();
        return field.IsIndexed ? new RangeClause(field, min.Value, max.Value, min.IsIncluded, max.IsIncluded) : new NothingClause();
    }

    private Clause ReadCircle(ArgumentReader arguments)
    {
        Field field = ReadField(arguments, _definition, FieldType.Geo);
        double longitude = arguments.Number("a longitude", -180, 180), latitude = arguments.Number("a latitude", -90, 90);
        double radius = arguments.Number("a radius", 0, double.MaxValue)
            * (QueryParser.MetersPerUnit(arguments.Peek) ?? throw arguments.Expected("a unit: m, km, mi or ft"));
        arguments.Bytes("a unit");
        return field.IsIndexed ? new CircleClause(field, longitude, latitude, radius) : new NothingClause();
    }
}
