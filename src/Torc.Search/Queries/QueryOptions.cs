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

/// <summary>The options of FT.SEARCH and FT.AGGREGATE that control how the query string is interpreted.</summary>
/// <remarks>
/// Some syntax needs cluster level 7. The cluster level is the feature version that all nodes support.
/// </remarks>
public sealed class QueryOptions
{
    private const int ParametersMax = 65_536;

    private static readonly (string Name, Scorer Scorer)[] Scorers =
    [
        ("BM25STD", Scorer.Bm25), ("BM25", Scorer.Bm25), ("BM25STD.TANH", Scorer.Bm25Tanh), ("TFIDF", Scorer.TfIdf),
        ("TFIDF.DOCNORM", Scorer.TfIdfByLength), ("DISMAX", Scorer.DisMax), ("DOCSCORE", Scorer.DocumentScore),
    ];

    /// <summary>
    /// The EXPANDER names that Redis accepts. Torc ignores the choice, and always expands a word by stem, synonyms and
    /// phonetic code.
    /// </summary>
    private enum Expander
    {
        Default,
        SbStem,
        Synonym,
        Phonetic,
    }

    public Dictionary<string, byte[]> Parameters { get; } = new(StringComparer.Ordinal);

    /// <summary>The DIALECT option or else the configured default dialect, or null if there is neither.</summary>
    public int? ChosenDialect { get; private set; }

    /// <summary>Dialect 1 has its own operator precedence. From dialect 3 on, JSON values are arrays.</summary>
    public int Dialect => ChosenDialect ?? 2;

    /// <summary>
    /// Whether single quotes denote an exact phrase. Clients that omit DIALECT expect Redis's default, in which they do
    /// not; redis-om, for example, puts single quotes around ordinary word lists.
    /// </summary>
    internal bool AreSingleQuotesExact => ChosenDialect > 1;

    /// <summary>
    /// Whether backslash escapes in tag parameters are removed, as in Redis. Redis accepts parameters only with
    /// DIALECT, so a query without it was written for Torc, and its parameters are taken literally.
    /// </summary>
    internal bool UnescapesTagParameters => ChosenDialect is not null && HasLevel7Syntax;

    internal bool HasDialect1Precedence => ChosenDialect == 1 && HasLevel7Syntax;

    /// <summary>
    /// False while the cluster may have nodes with the older parser. See
    /// <see cref="Running.SearchLimits.HasLevel7Syntax"/>.
    /// </summary>
    internal bool HasLevel7Syntax { get; private set; } = true;

    /// <summary>The TIMEOUT option, or null if it was omitted. Zero requests no limit.</summary>
    public long? TimeoutMs { get; private set; }

    internal bool IsVerbatim { get; set; }

    internal bool KeepsStopWords { get; private set; }

    internal bool IsInOrder { get; private set; }

    internal int? Slop { get; private set; }

    internal Language? Language { get; private set; }

    internal Scorer Scorer { get; set; }

    /// <summary>The fields to which INFIELDS restricts text searches, or null for all.</summary>
    internal Field[]? Fields { get; set; }

    /// <summary>
    /// The conditions from FILTER, GEOFILTER and INKEYS, which must hold in addition to the query string.
    /// </summary>
    internal List<Clause> Conditions { get; } = [];

    /// <summary>Applies the node's rules for parsing. Call it after the options have been read.</summary>
    internal void Apply(Running.SearchLimits limits)
    {
        HasLevel7Syntax = limits.HasLevel7Syntax;
        ChosenDialect ??= limits.DefaultDialect;
    }

    /// <summary>Consumes the next option if it is a query option, and returns false otherwise.</summary>
    internal bool TryRead(ArgumentReader arguments)
    {
        if (arguments.Take("PARAMS"))
            ReadParameters(arguments);
        else if (arguments.Take("DIALECT"))
            ChosenDialect = (int)arguments.Integer("DIALECT", 1, 4);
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
            arguments.ReadEnum<Expander>("an expander");
        else
            return false;
        return true;
    }

    internal static Scorer ReadScorer(ArgumentReader arguments) =>
        Array.Find(Scorers, scorer => arguments.Take(scorer.Name)) is { Name: not null } found
            ? found.Scorer
            : throw arguments.Expected("a scorer: " + string.Join(", ", Scorers.Select(scorer => scorer.Name)));

    private void ReadParameters(ArgumentReader arguments)
    {
        int count = arguments.ReadCount("the names and values of PARAMS");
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
