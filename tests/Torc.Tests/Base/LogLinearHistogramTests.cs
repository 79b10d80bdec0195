using Torc.Base;

namespace Torc.Tests.Base;

public sealed class LogLinearHistogramTests
{
    [Fact]
    public void Buckets_are_contiguous_and_narrow()
    {
        long value = 0;
        for (int bucket = 0; value <= LogLinearHistogram.ValueMax; bucket++)
        {
            LogLinearHistogram.BucketOf(value).ShouldBe(bucket);
            long greatest = LogLinearHistogram.UpperBoundOf(bucket);
            LogLinearHistogram.BucketOf(greatest).ShouldBe(bucket);
            (greatest - value).ShouldBeLessThanOrEqualTo(value / 256);
            value = greatest + 1;
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Percentiles_are_accurate_to_one_part_in_256(ulong seed)
    {
        var random = new SeededRandom(seed);
        var histogram = new LogLinearHistogram();
        var values = new List<long>();
        for (int i = 0; i < 20_000; i++)
        {
            long value = random.Between(0, LogLinearHistogram.ValueMax + 1) >> random.Below(40);
            values.Add(value);
            histogram.Add(value);
        }
        values.Sort();
        foreach (double quantile in (double[])[0, 0.01, 0.25, 0.5, 0.9, 0.99, 0.999, 0.9999, 1])
        {
            long exact = values[Math.Max(0, (int)Math.Ceiling(quantile * values.Count) - 1)];
            histogram.Percentile(quantile).ShouldBeInRange(exact, exact + exact / 256, $"share {quantile}, seed {seed}");
        }
        histogram.Max.ShouldBe(values[^1]);
        histogram.Mean.ShouldBe(values.Average(), values.Average() * 1e-9);
    }

    [Fact]
    public void Merging_histograms_equals_recording_all_values_in_one()
    {
        var random = new SeededRandom(4);
        LogLinearHistogram one = new(), other = new(), all = new();
        for (int i = 0; i < 5_000; i++)
        {
            long value = random.Between(0, 50_000_000);
            (random.Chance(0.3) ? one : other).Add(value);
            all.Add(value);
        }
        one.Add(other);
        one.Count.ShouldBe(all.Count);
        one.Max.ShouldBe(all.Max);
        foreach (double quantile in (double[])[0.1, 0.5, 0.9, 0.99, 1])
            one.Percentile(quantile).ShouldBe(all.Percentile(quantile));
    }

    [Fact]
    public void Values_out_of_range_are_clamped()
    {
        var histogram = new LogLinearHistogram();
        histogram.Percentile(0.5).ShouldBe(0);
        histogram.Add(-5);
        histogram.Add(long.MaxValue);
        histogram.Percentile(0).ShouldBe(0);
        histogram.Percentile(1).ShouldBe(LogLinearHistogram.ValueMax);
    }
}
