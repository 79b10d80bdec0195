using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Settings;

public sealed class OutputLimitsTests
{
    [Theory]
    [InlineData("8mb", "normal 8388608 0 0 slave 0 0 0 pubsub 33554432 8388608 60")]
    [InlineData("normal 8mb 0 0", "normal 8388608 0 0 slave 0 0 0 pubsub 33554432 8388608 60")]
    [InlineData("pubsub 1mb 512kb 5", "normal 268435456 0 0 slave 0 0 0 pubsub 1048576 524288 5")]
    [InlineData("normal 0 0 0 slave 256mb 64mb 60 PUBSUB 0 0 0", "normal 68719476736 0 0 slave 0 0 0 pubsub 0 0 0")]
    public void A_plain_size_and_the_Redis_client_class_syntax_are_accepted(string text, string shown)
    {
        OutputLimits.TryParse(text, out OutputLimits? limits).ShouldBeTrue();
        limits.ToString().ShouldBe(shown);
        OutputLimits.TryParse(shown, out OutputLimits? again).ShouldBeTrue();
        again.ShouldBe(limits);
    }

    [Theory]
    [InlineData("")]
    [InlineData("1kb")]
    [InlineData("8mb 8mb")]
    [InlineData("normal 1kb 0 0")]
    [InlineData("pubsub 8mb 1mb")]
    [InlineData("pubsub 8mb 1mb -5")]
    [InlineData("pubsub x 1mb 5")]
    [InlineData("others 8mb 1mb 5")]
    public void Invalid_limits_are_refused(string text) => OutputLimits.TryParse(text, out _).ShouldBeFalse();
}
