using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Running;

namespace Torc.Search.Requests;

/// <summary>
/// A partial FT.SEARCH result: the match count and top hits of some partitions. Its encoding is:
/// <code>
/// i64 total | corpus statistics for scoring | u32 n | n hits
/// </code>
/// </summary>
internal sealed class SearchPartial(SearchQuery request) : Partial
{
    /// <summary>
    /// Merges do not trim up to this many hits, because scores can still change as other shards' statistics arrive.
    /// </summary>
    private const int UntrimmedHits = 1024;

    private readonly SearchOptions _options = request.Options;

    public long Total { get; set; }

    public List<Hit> Hits { get; } = [];

    public CorpusStats Stats { get; } = new(request.Query);

    public HitOrder Order { get; } = new(request.Options.Sort is null || request.Options.IsDescending);

    public bool NeedsScoreInputs => _options.WithScores || (_options.Sort is null && request.Query.ScoredClauses.Count > 0);

    /// <summary>The total reported to the client, which is at most K for a KNN query.</summary>
    public long ReportedTotal => Math.Min(Total, request.Query.NearestCount ?? long.MaxValue);

    /// <summary>
    /// Whether the result would exceed the configured maximum. A larger LIMIT alone is not an error, unless that many
    /// documents match.
    /// </summary>
    public bool IsOverLimit => Math.Min(Total, _options.TopK) > request.Limits.ResultsMax;

    public static SearchPartial? Decode(SearchQuery request, ref ByteReader reader)
    {
        var decoded = new SearchPartial(request) { Total = reader.ReadInt64() };
        decoded.Stats.Decode(ref reader);
        for (uint left = reader.ReadUInt32(); left > 0 && !reader.Failed; left--)
            decoded.Hits.Add(Hit.Decode(ref reader));
        // The score inputs are the document's base score and length, followed by one frequency per scored clause.
        int inputCount = decoded.NeedsScoreInputs ? 2 + request.Query.ScoredClauses.Count : 0;
        bool hasTexts = request.Options.Sort?.Field is { Type: not FieldType.Numeric };
        return !reader.Failed && decoded.Hits.TrueForAll(hit => hit.ScoreInputs.Length == inputCount && hit.SortText is not null == hasTexts) ? decoded : null;
    }

    public override void Encode(ByteWriter to)
    {
        to.WriteInt64(Total);
        Stats.Encode(to);
        to.WriteUInt32((uint)Hits.Count);
        foreach (Hit hit in Hits)
            hit.Encode(to);
    }

    public override void Merge(Partial other)
    {
        var incoming = (SearchPartial)other;
        Total += incoming.Total;
        Stats.Add(incoming.Stats);
        Hits.AddRange(incoming.Hits);
        if (IsOverLimit)
            Hits.Clear();
        else if (Hits.Count > Math.Max(2L * _options.TopK, UntrimmedHits))
            Trim();
    }

    public override void WriteReply(ByteWriter to, RespProtocol protocol)
    {
        if (IsOverLimit)
        {
            to.Error(request.Limits.TooManyResults().Message);
            return;
        }
        Trim();
        int first = Math.Min(_options.Offset, Hits.Count), count = Math.Min(_options.Count, Hits.Count - first);
        int items = 1 + (_options.WithScores ? 1 : 0) + (_options.WithPayloads ? 1 : 0) + (_options.WithSortKeys ? 1 : 0) + (_options.WithContent ? 1 : 0);
        if (protocol == RespProtocol.Resp2)
        {
            to.ArrayHeader(1 + count * items);
            to.Integer(ReportedTotal);
            for (int index = first; index < first + count; index++)
                Write(Hits[index], to, protocol);
            return;
        }
        to.MapHeader(5, protocol);
        to.Write("+attributes\r\n*0\r\n+format\r\n+STRING\r\n+results\r\n"u8);
        to.ArrayHeader(count);
        for (int index = first; index < first + count; index++)
        {
            to.MapHeader(items + 1, protocol);
            Write(Hits[index], to, protocol);
            to.Write("+values\r\n*0\r\n"u8);
        }
        to.SimpleString("total_results"u8);
        to.Integer(ReportedTotal);
        to.Write("+warning\r\n*0\r\n"u8);
    }

