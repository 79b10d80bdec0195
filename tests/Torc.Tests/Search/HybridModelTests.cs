using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Tests.Search;

/// <summary>
/// Compares FT.HYBRID with a naive fusion of random documents. The model takes the text ranking from FT.SEARCH, which
/// has model tests of its own, and computes everything else.
/// </summary>
public sealed class HybridModelTests
{
    private const string Vector = "v VECTOR FLAT 6 TYPE INT8 DIM 3 DISTANCE_METRIC L2";

    private static readonly string[] Words = ["red", "green", "blue", "fox", "dog", "owl", "oak", "elm"];

    private sealed record Sample(string Key, int Written, int Price, sbyte[]? Vector);

    private sealed record Request(
        string Text, sbyte[] Vector, int K, int? Radius, int PriceMax, int Window, bool IsLinear,
        int Offset, int Count);

    private sealed record Row(Sample Sample, double? Text, double? Similarity, double Score);

    [Theory]
    [InlineData(1, "L2")]
    [InlineData(2, "L2")]
    [InlineData(3, "IP")]
    public void The_fusion_matches_a_naive_model(ulong seed, string metric)
    {
        var random = new SeededRandom(seed);
        var index = new SplitIndex($"FT.CREATE i SCHEMA t TEXT price NUMERIC {Vector.Replace("L2", metric)}");
        List<Sample> samples = Fill(index, random);
        index.IsOnDisk = () => random.Chance(0.3);
        for (int round = 0; round < 100; round++)
        {
            index.StepWork = 1 + random.Below(2_000);
            var request = new Request(
                string.Join(random.Chance(0.5) ? " | " : " ~", RandomWords(random, 2)), RandomVector(random),
                1 + random.Below(40), random.Chance(0.3) ? random.Below(30) : null, random.Below(130),
                1 + random.Below(40), random.Chance(0.5), random.Below(5), 1 + random.Below(60));

            RespValue reply = index.Execute(Command(request));

            string context = $"seed {seed}, round {round}: {request}";
            reply.IsError.ShouldBeFalse($"{context}: {reply}");
            List<Row> rows = Fuse(samples, TextRanking(index, request), request, metric);
            reply.Items[1].Integer.ShouldBe(rows.Count, context);
            reply.Items[3].Items.Select(row => string.Join(' ', row.Items.Select(item => item.Text)))
                .ShouldBe(rows.Skip(request.Offset).Take(request.Count).Select(Format), context);
        }
    }

    [Fact]
    public void A_document_that_changes_during_the_query_is_returned_at_most_once()
    {
        var random = new SeededRandom(4);
        var index = new SplitIndex($"FT.CREATE i SCHEMA t TEXT price NUMERIC {Vector}") { StepWork = 50 };
        List<Sample> samples = Fill(index, random);
        HashSet<string> stable = [.. samples.Skip(30).Select(sample => sample.Key)];
        index.BetweenSteps = () =>
        {
            string key = samples[random.Below(30)].Key;
            if (random.Chance(0.3))
                index.Delete(key);
            else
                index.Hash(key, "t", "red", "v", Bytes(RandomVector(random)));
        };

        RespValue reply = index.Execute(SplitIndex.Line(
            "FT.HYBRID i SEARCH ~red VSIM @v $v KNN 2 K 999 COMBINE RRF 2 WINDOW 999 NOSORT PARAMS 2 v abc"));

        string[] keys = [.. reply.Items[3].Items.Select(row => row.Items[1].Text)];
        keys.ShouldBeUnique();
        stable.ShouldBeSubsetOf(keys);
    }

    /// <summary>Stores documents, of which some have no vector and some have expired. Returns the live ones.</summary>
    private static List<Sample> Fill(SplitIndex index, SeededRandom random)
    {
        var samples = new List<Sample>();
        for (int number = 0; number < 150; number++)
        {
            var sample = new Sample(
                $"k{number}", number, random.Below(100), random.Chance(0.9) ? RandomVector(random) : null);
            object[] fields =
            [
                "t", string.Join(' ', RandomWords(random, 6)), "price", sample.Price, "note", $"n{number}",
                .. sample.Vector is null ? [] : new object[] { "v", Bytes(sample.Vector) },
            ];
            bool hasExpired = random.Chance(0.1);
            index.Put(sample.Key, SplitIndex.Pairs(fields), hasExpired ? index.NowMs - 1 : 0).ShouldBeTrue();
            if (!hasExpired)
                samples.Add(sample);
        }
        return samples;
    }

