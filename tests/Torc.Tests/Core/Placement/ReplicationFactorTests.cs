using Torc.Core.Maps;

namespace Torc.Tests.Core.Placement;

public sealed class ReplicationFactorTests
{
    [Theory]
    [InlineData("3", 3, "3")]
    [InlineData("16", 16, "16")]
    [InlineData("dc2:2,dc1:3", 5, "dc1:3,dc2:2")]
    [InlineData("eu-west: 1, us.east:2", null, null)]
    [InlineData("eu-west:1, us.east:2", 3, "eu-west:1,us.east:2")]
    [InlineData("only:4", 4, "only:4")]
    public void Parsing_and_formatting_round_trip(string text, int? total, string? written)
    {
        ReplicationFactor.TryParse(text, out ReplicationFactor? factor, out _).ShouldBe(total is not null);
        factor?.Total.ShouldBe(total!.Value);
        factor?.ToString().ShouldBe(written);
        if (factor is null)
            return;
        ReplicationFactor.TryParse(factor.ToString(), out ReplicationFactor? again, out _).ShouldBeTrue();
        again.ShouldBe(factor);
    }

    [Theory]
    [InlineData("0", "1 to 16")]
    [InlineData("17", "1 to 16")]
    [InlineData("-1", "1 to 16")]
    [InlineData("", "1 to 16")]
    [InlineData("many", "1 to 16")]
    [InlineData("dc1:3,dc2", "'dc2' is not a data center")]
    [InlineData("dc1:3,dc2:x", "'dc2:x' is not a data center")]
    [InlineData("dc1:3,dc2:0", "dc2 has a replica count of 0. Omit")]
    [InlineData("dc1:17", "at most 16")]
    [InlineData("dc1:9,dc2:8", "not 17")]
    [InlineData("dc1:2147483647,dc2:2147483647", "at most 16")]
    [InlineData("dc1:2,dc1:1", "listed twice")]
    [InlineData(":2", "The name of a data center")]
    public void Invalid_text_is_refused_with_a_reason(string text, string problem)
    {
        ReplicationFactor.TryParse(text, out ReplicationFactor? factor, out string message).ShouldBeFalse();
        factor.ShouldBeNull();
        message.ShouldContain(problem);
    }
}
