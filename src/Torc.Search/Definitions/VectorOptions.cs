namespace Torc.Search.Definitions;

public enum VectorAlgorithm
{
    Flat,
    Hnsw,

    /// <summary>
    /// Served by the same graph as HNSW, without compression. All nodes must support cluster feature level 7.
    /// </summary>
    SvsVamana,
}

public enum VectorElement
{
    Float32,
    Float64,
    Float16,
    BFloat16,
    Int8,
    UInt8,
}

public enum VectorMetric
{
    L2,
    Ip, // inner product
    Cosine,
}

/// <param name="NeighborsMax">
/// HNSW's M: the maximum number of neighbors of a node on an upper level. Level 0 allows twice as many.
/// </param>
/// <param name="EfConstruction">HNSW's EF_CONSTRUCTION.</param>
/// <param name="EfRuntime">HNSW's EF_RUNTIME.</param>
public sealed record VectorOptions(
    VectorAlgorithm Algorithm, VectorElement Element, int Dimensions, VectorMetric Metric, int NeighborsMax, int EfConstruction, int EfRuntime)
{
    public const int DimensionsMax = 32_768;
    public const int NeighborsLimit = 128;
    public const int EfMax = 16_384;

    /// <summary>The size in bytes of a vector as clients send it, in a hash field or a query parameter.</summary>
    public int Bytes => Dimensions * Element switch
    {
        VectorElement.Float64 => 8,
        VectorElement.Float32 => 4,
        VectorElement.Float16 or VectorElement.BFloat16 => 2,
        _ => 1,
    };

    /// <summary>The COMPRESSION that the schema declares. FT.INFO reports it, but it has no effect.</summary>
    internal string? CompressionName { get; private init; }

    internal string AlgorithmName => NameOf(Algorithm);

    internal static VectorOptions Read(ArgumentReader arguments)
    {
        // The numbers are the defaults of M, EF_CONSTRUCTION and EF_RUNTIME.
        var options = new VectorOptions(ReadAlgorithm(arguments), default, 0, default, 16, 200, 10);
        bool hasType = false, hasMetric = false;
        int end = arguments.ReadCount("the vector's attributes") + arguments.Position;
        while (arguments.Position < end)
        {
            if (arguments.Take("TYPE"))
                (options, hasType) = (options with { Element = arguments.ReadEnum<VectorElement>("TYPE") }, true);
            else if (arguments.Take("DISTANCE_METRIC"))
                (options, hasMetric) = (options with { Metric = arguments.ReadEnum<VectorMetric>("DISTANCE_METRIC") }, true);
            else if (arguments.Take("DIM"))
                options = options with { Dimensions = (int)arguments.Integer("DIM", 1, DimensionsMax) };
            else if (arguments.Take("INITIAL_CAP") || arguments.Take("BLOCK_SIZE") || arguments.Take("EPSILON"))
                // Ignored, because storage grows on demand and range queries are exact.
                arguments.Number("its value", 0, long.MaxValue);
            else
                options = options.WithGraphOption(arguments) ?? throw arguments.UnknownArgumentError();
        }
        if (arguments.Position != end || !hasType || !hasMetric || options.Dimensions == 0)
            throw new SearchException(
                "ERR A VECTOR field requires an argument count followed by TYPE, DIM and DISTANCE_METRIC");
        return options;
    }

    private static string NameOf(VectorAlgorithm algorithm) =>
        algorithm == VectorAlgorithm.SvsVamana ? "SVS-VAMANA" : algorithm.ToString().ToUpperInvariant();

    private static VectorAlgorithm ReadAlgorithm(ArgumentReader arguments)
    {
        foreach (VectorAlgorithm algorithm in Enum.GetValues<VectorAlgorithm>())
        {
            if (arguments.Take(NameOf(algorithm)))
                return algorithm;
        }
        throw arguments.Expected("the algorithm: FLAT, HNSW, SVS-VAMANA");
    }

    private VectorOptions? WithGraphOption(ArgumentReader arguments) => Algorithm switch
    {
        VectorAlgorithm.Hnsw => WithHnswOption(arguments),
        VectorAlgorithm.SvsVamana => WithVamanaOption(arguments),
        _ => null,
    };

    private VectorOptions? WithHnswOption(ArgumentReader arguments)
    {
        if (arguments.Take("M"))
            return this with { NeighborsMax = (int)arguments.Integer("M", 2, NeighborsLimit) };
        if (arguments.Take("EF_CONSTRUCTION"))
            return this with { EfConstruction = (int)arguments.Integer("EF_CONSTRUCTION", 1, EfMax) };
        if (arguments.Take("EF_RUNTIME"))
            return this with { EfRuntime = (int)arguments.Integer("EF_RUNTIME", 1, EfMax) };
        return null;
    }

    /// <summary>Vamana's graph has one level, so its degree corresponds to HNSW's lowest level.</summary>
    private VectorOptions? WithVamanaOption(ArgumentReader arguments)
    {
        if (arguments.Take("GRAPH_MAX_DEGREE"))
            return this with { NeighborsMax = ((int)arguments.Integer("GRAPH_MAX_DEGREE", 4, 2 * NeighborsLimit) + 1) / 2 };
        if (arguments.Take("CONSTRUCTION_WINDOW_SIZE"))
            return this with { EfConstruction = (int)arguments.Integer("CONSTRUCTION_WINDOW_SIZE", 1, EfMax) };
        if (arguments.Take("SEARCH_WINDOW_SIZE"))
            return this with { EfRuntime = (int)arguments.Integer("SEARCH_WINDOW_SIZE", 1, EfMax) };

        // The remaining options trade accuracy for memory in Redis. Torc keeps the vectors uncompressed.
        if (arguments.Take("COMPRESSION"))
        {
            string name = arguments.ReadEnum<Compression>("COMPRESSION").ToString();
            return this with { CompressionName = name.Replace("Lvq", "LVQ", StringComparison.Ordinal) };
        }
        if (!arguments.Take("TRAINING_THRESHOLD") && !arguments.Take("REDUCE"))
            return null;
        arguments.Integer("its value", 1, int.MaxValue);
        return this;
    }

    /// <summary>The vector quantization schemes of Redis, which are parsed and ignored.</summary>
    private enum Compression
    {
        Lvq4,
        Lvq8,
        Lvq4x4,
        Lvq4x8,
        LeanVec4x8,
        LeanVec8x8,
    }
}
