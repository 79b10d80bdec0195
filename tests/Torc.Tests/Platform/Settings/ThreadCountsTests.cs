using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Settings;

public sealed class ThreadCountsTests
{
    [Theory]
    [InlineData(0, 1, 1)]
    [InlineData(0, 2, 1)]
    [InlineData(0, 3, 1)]
    [InlineData(0, 4, 2)]
    [InlineData(0, 16, 8)]
    [InlineData(1, 16, 1)]
    [InlineData(3, 2, 3)]
    public void A_node_has_one_loop_for_every_two_cpus_unless_the_number_is_set(int configured, int cpus, int loops) =>
        ThreadCounts.EventLoops(configured, cpus).ShouldBe(loops);
}
