using System.Diagnostics.CodeAnalysis;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates.Plans;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Search.Aggregates;

/// <summary>
/// An FT.AGGREGATE query. Each shard runs the pipeline on its own documents, up to and including the first
/// <c>GROUPBY</c>, <c>SORTBY</c> or <c>LIMIT</c>. <see cref="AggregatePartial.Finish"/> merges the shards' results and
/// runs the rest.
/// </summary>
public sealed class AggregateQuery : IndexQuery
{
    private AggregateQuery(IndexDefinition definition, Query query, Clauses clauses, SearchLimits limits)
        : base(query)
    {
        Pipeline = Planner.Plan(definition, query, clauses);
        Limits = new AggregateLimits(clauses.CursorCount is null ? limits.ResultsMax : int.MaxValue, limits.GroupsMax, limits.MemoryBytesMax);
        (CursorCount, CursorIdleMs, Dialect) = (clauses.CursorCount, clauses.CursorIdleMs, clauses.Options.Dialect);
    }

    /// <summary>The number of rows per cursor read, or null without <c>WITHCURSOR</c>.</summary>
    public int? CursorCount { get; }

    public long? CursorIdleMs { get; }

    internal Pipeline Pipeline { get; }

    internal AggregateLimits Limits { get; }

    internal int Dialect { get; }

    /// <param name="command">The entire FT.AGGREGATE or FT.PROFILE command.</param>
    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? request, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(() => Parse(definition, command, limits), out request, out error);

    public override Partial NewPartial() => new AggregatePartial(this);

    public override Partial? Decode(ReadOnlySpan<byte> bytes) => AggregatePartial.Decode(this, bytes);

    internal override IndexQuery WithStrictFields() => Pipeline.UnloadedFieldError() is { } error ? throw error : this;

    protected internal override Collector NewCollector() => new AggregateCollector(this);

    private static AggregateQuery Parse(IndexDefinition definition, CommandBuffer command, SearchLimits limits)
    {
        var arguments = new ArgumentReader(command, Profile.QueryArgumentIndex(command));
        ReadOnlySpan<byte> text = arguments.Bytes("a query");
        var clauses = Clauses.OfAggregate(arguments);
        clauses.Options.Apply(limits);
        return new AggregateQuery(definition, Query.Parse(definition, text, clauses.Options), clauses, limits);
    }
}
