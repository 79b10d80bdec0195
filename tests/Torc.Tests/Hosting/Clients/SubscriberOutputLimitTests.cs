using Torc.Hosting.Clients;
using Torc.Platform.Settings;

namespace Torc.Tests.Hosting.Clients;

public sealed class SubscriberOutputLimitTests
{
    private const long Second = 1_000_000;
    private const long Megabyte = 1 << 20;
    private readonly OutputLimits _limits = new() { SubscriberBytes = 10 * Megabyte, SubscriberSoftBytes = 2 * Megabyte, SubscriberSoftSeconds = 5 };

    [Fact]
    public void A_subscriber_over_the_hard_limit_is_disconnected_immediately()
    {
        var limit = new SubscriberOutputLimit();
        limit.ShouldDisconnect(_limits, 10 * Megabyte, Second).ShouldBeFalse();
        limit.ShouldDisconnect(_limits, 10 * Megabyte + 1, Second).ShouldBeTrue();
    }

    [Fact]
    public void A_subscriber_that_stays_over_the_soft_limit_is_disconnected()
    {
        var limit = new SubscriberOutputLimit();
        for (int second = 1; second <= 5; second++)
            limit.ShouldDisconnect(_limits, 3 * Megabyte, second * Second).ShouldBeFalse();
        limit.ShouldDisconnect(_limits, Megabyte, 6 * Second).ShouldBeFalse("it has caught up");
        limit.ShouldDisconnect(_limits, 3 * Megabyte, 7 * Second).ShouldBeFalse();
        limit.ShouldDisconnect(_limits, 3 * Megabyte, 12 * Second).ShouldBeTrue();
    }

    [Fact]
    public void Without_limits_a_subscriber_is_never_disconnected()
    {
        var limit = new SubscriberOutputLimit();
        OutputLimits none = new() { SubscriberBytes = 0, SubscriberSoftBytes = 0, SubscriberSoftSeconds = 0 };
        limit.ShouldDisconnect(none, long.MaxValue, Second).ShouldBeFalse();
        limit.ShouldDisconnect(none, long.MaxValue, 1_000 * Second).ShouldBeFalse();
    }
}