    /// <summary>Sorts the hits, and drops those that cannot be on the requested page.</summary>
    public void Trim()
    {
        if (request.Query.Knn is not null)
        {
            Hits.Sort((x, y) => x.Distance != y.Distance ? x.Distance.CompareTo(y.Distance) : HitOrder.CompareTies(x, y));
            Truncate();
        }
        if (_options.Sort is null && NeedsScoreInputs)
            Hits.ForEach(hit => hit.SortNumber = Stats.Score(hit.ScoreInputs));
        Hits.Sort(Order);
        Truncate();
    }

    private static void Label(ReadOnlySpan<byte> name, ByteWriter to, RespProtocol protocol)
    {
        if (protocol == RespProtocol.Resp3)
            to.SimpleString(name);
    }

    private static void WriteOrNull(byte[]? value, ByteWriter to, RespProtocol protocol)
    {
        if (value is null)
            to.Null(protocol);
        else
            to.Bulk(value);
    }

    /// <summary>Formats a key for WITHSORTKEYS. As in Redis, text starts with $ and a number with #.</summary>
    private static byte[]? SortKeyOf(Hit hit)
    {
        if (double.IsNaN(hit.SortNumber) || hit.SortText is not null)
            return double.IsNaN(hit.SortNumber) ? null : [(byte)'$', .. hit.SortText!];
        Span<byte> number = stackalloc byte[RespDouble.TextBytesMax];
        return [(byte)'#', .. number[..RespDouble.Format(hit.SortNumber, number)]];
    }

    private void Truncate() => Hits.RemoveRange(Math.Min(_options.TopK, Hits.Count), Math.Max(Hits.Count - _options.TopK, 0));

    private void Write(Hit hit, ByteWriter to, RespProtocol protocol)
    {
        Label("id"u8, to, protocol);
        to.Bulk(hit.Key);
        if (_options.WithScores)
            WriteScore(hit, to, protocol);
        if (_options.WithPayloads)
        {
            Label("payload"u8, to, protocol);
            WriteOrNull(hit.Payload, to, protocol);
        }
        if (_options.WithSortKeys)
        {
            Label("sortkey"u8, to, protocol);
            WriteOrNull(_options.Sort is null ? null : SortKeyOf(hit), to, protocol);
        }
        if (!_options.WithContent)
            return;
        Label("extra_attributes"u8, to, protocol);
        int pairs = 0;
        foreach (Document.Pair pair in Document.OfPairs(hit.FieldPairs))
            pairs += IsOmitted(pair.Name) ? 0 : 1;
        to.MapHeader(pairs, protocol);
        foreach (Document.Pair pair in Document.OfPairs(hit.FieldPairs))
        {
            if (IsOmitted(pair.Name))
                continue;
            to.Bulk(pair.Name);
            to.Bulk(pair.Value);
        }
    }

    private bool IsOmitted(ReadOnlySpan<byte> name) => request.OmittedFields?.Contains(name) == true;

    private void WriteScore(Hit hit, ByteWriter to, RespProtocol protocol)
    {
        Label("score"u8, to, protocol);
        if (_options.ExplainsScores)
            to.ArrayHeader(2);
        to.Double(Stats.Score(hit.ScoreInputs), protocol);
        if (!_options.ExplainsScores)
            return;
        to.ArrayHeader(2);
        to.SimpleString(string.Create(
            CultureInfo.InvariantCulture,
            $"{request.Query.Options.Scorer}: document score {hit.ScoreInputs[0]}, length {hit.ScoreInputs[1]}"));
        to.ArrayHeader(hit.ScoreInputs.Length - 2);
        for (int index = 2; index < hit.ScoreInputs.Length; index++)
            to.SimpleString(string.Create(
                CultureInfo.InvariantCulture,
                $"word {index - 1}: frequency {hit.ScoreInputs[index]}, weight {request.Query.ScoredClauses[index - 2].Weight}"));
    }
}
