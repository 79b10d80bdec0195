using System.Text;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Vectors;

namespace Torc.Search.Queries;

/// <summary>
/// Parses the KNN and VECTOR_RANGE clauses of a query, and collects the names given to their distances.
/// </summary>
internal sealed class VectorReader(QueryScanner scanner)
{
    private const int NamedMax = 16;

    private readonly List<VectorTarget> _named = [];

    /// <summary>Returns the query vectors whose distances are named, starting with the KNN vector.</summary>
    public VectorTarget[] NamedTargets(KnnClause? nearest)
    {
        VectorTarget[] named = nearest is null ? [.. _named] : [nearest.Target, .. _named];
        return named.Length <= NamedMax && named.DistinctBy(target => target.DistanceName).Count() == named.Length
            ? named
            : throw new SearchException(
                $"ERR A query can name at most {NamedMax} distances, and each name must be unique");
    }

    /// <summary>Reads the VECTOR_RANGE clause that follows <c>@field:[</c>.</summary>
    public VectorRangeClause ReadRange(Field field)
    {
        scanner.Expect("VECTOR_RANGE");
        double radius = scanner.Number("a radius", 0, double.PositiveInfinity);
        var range = new VectorRangeClause(ReadTarget(field, null), radius);
        scanner.Expect("]");
        return range;
    }

    public VectorRangeClause WithAttribute(VectorRangeClause range, AttributeReader attribute)
    {
        if (attribute.Is("yield_distance_as"))
            _named.Add(range.Target with { DistanceName = ReadName() });
        else if (attribute.Is("epsilon"))
            attribute.Number(0, double.PositiveInfinity); // Ignored, because range queries are exact.
        else
            throw attribute.UnknownAttributeError("$yield_distance_as, $epsilon or $weight");
        return range;
    }

    /// <summary>Reads the rest of a KNN clause, after <c>[KNN count @field</c>.</summary>
    public KnnClause ReadNearest(int count, Field field)
    {
        var nearest = new KnnClause(ReadTarget(field, $"__{field.Name}_score"), count, field.Vector!.EfRuntime, false);
        while (!scanner.Take("]"))
            nearest = WithOption(nearest, name => scanner.TakeWord(name == "yield_distance_as" ? "AS" : name))
                ?? throw scanner.Expected("AS, EF_RUNTIME, HYBRID_POLICY or `]`");
        for (AttributeReader attributes = new(scanner); attributes.MoveNext();)
            nearest = WithOption(nearest, attributes.Is) ?? throw attributes.UnknownAttributeError("$yield_distance_as, $ef_runtime or $hybrid_policy");
        return nearest;
    }

    private KnnClause? WithOption(KnnClause nearest, Func<string, bool> isNext)
    {
        if (isNext("yield_distance_as"))
            return nearest with { Target = nearest.Target with { DistanceName = ReadName() } };
        if (isNext("ef_runtime"))
            return nearest with { EfRuntime = scanner.Integer("EF_RUNTIME", 1, VectorOptions.EfMax) };
        // SVS-VAMANA is a vector index algorithm of Redis, with options of its own.
        bool isVamana = nearest.Target.Field.Vector!.Algorithm == VectorAlgorithm.SvsVamana;
        if (isVamana && isNext("search_window_size"))
            return nearest with { EfRuntime = scanner.Integer("SEARCH_WINDOW_SIZE", 1, VectorOptions.EfMax) };
        if (isVamana && isNext("use_search_history"))
        {
            return ReadName().ToUpperInvariant() is "ON" or "OFF" or "AUTO"
                ? nearest
                : throw scanner.Expected("ON, OFF or AUTO before this");
        }
        if (isNext("hybrid_policy"))
            return nearest with { IsExact = ReadName().Equals("ADHOC_BF", StringComparison.OrdinalIgnoreCase) };
        if (!isNext("batch_size") && !isNext("epsilon") && !isNext("shard_k_ratio")
            && !(isVamana && isNext("search_buffer_capacity")))
            return null;
        // Ignored, because these options tune algorithms that Torc does not use.
        scanner.Number("a number", 0, double.PositiveInfinity);
        return nearest;
    }

    private string ReadName()
    {
        scanner.SkipSpaces();
        return Encoding.UTF8.GetString(scanner.WordOrParameter("a name"));
    }

    private VectorTarget ReadTarget(Field field, string? name)
    {
        scanner.SkipSpaces();
        int start = scanner.Position;
        byte[] bytes = scanner.Parameter();
        using var prepared = new ByteWriter();
        VectorOptions options = field.Vector!;
        return VectorCodec.TryConvert(bytes, options, prepared)
            ? new VectorTarget(field, prepared.Written.ToArray(), name)
            : throw scanner.Expected($"a vector of {options.Dimensions} finite numbers, {options.Bytes} bytes; the parameter has {bytes.Length}", start);
    }
}
