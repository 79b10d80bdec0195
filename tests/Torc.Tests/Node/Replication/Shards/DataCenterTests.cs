using Torc.Core.Maps;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests consistency levels across two data centers, each with three nodes and three replicas. Nodes 0, 2 and 4 are in
/// one, and nodes 1, 3 and 5 in the other.
/// </summary>
public sealed class DataCenterTests
{
    private static readonly int[] Near = [0, 2, 4], Far = [1, 3, 5];
    private readonly LoopCluster _cluster = new(nodes: 6, dataCenters: 2);

    [Fact]
    public void Only_local_levels_succeed_while_the_other_data_center_is_unreachable()
    {
        CutOff();
        _cluster[0].Call("TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        for (int i = 0; i < 20; i++)
        {
            _cluster[0].Call("SET", $"key{i}", $"value{i}").ShouldBe("+OK");
            _cluster[0].Call("GET", $"key{i}").ShouldEndWith($" value{i}");
            _cluster[0].Call("INCR", $"count{i}").ShouldBe(":1");
            _cluster[0].Call("SET", $"key{i}", "x", "NX").ShouldBe("$-1");
        }
        foreach (string level in new[] { "QUORUM", "EACH_QUORUM", "ALL" })
        {
            _cluster[0].Call("TORC.CONSISTENCY", "READ", level, "WRITE", level).ShouldBe("+OK");
            _cluster[0].Call("SET", "key1", "y").ShouldStartWith("-UNAVAILABLE the write needs");
            _cluster[0].Call("GET", "key1").ShouldStartWith("-UNAVAILABLE the read needs");
        }
    }

    [Fact]
    public void Both_data_centers_write_during_a_partition_and_converge_afterward()
    {
        CutOff();
        foreach (int node in new[] { 0, 1 })
            _cluster[node].Call("TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        _cluster[0].Call("SET", "near", "1").ShouldBe("+OK");
        _cluster[1].Call("SET", "far", "2").ShouldBe("+OK");
        _cluster[1].Call("GET", "near").ShouldBe("$-1");
        Reconnect();
        _cluster.Elapse(10_000);
        _cluster[1].Call("GET", "near").ShouldBe("$1 1");
        _cluster[0].Call("GET", "far").ShouldBe("$1 2");
    }

    [Fact]
    public void A_local_write_reaches_the_other_data_center_without_waiting_for_it()
    {
        _cluster[0].Call("TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        foreach (int far in Far)
        {
            foreach (int near in Near)
                _cluster.Cut(far, near);
        }
        _cluster[0].Call("SET", "key", "value").ShouldBe("+OK");
        _cluster[1].Call("TORC.CONSISTENCY", "READ", "LOCAL_ONE").ShouldBe("+OK");
        _cluster[1].Call("GET", "key").ShouldBe("$5 value");
    }

    [Fact]
    public void Each_quorum_waits_for_both_data_centers()
    {
        _cluster[0].Call("TORC.CONSISTENCY", "WRITE", "EACH_QUORUM").ShouldBe("+OK");
        foreach (int near in Near)
        {
            _cluster.Cut(1, near);
            _cluster.Cut(3, near);
        }
        _cluster[0].Call("SET", "key", "value").ShouldBe("");
        foreach (int near in Near)
            _cluster.Heal(3, near);
        _cluster.Run();
        _cluster[0].TakeOutput().ShouldBe("+OK");
    }

    [Fact]
    public void A_local_read_contacts_no_remote_replica()
    {
        _cluster[0].Call("SET", "key", "value").ShouldBe("+OK");
        int before = Far.Sum(node => _cluster[node].ReadsReceived);
        _cluster[0].Call("TORC.CONSISTENCY", "READ", "LOCAL_QUORUM").ShouldBe("+OK");
        _cluster[0].Call("GET", "key").ShouldBe("$5 value");
        Far.Sum(node => _cluster[node].ReadsReceived).ShouldBe(before);
        _cluster[0].Call("TORC.CONSISTENCY", "READ", "EACH_QUORUM").ShouldBe("+OK");
        _cluster[0].Call("GET", "key").ShouldBe("$5 value");
        Far.Sum(node => _cluster[node].ReadsReceived).ShouldBe(before + 2);
    }

    [Fact]
    public void Scans_work_at_local_levels()
    {
        CutOff();
        _cluster[2].Call("TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        _cluster[2].Call("MSET", "a", "1", "b", "2").ShouldBe("+OK");
        _cluster[2].Call("KEYS", "*").Split(' ').Where(word => word is "a" or "b").Order().ShouldBe(["a", "b"]);
    }

    /// <summary>
    /// Node 1 is alone in its data center. The other two nodes form a majority that has missed its deletes.
    /// </summary>
    [Theory]
    [InlineData(ClusterLevel.AtomicUpdates - 1)]
    [InlineData(ClusterLevel.Newest)]
    public void An_update_at_ALL_sees_a_delete_that_only_one_data_center_has(byte level)
    {
        // Use many keys, because the replica that is asked first depends on the key.
        string[] keys = [.. Enumerable.Range(0, 20).Select(static i => $"key{i}")];
        var cluster = new LoopCluster(3, dataCenters: 2, levelMax: level);
        foreach (string key in keys)
            cluster[0].Call("SET", key, "old").ShouldBe("+OK");
        cluster[1].Call("TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        cluster.Cut(1, 0);
        cluster.Cut(1, 2);
        foreach (string key in keys)
            cluster[1].Call("DEL", key).ShouldBe(":1");
        foreach (int other in new[] { 0, 2 })
        {
            cluster.DropFrames(1, other);
            cluster.Heal(1, other);
        }

        cluster[0].Call("TORC.CONSISTENCY", "READ", "ALL", "WRITE", "ALL").ShouldBe("+OK");
        foreach (string key in keys)
        {
            cluster[0].Call("APPEND", key, "more").ShouldBe(":4");
            cluster[0].Call("GET", key).ShouldBe("$4 more");
        }
    }

    private void CutOff()
    {
        foreach (int far in Far)
            _cluster.Kill(far);
        // The remote nodes can still reach each other.
        foreach (int from in Far)
        {
            foreach (int to in Far)
                _cluster.Link(from, to);
        }
        _cluster.Elapse(1_000);
    }

    private void Reconnect()
    {
        foreach (int near in Near)
        {
            foreach (int far in Far)
            {
                _cluster.Link(near, far);
                _cluster.Link(far, near);
            }
        }
    }
}
