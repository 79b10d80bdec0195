namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests that FLUSHDB removes every write that was acknowledged before it, even if the write has a timestamp from a
/// clock that is ahead.
/// </summary>
public sealed class FlushTests
{
    private const int AheadMs = 300;
    private readonly LoopCluster _cluster = new(3, partitions: 1);

    [Fact]
    public void A_flush_removes_a_write_from_a_node_whose_clock_is_ahead()
    {
        WriteAhead("key");
        _cluster[1].Call("FLUSHDB").ShouldBe("+OK");
        _cluster[1].Call("GET", "key").ShouldBe("$-1");
        _cluster[0].Call("DBSIZE").ShouldBe(":0");
        _cluster[1].Call("SET", "key", "after").ShouldBe("+OK");
        _cluster[2].Call("GET", "key").ShouldBe("$5 after");
    }

    [Fact]
    public void A_flush_leaves_other_databases_unchanged()
    {
        WriteAhead("key");
        _cluster[1].Call("SELECT", "1");
        _cluster[1].Call("FLUSHDB").ShouldBe("+OK");
        _cluster[2].Call("GET", "key").ShouldBe("$5 value");
    }

    /// <summary>
    /// Writes through node 0 with a future timestamp. Node 1 misses the write, so its hybrid clock does not advance.
    /// </summary>
    private void WriteAhead(string key)
    {
        _cluster.Cut(0, 1);
        _cluster.WallMs += AheadMs;
        _cluster[0].Call("SET", key, "value").ShouldBe("+OK");
        _cluster.WallMs -= AheadMs;
        _cluster.DropFrames(0, 1);
        _cluster.Heal(0, 1);
    }
}
