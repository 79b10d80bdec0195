using Torc.Platform.Metrics;

namespace Torc.Tests.Platform.Metrics;

public sealed class RateMeterTests
{
    [Fact]
    public void The_rate_is_the_increase_per_second_between_the_last_two_samples()
    {
        var meter = new RateMeter(counters: 2);
        meter.Sample(5_000_000, 1_000, 7);
        (meter[0], meter[1]).ShouldBe((0, 0), "the first sample only sets the baseline");
        meter.Sample(5_500_000, 1_200, 7);
        (meter[0], meter[1]).ShouldBe((400, 0));
        meter.Sample(7_500_000, 1_300, 6);
        (meter[0], meter[1]).ShouldBe((50, 0), "a counter reset must not give a negative rate");
    }
}
