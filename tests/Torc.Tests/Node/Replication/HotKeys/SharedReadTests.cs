namespace Torc.Tests.Node.Replication.HotKeys;

/// <summary>
/// Tests that concurrent reads of a hot key share one quorum round, yet see every write that was acknowledged before
/// they arrived.
/// </summary>
public sealed class SharedReadTests
{
    private readonly LoopCluster _cluster = HotCluster.Make();

    private int ReadsReceived => Enumerable.Range(0, 5).Sum(node => _cluster[node].ReadsReceived);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Waiting_reads_share_one_quorum_round_and_the_value_is_not_sent_again(bool isReplica)
    {
        LoopNode node = _cluster.NodeOf(isReplica);
        string value = new('v', 5_000);
        node.Call("SET", "k", value);
        _cluster.MakeHot(node, "GET k");
        (int reads, long sent, long hits) = (ReadsReceived, _cluster.BytesSent, node.Node.KeyStats.Hits);

        for (int turn = 0; turn < 20; turn++)
            node.SendAll("GET k", "STRLEN k");
        _cluster.Run();

        node.TakeOutput().ShouldBe(string.Join(' ', $"$5000 {value} :5000".Times(20)));
        (ReadsReceived - reads).ShouldBe(2, "one round for the first pipeline, and one for all that waited behind it");
        (_cluster.BytesSent - sent).ShouldBeLessThan(1_000);
        (node.Node.KeyStats.Hits - hits).ShouldBe(40);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_does_not_join_a_round_that_began_before_it_arrived(bool isReplica)
    {
        LoopNode node = _cluster.NodeOf(isReplica), writer = _cluster.FirstReplica();
        writer.Call("SET", "k", "old");
        _cluster.MakeHot(node, "GET k");
        int[] others = [.. Enumerable.Range(0, 5).Where(other => other != node.Index)];
        Array.ForEach(others, other => _cluster.Cut(other, node.Index));

        node.SendAll("GET k");
        _cluster.Run();
        writer.Call("SET", "k", "new").ShouldBe("+OK");
        node.SendAll("GET k");
        Array.ForEach(others, other => _cluster.Heal(other, node.Index));
        _cluster.Run();

        node.TakeOutput().ShouldBe("$3 old $3 new");
    }

    [Fact]
    public void A_node_that_is_not_a_replica_reads_an_unchanged_key_in_one_round_trip()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false);
        node.Call("SET", "k", "v");
        _cluster.MakeHot(node, "GET k");
        node.Call("GET", "k").ShouldBe("$1 v");
        foreach (ushort from in node.ReplicasOf("k"))
            Array.ForEach(node.ReplicasOf("k"), to => _cluster.Cut(from, to)); // a second round trip would need these

        node.Call("GET", "k").ShouldBe("$1 v");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_replica_that_missed_a_write_cannot_confirm_the_cached_value(int stale)
    {
        LoopNode node = _cluster.NodeOf(isReplica: false);
        ushort[] replicas = node.ReplicasOf("k");
        LoopNode writer = _cluster[replicas[(stale + 1) % replicas.Length]];
        writer.Call("SET", "k", "old");
        _cluster.MakeHot(node, "GET k");
        node.Call("GET", "k").ShouldBe("$3 old");
        _cluster.Cut(writer.Index, replicas[stale]);
        writer.Call("SET", "k", "new").ShouldBe("+OK");
        _cluster.DropFrames(writer.Index, replicas[stale]);
        _cluster.Heal(writer.Index, replicas[stale]);

        node.Call("GET", "k").ShouldBe("$3 new");
    }

    [Fact]
    public void A_cached_value_is_invalidated_by_expiry_delete_and_flush()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false), writer = _cluster.FirstReplica();
        writer.Call("SET", "k", "v", "PX", "1000");
        _cluster.MakeHot(node, "GET k");
        node.Call("GET", "k").ShouldBe("$1 v");
        _cluster.WallMs += 1_000;
        node.Call("GET", "k").ShouldBe("$-1");

        foreach (string[] removal in (string[][])[["DEL", "k"], ["FLUSHALL"]])
        {
            writer.Call("SET", "k", "w");
            node.Call("GET", "k").ShouldBe("$1 w");
            writer.Call(removal);
            node.Call("GET", "k").ShouldBe("$-1");
        }
    }

    [Fact]
    public void A_cached_value_is_not_served_without_a_quorum()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false);
        node.Call("SET", "k", "v");
        _cluster.MakeHot(node, "GET k");
        Array.ForEach(node.ReplicasOf("k")[..2], replica => _cluster.Kill(replica));

        node.SendAll("GET k".Times(3));
        _cluster.Run();

        node.TakeReplies().Select(static reply => reply.Text.Split(' ')[0]).ShouldBe("UNAVAILABLE".Times(3));
    }

    [Fact]
    public void A_stalled_replica_is_skipped()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false);
        node.Call("SET", "k", "v");
        _cluster.MakeHot(node, "GET k");

        foreach (ushort replica in node.ReplicasOf("k"))
        {
            _cluster.Paused = replica;
            node.SendAll("GET k", "GET k");
            _cluster.Elapse(300);
            node.TakeOutput().ShouldBe("$1 v $1 v");
            _cluster.Paused = -1;
            _cluster.Elapse(100);
        }
    }

    [Fact]
    public void Equal_reads_of_a_large_collection_share_a_reply_and_others_spread_over_the_replicas()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false);
        node.Call(["ZADD", "k", .. Enumerable.Range(0, 3_000).SelectMany(static member => (string[])[$"{member}", $"m{member}"])]).ShouldBe(":3000");
        _cluster.MakeHot(node, "ZRANGE k 0 0");
        long coalesced = node.Node.HotKeys.Coalescing.Reads;
        int[] before = [.. Enumerable.Range(0, 5).Select(other => _cluster[other].ForwardsReceived)];

        node.SendAll("ZRANGE k 0 0".Times(10));
        for (int member = 10; member < 19; member++)
            node.SendAll($"ZRANK k m{member}");
        _cluster.Run();

        node.TakeOutput().ShouldBe(string.Join(' ', [.. "*1 $2 m0".Times(10), .. Enumerable.Range(10, 9).Select(static rank => $":{rank}")]));
        (node.Node.HotKeys.Coalescing.Reads - coalesced).ShouldBe(9);
        node.ReplicasOf("k").ShouldAllBe(replica => _cluster[replica].ForwardsReceived - before[replica] >= 3);
    }

    [Fact]
    public void Coalescing_starts_at_a_high_request_rate_and_stops_when_the_key_cools()
    {
        LoopCluster cluster = HotCluster.Make(new());
        LoopNode node = cluster.NodeOf(isReplica: false);

        HotKeysAfterASecond(readsPerTick: 5).ShouldBe(0);
        HotKeysAfterASecond(readsPerTick: 20).ShouldBe(1);
        cluster.Elapse(1_500);
        node.Node.HotKeys.Coalescing.Keys.ShouldBe(0);

        int HotKeysAfterASecond(int readsPerTick)
        {
            for (int tick = 0; tick < 50; tick++, cluster.Elapse(20))
                node.CallPipelined("GET k".Times(readsPerTick));
            return node.Node.HotKeys.Coalescing.Keys;
        }
    }
}
