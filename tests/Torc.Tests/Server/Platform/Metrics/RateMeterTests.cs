using Torc.Server.Platform.Metrics;

namespace Torc.Tests.Server.Platform.Metrics;

public sealed class RateMeterTests
{
    [Fact]
    public void A_rate_is_what_was_added_between_the_last_two_looks_for_each_second()
    {
        var meter = new RateMeter(counters: 2);
        meter.Look(5_000_000, 1_000, 7);
        (meter[0], meter[1]).ShouldBe((0, 0), "the first sample only sets the baseline");
        meter.Look(5_500_000, 1_200, 7);
        (meter[0], meter[1]).ShouldBe((400, 0));
        meter.Look(7_500_000, 1_300, 6);
        (meter[0], meter[1]).ShouldBe((50, 0), "a counter reset must not give a negative rate");
    }
}
