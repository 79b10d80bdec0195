namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// One of three nodes has a clock that is an hour off. It must compute and check expiry times with the time that its
/// peers report.
/// </summary>
public sealed class WrongClockTests
{
    private const int Wrong = 1;
    private const int Keys = 12;
    private readonly LoopCluster _cluster = new(3);

    [Theory]
    [InlineData(3_600_000)]
    [InlineData(-3_600_000)]
    public void Keys_expire_on_time_on_every_node(long errorMs)
    {
        _cluster[Wrong].ClockErrorMs = errorMs;
        _cluster.Elapse(1_000);
        _cluster[Wrong].Node.View.ClockIsTrusted.ShouldBeFalse();
        for (int key = 0; key < Keys; key++)
        {
            _cluster[Wrong].CallAndWait("SET", $"long{key}", "v", "EX", "1800").ShouldBe("+OK");
            _cluster[key % 3].CallAndWait("SET", $"short{key}", "v", "PX", "2000").ShouldBe("+OK");
        }
        _cluster.Elapse(1_000);
        ExpectAll("long", "$1 v");
        ExpectAll("short", "$1 v");
        _cluster[Wrong].CallAndWait("TTL", "long0").ShouldBe(":1799");
        _cluster[Wrong].CallAndWait("TIME").ShouldStartWith($"*2 $10 {_cluster.WallMs / 1000} ");

        _cluster.Elapse(1_500);
        ExpectAll("short", "$-1");
        ExpectAll("long", "$1 v");
    }

    [Fact]
    public void A_clock_jump_expires_no_key_even_before_the_peers_have_reported_it()
    {
        _cluster.Elapse(1_000);
        _cluster[0].CallAndWait("SET", "key", "v", "EX", "1800").ShouldBe("+OK");
        _cluster[Wrong].ClockErrorMs = 3_600_000;
        _cluster[Wrong].CallAndWait("GET", "key").ShouldBe("$1 v");
        _cluster.Elapse(5_000);
        _cluster[Wrong].ClockErrorMs = 0;
        _cluster[Wrong].CallAndWait("GET", "key").ShouldBe("$1 v", "the key must exist after the clock is corrected");
    }

    private void ExpectAll(string prefix, string reply)
    {
        for (int key = 0; key < Keys; key++)
        {
            for (int node = 0; node < 3; node++)
                _cluster[node].CallAndWait("GET", $"{prefix}{key}").ShouldBe(reply, $"{prefix}{key} through node {node}");
        }
    }
}
