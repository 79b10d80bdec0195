using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Indexing;
using Torc.Search.Queries;

namespace Torc.Search.Running;

/// <summary>
/// The resource limits of a query on one shard. Error messages name the settings that are given in parentheses.
/// </summary>
public sealed record SearchLimits
{
    public static readonly SearchLimits Default = new();

    /// <summary>The maximum number of matching documents (<c>search-documents-max</c>).</summary>
    public long DocumentsReadMax { get; init; } = 100_000_000;

    /// <summary>The maximum memory use (<c>search-memory-max</c>).</summary>
    public long MemoryBytesMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>
    /// The maximum for the offset plus the count of LIMIT, and for the K of KNN (<c>search-results-max</c>).
    /// </summary>
    public int ResultsMax { get; init; } = 100_000;

    /// <summary>The maximum number of groups in one GROUPBY (<c>search-groups-max</c>).</summary>
    public int GroupsMax { get; init; } = 1_000_000;

    /// <summary>
    /// False below cluster level 7, the feature version that all nodes support. Older nodes parse DIALECT 1 with the
    /// precedence of dialect 2 and take tag parameters literally. All nodes must parse a query identically, or their
    /// partial results would answer different queries.
    /// </summary>
    public bool HasLevel7Syntax { get; init; } = true;

    /// <summary>The dialect of a query without DIALECT (<c>search-default-dialect</c>), or null.</summary>
    public int? DefaultDialect { get; init; }

    internal SearchException TooManyResults() => new(
        $"ERR The query asks for more than {ResultsMax} results (search-results-max): "
        + "narrow it, or use FT.AGGREGATE WITHCURSOR");
}

/// <param name="NowMs">The time of the query. Documents that have expired by this time are ignored.</param>
public sealed record RunScope(PartitionSet Partitions, long NowMs, SearchLimits Limits, bool WantsDigests = false);

/// <summary>
/// An immutable parsed search command: a query, and the processing of its matches. It runs on the local indexes of
/// several shards, over disjoint sets of partitions. Each run produces a <see cref="Partial"/>, and these are merged
/// into the reply.
/// </summary>
public abstract class IndexQuery(Query query)
{
    public Query Query { get; } = query;

    public IndexDefinition Definition => Query.Definition;

    public long? TimeoutMs => Query.Options.TimeoutMs;

    /// <summary>
    /// The queries that a shard runs for this command, one after the other. If there are several, <see cref="Query"/>
    /// matches every document that one of them matches.
    /// </summary>
    public virtual IReadOnlyList<IndexQuery> Subqueries => [this];

    /// <summary>Whether <see cref="SearchLimits.DocumentsReadMax"/> applies to this command.</summary>
    internal virtual bool HasDocumentLimit => true;

    /// <summary>
    /// False if the command needs all documents that pass a KNN query's filter, instead of only the nearest.
    /// </summary>
    internal virtual bool AppliesKnn => true;

    /// <summary>
    /// Applies Redis's rules for naming fields (<c>search-strict-fields</c>). The partials stay the same, so only the
    /// receiving node calls this, and replicas need not have the same setting.
    /// </summary>
    public bool TryMakeStrict([NotNullWhen(true)] out IndexQuery? strict, [NotNullWhen(false)] out string? error) =>
        SearchException.Try(WithStrictFields, out strict, out error);

    /// <summary>Starts a run on one shard's local index.</summary>
    public QueryRun Start(IndexPart part, RunScope scope) => new(this, part, scope, true);

    /// <summary>
    /// Starts a run that only computes the digests by which replicas compare their matches. Its result is empty.
    /// </summary>
    public QueryRun StartDigests(IndexPart part, RunScope scope) => new(this, part, scope with { WantsDigests = true }, false);

    /// <summary>Creates an empty partial result.</summary>
    public abstract Partial NewPartial();

    /// <summary>Returns a shard's partial result, given the result of each of the <see cref="Subqueries"/>.</summary>
    public virtual Partial Combine(IReadOnlyList<Partial> results) => results[0];

    /// <summary>Decodes a partial result of this command. Returns null if the bytes are invalid.</summary>
    public abstract Partial? Decode(ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Returns an ordered index that can find the top matches without a full scan, or null if none applies.
    /// </summary>
    internal virtual OrderedIndex? FindOrderedIndex(PartContents contents) => null;

    internal virtual IndexQuery WithStrictFields() => this;

    protected internal abstract Collector NewCollector();
}

/// <summary>The partial result of a search command over some partitions.</summary>
public abstract class Partial
{
    public abstract void Encode(ByteWriter to);

    /// <summary>Merges in the result of other partitions. The argument must not be used afterward.</summary>
    public abstract void Merge(Partial other);

    public abstract void WriteReply(ByteWriter to, RespProtocol protocol);
}

/// <summary>
/// Builds a partial result from the matches of one run, which executes in steps of bounded work. A collector may throw
/// a <see cref="SearchException"/> to fail the run.
/// </summary>
public abstract class Collector
{
    public abstract Partial Result { get; }

    /// <summary>Whether the collector needs no more documents.</summary>
    public virtual bool IsFull => false;

    /// <summary>Required if <see cref="IndexQuery.FindOrderedIndex"/> returns an index.</summary>
    internal virtual IRanking? NewRanking() => null;

    /// <summary>
    /// Consumes documents from the start of the span, and returns their count. It must stop early if a disk read is
    /// pending, and may stop when the step's work budget is spent. The remaining documents are offered again later. The
    /// IDs are valid only during the call.
    /// </summary>
    public abstract int Collect(ReadOnlySpan<int> ids, Matches matches);

    /// <summary>Called after the last document. Returns false if it must be called again in the next step.</summary>
    public virtual bool Finish(Matches matches) => true;
}
