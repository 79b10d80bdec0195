using System.Globalization;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Tests.Search;

public sealed class VectorTests
{
    private const int Dimensions = 11;

    private readonly SeededRandom _random = new(7);
    private readonly Dictionary<string, (double[] Vector, int Group)> _model = [];

    [Theory]
    [InlineData("FLOAT32", "L2")]
    [InlineData("FLOAT32", "COSINE")]
    [InlineData("FLOAT64", "IP")]
    public void Exact_KNN_and_range_queries_match_a_brute_force_search(string type, string metric)
    {
        var index = new SplitIndex($"FT.CREATE i SCHEMA g NUMERIC v VECTOR FLAT 6 TYPE {type} DIM {Dimensions} DISTANCE_METRIC {metric}") { StepWork = 100 };
        for (int key = 0; key < 300; key++)
            Put(index, key, type);
        index.Hash("without", "g", 1);
        for (int round = 0; round < 10; round++)
        {
            double[] target = Vector();
            (string Key, double Distance)[] nearest = Nearest(target, metric, 5);
            RespValue reply = index.Search("@g:[0 4]=>[KNN $k @v $v AS d]", "PARAMS", 4, "v", Bytes(target, type), "k", 7, "RETURN", 1, "d");
            reply.Items[0].Integer.ShouldBe(7);
            for (int rank = 0; rank < 7; rank++)
            {
                reply.Items[1 + 2 * rank].Text.ShouldBe(nearest[rank].Key);
                double.Parse(reply.Items[2 + 2 * rank]["d"]!.Text, CultureInfo.InvariantCulture).ShouldBe(nearest[rank].Distance, 1e-5);
            }
            index.Keys("@g:[0 4]=>[KNN 7 @v $v]", "PARAMS", 2, "v", Bytes(target, type), "SORTBY", "g", "DESC", "LIMIT", 0, 1).Select(key => _model[key].Group)
                .ShouldBe([nearest[..7].Max(found => _model[found.Key].Group)]);
            double radius = Math.Max(0, (nearest[20].Distance + nearest[21].Distance) / 2);
            index.Keys("@g:[0 4] @v:[VECTOR_RANGE $r $v]=>{$YIELD_DISTANCE_AS: d}",
                "PARAMS", 4, "v", Bytes(target, type), "r", radius, "SORTBY", "d", "LIMIT", 0, 300)
                .ShouldBe(nearest.Where(found => found.Distance <= radius).Select(found => found.Key));
        }
    }

    [Fact]
    public void HNSW_recall_is_high_before_and_after_most_vectors_are_replaced()
    {
        const int Keys = 1800;
        var index = new SplitIndex($"FT.CREATE i SCHEMA g NUMERIC v VECTOR HNSW 10 TYPE FLOAT32 DIM {Dimensions} DISTANCE_METRIC L2 M 8 EF_CONSTRUCTION 32");
        for (int key = 0; key < Keys; key++)
            Put(index, key, "FLOAT32");
        Recall(index, "*", 10).ShouldBe(1, "vectors that are not in the graph yet are searched by brute force");
        index.FinishMaintenance();
        Recall(index, "*", 10).ShouldBeGreaterThan(0.93);
        Recall(index, "@g:[0 7]", 8).ShouldBeGreaterThan(0.93);
        Recall(index, "@g:[0 0]", 1).ShouldBe(1, "a selective filter is searched by brute force");
        for (int change = 1; change <= Keys; change++)
        {
            int key = _random.Below(Keys);
            if (_random.Chance(0.7))
                Put(index, key, "FLOAT32");
            else if (_model.Remove($"k{key}"))
                index.Delete($"k{key}");
            if (change % 50 == 0)
                index.FinishMaintenance();
        }
        Recall(index, "*", 10).ShouldBeGreaterThan(0.93);

        index.StepWork = 1;
        index.BetweenSteps = () =>
        {
            index.Delete($"k{_random.Below(Keys / 2)}");
            Array.ForEach(index.Parts, part => part.RunMaintenance(1));
        };
        index.Keys("*=>[KNN 10 @v $v]", "PARAMS", 2, "v", Bytes(Vector(), "FLOAT32")).Distinct().Count().ShouldBe(10);
    }

    [Fact]
    public void A_JSON_document_with_several_vectors_is_ranked_by_the_nearest()
    {
        var index = new SplitIndex("FT.CREATE i ON JSON SCHEMA $.v AS v VECTOR HNSW 6 TYPE FLOAT16 DIM 2 DISTANCE_METRIC L2");
        index.Json("one", """{"v":[3,0]}""").ShouldBeTrue();
        index.Json("two", """{"v":[[9,9],[1,0.5]]}""").ShouldBeTrue();
        index.Json("short", """{"v":[1]}""").ShouldBeFalse();
        index.Json("huge", """{"v":[1e30,0]}""").ShouldBeFalse();
        index.FinishMaintenance();
        index.Search("*=>[KNN 5 @v $v]", "PARAMS", 2, "v", new byte[4], "RETURN", 1, "__v_score").ToString()
            .ShouldBe("""[(integer) 2, "two", ["__v_score", "1.25"], "one", ["__v_score", "9"]]""");
    }

    private static byte[] Bytes(double[] vector, string type) =>
        (type == "FLOAT64"
            ? MemoryMarshal.AsBytes(vector.AsSpan())
            : MemoryMarshal.AsBytes(Array.ConvertAll(vector, element => (float)element).AsSpan())).ToArray();

    private static double Distance(double[] x, double[] y, string metric)
    {
        double squares = 0, product = 0, squaredNormX = 0, squaredNormY = 0;
        for (int at = 0; at < x.Length; at++)
            (squares, product, squaredNormX, squaredNormY) = (squares + (x[at] - y[at]) * (x[at] - y[at]), product + x[at] * y[at], squaredNormX + x[at] * x[at], squaredNormY + y[at] * y[at]);
        return metric == "L2" ? squares : metric == "IP" ? 1 - product : 1 - product / Math.Sqrt(squaredNormX * squaredNormY);
    }

    private double[] Vector() => [.. Enumerable.Range(0, Dimensions).Select(_ => _random.NextDouble() - 0.5)];

    private void Put(SplitIndex index, int key, string type)
    {
        (double[] vector, int group) = _model[$"k{key}"] = (Vector(), _random.Below(10));
        index.Hash($"k{key}", "g", group, "v", Bytes(vector, type)).ShouldBeTrue();
    }

    private (string Key, double Distance)[] Nearest(double[] target, string metric, int groups) =>
        [.. _model.Where(pair => pair.Value.Group < groups)
            .Select(pair => (pair.Key, Distance: Distance(target, pair.Value.Vector, metric)))
            .OrderBy(found => found.Distance)];

    private double Recall(SplitIndex index, string filter, int groups) => Enumerable.Range(0, 20).Select(_ => Vector()).Average(target =>
        index.Keys($"{filter}=>[KNN 10 @v $v]", "PARAMS", 2, "v", Bytes(target, "FLOAT32"))
            .Intersect(Nearest(target, "L2", groups)[..10].Select(found => found.Key)).Count() / 10.0);
}
