using Torc.Hosting;
using Torc.Platform.Settings;

namespace Torc.Tests.Hosting;

public sealed class ShardCountChangeTests
{
    [Theory]
    [InlineData(0, 8, 8)]
    [InlineData(0, 2, 4)]
    [InlineData(0, 32, 16)]
    [InlineData(1, 8, 1)]
    public void The_shard_count_grows_with_the_event_loops_unless_it_is_set_explicitly(int shards, int loops, int expected)
    {
        var options = new Dictionary<string, string> { ["shards"] = $"{shards}", ["event-loops"] = $"{loops}" };
        SettingValues settings = SettingSources.Read(options, new Dictionary<string, string>(), null);

        ShardCountChange.Wanted(settings, current: 4, partitions: 16).ShouldBe(expected);
    }
}
