using Torc.Server.Platform.Settings;

namespace Torc.Tests.Server.Platform.Settings;

public sealed class ThreadCountsTests
{
    [Theory]
    [InlineData(0, 1, false, 1, 1)]
    [InlineData(0, 2, false, 2, 1)]
    [InlineData(0, 3, false, 2, 1)]
    [InlineData(0, 2, true, 1, 1)]
    [InlineData(0, 16, false, 8, 8)]
    [InlineData(1, 2, false, 1, 1)]
    [InlineData(3, 2, true, 3, 3)]
    public void Only_a_small_node_without_peers_or_a_log_has_more_loops_than_shards(
        int configured, int cpus, bool hasPeersOrLog, int loops, int shards)
    {
        var counts = new ThreadCounts(configured, cpus);

        (counts.EventLoops(hasPeersOrLog), counts.Shards).ShouldBe((loops, shards));
    }
}
