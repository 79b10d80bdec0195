using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>
/// Tests links that open on demand and close when idle. With one replica of each key, no two nodes share a partition,
/// so only the links to the voters (nodes 0 to 4, which decide the cluster map) stay open. The voters relay the status
/// of unlinked peers. Near, Far and Third are the other nodes, and the tests observe Near.
/// </summary>
public sealed class PartialMeshTests
{
    private const ushort Near = 5, Far = 6, Third = 7;

    private static readonly NodeOptions Options = new() { FullMeshNodesMax = 3, LinkIdleMs = 500 };
    private readonly LoopCluster _cluster = new(nodes: 8, shards: 1, replicas: 1, options: Options);

    public PartialMeshTests() => _cluster.Elapse(1_000);

    private ClusterView View => _cluster[Near].Node.View;

    [Fact]
    public void Idle_links_close_and_their_peers_stay_up()
    {
        Enumerable.Range(0, 8).Where(node => _cluster.AreLinked(Near, node)).ShouldBe([0, 1, 2, 3, 4]);
        View.Peers.ShouldAllBe(peer => peer.IsUp && peer.IsAlive && peer.MapEpoch == 1);
        _cluster.Events.ShouldNotContain(static nodeEvent => nodeEvent.Kind == NodeEventKind.PeerDown);
        Dialed().ShouldBeEmpty();
    }

    [Fact]
    public void A_cluster_at_an_older_level_stays_a_full_mesh()
    {
        var older = new LoopCluster(8, replicas: 1, options: Options, levelMax: ClusterLevel.LinksOnDemand - 1);
        older.Elapse(1_000);

        older.AreLinked(Near, Far).ShouldBeTrue();
    }

    [Fact]
    public void A_peer_is_up_while_any_voter_hears_it()
    {
        for (int voter = 0; voter < 4; voter++)
            _cluster.Cut(Far, voter);
        _cluster.Elapse(4_000);
        View.IsUp(Far).ShouldBeTrue();

        _cluster.Cut(Far, 4);
        _cluster.Elapse(3_200);
        View.IsUp(Far).ShouldBeFalse();
        View.IsAlive(Far).ShouldBeFalse();
    }

    [Fact]
    public void A_node_without_links_to_voters_dials_all_peers_and_they_report_it_alive()
    {
        for (ushort voter = 0; voter < 5; voter++)
            _cluster.EndLink(Near, voter);
        _cluster.Elapse(3_200);
        View.IsUp(Far).ShouldBeTrue();
        Dialed().ShouldBe([0, 1, 2, 3, 4, Far, Third], ignoreOrder: true);

        Connect(Far);
        _cluster.Elapse(5_000);
        View.IsUp(Far).ShouldBeTrue();
        View.IsUp(Third).ShouldBeFalse();
        _cluster[0].Node.View.IsAlive(Near).ShouldBeTrue();
    }

    [Fact]
    public void A_subscription_waits_for_links_to_all_members_and_keeps_them_open()
    {
        _cluster[Near].Call("SUBSCRIBE", "news").ShouldBe("");
        _cluster.Elapse(40);
        Dialed().ShouldBe([Far, Third]);

        Connect(Far);
        Connect(Third);
        _cluster[Near].TakeOutput().ShouldBe("*3 $9 subscribe $4 news :1");
        _cluster.Elapse(3_000);
        _cluster[Far].Call("PUBLISH", "news", "hello").ShouldBe(":1");
        _cluster.Run();
        _cluster[Near].TakeOutput().ShouldBe("*3 $7 message $4 news $5 hello");

        _cluster[Near].Call("UNSUBSCRIBE");
        _cluster.Elapse(3_000);
        _cluster.AreLinked(Near, Far).ShouldBeFalse();
    }

