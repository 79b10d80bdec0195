using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Defects;

namespace Torc.Tests.Node.Replication.Sites;

/// <summary>
/// Tests which locks a transaction leaves behind when the links between sites (data centers) are cut. A layout such as
/// "2+2+1" gives the number of replicas in each site.
/// </summary>
public sealed class SiteCutTests
{
    private const string ReadScript = "EVAL return(redis.call('GET','a')+redis.call('GET','b')) 2 a b";

    [Theory]
    [InlineData("1+1+1", 3)]
    [InlineData("2+2+1", 5)]
    public void A_script_that_only_reads_leaves_no_locks_in_its_own_site(string layout, int nodes)
    {
        SiteCluster cluster = WithKeys(layout, nodes);

        CutOff(cluster, site: 0);
        cluster.Nodes[0].CallPipelined(ReadScript).ShouldBeEmpty();
        cluster.Loop.Elapse(2 * cluster.Loop.Options.OperationTimeoutMs);

        WriteLocally(cluster, cluster.Nodes[0]).ShouldBe("+OK");
    }

    [Fact]
    public void Read_locks_are_released_if_the_commit_cannot_be_decided()
    {
        SiteCluster cluster = WithKeys("2+2+1", nodes: 5);
        Array.ForEach(cluster.Nodes, static node => node.Interceptor = new LostBallotReplies());

        cluster.Call(cluster.Nodes[0], ReadScript).Replies.ShouldBe(":3");

        WriteLocally(cluster, cluster.Nodes[0]).ShouldBe("+OK");
    }

    [Fact]
    public void A_read_locks_no_other_site_if_only_two_sites_have_replicas()
    {
        SiteCluster cluster = WithKeys("2+2+0", nodes: 5);

        cluster.Nodes[0].CallPipelined(ReadScript).ShouldBeEmpty();
        cluster.Loop.Elapse(60); // the request has reached site 1, and the votes are on their way
        CutOff(cluster, site: 0);

        WriteLocally(cluster, cluster.Nodes[1]).ShouldBe("+OK");
    }

    [Fact]
    public void An_active_active_transaction_takes_two_round_trips_and_needs_a_majority_in_its_own_site()
    {
        SiteCluster cluster = ActiveActive("3+3", nodes: 6);
        string[] transaction = ["MULTI", "INCR a", "INCR b", "EXEC"];
        cluster.Call(cluster.Nodes[0], transaction).ShouldBe(("+OK +QUEUED +QUEUED *2 :1 :1", 2));

        cluster.Loop.Cut(0, 2);
        cluster.Loop.Cut(0, 4);
        cluster.Nodes[0].CallPipelined(transaction);
        cluster.Loop.Elapse(200);
        cluster.Loop.Kill(0);

        cluster.Call(cluster.Nodes[1], "GET a").Replies.ShouldBe("$1 1");
    }

    /// <summary>
    /// The cut begins <paramref name="cutAtMs"/> after the transaction starts in site 0. A round trip takes 80 ms.
    /// </summary>
    [Theory]
    [InlineData(-200, false, false)]
    [InlineData(0, false, false)]
    [InlineData(20, false, false)]
    [InlineData(60, false, true)]
    [InlineData(100, true, true)]
    [InlineData(140, true, true)]
    [InlineData(180, false, true)]
    [InlineData(220, false, false)]
    public void A_cut_locks_active_active_keys_only_if_it_interrupts_their_commit(
        int cutAtMs, bool isLockedHere, bool isLockedThere)
    {
        SiteCluster cluster = ActiveActive("2+2", nodes: 4);
        cluster.Loop.Elapse(400);
        if (cutAtMs < 0)
        {
            CutOff(cluster, site: 0);
            cluster.Loop.Elapse(-cutAtMs);
        }
        cluster.Nodes[0].CallPipelined("MULTI", "INCR a", "INCR b", "EXEC");
        cluster.Loop.Elapse(Math.Max(cutAtMs, 0));
        CutOff(cluster, site: 0);
        cluster.Loop.Elapse(2 * cluster.Loop.Options.PeerSilenceMs);

        (WriteLocally(cluster, cluster.Nodes[2]) != "+OK", WriteLocally(cluster, cluster.Nodes[1]) != "+OK")
            .ShouldBe((isLockedHere, isLockedThere));
    }

    [Fact]
    public void A_lone_replica_in_its_site_does_not_delegate_the_commit_to_a_silent_site()
    {
        SiteCluster cluster = WithKeys("2+2+1", nodes: 5);
        LoopNode node = cluster.Nodes[2];
        CutOff(cluster, site: 2);
        WriteLocally(cluster, node).ShouldBe("+OK");
        // By now the write has been resent directly to each remote replica, and none has answered.
        cluster.Loop.Elapse(1_000);

        node.CallPipelined("MULTI", "INCR a", "INCR b", "EXEC");
        cluster.Loop.Elapse(2 * cluster.Loop.Options.PeerSilenceMs);

        WriteLocally(cluster, node).ShouldBe("+OK");
    }

    private static SiteCluster ActiveActive(string layout, int nodes)
    {
        var cluster = new SiteCluster(layout, nodes, shards: 1);
        cluster.Call(cluster.Nodes[0], "TORC.CLUSTER POLICY 0 active-active").Replies.ShouldBe("+OK");
        return cluster;
    }

    private static SiteCluster WithKeys(string layout, int nodes)
    {
        var cluster = new SiteCluster(layout, nodes, shards: 1);
        cluster.Call(cluster.Nodes[0], "MSET a 1 b 2").Replies.ShouldBe("+OK");
        cluster.Loop.Elapse(200);
        return cluster;
    }

    private static void CutOff(SiteCluster cluster, int site)
    {
        foreach (LoopNode inside in cluster.Nodes.Where(node => cluster.SiteOf(node) == site))
        {
            foreach (LoopNode outside in cluster.Nodes.Where(node => cluster.SiteOf(node) != site))
            {
                cluster.Loop.Cut(inside.Index, outside.Index);
                cluster.Loop.Cut(outside.Index, inside.Index);
            }
        }
    }

    private static string WriteLocally(SiteCluster cluster, LoopNode node)
    {
        node.Reconnect();
        node.CallPipelined("TORC.CONSISTENCY WRITE LOCAL_QUORUM").ShouldBe("+OK");
        node.SendPipelined("SET a 5");
        cluster.AwaitReplies(node);
        return node.TakeOutput();
    }

    private sealed class LostBallotReplies : FrameTampering
    {
        public override void Deliver(Shard shard, ushort from, in PeerMessage message)
        {
            if (message.Kind != PeerMessageKind.BallotReply)
                shard.OnPeerMessage(from, message);
        }
    }
}
