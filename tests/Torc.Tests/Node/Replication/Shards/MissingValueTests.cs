namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// A data center with one replica has received a key's new expiry time, but missed the write of its value. The key
/// exists, so a read or an update must either get the value or fail with UNAVAILABLE. It must never treat the key as
/// missing.
/// </summary>
public sealed class MissingValueTests
{
    private readonly LoopCluster _cluster = new(3, dataCenters: 3, options: new() { RelaysWrites = false });
    private readonly string _key;

    public MissingValueTests()
    {
        _key = Enumerable.Range(0, 1_000).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name)[0] == 0);
        foreach (int node in new[] { 0, 1, 2 })
            _cluster[node].Call("TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        _cluster[0].Send("SET", _key, "value").ShouldBe("+OK");
        _cluster.DropFrames(0, 1);
        _cluster.DropFrames(0, 2);
        _cluster[0].Call("EXPIRE", _key, "1000").ShouldBe(":1");
        _cluster.Run();
    }

    [Theory]
    [InlineData("LOCAL_QUORUM")]
    [InlineData("LOCAL_ONE")]
    [InlineData("ONE")]
    public void A_read_asks_the_other_data_centers(string level)
    {
        _cluster[1].Call("TORC.CONSISTENCY", "READ", level).ShouldBe("+OK");
        _cluster[1].Call("GET", _key).ShouldBe("$5 value");
        _cluster[1].Call("EXISTS", _key).ShouldBe(":1");
    }

    [Fact]
    public void A_quorum_read_waits_for_a_replica_that_has_the_value()
    {
        _cluster.Cut(0, 1);
        _cluster.Cut(0, 2);
        _cluster[1].Call("TORC.CONSISTENCY", "READ", "QUORUM").ShouldBe("+OK");
        _cluster[1].Send("GET", _key).ShouldBe("");
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe("", "the two replicas that answered lack the value");
        _cluster.Heal(0, 1);
        _cluster.Heal(0, 2);
        _cluster.Run();
        _cluster[1].TakeOutput().ShouldBe("$5 value");
    }

    [Fact]
    public void An_update_fetches_the_value_from_another_data_center()
    {
        _cluster[1].Call("APPEND", _key, "s").ShouldBe(":6");
        _cluster[2].Call("GET", _key).ShouldBe("$6 values");
    }

    [Fact]
    public void An_unreachable_value_gives_UNAVAILABLE_instead_of_nil()
    {
        _cluster.Kill(0);
        _cluster[1].Call("GET", _key).ShouldStartWith("-UNAVAILABLE the value of this key is on replicas that are down");
        _cluster[1].Call("APPEND", _key, "s").ShouldStartWith("-UNAVAILABLE the value of this key is on replicas that are down");
        _cluster.RestartLinks(0);
        _cluster.Elapse(10_000);
        _cluster[1].Call("GET", _key).ShouldBe("$5 value");
    }
}
