using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Torc.Search.Vectors;

namespace Torc.Search.Hybrid;

/// <summary>
/// The VSIM clause of FT.HYBRID. It becomes a query only after the whole command has been read, because its vector is
/// in PARAMS and its size depends on the WINDOW of COMBINE.
/// </summary>
/// <remarks>
/// EPSILON, SHARD_K_RATIO and BATCH_SIZE are checked and then ignored, because they tune algorithms that Torc does not
/// use.
/// </remarks>
internal sealed class VectorArguments
{
    /// <summary>The name of the distance in the query. It never appears in a reply.</summary>
    public const string DistanceName = "__distance";

    private readonly ArgumentReader _arguments;
    private readonly string _fieldName;
    private readonly string _parameterName;
    private int _count = 10;
    private int? _efRuntime;
    private double? _radius;
    private byte[]? _filter;
    private bool _isExact;

    /// <summary>Reads the arguments that follow VSIM.</summary>
    public VectorArguments(ArgumentReader arguments)
    {
        _arguments = arguments;
        _fieldName = arguments.Text("a vector field") is ['@', .. var field]
            ? field
            : throw new SearchException("ERR Missing @ prefix for vector field name");
        _parameterName = arguments.AtEnd || arguments.Peek.StartsWith("$"u8)
            ? arguments.Text("a vector parameter")[1..]
            : throw new SearchException("ERR Invalid vector argument, expected a parameter name starting with $");
        if (arguments.Take("KNN"))
            ReadNearest();
        else if (arguments.Take("RANGE"))
            ReadRange();
        if (arguments.Take("FILTER"))
            ReadFilter();
        if (arguments.Take(HybridArguments.YieldScoreAs))
            ScoreName = arguments.Text("a name");
        if (arguments.IsAt(HybridArguments.YieldScoreAs))
            throw new SearchException($"ERR Duplicate {HybridArguments.YieldScoreAs} argument");
    }

    /// <summary>The name that YIELD_SCORE_AS gives the similarity, or null.</summary>
    public string? ScoreName { get; }

    public Query ToQuery(IndexDefinition definition, QueryOptions options, int window)
    {
        VectorTarget target = Target(definition, options);
        Clause filter = _filter is null ? new AllClause() : ParseFilter(definition, options);
        if (_radius is { } radius)
        {
            Clause range = target.Field.IsIndexed ? new VectorRangeClause(target, radius) : new NothingClause();
            return new Query(definition, options, new AndClause([filter, range]), null, [target]);
        }
        int efRuntime = _efRuntime ?? target.Field.Vector!.EfRuntime;
        var nearest = new KnnClause(target, Math.Min(_count, window), efRuntime, _isExact);
        return new Query(definition, options, filter, nearest, [target]);
    }

    private void ReadNearest()
    {
        var options = new OptionGroup(_arguments, "KNN", "K", "EF_RUNTIME", "SHARD_K_RATIO");
        while (options.Next() is { } name)
        {
            if (name == "K")
                _count = options.PositiveInteger();
            else if (name == "EF_RUNTIME")
                _efRuntime = options.PositiveInteger();
            else
                options.Number(double.Epsilon, 1, "a number above 0 and at most 1");
        }
        options.Require("K");
        if (_efRuntime > VectorOptions.EfMax)
            throw new SearchException($"ERR Invalid EF_RUNTIME value: the limit is {VectorOptions.EfMax}");
    }

    private void ReadRange()
    {
        var options = new OptionGroup(_arguments, "RANGE", "RADIUS", "EPSILON");
        while (options.Next() is { } name)
        {
            if (name == "RADIUS")
                _radius = options.Number(0, double.PositiveInfinity, "0 or more");
            else
                options.Number(double.Epsilon, double.PositiveInfinity, "a positive number");
        }
        options.Require("RADIUS");
    }

    /// <summary>Reads <c>query</c>, or <c>count query [POLICY ADHOC | BATCHES] [BATCH_SIZE size]</c>.</summary>
    private void ReadFilter()
    {
        if (_arguments.AtEnd)
            throw new SearchException("ERR Missing argument count for FILTER");
        int count = OptionGroup.TryReadCount(_arguments, "FILTER") ?? 1, end = _arguments.Position + count;
        if (count == 0)
            throw new SearchException("ERR Missing filter-expression for FILTER");
        _filter = _arguments.Bytes("a filter").ToArray();
        bool hasBatchSize = false;
        while (_arguments.Position < end)
        {
            bool hasValue = _arguments.Position + 1 < end;
            if (hasValue && _arguments.Take("POLICY"))
            {
                _isExact = _arguments.Take("ADHOC");
                if (!_isExact && !_arguments.Take("BATCHES"))
                    throw new SearchException("ERR POLICY: Invalid value for argument: expected ADHOC or BATCHES");
            }
            else if (hasValue && _arguments.Take("BATCH_SIZE"))
            {
                _arguments.Integer("BATCH_SIZE", 1, long.MaxValue);
                hasBatchSize = true;
            }
            else
            {
                throw OptionGroup.UnknownArgumentError(_arguments, "FILTER");
            }
        }
        if (count > 1 && _radius is not null)
            throw new SearchException("ERR POLICY and BATCH_SIZE apply only to KNN, not to RANGE");
        if (hasBatchSize && _isExact)
            throw new SearchException("ERR 'batch size' is irrelevant for the selected policy");
    }

    private Clause ParseFilter(IndexDefinition definition, QueryOptions options)
    {
        var filter = Query.Parse(definition, _filter, options);
        if (filter.HasVectorClause)
            throw new SearchException("ERR Vector expressions are not allowed in FT.HYBRID VSIM FILTER");
        return filter.Root.Contains(static clause => clause.Weight != 1)
            ? throw new SearchException("ERR Weight attributes are not allowed in FT.HYBRID VSIM FILTER")
            : filter.Root;
    }

    private VectorTarget Target(IndexDefinition definition, QueryOptions options)
    {
        Field field = definition.Find(_fieldName)
            ?? throw new SearchException($"ERR Unknown field `{_fieldName}`: expected a field that FT.INFO lists");
        if (field.Vector is not { } format)
            throw new SearchException($"ERR Expected a VECTOR field, but `{_fieldName}` is not one");
        if (!options.Parameters.TryGetValue(_parameterName, out byte[]? bytes))
            throw new SearchException($"ERR No such parameter `{_parameterName}`: define it in PARAMS");
        using var converted = new ByteWriter();
        if (VectorCodec.TryConvert(bytes, format, converted))
            return new VectorTarget(field, converted.Written.ToArray(), DistanceName);
        throw new SearchException("ERR Error parsing vector similarity query: " + (bytes.Length == format.Bytes
            ? "the query vector must consist of finite numbers"
            : $"query vector blob size ({bytes.Length}) does not match index's expected size ({format.Bytes})"));
    }
}
