using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Queries;

internal enum Scorer
{
    Bm25,
    Bm25Tanh,
    TfIdf,
    TfIdfByLength,
    DisMax,
    DocumentScore,
}

/// <summary>The arguments that say how the text of a query is read, in FT.SEARCH and FT.AGGREGATE alike.</summary>
public sealed class QueryOptions
{
    private const int ParametersMax = 65_536;

    private static readonly (string Name, Scorer Scorer)[] Scorers =
    [
        ("BM25STD", Scorer.Bm25), ("BM25", Scorer.Bm25), ("BM25STD.TANH", Scorer.Bm25Tanh), ("TFIDF", Scorer.TfIdf),
        ("TFIDF.DOCNORM", Scorer.TfIdfByLength), ("DISMAX", Scorer.DisMax), ("DOCSCORE", Scorer.DocumentScore),
    ];

    /// <summary>The names that Redis knows. Whichever is given, a word finds its stem, its synonyms and its sound.</summary>
    private enum Expander
    {
        Default,
        SbStem,
        Synonym,
        Phonetic,
    }

    private int? _dialect;

    public Dictionary<string, byte[]> Parameters { get; } = new(StringComparer.Ordinal);

    /// <summary>Dialect 1 has its own operator precedence. From dialect 3 on, JSON values are arrays.</summary>
    public int Dialect => _dialect ?? 2;

    /// <summary>Clients that name no dialect expect Redis's default, in which single quotes make no phrase: redis-om puts them around any words.</summary>
    internal bool AreSingleQuotesExact => _dialect > 1;

    /// <summary>Redis accepts parameters only with a DIALECT, so a query without one was written for Torc.</summary>
    internal bool UnescapesTagParameters => _dialect is not null && HasLevel7Syntax;

    internal bool HasDialect1Precedence => _dialect == 1 && HasLevel7Syntax;

    /// <summary>See <see cref="Running.SearchLimits.HasLevel7Syntax"/>.</summary>
    internal bool HasLevel7Syntax { get; set; } = true;

    /// <summary>Null when none was given; 0 asks for no limit.</summary>
    public long? TimeoutMs { get; private set; }

    internal bool IsVerbatim { get; set; }

    internal bool KeepsStopWords { get; private set; }

    internal bool IsInOrder { get; private set; }

    internal int? Slop { get; private set; }

    internal Language? Language { get; private set; }

    internal Scorer Scorer { get; private set; }

    /// <summary>INFIELDS: where words without a field are looked for; null: in all.</summary>
    internal Field[]? Fields { get; set; }

    /// <summary>What has to hold besides the text: FILTER, GEOFILTER, INKEYS.</summary>
    internal List<Clause> Conditions { get; } = [];

    /// <summary>Takes the next option if it is one of these.</summary>
    internal bool TryRead(ArgumentReader arguments)
    {
        if (arguments.Take("PARAMS"))
            ReadParameters(arguments);
        else if (arguments.Take("DIALECT"))
            _dialect = (int)arguments.Integer("DIALECT", 1, 4);
        else if (arguments.Take("TIMEOUT"))
            TimeoutMs = arguments.Integer("TIMEOUT in milliseconds", 0, int.MaxValue);
        else if (arguments.Take("VERBATIM"))
            IsVerbatim = true;
        else if (arguments.Take("NOSTOPWORDS"))
            KeepsStopWords = true;
        else if (arguments.Take("INORDER"))
            IsInOrder = true;
        else if (arguments.Take("SLOP"))
            Slop = arguments.Integer("SLOP", -1, int.MaxValue) is long slop and >= 0 ? (int)slop : null;
        else if (arguments.Take("LANGUAGE"))
            Language = LanguageNames.Read(arguments);
        else if (arguments.Take("SCORER"))
            Scorer = ReadScorer(arguments);
        else if (arguments.Take("EXPANDER"))
            arguments.Choice<Expander>("an expander");
        else
            return false;
        return true;
    }

    private static Scorer ReadScorer(ArgumentReader arguments) =>
        Array.Find(Scorers, scorer => arguments.Take(scorer.Name)) is { Name: not null } found
            ? found.Scorer
            : throw arguments.Expected("a scorer: " + string.Join(", ", Scorers.Select(scorer => scorer.Name)));

    private void ReadParameters(ArgumentReader arguments)
    {
        int count = arguments.Count("the names and values of PARAMS");
        if (count % 2 != 0 || Parameters.Count + count / 2 > ParametersMax)
            throw new SearchException($"ERR Parameters must be specified in PARAM VALUE pairs, at most {ParametersMax}");
        for (; count > 0; count -= 2)
        {
            string name = arguments.Text("the name of a parameter");
            if (!Parameters.TryAdd(name, arguments.Bytes("its value").ToArray()))
                throw new SearchException($"ERR Duplicate parameter `{name}`");
        }
    }
}
