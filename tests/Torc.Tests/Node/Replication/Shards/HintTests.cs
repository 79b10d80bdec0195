using Torc.Node;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests hinted handoff on six nodes, where node 0 is the key's first replica. The tests use the minimal commands of
/// <see cref="TestCommands"/>: <c>put</c> is SET, <c>see</c> is GET, <c>add</c> is INCR, and <c>level</c> sets the read
/// and write consistency levels.
/// </summary>
public class HintTests
{
    private const string One = "0";
    private const string Quorum = "2";
    private const string AllReplicas = "3";
    private const int Nodes = 6;

    [Fact]
    public void Hints_count_toward_a_plain_write_and_are_delivered_when_the_replicas_return()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out int[] others);
        cluster.Kill(replicas[1]);
        cluster.Kill(replicas[2]);
        cluster[0].Call("put", key, "v").ShouldBe("+OK");
        HintBytes(cluster, replicas[1]).ShouldBeGreaterThan(0);
        HintBytes(cluster, replicas[2]).ShouldBeGreaterThan(0);
        others.Count(node => cluster[node].HintBytesFor(replicas[1]) + cluster[node].HintBytesFor(replicas[2]) > 0).ShouldBe(2, "one fallback for each");
        ReviveWithoutCoordinator(cluster, replicas[1], replicas[2]);
        // The coordinator is down, so only the hints can have delivered the write.
        cluster[replicas[1]].Call("level", One, One);
        cluster[replicas[1]].CallAndWait("see", key).ShouldBe("+v");
        cluster[replicas[2]].Call("level", One, One);
        cluster[replicas[2]].CallAndWait("see", key).ShouldBe("+v");
        HintBytes(cluster, replicas[1]).ShouldBe(0);
        HintBytes(cluster, replicas[2]).ShouldBe(0);
        cluster.Events.Count(nodeEvent => nodeEvent.Kind == NodeEventKind.HintDelivered).ShouldBe(2);
        cluster.Events.Count(nodeEvent => nodeEvent.Kind == NodeEventKind.HintsDelivered).ShouldBe(2);
    }

    [Fact]
    public void A_hint_does_not_count_while_a_majority_of_the_replicas_is_up()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out _);
        cluster.Kill(replicas[2]);
        cluster.Cut(0, replicas[1]);

        cluster[0].Call("put", key, "v").ShouldBe("");
        HintBytes(cluster, replicas[2]).ShouldBeGreaterThan(0);

        cluster.Heal(0, replicas[1]);
        cluster.Run();
        cluster[0].TakeOutput().ShouldBe("+OK");
    }

    [Fact]
    public void Without_sloppy_quorums_hints_are_stored_and_delivered_but_never_counted()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out _, sloppy: false);
        cluster.Kill(replicas[2]);
        cluster[0].Call("put", key, "kept").ShouldBe("+OK");
        HintBytes(cluster, replicas[2]).ShouldBeGreaterThan(0);
        cluster.Kill(replicas[1]);
        cluster[0].Call("put", key, "v").ShouldStartWith("-UNAVAILABLE the write needs 2 of 3 replicas, but only 1 is up and in sync;");
        ReviveWithoutCoordinator(cluster, replicas[2]);
        cluster[replicas[2]].Call("level", One, One);
        cluster[replicas[2]].CallAndWait("see", key).ShouldBe("+kept");
        HintBytes(cluster, replicas[2]).ShouldBe(0);
    }

    [Fact]
    public void Hints_do_not_count_at_level_ALL_or_for_a_read_modify_write()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out _);
        cluster.Kill(replicas[1]);
        cluster[0].Call("add", key).ShouldBe(":1");
        cluster[0].Call("level", Quorum, AllReplicas);
        cluster[0].Call("put", key, "v").ShouldStartWith("-UNAVAILABLE");
        cluster[0].Call("level", Quorum, Quorum);
        cluster.Kill(replicas[2]);
        cluster[0].Call("add", key).ShouldStartWith("-UNAVAILABLE");
        cluster[0].Call("put", key, "5").ShouldBe("+OK");
    }

    [Fact]
    public void Without_a_spare_node_nothing_is_hinted()
    {
        var cluster = new LoopCluster(3, commands: TestCommands.Table);
        cluster.Kill(1);
        cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        cluster.Kill(2);
        cluster[0].Call("put", "k", "v").ShouldStartWith("-UNAVAILABLE the write needs 2 of 3 replicas, but only 1 is up and in sync");
        cluster.Events.ShouldNotContain(nodeEvent => nodeEvent.Kind == NodeEventKind.HintStored);
    }

    [Fact]
    public void Hints_count_once_the_majority_goes_down_during_the_write()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out _);
        cluster.Cut(0, replicas[1]);
        cluster.Cut(0, replicas[2]);
        cluster[0].Call("put", key, "v").ShouldBe("");
        cluster.Kill(replicas[2]);
        cluster.Run();
        cluster[0].TakeOutput().ShouldBe("");
        HintBytes(cluster, replicas[1]).ShouldBe(0);
        HintBytes(cluster, replicas[2]).ShouldBeGreaterThan(0);
        cluster.Kill(replicas[1]);
        cluster.Run();
        cluster[0].TakeOutput().ShouldBe("+OK");
    }

    [Fact]
    public void A_fallback_that_goes_down_is_replaced()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out int[] others);
        cluster.Kill(replicas[1]);
        cluster.Kill(replicas[2]);
        foreach (int other in others)
            cluster.Cut(0, other);
        cluster[0].Call("put", key, "v").ShouldBe("");
        cluster.Kill(others[0]);
        cluster.Kill(others[1]);
        cluster.Heal(0, others[2]);
        cluster.Run();
        cluster[0].TakeOutput().ShouldBe("+OK");
        (cluster[others[2]].HintBytesFor(replicas[1]) + cluster[others[2]].HintBytesFor(replicas[2])).ShouldBeGreaterThan(0);
    }

    [Fact]
    public void Hints_for_one_key_merge_and_the_newest_is_delivered()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out _);
        cluster.Kill(replicas[2]);
        cluster[0].Call("put", key, "first").ShouldBe("+OK");
        long singleHintBytes = HintBytes(cluster, replicas[2]);
        for (int i = 0; i < 20; i++)
            cluster[0].Call("put", key, "again").ShouldBe("+OK");
        HintBytes(cluster, replicas[2]).ShouldBe(singleHintBytes, "the merged hint has the size of a single one");
        ReviveWithoutCoordinator(cluster, replicas[2]);
        cluster[replicas[2]].Call("level", One, One);
        cluster[replicas[2]].CallAndWait("see", key).ShouldBe("+again");
        cluster.Events.Count(nodeEvent => nodeEvent.Kind == NodeEventKind.HintDelivered).ShouldBe(1);
    }

    [Fact]
    public void A_hint_is_kept_until_its_target_acknowledges_it()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out int[] others);
        cluster.Kill(replicas[2]);
        cluster[0].Call("put", key, "v").ShouldBe("+OK");
        int fallback = others.Single(node => cluster[node].HintBytesFor(replicas[2]) > 0);
        cluster.RestartLinks(replicas[2]);
        cluster.Run();
        cluster.Cut(replicas[2], fallback);
        cluster.Elapse(1_500);
        cluster[fallback].HintBytesFor(replicas[2]).ShouldBeGreaterThan(0, "the delivery may have been lost");
        cluster.Heal(replicas[2], fallback);
        cluster.Elapse(6_000);
        cluster[fallback].HintBytesFor(replicas[2]).ShouldBe(0);
    }

    [Fact]
    public void A_hint_over_the_budget_is_refused_and_later_writes_fail_fast()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out _, options: new NodeOptions { HintBytesPerTargetMax = 100 });
        cluster.Kill(replicas[1]);
        cluster.Kill(replicas[2]);
        string large = new('x', 200);
        cluster[0].Call("put", key, large).ShouldStartWith("-TIMEOUT write: 1 of 2");
        for (int i = 0; i < Nodes; i++)
            cluster[0].Call("put", key, large);
        cluster[0].Call("put", key, large).ShouldStartWith(
            "-UNAVAILABLE the write needs 2 of 3 replicas, but only 1 is up and in sync, "
            + "and no other node can store hints;");
        HintBytes(cluster, replicas[1]).ShouldBe(0);
        cluster.Events.Count(nodeEvent => nodeEvent.Kind == NodeEventKind.HintBudgetSpent).ShouldBeGreaterThan(0);
        cluster.Elapse(cluster.Options.HintRefusalMs + 100);
        cluster[0].Call("put", key, "v").ShouldBe("+OK", "the fallbacks are tried again, and this hint fits");
    }

    [Fact]
    public void A_long_outage_stops_new_hints_but_keeps_existing_ones()
    {
        LoopCluster cluster = Make(out string key, out int[] replicas, out _, options: new NodeOptions { HintLifetimeMs = 5_000 });
        cluster.Kill(replicas[1]);
        cluster.Kill(replicas[2]);
        cluster[0].Call("put", key, "early").ShouldBe("+OK");
        cluster.Elapse(6_000);
        cluster[0].Call("put", key, "late").ShouldStartWith("-UNAVAILABLE");
        HintBytes(cluster, replicas[1]).ShouldBeGreaterThan(0);
        ReviveWithoutCoordinator(cluster, replicas[1], replicas[2]);
        cluster[replicas[1]].Call("level", One, One);
        cluster[replicas[1]].CallAndWait("see", key).ShouldBe("+early");
    }

    [Fact]
    public void Many_hints_are_delivered_a_few_at_a_time()
    {
        LoopCluster cluster = Make(out _, out int[] replicas, out _, options: new NodeOptions { HintReplaysMax = 2, HintReplayBytesPerTickMax = 64 });
        const int keys = 60;
        cluster.Kill(replicas[2]);
        for (int i = 0; i < keys; i++)
            cluster[i % Nodes == replicas[2] ? 0 : i % Nodes].Call("put", $"many{i}", "v").ShouldBe("+OK");
        int stored = cluster.Events.Count(nodeEvent => nodeEvent.Kind == NodeEventKind.HintStored);
        stored.ShouldBeGreaterThan(10);
        cluster.RestartLinks(replicas[2]);
        cluster.Run();
        cluster.Elapse(20);
        cluster.Events.Count(nodeEvent => nodeEvent.Kind == NodeEventKind.HintDelivered).ShouldBeLessThan(stored);
        cluster.Elapse(10_000);
        cluster.Events.Count(nodeEvent => nodeEvent.Kind == NodeEventKind.HintDelivered).ShouldBe(stored);
        HintBytes(cluster, replicas[2]).ShouldBe(0);
    }

    private static LoopCluster Make(out string key, out int[] replicas, out int[] others, bool sloppy = true, NodeOptions? options = null)
    {
        var cluster = new LoopCluster(Nodes, commands: TestCommands.Table, sloppy: sloppy, options: options);
        key = Enumerable.Range(0, 1_000).Select(static i => $"key{i}").First(name => cluster[0].ReplicasOf(name)[0] == 0);
        int[] owners = [.. cluster[0].ReplicasOf(key).Select(static node => (int)node)];
        replicas = owners;
        others = [.. Enumerable.Range(0, Nodes).Except(owners)];
        return cluster;
    }

    /// <summary>
    /// Reconnects nodes to all peers except the coordinator, so that its writes can reach them only as hints.
    /// </summary>
    private static void ReviveWithoutCoordinator(LoopCluster cluster, params int[] nodes)
    {
        cluster.Kill(0);
        foreach (int node in nodes)
            cluster.RestartLinks(node);
        cluster.Kill(0);
        cluster.Run();
        cluster.Elapse(2_000);
    }

    private static long HintBytes(LoopCluster cluster, int target) =>
        Enumerable.Range(0, Nodes).Sum(node => cluster[node].HintBytesFor(target));
}
