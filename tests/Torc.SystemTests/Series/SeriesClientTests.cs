using NRedisStack;
using NRedisStack.DataTypes;
using NRedisStack.Literals.Enums;
using NRedisStack.RedisStackCommands;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Series;

[Collection(SharedClusterTests.Name)]
public sealed class SeriesClientTests(SharedCluster shared)
{
    [SystemFact]
    public void Redis_py_works() =>
        Tool.Run(Tool.Python, ["-B", Path.Combine(Tool.Scripts, "python", "series.py"),
            .. shared.Cluster.Nodes.Select(static node => $"{node.Port}")])
            .ShouldSucceed().Output.Trim().ShouldBe("ok");

    [SystemTheory]
    [InlineData(RedisProtocol.Resp2)]
    [InlineData(RedisProtocol.Resp3)]
    public void NRedisStack_works(RedisProtocol protocol)
    {
        using var connection = ConnectionMultiplexer.Connect($"127.0.0.1:{shared.Cluster[1].Port}",
            options => (options.Protocol, options.SyncTimeout) = (protocol, (int)Wait.Timeout.TotalMilliseconds));
        TimeSeriesCommands series = connection.GetDatabase().TS();
        List<TimeSeriesLabel> labels = [new("net", "room"), new("room", "hall")];
        var rule = new TimeSeriesRule("net:sums", 1_000, TsAggregation.Sum);

        series.Create("net:hall", new TsCreateParamsBuilder().AddLabels(labels).AddRetentionTime(1_000_000)
            .AddDuplicatePolicy(TsDuplicatePolicy.MAX).AddUncompressed(true).build()).ShouldBeTrue();
        series.Create("net:sums", new TsCreateParamsBuilder().build()).ShouldBeTrue();
        series.CreateRule("net:hall", rule).ShouldBeTrue();
        series.MAdd([("net:hall", 100, 1.5), ("net:hall", 100, 1), ("net:hall", 3_100, 4)]).Select(static time => (long)time).ShouldBe([100, 100, 3_100]);
        ((long)series.Add("net:hall", new TsAddParamsBuilder().AddTimestamp(200).AddValue(2).build())).ShouldBe(200);
        ((long)series.IncrBy("net:hall", new TsIncrByParamsBuilder().AddTimestamp(3_200).AddValue(1).build())).ShouldBe(3_200);

        series.Get("net:hall").ShouldBe(new TimeSeriesTuple(3_200, 5));
        series.Range("net:sums", "-", "+", latest: true).ShouldBe([new(0, 3.5), new(3_000, 9)]);
        series.RevRange("net:hall", 0, 3_999, aggregation: TsAggregation.Avg, timeBucket: 1_000, empty: true)
            .Select(static sample => sample.Val).ShouldBe([4.5, double.NaN, double.NaN, 1.75]);
        series.QueryIndex(["net=room"]).ShouldBe(["net:hall"]);
        series.MGet(["net=room"], withLabels: true).Single().ShouldSatisfyAllConditions(
            found => found.labels.ShouldBe(labels), static found => found.value.Val.ShouldBe(5));
        series.MRange("-", "+", ["net=room"], count: 1, selectLabels: ["room"]).Single().ShouldSatisfyAllConditions(
            found => found.labels.ShouldBe([labels[1]]), static found => found.values.ShouldBe([new(100, 1.5)]));
        series.MRevRange("-", "+", ["net=room"], groupbyTuple: ("room", TsReduce.Max)).Single().ShouldSatisfyAllConditions(
            static found => found.key.ShouldBe("room=hall"), static found => found.values.Count.ShouldBe(4));
        TimeSeriesInformation info = series.Info("net:hall", debug: true);
        (info.TotalSamples, info.DuplicatePolicy, info.Rules!.Single(), info.Labels!.Count,
            series.Info("net:sums").SourceKey).ShouldBe((4, TsDuplicatePolicy.MAX, rule, 2, "net:hall"));
        series.Del("net:hall", 0, 999).ShouldBe(2);
        series.DeleteRule("net:hall", "net:sums").ShouldBeTrue();
        connection.GetDatabase().KeyDelete(["net:hall", "net:sums"]).ShouldBe(2);
    }
}
