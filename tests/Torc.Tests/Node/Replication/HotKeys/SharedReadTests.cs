namespace Torc.Tests.Node.Replication.HotKeys;

/// <summary>
/// Tests that concurrent reads of a hot key share one quorum round, yet see every write that was acknowledged before
/// they arrived.
/// </summary>
public sealed class SharedReadTests
{
    private readonly LoopCluster _cluster = HotCluster.Make();

    private int TimesAsked => Enumerable.Range(0, 5).Sum(node => _cluster[node].TimesAsked);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reads_that_wait_ask_a_quorum_once_and_the_value_does_not_travel_again(bool isReplica)
    {
        LoopNode node = _cluster.NodeOf(isReplica);
        string value = new('v', 5_000);
        node.Call("SET", "k", value);
        _cluster.Heat(node, "GET k");
        (int asked, long sent, long hits) = (TimesAsked, _cluster.BytesSent, node.Node.Keys.Hits);

        for (int turn = 0; turn < 20; turn++)
            node.SendAll("GET k", "STRLEN k");
        _cluster.Run();

        node.TakeOutput().ShouldBe(string.Join(' ', $"$5000 {value} :5000".Times(20)));
        (TimesAsked - asked).ShouldBe(2, "one round for the first pipeline, and one for all that waited behind it");
        (_cluster.BytesSent - sent).ShouldBeLessThan(1_000);
        (node.Node.Keys.Hits - hits).ShouldBe(40);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_shares_no_round_that_began_before_it_came(bool isReplica)
    {
        LoopNode node = _cluster.NodeOf(isReplica), writer = _cluster.FirstReplica();
        writer.Call("SET", "k", "old");
        _cluster.Heat(node, "GET k");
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
    public void A_kept_value_ends_with_its_deadline_a_delete_and_a_flush()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false), writer = _cluster.FirstReplica();
        writer.Call("SET", "k", "v", "PX", "1000");
        _cluster.Heat(node, "GET k");
        node.Call("GET", "k").ShouldBe("$1 v");
        _cluster.WallMs += 1_000;
        node.Call("GET", "k").ShouldBe("$-1");

        foreach (string[] end in (string[][])[["DEL", "k"], ["FLUSHALL"]])
        {
            writer.Call("SET", "k", "w");
            node.Call("GET", "k").ShouldBe("$1 w");
            writer.Call(end);
            node.Call("GET", "k").ShouldBe("$-1");
        }
    }

    [Fact]
    public void A_kept_value_answers_nothing_without_a_quorum()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false);
        node.Call("SET", "k", "v");
        _cluster.Heat(node, "GET k");
        Array.ForEach(node.ReplicasOf("k")[..2], replica => _cluster.Kill(replica));

        node.SendAll("GET k".Times(3));
        _cluster.Run();

        node.TakeReplies().Select(static reply => reply.Text.Split(' ')[0]).ShouldBe("UNAVAILABLE".Times(3));
    }

    [Fact]
    public void A_replica_that_stands_still_is_passed_by()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false);
        node.Call("SET", "k", "v");
        _cluster.Heat(node, "GET k");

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
    public void Of_a_large_collection_the_same_commands_share_their_answer_and_others_spread_over_all_replicas()
    {
        LoopNode node = _cluster.NodeOf(isReplica: false);
        node.Call(["ZADD", "k", .. Enumerable.Range(0, 3_000).SelectMany(static member => (string[])[$"{member}", $"m{member}"])]).ShouldBe(":3000");
        _cluster.Heat(node, "ZRANGE k 0 0");
        long spared = node.Node.HotKeys.Coalescing.Reads;
        int[] before = [.. Enumerable.Range(0, 5).Select(other => _cluster[other].ForwardsReceived)];

        node.SendAll("ZRANGE k 0 0".Times(10));
        for (int member = 10; member < 19; member++)
            node.SendAll($"ZRANK k m{member}");
        _cluster.Run();

        node.TakeOutput().ShouldBe(string.Join(' ', [.. "*1 $2 m0".Times(10), .. Enumerable.Range(10, 9).Select(static rank => $":{rank}")]));
        (node.Node.HotKeys.Coalescing.Reads - spared).ShouldBe(9);
        node.ReplicasOf("k").ShouldAllBe(replica => _cluster[replica].ForwardsReceived - before[replica] >= 3);
    }

    [Fact]
    public void A_key_is_tamed_by_its_rate_and_let_go_when_it_has_cooled()
    {
        LoopCluster cluster = HotCluster.Make(new());
        LoopNode node = cluster.NodeOf(isReplica: false);

        TamedAfterASecond(readsPerTick: 5).ShouldBe(0);
        TamedAfterASecond(readsPerTick: 20).ShouldBe(1);
        cluster.Elapse(1_500);
        node.Node.HotKeys.Coalescing.Keys.ShouldBe(0);

        int TamedAfterASecond(int readsPerTick)
        {
            for (int tick = 0; tick < 50; tick++, cluster.Elapse(20))
                node.CallTogether("GET k".Times(readsPerTick));
            return node.Node.HotKeys.Coalescing.Keys;
        }
    }
}
