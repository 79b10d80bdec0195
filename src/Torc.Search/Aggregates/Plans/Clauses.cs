using Torc.Search.Definitions;
using Torc.Search.Queries;

namespace Torc.Search.Aggregates.Plans;

internal abstract record Clause;

/// <summary>A <c>LOAD</c> clause. Fields is null for <c>LOAD *</c>.</summary>
internal sealed record LoadClause(List<(string Path, string Name)>? Fields) : Clause;

/// <summary>An <c>APPLY</c> clause, or a <c>FILTER</c> clause if Name is null.</summary>
internal sealed record ApplyClause(byte[] Expression, string? Name) : Clause;

internal sealed record ReduceClause(string Function, List<string> Arguments, string Name);

internal sealed record GroupClause(List<string> Properties, List<ReduceClause> Reducers) : Clause;

/// <summary>
/// The <c>SORTBY</c> and <c>LIMIT</c> clauses that no <c>GROUPBY</c> separates. As in RediSearch, they form a single
/// step at the position of the first of them.
/// </summary>
internal sealed record SortLimitClause : Clause
{
    public List<(string Name, bool IsDescending)>? Keys { get; set; }

    public long Offset { get; set; }

    public long? Count { get; set; }
}

/// <summary>The scores that FT.HYBRID gives a document.</summary>
internal enum HybridScore
{
    Text,
    Vector,
    Combined,
}

/// <summary>A <c>YIELD_SCORE_AS</c> clause of FT.HYBRID.</summary>
internal sealed record ScoreClause(HybridScore Score, string Name) : Clause;

/// <summary>
/// Parses the arguments of FT.AGGREGATE that follow the query, and the steps of FT.HYBRID. Names are resolved later,
/// because <c>PARAMS</c> may come last.
/// </summary>
internal sealed class Clauses
{
    private const int CursorCountDefault = 1000;

    private readonly ArgumentReader _arguments;
    private SortLimitClause? _sortLimit;

    public Clauses(ArgumentReader arguments) => _arguments = arguments;

    /// <summary>Whether each property in a step must be <c>@field</c> or <c>$path</c>, as FT.HYBRID requires.</summary>
    public bool RequiresPrefixes { get; init; }

    public List<Clause> Steps { get; } = [];

    public QueryOptions Options { get; } = new();

    public bool AddsScores { get; private set; }

    public int? CursorCount { get; private set; }

    public long? CursorIdleMs { get; private set; }

    /// <summary>The step that sorts and limits the rows of the last GROUPBY. It is added if there is none.</summary>
    public SortLimitClause SortLimit
    {
        get
        {
            if (_sortLimit is null)
                Steps.Add(_sortLimit = new SortLimitClause());
            return _sortLimit;
        }
    }

    /// <summary>Reads all remaining arguments of FT.AGGREGATE.</summary>
    /// <exception cref="SearchException">An argument is invalid.</exception>
    public static Clauses OfAggregate(ArgumentReader arguments)
    {
        var clauses = new Clauses(arguments);
        while (!arguments.AtEnd)
        {
            if (!clauses.TryReadStep() && !clauses.TryReadOption() && !clauses.Options.TryRead(arguments))
                throw arguments.UnknownArgumentError();
        }
        return clauses;
    }

    public bool TryReadStep()
    {
        if (_arguments.Take("LOAD"))
            Steps.Add(new LoadClause(_arguments.Take("*") ? null : ReadLoads()));
        else if (_arguments.Take("APPLY"))
            ReadApply();
        else if (_arguments.Take("FILTER"))
            Steps.Add(new ApplyClause(_arguments.Bytes("FILTER").ToArray(), null));
        else if (_arguments.Take("GROUPBY"))
            ReadGroup();
        else if (_arguments.Take("SORTBY"))
            ReadSort();
        else if (_arguments.Take("LIMIT"))
            ReadLimit();
        else
            return false;
        if (Steps.Count > AggregateLimits.StepsMax)
            throw new SearchException($"ERR the pipeline is too long: the limit is {AggregateLimits.StepsMax} steps");
        return true;
    }

    private bool TryReadOption()
    {
        if (_arguments.Take("ADDSCORES"))
            AddsScores = true;
        else if (_arguments.Take("WITHCURSOR"))
            ReadCursor();
        else if (_arguments.Take("FORMAT"))
            _arguments.Expect("STRING");
        else
            return _arguments.Take("WITHCOUNT") || _arguments.Take("WITHOUTCOUNT");
        return true;
    }

