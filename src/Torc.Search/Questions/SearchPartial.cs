using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Running;

namespace Torc.Search.Questions;

/// <summary>
/// A partial FT.SEARCH result: the match count and top hits of some partitions. Its encoding is:
/// <code>
/// i64 total | corpus statistics for scoring | u32 n | n hits
/// </code>
/// </summary>
internal sealed class SearchPartial(SearchQuery question) : Partial
{
    /// <summary>
    /// Merges do not trim up to this many hits, because scores can still change as other shards' statistics arrive.
    /// </summary>
    private const int UntrimmedHits = 1024;

    private readonly SearchOptions _options = question.Options;

    public long Total { get; set; }

    public List<Hit> Hits { get; } = [];

    public Rarity Rarity { get; } = new(question.Query);

    public HitOrder Order { get; } = new(question.Options.Sort is null || question.Options.IsDescending);

    public bool NeedsFigures => _options.WithScores || (_options.Sort is null && question.Query.Scored.Count > 0);

    /// <summary>The total reported to the client, which is at most K for a KNN query.</summary>
    public long Shown => Math.Min(Total, question.Query.NearestCount ?? long.MaxValue);

    /// <summary>A LIMIT above the limit on results is an error only if that many documents match.</summary>
    public bool IsOverLimit => Math.Min(Total, _options.Kept) > question.Limits.ResultsMax;

    public static SearchPartial? Decode(SearchQuery question, ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var decoded = new SearchPartial(question) { Total = reader.ReadInt64() };
        decoded.Rarity.Decode(ref reader);
        for (uint left = reader.ReadUInt32(); left > 0 && !reader.Failed; left--)
            decoded.Hits.Add(Hit.Decode(ref reader));
        int figures = decoded.NeedsFigures ? 2 + question.Query.Scored.Count : 0;
        bool hasTexts = question.Options.Sort?.Field is { Type: not FieldType.Numeric };
        return reader.Complete && decoded.Hits.TrueForAll(hit => hit.Figures.Length == figures && hit.Text is not null == hasTexts) ? decoded : null;
    }

    public override void Encode(ByteWriter to)
    {
        to.WriteInt64(Total);
        Rarity.Encode(to);
        to.WriteUInt32((uint)Hits.Count);
        foreach (Hit hit in Hits)
            hit.Encode(to);
    }

    public override void Merge(Partial other)
    {
        var more = (SearchPartial)other;
        Total += more.Total;
        Rarity.Add(more.Rarity);
        Hits.AddRange(more.Hits);
        if (IsOverLimit)
            Hits.Clear();
        else if (Hits.Count > Math.Max(2L * _options.Kept, UntrimmedHits))
            Trim();
    }

    public override void WriteReply(ByteWriter to, RespProtocol protocol)
    {
        if (IsOverLimit)
        {
            to.Error(question.Limits.TooManyResults().Message);
            return;
        }
        Trim();
        int first = Math.Min(_options.Offset, Hits.Count), count = Math.Min(_options.Count, Hits.Count - first);
        int items = 1 + (_options.WithScores ? 1 : 0) + (_options.WithPayloads ? 1 : 0) + (_options.WithSortKeys ? 1 : 0) + (_options.WithContent ? 1 : 0);
        if (protocol == RespProtocol.Resp2)
        {
            to.ArrayHeader(1 + count * items);
            to.Integer(Shown);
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
        to.Integer(Shown);
        to.Write("+warning\r\n*0\r\n"u8);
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

    private static byte[]? SortKeyOf(Hit hit)
    {
        if (double.IsNaN(hit.Number) || hit.Text is not null)
            return double.IsNaN(hit.Number) ? null : [(byte)'$', .. hit.Text!];
        Span<byte> number = stackalloc byte[RespDouble.TextBytesMax];
        return [(byte)'#', .. number[..RespDouble.Format(hit.Number, number)]];
    }

    /// <summary>Sorts the hits, and drops those that cannot be on the requested page.</summary>
    private void Trim()
    {
        if (question.Query.Nearest is not null)
        {
            Hits.Sort((x, y) => x.Distance != y.Distance ? x.Distance.CompareTo(y.Distance) : HitOrder.CompareTies(x, y));
            Cut();
        }
        if (_options.Sort is null && NeedsFigures)
            Hits.ForEach(hit => hit.Number = Rarity.Score(hit.Figures));
        Hits.Sort(Order);
        Cut();
    }

    private void Cut() => Hits.RemoveRange(Math.Min(_options.Kept, Hits.Count), Math.Max(Hits.Count - _options.Kept, 0));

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
        foreach (Document.Pair pair in Document.OfPairs(hit.Pairs))
            pairs += IsOmitted(pair.Name) ? 0 : 1;
        to.MapHeader(pairs, protocol);
        foreach (Document.Pair pair in Document.OfPairs(hit.Pairs))
        {
            if (IsOmitted(pair.Name))
                continue;
            to.Bulk(pair.Name);
            to.Bulk(pair.Value);
        }
    }

    private bool IsOmitted(ReadOnlySpan<byte> name) => question.Omitted?.Contains(name) == true;

    private void WriteScore(Hit hit, ByteWriter to, RespProtocol protocol)
    {
        Label("score"u8, to, protocol);
        if (_options.ExplainsScores)
            to.ArrayHeader(2);
        to.Double(Rarity.Score(hit.Figures), protocol);
        if (!_options.ExplainsScores)
            return;
        to.ArrayHeader(2);
        to.SimpleString(string.Create(
            CultureInfo.InvariantCulture,
            $"{question.Query.Options.Scorer}: document score {hit.Figures[0]}, length {hit.Figures[1]}"));
        to.ArrayHeader(hit.Figures.Length - 2);
        for (int index = 2; index < hit.Figures.Length; index++)
            to.SimpleString(string.Create(
                CultureInfo.InvariantCulture,
                $"word {index - 1}: frequency {hit.Figures[index]}, weight {question.Query.Scored[index - 2].Weight}"));
    }
}
