using Torc.Benchmarks.Baselines;

namespace Torc.Tests.Benchmarks;

/// <summary>Tests how the comparison with a benchmark baseline distinguishes regressions from noise.</summary>
public sealed class ComparisonTests
{
    [Theory]
    [InlineData(100, 1, 114, 1, Change.Same)]
    [InlineData(100, 1, 117, 1, Change.Slower)]
    [InlineData(100, 1, 90, 1, Change.Same)]
    [InlineData(100, 1, 80, 1, Change.Faster)]
    [InlineData(100, 5, 130, 6.5, Change.Same)] // the tolerance is 3 x (5% + 5%) = 30%
    [InlineData(100, 5, 132, 6.5, Change.Slower)]
    [InlineData(100, 90, 149, 90, Change.Same)]
    [InlineData(100, 90, 152, 90, Change.Slower)] // the tolerance is capped, or noisy results would always pass
    public void A_timing_counts_as_changed_only_if_the_difference_exceeds_the_noise(double baseline, double baselineSpread, double now, double nowSpread, Change expected) =>
        Compare([new("A", baseline, baselineSpread, 0)], [new("A", now, nowSpread, 0)]).Change.ShouldBe(expected);

    [Theory]
    [InlineData(2.0, 200, Change.Same)]
    [InlineData(2.0, 100, Change.Faster)]
    [InlineData(0.5, 100, Change.Slower)]
    public void Timings_are_normalized_by_the_speed_of_the_machine(double machine, double now, Change expected)
    {
        Measurement[] before = [new("A", 100, 1, 0), new(Comparison.ReferenceName, 1_000, 1, 0)];
        Measurement[] after = [new("A", now, 1, 0), new(Comparison.ReferenceName, 1_000 * machine, 1, 0)];
        Compare(before, after).Change.ShouldBe(expected);
    }

    [Theory]
    [InlineData(0, 1, Change.AllocatesMore, true)]
    [InlineData(48, 48, Change.Same, false)]
    [InlineData(48, 0, Change.Same, false)]
    public void Any_increase_in_allocated_bytes_is_a_regression(long baseline, long now, Change expected, bool isWorse)
    {
        BenchmarkDiff found = Compare([new("A", 100, 1, baseline)], [new("A", 100, 1, now)]);
        (found.Change, found.IsWorse).ShouldBe((expected, isWorse));
    }

    [Fact]
    public void New_and_missing_benchmarks_are_reported_without_failing()
    {
        IReadOnlyList<BenchmarkDiff> all = Comparison.Compare(Baseline([new("B", 1, 0, 0)]), [new("A", 1, 0, 0)]);
        all.Select(static item => (item.Name, item.Change, item.IsWorse)).ShouldBe([("A", Change.New, false), ("B", Change.Missing, false)]);
    }

    [Fact]
    public void Combining_two_runs_keeps_the_better_results_and_the_wider_spread() =>
        Comparison.Better([new("A", 100, 5, 8), new("B", 7, 1, 0)], [new("A", 90, 2, 16)])
            .ShouldBe([new("A", 90, 5, 8), new("B", 7, 1, 0)]);

    [Fact]
    public void Merging_a_partial_run_scales_it_to_the_machine_speed_of_the_baseline() =>
        Comparison.Merge(
            Baseline([new("A", 100, 1, 0), new("B", 50, 1, 0), new(Comparison.ReferenceName, 1_000, 1, 0)]),
            [new("A", 80, 4, 8), new("C", 20, 2, 0), new(Comparison.ReferenceName, 2_000, 1, 0)])
            .OrderBy(static item => item.Name)
            .ShouldBe([new("A", 40, 2, 8), new("B", 50, 1, 0), new("C", 10, 1, 0), new(Comparison.ReferenceName, 1_000, 1, 0)]);

    [Fact]
    public void A_baseline_round_trips_through_JSON_sorted_by_name()
    {
        Baseline read = Torc.Benchmarks.Baselines.Baseline.FromJson(Baseline([new("B", 2.5, 0.25, 3), new("A", 1, 0, 0)]).ToJson());
        read.Measurements.ShouldBe([new("A", 1, 0, 0), new("B", 2.5, 0.25, 3)]);
    }

    private static BenchmarkDiff Compare(Measurement[] baseline, Measurement[] now) => Comparison.Compare(Baseline(baseline), now).ShouldHaveSingleItem();

    private static Baseline Baseline(Measurement[] measurements) => new("X64", "test", measurements);
}
