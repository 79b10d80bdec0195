using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Simulator.Cluster;
using Torc.Simulator.LargeClusters;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.LargeClusters;

public sealed class LargeClusterTests
{
    private const int Nodes = 12;
    private const long Second = 1_000_000;

    private static readonly LoadShape AnyNode =
        new() { Keys = 200, WriteShare = 0.3, IncrementShare = 0.3, ConnectionsPerNode = 1 };

    [Fact]
    public void A_cluster_without_a_full_mesh_forms_serves_and_recovers_from_a_silent_node()
    {
        LargeClusterResult result = LargeClusterRun.Run(nodes: 24, seed: 1);

        result.HasPassed.ShouldBeTrue(result.Report());
        result.Others.LinksMax.ShouldBe(9, "five voters and four neighbors");
    }

    [Fact]
    public void No_request_fails_and_no_peer_goes_down_while_links_open_and_close()
    {
        RunSettings settings = Settings(idleMs: 1);
        settings = settings with
        {
            Node = settings.Node with { HeartbeatIntervalMs = 100 },
            Network = settings.Network with { DelayMinMicros = 10_000 },
        };
        using var cluster = new LoadedCluster(settings, costs: null, seed: 1);
        var clients = new LoadClients(cluster, AnyNode);
        clients.Offer(static _ => 200);
        int links = 0, closed = 0;

        for (int step = 0; step < 1_000; step++)
        {
            cluster.Run(Second / 100);
            cluster.IsInSync.ShouldBeTrue();
            closed += Math.Max(0, links - Links(cluster));
            links = Links(cluster);
        }

        closed.ShouldBeGreaterThan(100);
        clients.StopAndCheck().ShouldBeEmpty();
        clients.TakeTally().Failed.ShouldBe(0);
    }

    [Fact]
    public void An_unreachable_peer_is_marked_down_once_a_link_to_it_is_needed_and_then_recovers()
    {
        using var cluster = new LoadedCluster(Settings(), costs: null, seed: 1);
        TorcNode node = cluster.Machines.All[5].Host!.Node;
        cluster.Callers.Network.Cut(5, 9);
        cluster.Run(4 * Second);
        node.View.IsUp(9).ShouldBeTrue();

        new LoadClients(cluster, AnyNode).Offer(static _ => 300);
        cluster.RunUntil(() => !node.View.IsUp(9), 5 * Second).ShouldBeTrue();
        node.View.IsAlive(9).ShouldBeTrue();

        cluster.Callers.Network.Heal(5, 9);
        cluster.RunUntil(() => node.View.IsUp(9), 5 * Second).ShouldBeTrue();
    }

    [Fact]
    public void A_cluster_that_shrinks_to_full_mesh_size_opens_all_links_before_the_change_ends()
    {
        using var cluster = new LoadedCluster(Settings(), costs: null, seed: 1);
        NodeHost host = cluster.Machines.All[5].Host!;
        var request = new ClusterRequest(1, new OperatorRequest.Change(new ChangeRequest.Leave([Nodes - 1])));

        host.ControlTurn((control, outbox) => control.Submit(request, host.Now, outbox));
        cluster.RunUntil(() => cluster.Map.Epoch > 3, 30 * Second).ShouldBeTrue();
        Links(cluster).ShouldBe(Nodes * (Nodes - 1));

        cluster.RunUntil(() => cluster.Map.Nodes.Count < Nodes && cluster.IsInSync, 30 * Second).ShouldBeTrue();
        host.Node.View.UsesLinksOnDemand.ShouldBeFalse();
    }

    private static int Links(LoadedCluster cluster) => cluster.Machines.All.Sum(static machine => machine.Host!.OpenLinks);

    private static RunSettings Settings(int idleMs = 60_000) => LoadedCluster.Calm with
    {
        Nodes = Nodes,
        Node = new NodeOptions { FullMeshNodesMax = Nodes - 1, LinkIdleMs = idleMs },
    };
}
