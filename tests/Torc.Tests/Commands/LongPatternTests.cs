using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Commands with patterns that are expensive for a backtracking matcher.</summary>
public sealed class LongPatternTests
{
    private readonly LoopNode _node = new LoopCluster(3)[0];

    [Theory]
    [InlineData("KEYS")]
    [InlineData("SCAN", "0", "MATCH")]
    [InlineData("HSCAN", "k", "0", "MATCH")]
    [InlineData("SSCAN", "k", "0", "MATCH")]
    [InlineData("ZSCAN", "k", "0", "MATCH")]
    [InlineData("PUBSUB", "CHANNELS")]
    [InlineData("PSUBSCRIBE", "news.*")]
    public void A_pattern_with_too_many_characters_between_two_stars_is_refused(params string[] command)
    {
        _node.Call([.. command, $"*{new string('?', 16_385)}*"]).ShouldStartWith(
            "-ERR the pattern has 16385 characters between two stars, and the limit is 16384");
        _node.Call([.. command, $"*{new string('?', 16_384)}*"]).ShouldStartWith("*");
    }

    [Fact]
    public void A_huge_pattern_is_not_prepared_again_for_each_partition()
    {
        const int partitions = 64;
        LoopNode node = new LoopCluster(1, partitions)[0];
        string pattern = $"[{new string('k', 200_000)}]";
        node.Call("MSET", "k", "v", "other", "v").ShouldBe("+OK");
        long before = GC.GetAllocatedBytesForCurrentThread();
        node.Call("KEYS", pattern).ShouldBe("*1 $1 k");
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(pattern.Length * partitions / 2);
    }

    [Fact]
    public void Long_keys_are_found_by_long_patterns()
    {
        string run = new('a', 15_000);
        string key = $"{run}{run}b{run}";
        _node.Call("SET", key, "v").ShouldBe("+OK");
        _node.Call("KEYS", $"*{run}b").ShouldBe("*0");
        _node.Call("KEYS", $"*{run}c*").ShouldBe("*0");
        _node.Call("KEYS", $"*[{new string('z', 20_000)}]").ShouldBe("*0");
        _node.Call("KEYS", $"*{run}b*").ShouldBe($"*1 ${key.Length} {key}");
        _node.Call("KEYS", key).ShouldBe($"*1 ${key.Length} {key}");
    }
}
