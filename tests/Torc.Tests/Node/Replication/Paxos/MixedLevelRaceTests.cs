using System.Text;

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

    [Fact]
    public void An_update_at_ALL_does_not_share_a_read_that_began_before_it()
    {
        _cluster.Cut(1, 0);
        _cluster[0].Call("INCR", _key).ShouldBeEmpty();
        SetOnNode2Alone("ONE");
        _cluster[0].ReceiveFromOther(Encoding.ASCII.GetBytes($"TORC.CONSISTENCY WRITE ALL\r\nINCR {_key}\r\n"));

        _cluster.Heal(1, 0);
        _cluster.Run();
        HealAndTakeReply();

        _cluster[0].CallAndWait("GET", _key).ShouldBe("$2 10");
    }

    [Theory]
    [InlineData("ALL", "EXPIRE")]
    [InlineData("ALL", "INCRBY")]
    [InlineData("EACH_QUORUM", "EXPIRE")]
    [InlineData("EACH_QUORUM", "INCRBY")]
    public void A_SET_is_not_acknowledged_if_it_has_been_merged_with_an_earlier_local_update(string level, string update)
    {
        var cluster = new LoopCluster(nodes: 6, dataCenters: 2);
        (int Far, int Near)[] links =
            [.. from far in (int[])[1, 3, 5] from near in (int[])[0, 2, 4] select (far, near)];
        cluster[0].Call("TORC.CONSISTENCY", "READ", "ALL", "WRITE", level).ShouldBe("+OK");
        cluster[1].Call("TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        cluster[0].CallAndWait("SET", "k", "0").ShouldBe("+OK");
        Array.ForEach(links, link => cluster.Cut(link.Far, link.Near));
        for (int count = 0; count < 10; count++)
            cluster[1].Call(update, "k", "100").ShouldStartWith(":");

        cluster[0].Call("SET", "k", "7").ShouldBeEmpty();
        Array.ForEach(links, link => cluster.Heal(link.Far, link.Near));
        cluster.Elapse(500);

        cluster[0].TakeOutput().ShouldStartWith("-TIMEOUT");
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