    [Fact]
    public void A_subscription_just_before_the_idle_deadline_keeps_the_link()
    {
        var ahead = new LoopCluster(8, shards: 1, replicas: 1, options: Options with { LinkIdleMs = 3_200 });
        var cluster = new LoopCluster(8, shards: 1, replicas: 1, options: Options with { LinkIdleMs = 3_200 });
        ahead.Elapse(20);
        for (int ticks = 0; ahead.AreLinked(Near, Far); ticks++)
        {
            ticks.ShouldBeLessThan(500);
            ahead.Elapse(20);
            cluster.Elapse(20);
        }

        cluster[Far].Call("SUBSCRIBE", "news");
        cluster.Run();
        cluster.Elapse(1_000);

        cluster.AreLinked(Near, Far).ShouldBeTrue();
    }

    [Theory]
    [InlineData(Near, Far)]
    [InlineData(Far, Near)]
    public void A_subscription_at_any_step_of_closing_a_link_misses_nothing(int subscriber, int publisher)
    {
        int hops = 0;
        for (LoopCluster trial = Create(); trial.AreLinked(Near, Far); trial.ElapseOneHop())
            (++hops).ShouldBeLessThan(5_000);

        for (int early = 1; early <= 3; early++)
        {
            LoopCluster cluster = Create();
            for (int hop = 0; hop < hops - early; hop++)
                cluster.ElapseOneHop();
            string reply = cluster[subscriber].Call("SUBSCRIBE", "news");
            cluster.Elapse(40);
            if (!cluster.AreLinked(Near, Far))
            {
                (reply + cluster[subscriber].TakeOutput()).ShouldBe("");
                cluster.Link(Near, Far);
                cluster.Link(Far, Near);
                cluster.Run();
            }
            (reply + cluster[subscriber].TakeOutput()).ShouldBe("*3 $9 subscribe $4 news :1");
            cluster[publisher].Call("PUBLISH", "news", "hello").ShouldBe(":1");
        }

        static LoopCluster Create() => new(7, shards: 1, replicas: 1, options: Options with { LinkIdleMs = 3_200 });
    }

    [Fact]
    public void A_declined_offer_to_close_does_not_delay_a_subscription()
    {
        var cluster = new LoopCluster(7, shards: 1, replicas: 1, options: Options with { LinkIdleMs = 3_200 });
        cluster[Near].Call("SUBSCRIBE", "news");
        cluster.Elapse(2_000);

        cluster[Far].Call("SUBSCRIBE", "news").ShouldBe("*3 $9 subscribe $4 news :1");
    }

    [Fact]
    public void An_unlinked_peer_ranks_behind_the_linked_peers_of_its_data_center()
    {
        var cluster = new LoopCluster(12, partitions: 16, shards: 1, dataCenters: 2, replicas: 1, options: Options);
        cluster.Elapse(1_000);
        ClusterView view = cluster[8].Node.View;
        PeerState linked = view.PeerOf(0)! with { LatencyMicros = 500 };
        PeerState[] ranked =
        [
            linked,
            view.Peers.First(static peer => peer is { IsRelayed: true, Node.DataCenter: "dc0" }),
            linked with { LatencyMicros = 80_000 },
            view.Peers.First(static peer => peer is { IsRelayed: true, Node.DataCenter: "dc1" }),
            linked with { Sickness = Sickness.SlowDisk },
        ];

        ranked.Zip(ranked.Skip(1)).ShouldAllBe(pair => pair.First.Distance < pair.Second.Distance);
    }

    [Fact]
    public void A_link_may_take_up_to_the_silence_timeout_to_open()
    {
        _cluster[Near].Call("SUBSCRIBE", "news");
        _cluster.Elapse(Options.PeerSilenceMs - 100);
        Connect(Far);
        _cluster.Events.ShouldNotContain(static nodeEvent => nodeEvent.Kind == NodeEventKind.PeerDown);

        _cluster.Elapse(200);
        View.IsUp(Far).ShouldBeTrue();
        View.IsUp(Third).ShouldBeFalse();
    }

