using Torc.Search.Definitions;

namespace Torc.Search.Hybrid;

/// <summary>A document's place in one ranking. The best document has rank 1.</summary>
internal readonly record struct Placing(int Rank, double Score);

/// <summary>
/// The COMBINE clause of FT.HYBRID: either reciprocal rank fusion (Cormack, Clarke and Büttcher, 2009) or a weighted
/// sum of the scores. The defaults are those of Redis.
/// </summary>
internal sealed record Fusion
{
    /// <summary>The number of documents that are taken from the top of each ranking.</summary>
    public int Window { get; private init; } = 20;

    /// <summary>The name that YIELD_SCORE_AS gives the combined score, or null.</summary>
    public string? ScoreName { get; private init; }

    private bool IsLinear { get; init; }

    private double Constant { get; init; } = 60;

    private double Alpha { get; init; } = 0.3;

    private double Beta { get; init; } = 0.7;

    /// <summary>Reads the arguments that follow COMBINE.</summary>
    public static Fusion Read(ArgumentReader arguments)
    {
        bool isLinear = arguments.Take("LINEAR");
        if (!isLinear && !arguments.Take("RRF"))
            throw new SearchException("ERR COMBINE: Invalid value for argument: expected RRF or LINEAR");
        var fusion = new Fusion { IsLinear = isLinear };
        OptionGroup options = isLinear
            ? new(arguments, "LINEAR", "ALPHA", "BETA", "WINDOW", HybridArguments.YieldScoreAs)
            : new(arguments, "RRF", "CONSTANT", "WINDOW", HybridArguments.YieldScoreAs);
        while (options.Next() is { } name)
        {
            fusion = name switch
            {
                "ALPHA" => fusion with { Alpha = options.Number(double.MinValue, double.MaxValue) },
                "BETA" => fusion with { Beta = options.Number(double.MinValue, double.MaxValue) },
                "CONSTANT" => fusion with { Constant = options.Number(0, double.MaxValue, "0 or more") },
                "WINDOW" => fusion with { Window = options.PositiveInteger() },
                _ => fusion with { ScoreName = arguments.Text("a name") },
            };
        }
        return options.Has("ALPHA") == options.Has("BETA")
            ? fusion
            : throw new SearchException($"ERR Missing value for {(options.Has("ALPHA") ? "BETA" : "ALPHA")}");
    }

    /// <summary>Returns the combined score. A ranking that lacks the document contributes nothing.</summary>
    public double Score(Placing? byText, Placing? byVector) => Share(byText, Alpha) + Share(byVector, Beta);

    private double Share(Placing? placing, double weight) => placing switch
    {
        null => 0,
        { } found when IsLinear => weight * found.Score,
        { } found => 1 / (Constant + found.Rank),
    };
}
