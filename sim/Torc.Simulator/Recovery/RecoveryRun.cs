using Torc.Base;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Recovery;

/// <summary>Fills a cluster, kills a node, and measures how long its removal takes.</summary>
/// <remarks>
/// Each node has the same amount of data at every cluster size. The data and the repair rate are both scaled down. The
/// simulated network has no bandwidth limit, so the result also shows how much the busiest source had to send.
/// </remarks>
public static class RecoveryRun
{
    private const int Partitions = 256;
    private const int WritesInFlight = 256;
    private const long TimeoutMicros = 600_000_000;

    /// <param name="rowsPerNode">
    /// The number of rows on each node. It is also used as the repair rate in bytes per second, so that the measured
    /// time hardly depends on it.
    /// </param>
    public static RecoveryResult Measure(int nodes, ulong seed, int rowsPerNode = 4_000)
    {
        RunSettings settings = LoadedCluster.Calm with
        {
            Nodes = nodes,
            Partitions = Partitions,
            Node = new NodeOptions { RepairBytesPerSecondMax = rowsPerNode },
        };
        using var cluster = new LoadedCluster(settings, new ProcessorCosts(), seed);
        LoadClients clients = Fill(cluster, nodes * rowsPerNode / settings.ReplicationFactor);
        SimulatedMachine victim = cluster.Machines.All[nodes / 2];
        ushort dead = cluster.Machines.NodeOf(victim)!.Id;
        cluster.Machines.Retire(victim);
        Check.That(cluster.RunUntil(() => !cluster.Machines.All[0].Host!.Node.View.IsUp(dead), TimeoutMicros));

        var receivers = new HashSet<int>();
        var supplied = new SortedDictionary<int, int>();
        cluster.NodeEventRaised += (node, nodeEvent) =>
        {
            if (nodeEvent.Kind != NodeEventKind.Repaired)
                return;
            receivers.Add(node);
            supplied[nodeEvent.Node] = supplied.GetValueOrDefault(nodeEvent.Node) + nodeEvent.Count;
        };
        long startMicros = cluster.Queue.NowMicros;
        cluster.Change(new ChangeRequest.Remove([dead]));
        double seconds = (cluster.Queue.NowMicros - startMicros) / 1e6;
        return new RecoveryResult(nodes, seconds, receivers.Count, [.. supplied.Values], clients.StopAndCheck());
    }

    private static LoadClients Fill(LoadedCluster cluster, int keys)
    {
        var shape = new LoadShape { Keys = int.MaxValue, WriteShare = 1, GoesToOwner = true };
        var clients = new LoadClients(cluster, shape);
        clients.KeepInFlight(WritesInFlight);
        for (long written = WritesInFlight; written < keys; written += clients.TakeTally().LatencyMicros.Count)
            cluster.Run(micros: 10);
        clients.Stop();
        cluster.Run(micros: 1_000_000);
        return clients;
    }
}
