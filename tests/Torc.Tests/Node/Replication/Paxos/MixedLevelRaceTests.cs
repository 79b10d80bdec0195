namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Node 2 acknowledges a write alone, with a timestamp that is ahead of node 0's clock. A later write at ALL through
/// node 0 is stored by a quorum before that write arrives, and must still take effect after it.
/// </summary>
public sealed class MixedLevelRaceTests
{
    private readonly LoopCluster _cluster = new(3);
    private readonly string _key;

    public MixedLevelRaceTests()
    {
        _key = Enumerable.Range(0, 100).Select(static index => $"key{index}")
            .First(key => _cluster[0].ReplicasOf(key) is [0, 1, 2]);
        _cluster[0].Call("TORC.CONSISTENCY", "READ", "ALL", "WRITE", "ALL").ShouldBe("+OK");
    }

    [Theory]
    [InlineData("ONE")]
    [InlineData("LOCAL_ONE")]
    public void A_SET_at_ALL_replaces_an_earlier_write_with_a_later_timestamp(string level)
    {
        SetOnNode2Alone(level);

        _cluster[0].Call("SET", _key, "later").ShouldBeEmpty();

        HealAndTakeReply().ShouldBe("+OK");
        _cluster[0].CallAndWait("GET", _key).ShouldBe("$5 later");
    }

    [Fact]
    public void An_update_at_ALL_sees_an_earlier_write_although_its_node_wrote_the_key_before()
    {
        _cluster[0].CallAndWait("INCR", _key).ShouldBe(":1");
        SetOnNode2Alone("ONE");

        _cluster[0].Call("INCR", _key).ShouldBeEmpty();

        HealAndTakeReply().ShouldBe(":10");
        _cluster[0].CallAndWait("GET", _key).ShouldBe("$2 10");
    }

    [Fact]
    public void A_SET_at_ALL_is_not_repeated_after_a_concurrent_write_at_QUORUM()
    {
        _cluster.Cut(2, 0);
        _cluster.Cut(2, 1);
        _cluster[2].ClockErrorMs = 5;
        _cluster[2].Call("SET", _key, "other").ShouldBeEmpty();
        _cluster[0].Call("SET", _key, "first").ShouldBeEmpty();
        _cluster[1].Call("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        _cluster[1].Call("GET", _key).ShouldBe("$5 first");

        HealAndTakeReply().ShouldBe("+OK");

        _cluster[2].TakeOutput().ShouldBe("+OK");
        _cluster[0].CallAndWait("GET", _key).ShouldBe("$5 other");
    }

    /// <summary>Each write advances the node's logical clock, while the wall clocks stand still.</summary>
    private void SetOnNode2Alone(string level)
    {
        _cluster.Cut(2, 0);
        _cluster.Cut(2, 1);
        _cluster[2].Call("TORC.CONSISTENCY", "WRITE", level).ShouldBe("+OK");
        for (int value = 0; value < 10; value++)
            _cluster[2].Call("SET", _key, $"{value}").ShouldBe("+OK");
    }

    private string HealAndTakeReply()
    {
        _cluster.Heal(2, 0);
        _cluster.Heal(2, 1);
        _cluster.Elapse(500);
        return _cluster[0].TakeOutput();
    }
}
