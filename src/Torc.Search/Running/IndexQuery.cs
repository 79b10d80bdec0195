using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Indexing;
using Torc.Search.Queries;

namespace Torc.Search.Running;

/// <summary>What one run may take. The names in brackets are the settings that its errors name.</summary>
public sealed record SearchLimits
{
    public static readonly SearchLimits Default = new();

    /// <summary>Documents that match (<c>search-documents-max</c>).</summary>
    public long DocumentsReadMax { get; init; } = 100_000_000;

    /// <summary>(<c>search-memory-max</c>)</summary>
    public long MemoryBytesMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>The offset and the count of LIMIT together, and the K of KNN (<c>search-results-max</c>).</summary>
    public int ResultsMax { get; init; } = 100_000;

    /// <summary>Of one GROUPBY (<c>search-groups-max</c>).</summary>
    public int GroupsMax { get; init; } = 1_000_000;

    /// <summary>
    /// False below cluster level 7. Older nodes group DIALECT 1 like dialect 2 and take tag parameters literally, and
    /// all nodes must read a query alike, or their partials would answer different queries.
    /// </summary>
    public bool HasLevel7Syntax { get; init; } = true;

    internal SearchException TooManyResults() => new($"ERR The query asks for more than {ResultsMax} results (search-results-max): narrow it, or use FT.AGGREGATE WITHCURSOR");
}

/// <param name="NowMs">Documents that expire by then are not seen.</param>
public sealed record RunScope(PartitionSet Partitions, long NowMs, SearchLimits Limits, bool WantsDigests = false);

/// <summary>
/// A parsed command: a query, and what to make of its matches. Immutable. It is run on parts whose partitions do not overlap;
/// each run gives a <see cref="Partial"/>, and all of them merged are the reply.
/// </summary>
public abstract class IndexQuery(Query query)
{
    public Query Query { get; } = query;

    public IndexDefinition Definition => Query.Definition;

    public long? TimeoutMs => Query.Options.TimeoutMs;

    /// <summary>False for a question that is to be answered however many documents there are.</summary>
    internal virtual bool CountsDocuments => true;

    /// <summary>False for a question about all documents that KNN chooses from.</summary>
    internal virtual bool TakesNearest => true;

    /// <summary>
    /// Applies Redis's rules for naming fields (<c>search-strict-fields</c>). The partials stay the same, so only the
    /// receiving node calls this, and replicas need not have the same setting.
    /// </summary>
    public bool TryMakeStrict([NotNullWhen(true)] out IndexQuery? strict, [NotNullWhen(false)] out string? error) =>
        SearchException.Try(WithStrictFields, out strict, out error);

    public PartRun Start(IndexPart part, RunScope scope) => new(this, part, scope, true);

    /// <summary>A run that gives only digests. Its result is empty.</summary>
    public PartRun StartDigests(IndexPart part, RunScope scope) => new(this, part, scope with { WantsDigests = true }, false);

    /// <summary>The result over no documents.</summary>
    public abstract Partial NewPartial();

    /// <summary>Null when the bytes are no partial of this question.</summary>
    public abstract Partial? Decode(ReadOnlySpan<byte> bytes);

    /// <summary>The ordered index by which only the first matches are wanted, if there is one.</summary>
    internal virtual OrderedIndex? OrderIn(PartContents contents) => null;

    internal virtual IndexQuery WithStrictFields() => this;

    protected internal abstract Collector NewCollector();
}

/// <summary>The result of a question over some partitions.</summary>
public abstract class Partial
{
    public abstract void Encode(ByteWriter to);

    /// <summary>Adds the result over other partitions, which is not to be used again.</summary>
    public abstract void Merge(Partial other);

    public abstract void WriteReply(ByteWriter to, RespProtocol protocol);
}

/// <summary>Makes a partial of the matches of one run. It may throw a <see cref="SearchException"/>, which ends the run.</summary>
public abstract class Collector
{
    public abstract Partial Result { get; }

    /// <summary>It wants no more documents.</summary>
    public virtual bool IsFull => false;

    /// <summary>Required if <see cref="IndexQuery.OrderIn"/> returns an index.</summary>
    internal virtual IRanking? NewRanking() => null;

    /// <summary>
    /// Takes the first of these documents, and returns how many. It takes fewer when a read says "not now", and may when the step is spent;
    /// the others come again. The numbers are good until the end of the call.
    /// </summary>
    public abstract int Take(ReadOnlySpan<int> ids, Matches matches);

    /// <summary>After the last document. False: it is to be called again in the next step.</summary>
    public virtual bool Finish(Matches matches) => true;
}
