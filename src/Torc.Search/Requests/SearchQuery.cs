using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Torc.Search.Running;
using Torc.Search.Words;

namespace Torc.Search.Requests;

/// <summary>A parsed FT.SEARCH command, which returns the number of matches and one page of the top results.</summary>
public sealed class SearchQuery : IndexQuery
{
    internal SearchQuery(Query query, SearchOptions options, SearchLimits limits)
        : base(query)
    {
        Options = options;
        Limits = limits;
    }

    internal SearchLimits Limits { get; }

    internal SearchOptions Options { get; }

    /// <summary>The fields that the reply leaves out although the hits have them.</summary>
    internal WordSet? OmittedFields { get; private init; }

    /// <summary>Creates the loader of one run, if the hits need other contents than FT.SEARCH returns.</summary>
    internal Func<HitLoader>? NewHitLoader { get; init; }

    /// <summary>Parses an FT.SEARCH or FT.PROFILE SEARCH command.</summary>
    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? request, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(() => Parse(definition, command, limits), out request, out error);

    public override Partial NewPartial() => new SearchPartial(this);

    public override Partial? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return SearchPartial.Decode(this, ref reader) is { } partial && reader.IsFullyRead ? partial : null;
    }

    internal static SearchQuery Parse(IndexDefinition definition, CommandBuffer command, SearchLimits limits)
    {
        var arguments = new ArgumentReader(command, Profile.QueryArgumentIndex(command));
        ReadOnlySpan<byte> text = arguments.Bytes("a query");
        var options = new SearchOptions(definition, arguments);
        options.ParseOptions.Apply(limits);
        var query = Query.Parse(definition, text, options.ParseOptions);
        options.Resolve(query);
        return new SearchQuery(query, options, limits);
    }

    /// <summary>Returns a copy that ignores <c>RETURN @field</c>, as Redis does.</summary>
    internal override IndexQuery WithStrictFields() =>
        new SearchQuery(Query, Options, Limits) { OmittedFields = Options.NamesWithAtSign() };

    protected internal override Collector NewCollector() => new SearchCollector(this);
}