    [Fact]
    public void A_node_that_needs_all_links_dials_in_batches()
    {
        var cluster = new LoopCluster(40, partitions: 64, shards: 1, replicas: 1, options: Options);
        cluster.Elapse(1_000);
        cluster[Near].Call("SUBSCRIBE", "news");

        cluster.Elapse(20);
        cluster[Near].Node.Control.Targets.Length.ShouldBe(32);
        cluster.Elapse(20);
        cluster[Near].Node.Control.Targets.Length.ShouldBe(34);
    }

    [Fact]
    public void A_read_goes_to_a_linked_replica_if_there_is_one()
    {
        var cluster = new LoopCluster(12, partitions: 64, shards: 1, replicas: 2, options: Options);
        cluster.Elapse(1_000);
        ClusterView view = cluster[Near].Node.View;
        int choices = 0;

        for (int partition = 0; partition < view.Map!.PartitionCount; partition++)
        {
            ushort[] replicas = view.Map.ReplicasOf(partition).ToArray();
            int chosen = Router.Coordinator(view, CommandKind.Read, partition, isSelfInSync: true, isLocal: false);
            chosen.ShouldBeOneOf(replicas[0], replicas[1]);
            if (replicas.Contains(Near) || cluster.AreLinked(Near, replicas[0]) == cluster.AreLinked(Near, replicas[1]))
                continue;
            cluster.AreLinked(Near, chosen).ShouldBeTrue();
            choices++;
        }

        choices.ShouldBePositive();
    }

    [Fact]
    public void Nodes_without_a_link_learn_of_a_stop_before_it_happens()
    {
        _cluster[Far].ControlTurn((control, outbox) => control.BeginStopping(_cluster.Now, outbox));
        for (int ticks = 0; !_cluster[Far].Node.Control.PeersKnowOfStop; ticks++)
        {
            ticks.ShouldBeLessThan(50);
            _cluster.Elapse(20);
        }

        View.PeerOf(Far)!.IsStopping.ShouldBeTrue();
    }

    [Theory]
    [InlineData(PeerMessageKind.MemberStatuses)]
    [InlineData(PeerMessageKind.MembersHeard)]
    [InlineData(PeerMessageKind.LinkIdle)]
    [InlineData(PeerMessageKind.LinkClosing)]
    public void A_malformed_message_is_reported_and_ignored(PeerMessageKind kind)
    {
        var frame = new PeerBuffer();
        frame.Begin(kind, PeerFrame.ControlPartition).Write([1, 0, (byte)Far]);
        frame.End();

        _cluster[Near].Receive(0, frame.Seal().ToArray());
        _cluster.Elapse(100);

        _cluster.Events.Count(static nodeEvent => nodeEvent.Kind == NodeEventKind.PeerRefused).ShouldBe(1);
        View.Peers.ShouldAllBe(peer => peer.IsUp);
    }

    [Fact]
    public void A_queue_that_has_overflowed_sends_nothing()
    {
        var queue = new LinkQueue(Far);
        int sent = 0;
        queue.TryApply(LinkQueueAction.Hold, Transmit);
        queue.Send([1], Transmit).ShouldBeTrue();
        queue.Send(GC.AllocateUninitializedArray<byte>(2 * PeerFrame.LengthMax), Transmit).ShouldBeFalse();

        queue.TryApply(LinkQueueAction.Flush, Transmit).ShouldBeFalse();
        queue.Send([2], Transmit);
        queue.TryApply(LinkQueueAction.Discard, Transmit).ShouldBeTrue();
        sent.ShouldBe(0);

        void Transmit(ushort node, ReadOnlySpan<byte> frames) => sent += frames.Length;
    }

    private int[] Dialed() => [.. _cluster[Near].Node.Control.Targets.Select(static target => (int)target.Node!)];

    private void Connect(int peer)
    {
        _cluster.Link(Near, peer);
        _cluster.Link(peer, Near);
        _cluster.Run();
    }
}
