using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;

namespace Torc.Tests.Node.Replication.Routing;

public sealed class StallDetectorTests
{
    private readonly LoopCluster _cluster = new(3);

    private ClusterView View => _cluster[0].Node.View;

    [Fact]
    public void A_frozen_peer_is_avoided_long_before_it_is_down_and_until_it_has_recovered()
    {
        _cluster.Paused = 2;
        _cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Elapse(80);
        View.RoutingPenaltyOf(2).ShouldBe(0);
        _cluster.Elapse(80);
        View.IsStalled(2).ShouldBeTrue();
        View.IsUp(2).ShouldBeTrue();

        _cluster.Paused = -1;
        _cluster.Elapse(200);
        View.IsStalled(2).ShouldBeFalse();
        View.RoutingPenaltyOf(2).ShouldBePositive();
        _cluster.Elapse(200);
        View.RoutingPenaltyOf(2).ShouldBe(0);
    }

    [Fact]
    public void Requests_do_not_wait_for_a_peer_that_answers_again_until_its_answers_are_prompt()
    {
        _cluster.Cut(2, 0);
        _cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Elapse(400);
        _cluster.Heal(2, 0);
        _cluster.Run();
        _cluster.Cut(2, 0);
        _cluster.Elapse(60);
        View.IsSilent(2).ShouldBeFalse();
        View.IsStalled(2).ShouldBeTrue();

        _cluster.Heal(2, 0);
        _cluster.Elapse(60);
        View.IsStalled(2).ShouldBeFalse();
    }

    [Fact]
    public void An_isolated_node_does_not_mark_its_peers_as_stalled()
    {
        _cluster.Cut(1, 0);
        _cluster.Cut(2, 0);
        _cluster.Elapse(1_000);
        View.HasStalledPeer.ShouldBeFalse();
        _cluster.Heal(1, 0);
        _cluster.Elapse(60);
        View.IsStalled(2).ShouldBeTrue();
    }

    [Fact]
    public void An_idle_cluster_sends_no_pings()
    {
        IdleBytes(new LoopCluster(3, levelMax: ClusterLevel.StallDetection))
            .ShouldBe(IdleBytes(new LoopCluster(3, levelMax: ClusterLevel.StallDetection - 1)));

        static long IdleBytes(LoopCluster cluster)
        {
            long before = cluster.BytesSent;
            cluster.Elapse(2_000);
            return cluster.BytesSent - before;
        }
    }

    [Fact]
    public void Peers_are_not_pinged_at_an_older_cluster_level()
    {
        var cluster = new LoopCluster(3, levelMax: ClusterLevel.StallDetection - 1) { Paused = 2 };
        cluster.Elapse(1_000);
        cluster[0].Node.View.RoutingPenaltyOf(2).ShouldBe(0);
    }

    [Fact]
    public void A_malformed_ping_is_reported()
    {
        _cluster[0].ControlTurn((control, outbox) => control.OnPeerMessage(
            1, new PeerMessage(PeerMessageKind.Ping, PeerFrame.ControlPartition, 0, [1]), _cluster.Now, outbox));
        _cluster.Events.ShouldContain(static nodeEvent => nodeEvent.Kind == NodeEventKind.PeerRefused);
    }
}
