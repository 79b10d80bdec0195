using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;
using Torc.Search.Aggregates.Plans;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Search.Hybrid;

/// <summary>
/// An FT.HYBRID command. Each shard runs a text search and a vector search, and returns the best hits of both with the
/// values that the pipeline needs. A shard cannot fuse its own hits, because a document's rank depends on the documents
/// of all shards. <see cref="HybridPartial.Finish"/> therefore merges each ranking first, and then fuses the two.
/// </summary>
public sealed class HybridQuery : IndexQuery
{
    private HybridQuery(Query text, Query vector, HybridArguments arguments, SearchLimits limits)
        : base(new Query(text.Definition, text.Options, new OrClause([text.Root, vector.Root])))
    {
        Fusion = arguments.Fusion;
        NormalizesTextScores = arguments.NormalizesTextScores;
        Pipeline = Planner.PlanHybrid(Definition, text.Options, arguments.OrderedSteps());
        Limits = new AggregateLimits(limits.ResultsMax, limits.GroupsMax, limits.MemoryBytesMax);
        TextSearch = Ranking(text, null, limits);
        VectorSearch = Ranking(vector, VectorArguments.DistanceName, limits);
    }

    public override IReadOnlyList<IndexQuery> Subqueries => [TextSearch, VectorSearch];

    internal SearchQuery TextSearch { get; }

    internal SearchQuery VectorSearch { get; }

    internal Fusion Fusion { get; }

    /// <inheritdoc cref="HybridArguments.NormalizesTextScores"/>
    internal bool NormalizesTextScores { get; }

    /// <summary>
    /// False if SEARCH has only conditions such as tags. Its documents then have the text score 0, as in Redis.
    /// </summary>
    internal bool HasTextScores => TextSearch.Query
        is { ScoredClauses.Count: > 0 } or { Root: AllClause } or { Options.Scorer: Scorer.DocumentScore };

    internal Pipeline Pipeline { get; }

    internal AggregateLimits Limits { get; }

    /// <summary>Parses the command as a client sends it.</summary>
    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? request, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(() => Parse(definition, command, limits, false), out request, out error);

    /// <summary>Parses the command on a replica, where it may end in the receiving node's dialect.</summary>
    public static bool TryParseOnReplica(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? request, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(() => Parse(definition, command, limits, true), out request, out error);

    public override Partial NewPartial() => Combine([TextSearch.NewPartial(), VectorSearch.NewPartial()]);

    public override Partial Combine(IReadOnlyList<Partial> results) =>
        new HybridPartial(this, (SearchPartial)results[0], (SearchPartial)results[1]);

    public override Partial? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return SearchPartial.Decode(TextSearch, ref reader) is { } text
            && SearchPartial.Decode(VectorSearch, ref reader) is { } vector && reader.IsFullyRead
            ? new HybridPartial(this, text, vector)
            : null;
    }

    internal override IndexQuery WithStrictFields() => Pipeline.UnloadedFieldError() is { } error ? throw error : this;

    protected internal override Collector NewCollector() =>
        throw new InvariantException("a hybrid query runs only as its subqueries");

    private static HybridQuery Parse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits, bool allowsDialect)
    {
        var arguments = new HybridArguments(new ArgumentReader(command, 2), allowsDialect);
        QueryOptions options = arguments.Options;
        options.Apply(limits with { DefaultDialect = Math.Max(limits.DefaultDialect ?? 2, 2) });
        var text = Query.Parse(definition, arguments.Text, options);
        if (text.HasVectorClause)
            throw new SearchException("ERR Vector expressions are not allowed in FT.HYBRID SEARCH: use VSIM");
        Query vector = arguments.Vector.ToQuery(definition, options, arguments.Fusion.Window);
        return new HybridQuery(text, vector, arguments, limits);
    }

    private SearchQuery Ranking(Query query, string? distanceName, SearchLimits limits) =>
        new(query, new SearchOptions(query, Fusion.Window, distanceName), limits)
        {
            NewHitLoader = () => new HitRows(this).Load,
        };
}