    private void ReadCursor()
    {
        CursorCount ??= CursorCountDefault;
        while (true)
        {
            if (_arguments.Take("COUNT"))
                CursorCount = (int)_arguments.Integer("COUNT", 1, int.MaxValue);
            else if (_arguments.Take("MAXIDLE"))
                CursorIdleMs = _arguments.Integer("MAXIDLE", 1, long.MaxValue);
            else
                return;
        }
    }

    private List<string> ReadWords(string what, int countMax)
    {
        int count = _arguments.ReadCount(what);
        if (count > countMax)
            throw new SearchException($"ERR Bad arguments for {what}: the limit is {countMax} of them");
        var words = new List<string>(count);
        while (words.Count < count)
            words.Add(_arguments.Text(what));
        return words;
    }

    private List<(string, string)> ReadLoads()
    {
        List<string> words = ReadWords("LOAD", AggregateLimits.ColumnsMax);
        var fields = new List<(string, string)>();
        for (int at = 0; at < words.Count; at++)
        {
            CheckPrefix(words[at], "LOAD");
            string path = Planner.StripAtSign(words[at]);
            bool hasName = at + 1 < words.Count && Is(words[at + 1], "AS");
            if (hasName && (at += 2) >= words.Count)
                throw new SearchException("ERR LOAD path AS name - must be accompanied with NAME: the count of LOAD includes AS and the name");
            fields.Add((path, hasName ? words[at] : path));
        }
        return fields;
    }

    private void ReadApply()
    {
        byte[] expression = _arguments.Bytes("APPLY").ToArray();
        Steps.Add(new ApplyClause(expression, _arguments.Take("AS") ? _arguments.Text("AS") : System.Text.Encoding.UTF8.GetString(expression)));
    }

    private void ReadGroup()
    {
        List<string> properties = ReadWords("GROUPBY", AggregateLimits.StepsMax);
        if (properties.Find(property => !property.StartsWith('@')) is { } bare)
            throw new SearchException($"ERR Bad arguments for GROUPBY: Unknown property `{bare}`. Did you mean `@{bare}`?");
        var reducers = new List<ReduceClause>();
        while (_arguments.Take("REDUCE"))
        {
            if (reducers.Count == AggregateLimits.StepsMax)
                throw new SearchException($"ERR Bad arguments for GROUPBY: the limit is {AggregateLimits.StepsMax} reducers");
            string function = _arguments.Text("REDUCE");
            List<string> arguments = ReadWords("REDUCE", AggregateLimits.StepsMax);
            if (arguments.Count > 0)
                CheckPrefix(arguments[0], function);
            string name = _arguments.Take("AS")
                ? _arguments.Text("AS")
                : $"__generated_alias{function}{string.Join(',', arguments.Select(Planner.StripAtSign))}".ToLowerInvariant();
            reducers.Add(new ReduceClause(function, arguments, name));
        }
        Steps.Add(new GroupClause([.. properties.Select(Planner.StripAtSign)], reducers));
        _sortLimit = null;
    }

    private void ReadSort()
    {
        if (SortLimit.Keys is not null)
            throw new SearchException("ERR Multiple SORTBY steps are not allowed. Sort multiple fields in a single step");
        var keys = new List<(string Name, bool IsDescending)>();
        foreach (string word in ReadWords("SORTBY", AggregateLimits.StepsMax))
        {
            if (keys.Count > 0 && (Is(word, "ASC") || Is(word, "DESC")))
            {
                keys[^1] = (keys[^1].Name, Is(word, "DESC"));
                continue;
            }
            CheckPrefix(word, "SORTBY");
            if (!RequiresPrefixes && !word.StartsWith('@'))
                throw new SearchException($"ERR MISSING ASC or DESC after sort field ({word}): expected a @property, ASC or DESC");
            keys.Add((Planner.StripAtSign(word), false));
        }
        SortLimit.Keys = keys.Count > 0 ? keys : null;
        if (_arguments.Take("MAX") && _arguments.Integer("MAX", 0, long.MaxValue) is > 0 and long count)
            SortLimit.Count = count;
    }

    private void ReadLimit()
    {
        SortLimit.Offset = _arguments.Integer("LIMIT", 0, long.MaxValue);
        SortLimit.Count = _arguments.Integer("LIMIT", 0, long.MaxValue);
        if (SortLimit is { Count: 0, Offset: > 0 })
            throw new SearchException("ERR The `offset` of the LIMIT must be 0 when `num` is 0");
    }

    private void CheckPrefix(string name, string clause)
    {
        if (RequiresPrefixes && name is not ['@' or '$', ..])
        {
            throw new SearchException(
                $"ERR Missing prefix: name requires '@' prefix, JSON path require '$' prefix, got: {name} in {clause}");
        }
    }

    private static bool Is(string word, string keyword) => word.Equals(keyword, StringComparison.OrdinalIgnoreCase);
}
