using Torc.Node;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>
/// In a large cluster, a node sends every heartbeat to the voters (the nodes that decide the cluster map), but its
/// temporary, on-demand links take turns. Here so many links are open that each waits longer for its turn than the
/// failure detection timeout. Failures must still be detected in time, and without false alarms.
/// </summary>
public sealed class HeartbeatTurnTests
{
    private const ushort Nodes = 14, Voters = 5, Member = 9;

    private static readonly NodeOptions Options = new() { FullMeshNodesMax = 3, HeartbeatPeersMax = 1 };
    private readonly LoopCluster _cluster = new(Nodes, partitions: 16, shards: 1, replicas: 1, options: Options);

    private static IEnumerable<int> Others => Enumerable.Range(Voters, Nodes - Voters).Except([Member]);

    private ClusterView View => _cluster[Member].Node.View;

    [Fact]
    public void Temporary_links_get_heartbeats_in_rotation_and_their_peers_stay_up()
    {
        for (int round = 0; round < Nodes; round++)
        {
            int before = _cluster[Member].HeartbeatsReceived;
            _cluster.Elapse(Options.HeartbeatIntervalMs);
            (_cluster[Member].HeartbeatsReceived - before).ShouldBeInRange(Voters, Voters + 1);
        }

        Others.ShouldAllBe(other => _cluster.AreLinked(Member, other));
        _cluster.Events.ShouldNotContain(static nodeEvent => nodeEvent.Kind == NodeEventKind.PeerDown);
    }

    [Fact]
    public void All_nodes_detect_a_silent_member_right_after_the_voters()
    {
        _cluster.Paused = Member;
        _cluster.Elapse(Options.PeerSilenceMs + 140);

        Others.ShouldAllBe(other => !_cluster[other].Node.View.IsUp(Member));
    }

    [Fact]
    public void A_silent_link_is_detected_in_time_after_a_request()
    {
        CutTemporaryLinks();
        _cluster[Member].Call("DBSIZE");
        _cluster.Elapse(Options.PeerSilenceMs + 20);

        Others.ShouldAllBe(other => !View.IsUp((ushort)other));
    }

    [Fact]
    public void A_silent_link_is_detected_in_time_while_a_client_tracks_keys()
    {
        _cluster[Member].Call("CLIENT", "TRACKING", "ON").ShouldBe("+OK");
        _cluster.Elapse(1_000);
        CutTemporaryLinks();
        _cluster.Elapse(Options.PeerSilenceMs + 20);

        Others.ShouldAllBe(other => !View.IsUp((ushort)other));
    }

    [Fact]
    public void A_status_change_is_sent_without_waiting_for_the_rotation()
    {
        var request = new ClusterRequest(1, new OperatorRequest.SwapKeyspaces(0, 1));
        _cluster[0].ControlTurn((control, outbox) => control.Submit(request, _cluster.Now, outbox));
        _cluster.Elapse(300);

        View.Peers.ShouldAllBe(peer => peer.MapEpoch == 2);
    }

    [Fact]
    public void The_members_stay_up_without_the_voters()
    {
        for (int voter = 0; voter < Voters; voter++)
            _cluster.Kill(voter);
        _cluster.Elapse(3 * Options.PeerSilenceMs);

        View.Peers.ShouldAllBe(peer => peer.IsUp == peer.Node.Id >= Voters);
    }

    private void CutTemporaryLinks()
    {
        foreach (int other in Others)
            _cluster.Cut(other, Member);
    }
}
