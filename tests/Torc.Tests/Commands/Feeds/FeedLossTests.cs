using Torc.Core.Feeds;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Tests.Node;
using Torc.Tests.Node.Feeds;
using static Torc.Tests.Node.Feeds.RelayedFeed;

namespace Torc.Tests.Commands.Feeds;

/// <summary>Tests that consumers get an error if, and only if, a change feed may have lost entries.</summary>
public sealed class FeedLossTests
{
    private const string Read = $"XREAD STREAMS {StreamKey}", Broken = "-FEEDGAP feed f is broken";

    [Fact]
    public void Removing_a_majority_of_the_replicas_breaks_a_feed_until_it_is_created_again()
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed();
        string position = Write(cluster, "k1");
        cluster.Await($"XGROUP CREATE {StreamKey} g $").ShouldBe("+OK");
        Kill(cluster, 1, 2);
        Ask(cluster, new OperatorRequest.RecoverVoters([1, 2]));
        Ask(cluster, new OperatorRequest.Change(new ChangeRequest.Remove([1, 2])));

        cluster.InfoField("state").ShouldBe("broken");
        cluster.Await($"{Read} {position}").ShouldStartWith(Broken);
        cluster.Await($"XRANGE {StreamKey} ({position} +").ShouldStartWith(Broken);
        cluster.Await($"XREADGROUP GROUP g c STREAMS {StreamKey} >").ShouldStartWith(Broken);
        cluster.Relayed().ShouldBe(["k1=v"]);
        cluster.Await("TORC.FEED DROP f").ShouldBe("+OK");
        Write(cluster.WithFeed(), "k2");
        cluster.Await($"{Read} 0").ShouldContain("k2");
    }

    [Theory]
    [InlineData(false, "active")]
    [InlineData(true, "broken")]
    public void A_lost_disk_breaks_a_feed_only_if_another_replica_is_not_in_sync(bool losesBoth, string state)
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed();
        Kill(cluster, 2);
        if (losesBoth)
        {
            cluster.Kill(1);
            cluster.StartAt(1, cluster.AddressOf(1));
            cluster.Link(0, 1);
            cluster.Link(1, 0);
            cluster.Elapse(3_000);
        }
        cluster.RestartEmpty(2, losesIdentity: true);
        cluster.Elapse(10_000);

        cluster.InfoField("state").ShouldBe(state);
    }

    [Theory]
    [InlineData(4, "active")]
    [InlineData(3, "broken")]
    public void A_failover_breaks_a_feed_only_if_it_can_lose_writes(int nodes, string state)
    {
        LoopCluster cluster = new LoopCluster(nodes, dataCenters: 2, replicas: nodes).WithFeed();
        string position = Write(cluster, "k1"), site = cluster[0].Node.View.Map!.Nodes[0].DataCenter;
        Kill(cluster, 0, 2);
        cluster.Await($"TORC.CLUSTER FAILOVER {site} FORCE", node: 1).ShouldNotStartWith("-");
        Ask(cluster, ((TestHost)cluster.NodeHost).RequestedChanges[^1], node: 1);
        cluster.Await("SET k2 v", node: 1).ShouldBe("+OK");
        cluster.Elapse(1_000);

        cluster.Await("TORC.FEED INFO f", node: 1).ShouldContain(state);
        cluster.Await($"{Read} {position}", node: 1).ShouldContain(state == "broken" ? Broken : "k2");
    }

    [Fact]
    public void A_position_that_the_stream_does_not_have_is_a_gap()
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed();
        string first = Write(cluster, "k1"), time = $"{cluster.WallMs - 1}";

        cluster.Await($"{Read} {time}-7").ShouldStartWith("-FEEDGAP");
        cluster.Await($"XREAD BLOCK 100 STREAMS {StreamKey} {time}-7").ShouldStartWith("-FEEDGAP");
        cluster[1].CallPipelined("TORC.CONSISTENCY READ ONE", $"{Read} {time}-7").ShouldBe("+OK *-1");
        Write(cluster, "k2");
        cluster.Await($"{Read} {time}-7", node: 1).ShouldStartWith("-FEEDGAP");
        foreach (string position in new[] { first, time, "+", "0-0", cluster.InfoField("start-id") })
            cluster.Await($"{Read} {position}").ShouldContain("k2", customMessage: position);
    }

    [Theory]
    [InlineData($"{Read} @")]
    [InlineData($"XREAD BLOCK 20 STREAMS {StreamKey} @")]
    [InlineData($"XREAD STREAMS other {StreamKey} 0 @")]
    public void A_replica_that_has_missed_the_last_entry_reports_no_gap(string command)
    {
        LoopCluster cluster = new LoopCluster(3).WithFeed();
        int stale = cluster[0].ReplicasOf(StreamKey).Last(static node => node != 0);
        int[] others = [0, 3 - stale];
        Array.ForEach(others, node => cluster.Cut(node, stale));
        string position = Write(cluster, "k1");
        position.ShouldNotBe(cluster.InfoField("start-id"));
        Array.ForEach(others, node => cluster.DropFrames(node, stale));
        Array.ForEach(others, node => cluster.Heal(node, stale));

        cluster.Await(command.Replace("@", position, StringComparison.Ordinal), stale).ShouldBe("*-1");
    }

    [Fact]
    public void A_key_too_long_for_an_entry_breaks_the_feed_instead_of_stalling_its_snapshot()
    {
        LoopCluster cluster = new(1, replicas: 1);
        cluster.Await($"SET {new string('k', 140_000)} v").ShouldBe("+OK");
        cluster.WithFeed("SNAPSHOT");
        cluster[0].CallPipelined($"XREAD BLOCK 0 STREAMS {StreamKey} $").ShouldBe("");
        cluster.Elapse(6_000);

        cluster[0].Node.View.Map!.Feeds.Find("f")!.State.ShouldBe(FeedState.Active);
        cluster[0].TakeOutput().ShouldStartWith(Broken);
        cluster.Await($"{Read} 0").ShouldContain("snapshot");
    }

    [Fact]
    public void A_feed_can_be_dropped_while_partitions_move()
    {
        LoopCluster cluster = new LoopCluster(4, partitions: 32).WithFeed("STREAMS 8");
        var admin = new FeedAdministration(cluster);
        ((TestHost)cluster.NodeHost).RequestedChanges.Clear();
        var leave = new ClusterRequest(long.MaxValue, new OperatorRequest.Change(new ChangeRequest.Leave([3])));
        cluster[0].ControlTurn((control, outbox) => control.Submit(leave, cluster.Now, outbox));
        admin.Until(() => Enumerable.Range(0, 32).Any(cluster[0].Node.View.Map!.IsMoving));

        cluster[0].SendPipelined("MSET k1 v k2 v k3 v k4 v", "TORC.FEED DROP f");
        admin.Until(() => admin.Feed!.State == FeedState.Dropping);
        cluster[0].Node.View.Map!.IsChanging.ShouldBeTrue();

        admin.AwaitReply().ShouldBe("+OK +OK");
        admin.Until(() => !cluster[0].Node.View.Map!.IsChanging);
        Enumerable.Range(0, 3).Sum(admin.OutboxesOn).ShouldBe(0);
        admin.Run("KEYS __feed__:*", "EXISTS k1 k2 k3 k4").ShouldBe("*0 :4");
    }

    private static string Write(LoopCluster cluster, string key)
    {
        cluster.Await($"SET {key} v").ShouldBe("+OK");
        cluster.Elapse(100);
        return cluster.InfoField("last-id");
    }

    private static void Kill(LoopCluster cluster, params int[] nodes)
    {
        Array.ForEach(nodes, cluster.Kill);
        cluster.Elapse(12_000);
    }

    private static void Ask(LoopCluster cluster, OperatorRequest request, int node = 0)
    {
        cluster[node].ControlTurn(
            (control, outbox) => control.Submit(new ClusterRequest(cluster.WallMs, request), cluster.Now, outbox));
        cluster.Elapse(10_000);
    }
}