    private static string[] RandomWords(SeededRandom random, int countMax) =>
        [.. Enumerable.Range(0, 1 + random.Below(countMax)).Select(_ => Words[random.Below(Words.Length)])];

    private static sbyte[] RandomVector(SeededRandom random) =>
        [.. Enumerable.Range(0, 3).Select(_ => (sbyte)(random.Below(11) - 5))];

    private static byte[] Bytes(sbyte[] vector) => [.. vector.Select(element => (byte)element)];

    private static CommandBuffer Command(Request request)
    {
        string method = request.Radius is null ? $"KNN 2 K {request.K}" : $"RANGE 2 RADIUS {request.Radius}";
        string fusion = request.IsLinear ? "LINEAR 6 ALPHA 0.25 BETA 2" : "RRF 4 CONSTANT 7";
        string rest = $"YIELD_SCORE_AS text VSIM @v $v {method} FILTER @price<={request.PriceMax} YIELD_SCORE_AS near "
            + $"COMBINE {fusion} WINDOW {request.Window} LIMIT {request.Offset} {request.Count} "
            + "LOAD 4 @__key @__score @price @note PARAMS 2 v";
        return SplitIndex.Command(
            ["FT.HYBRID", "i", "SEARCH", request.Text, .. rest.Split(' '), Bytes(request.Vector)]);
    }

    private static List<(string Key, double Score)> TextRanking(SplitIndex index, Request request) =>
    [
        .. index.Search(request.Text, "NOCONTENT", "WITHSCORES", "LIMIT", 0, request.Window).Items.Skip(1).Chunk(2)
            .Select(hit => (hit[0].Text, double.Parse(hit[1].Text, CultureInfo.InvariantCulture))),
    ];

    private static List<Row> Fuse(
        List<Sample> samples, List<(string Key, double Score)> byText, Request request, string metric)
    {
        double Distance(Sample sample) => metric == "L2"
            ? sample.Vector!.Zip(request.Vector, (x, y) => (x - y) * (x - y)).Sum()
            : 1 - sample.Vector!.Zip(request.Vector, (x, y) => x * y).Sum();
        List<Sample> byVector =
        [
            .. samples.Where(sample => sample.Vector is not null && sample.Price <= request.PriceMax)
                .Where(sample => request.Radius is null || Distance(sample) <= request.Radius)
                .OrderBy(Distance).Take(request.Radius is null ? request.K : samples.Count).Take(request.Window),
        ];
        var rows = new List<Row>();
        foreach (Sample sample in samples)
        {
            int textRank = 1 + byText.FindIndex(hit => hit.Key == sample.Key);
            int vectorRank = 1 + byVector.IndexOf(sample);
            double? text = textRank == 0 ? null : byText[textRank - 1].Score;
            double? similarity = vectorRank == 0 ? null
                : metric == "L2" ? 1 / (1 + Distance(sample)) : 1 - (Distance(sample) / 2);
            double score = request.IsLinear
                ? (0.25 * (text ?? 0)) + (2 * (similarity ?? 0))
                : (textRank == 0 ? 0 : 1.0 / (7 + textRank)) + (vectorRank == 0 ? 0 : 1.0 / (7 + vectorRank));
            if (textRank + vectorRank > 0)
                rows.Add(new Row(sample, text, similarity, score));
        }
        return [.. rows.OrderByDescending(row => row.Score).ThenBy(row => row.Sample.Written)];
    }

    private static string Format(Row row) =>
        (row.Text is null ? "" : FormattableString.Invariant($"text {row.Text:g12} "))
        + FormattableString.Invariant($"__key {row.Sample.Key} __score {row.Score:g12} price {row.Sample.Price}")
        + $" note n{row.Sample.Written}"
        + (row.Similarity is null ? "" : FormattableString.Invariant($" near {row.Similarity:g12}"));
}
