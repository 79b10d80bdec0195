using Torc.Search.Aggregates.Plans;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Clause = Torc.Search.Aggregates.Plans.Clause;

namespace Torc.Search.Hybrid;

/// <summary>
/// Parses the arguments of FT.HYBRID that follow the index. SEARCH and VSIM come first, and the other
/// options and the steps follow in any order.
/// </summary>
internal sealed class HybridArguments
{
    public const string YieldScoreAs = "YIELD_SCORE_AS";

    private const string DialectError = "ERR DIALECT is not supported in FT.HYBRID or any of its subqueries: "
        + "the setting search-default-dialect selects the dialect";

    private readonly ArgumentReader _arguments;
    private readonly Clauses _clauses;
    private string? _textScoreName;
    private bool _isUnsorted;

    /// <exception cref="SearchException">An argument is invalid.</exception>
    public HybridArguments(ArgumentReader arguments, bool allowsDialect)
    {
        _arguments = arguments;
        _clauses = new Clauses(arguments) { RequiresPrefixes = true };
        Text = ReadSearch();
        Vector = new VectorArguments(arguments);
        while (!arguments.AtEnd)
        {
            if (!_clauses.TryReadStep())
                ReadOption(allowsDialect);
        }
        if (_isUnsorted && _clauses.Steps.Exists(static step => step is SortLimitClause { Keys: not null }))
            throw new SearchException("ERR NOSORT is not allowed with SORTBY");
        if (!_isUnsorted)
            _clauses.SortLimit.Count ??= Planner.SortedRowsDefault;
    }

    /// <summary>The query of SEARCH.</summary>
    public byte[] Text { get; }

    /// <summary>Whether each text score is divided by the highest one, which is the scorer BM25STD.NORM.</summary>
    public bool NormalizesTextScores { get; private set; }

    public VectorArguments Vector { get; }

    public Fusion Fusion { get; private set; } = new();

    public QueryOptions Options => _clauses.Options;

    /// <summary>
    /// Returns the steps in the order in which they run, which also gives Redis's order of columns. Every LOAD runs
    /// before the other steps, wherever it was written. Without one, a row has the key and the combined score.
    /// </summary>
    public List<Clause> OrderedSteps()
    {
        List<LoadClause> loads = [.. _clauses.Steps.OfType<LoadClause>()];
        if (loads.Count == 0)
        {
            loads.Add(new LoadClause([("__key", "__key")]));
            if (Fusion.ScoreName is null)
                loads.Add(new LoadClause([(Planner.ScoreName, Planner.ScoreName)]));
        }
        HashSet<string> names = [.. loads.SelectMany(load => load.Fields ?? []).Select(item => item.Name)];
        return
        [
            .. Yield(HybridScore.Text, _textScoreName, names),
            .. loads,
            .. Yield(HybridScore.Vector, Vector.ScoreName, names),
            .. Yield(HybridScore.Combined, Fusion.ScoreName, names),
            .. _clauses.Steps.Where(static step => step is not LoadClause),
        ];
    }

    private static Clause[] Yield(HybridScore score, string? name, HashSet<string> usedNames)
    {
        if (name is null)
            return [];
        return usedNames.Add(name)
            ? [new ScoreClause(score, name)]
            : throw new SearchException($"ERR Could not create score alias, name already exists in query: `{name}`");
    }

    /// <summary>Reads everything up to and including the word VSIM, and returns the query.</summary>
    private byte[] ReadSearch()
    {
        if (OptionGroup.TryReadCount(_arguments, "FT.HYBRID") is not (null or 2))
            throw new SearchException("ERR FT.HYBRID currently supports only two subqueries");
        if (!_arguments.Take("SEARCH"))
            throw new SearchException("ERR SEARCH keyword is required");
        byte[] text = _arguments.Bytes("a query").ToArray();
        while (!_arguments.Take("VSIM"))
        {
            if (_arguments.Take("SCORER"))
                ReadScorer();
            else if (_arguments.Take(YieldScoreAs))
                _textScoreName = _arguments.Text("a name");
            else if (_arguments.AtEnd)
                throw new SearchException("ERR VSIM argument is required");
            else if (_arguments.IsAt("DIALECT"))
                throw new SearchException(DialectError);
            else
                throw OptionGroup.UnknownArgumentError(_arguments, "SEARCH");
        }
        return text;
    }

    private void ReadScorer()
    {
        NormalizesTextScores = _arguments.Take("BM25STD.NORM");
        Options.Scorer = NormalizesTextScores ? Scorer.Bm25 : QueryOptions.ReadScorer(_arguments);
    }

    private void ReadOption(bool allowsDialect)
    {
        if (_arguments.IsAt("DIALECT") && !allowsDialect)
            throw new SearchException(DialectError);
        if (_arguments.IsAt("PARAMS") || _arguments.IsAt("TIMEOUT") || _arguments.IsAt("DIALECT"))
            Options.TryRead(_arguments);
        else if (_arguments.Take("NOSORT"))
            _isUnsorted = true;
        else if (_arguments.Take("FORMAT"))
            _arguments.Expect("STRING");
        else if (_arguments.Take("COMBINE"))
            Fusion = Fusion.Read(_arguments);
        else if (_arguments.IsAt("EXPLAINSCORE"))
            throw new SearchException("ERR EXPLAINSCORE is not yet supported by FT.HYBRID");
        else if (_arguments.IsAt("WITHCURSOR"))
            throw new SearchException("ERR WITHCURSOR is not supported by FT.HYBRID: use LIMIT");
        else
            throw _arguments.UnknownArgumentError();
    }
}
