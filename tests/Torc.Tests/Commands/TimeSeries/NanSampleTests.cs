using System.Globalization;
using Torc.Base;
using Torc.Platform.Runtime;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.TimeSeries;

/// <summary>Aggregates and roll-ups (the destination series of TS.CREATERULE) ignore NaN samples.</summary>
public sealed class NanSampleTests
{
    private readonly LoopNode _node = new LoopCluster(1, replicas: 1)[0];

    [Fact]
    public void Replacing_the_last_number_of_a_bucket_with_NaN_removes_its_roll_up()
    {
        CreateWithRule("sum");
        Run("TS.ADD s 1 5", "TS.ADD s 11 7", "TS.ADD s 21 1", "TS.ADD s 1 nan");

        _node.Samples("TS.RANGE rolled - +").ShouldBe([(10, 7)]);
    }

    [Theory]
    [InlineData("sum", 4, double.NaN, 6)]
    [InlineData("max", 4, double.NaN, 6)]
    [InlineData("count", 1, 0, 1)]
    public void GROUPBY_treats_a_bucket_that_is_empty_in_every_series_as_having_no_samples(
        string reducer, double first, double gap, double last)
    {
        Run("TS.CREATE s LABELS r hall", "TS.MADD s 1 4 s 21 6");

        _node.Ask($"TS.MRANGE 0 29 AGGREGATION max 10 EMPTY FILTER r=hall GROUPBY r REDUCE {reducer}".Split(' '))
            .Items[0].Items[2].Items.Select(sample => double.Parse(sample.Items[1].Text, CultureInfo.InvariantCulture))
            .ShouldBe([first, gap, last]);
    }

    [Fact]
    public void A_range_skips_NaN_when_it_finds_its_neighboring_samples()
    {
        Run("TS.CREATE s", "TS.MADD s 0 15 s 5 nan s 15 0 s 25 nan s 30 15");

        _node.Samples("TS.RANGE s 10 20 AGGREGATION twa 10").ShouldBe([(10, 2.5)]);
        _node.Samples("TS.RANGE s 10 12 AGGREGATION last 10 EMPTY").ShouldBe([(10, 15)]);
    }

    [Theory]
    [InlineData("sum")]
    [InlineData("twa")]
    public void A_roll_up_equals_the_aggregate_of_its_source(string aggregator)
    {
        var random = new SeededRandom(1);
        CreateWithRule(aggregator);
        for (int step = 0, newest = 0; step < 400; step++)
        {
            int time = random.Below(2) == 0 ? newest + random.Below(5) : Math.Max(newest - random.Below(40), 0);
            newest = Math.Max(newest, time);
            Run($"TS.ADD s {time} {(random.Below(3) == 0 ? $"{random.Below(100)}" : "nan")}");

            _node.Samples("TS.RANGE rolled - +").ShouldBe(
                _node.Samples($"TS.RANGE s - + AGGREGATION {aggregator} 10")
                    .Where(bucket => bucket.Time < newest / 10 * 10),
                $"step {step}");
        }
    }

    [Theory]
    [InlineData("sum")]
    [InlineData("twa")]
    public void A_late_NaN_does_not_scan_the_rest_of_the_series(string aggregator)
    {
        Run("TS.CREATE s DUPLICATE_POLICY last", "TS.CREATE rolled");
        for (int first = 0; first < 200_000; first += 10_000)
            Run(AddAll(Enumerable.Range(first, 10_000), "nan"));
        Run($"TS.CREATERULE s rolled AGGREGATION {aggregator} 10");
        int[] late = [.. Enumerable.Range(0, 2_000).Select(static bucket => bucket * 10)];

        long forNans = CpuNanosOf(AddAll(late, "nan"));
        long forNumbers = CpuNanosOf(AddAll(late, "1"));

        forNans.ShouldBeLessThan(5 * forNumbers);
    }

    private static string AddAll(IEnumerable<int> times, string value) =>
        "TS.MADD " + string.Join(' ', times.Select(time => $"s {time} {value}"));

    private long CpuNanosOf(string command)
    {
        long start = HostClock.ThreadCpuNanos;
        Run(command);
        return HostClock.ThreadCpuNanos - start;
    }

    private void CreateWithRule(string aggregator) => Run(
        "TS.CREATE s DUPLICATE_POLICY last", "TS.CREATE rolled", $"TS.CREATERULE s rolled AGGREGATION {aggregator} 10");

    private void Run(params string[] commands) =>
        Array.ForEach(commands, command => _node.CallAndWait(command.Split(' ')).ShouldNotStartWith("-"));
}
