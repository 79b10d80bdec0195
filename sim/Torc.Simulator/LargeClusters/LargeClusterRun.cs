using System.Numerics;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.LargeClusters;

/// <summary>
/// Forms a cluster with default timers, and measures what an idle node costs. Then, under load from cluster clients,
/// one node goes silent without closing its connections, and is removed. CPU time is not simulated.
/// </summary>
internal static class LargeClusterRun
{
    public const int NodesMin = 8;

    private const int PartitionsPerNode = 10, KeysPerNode = 10, RequestsPerNodeAndSecond = 4;
    private const long SettlingMicros = 1_000_000, MeasuredMicros = 2_000_000, TimeoutMicros = 30_000_000;

    public static LargeClusterResult Run(int nodes, ulong seed)
    {
        long heapBytes = GC.GetTotalMemory(forceFullCollection: true);
        int partitions = (int)BitOperations.RoundUpToPowerOf2((uint)(nodes * PartitionsPerNode));
        RunSettings settings = LoadedCluster.Calm with { Nodes = nodes, Partitions = partitions };
        using var cluster = new LoadedCluster(settings, costs: null, seed);
        long formationMicros = cluster.Queue.NowMicros;
        cluster.Run(SettlingMicros);
        (NodeCosts voters, NodeCosts others) = MeasureIdle(cluster);
        heapBytes = GC.GetTotalMemory(forceFullCollection: true) - heapBytes;

        var clients = new LoadClients(cluster, new LoadShape
        {
            Keys = nodes * KeysPerNode,
            WriteShare = 0.5,
            IncrementShare = 0.2,
            GoesToOwner = true,
            ConnectionsPerNode = 1,
        });
        clients.Offer(_ => nodes * RequestsPerNodeAndSecond);
        cluster.Run(MeasuredMicros);
        LoadTally healthy = clients.TakeTally();

        NodeInfo dead = cluster.Map.Nodes.Last(node => !cluster.Map.Voters.Contains(node.Id));
        long detectionMicros = Silence(cluster, dead);
        clients.TakeTally(); // Discard this interval, in which requests to the silent node are expected to fail.
        int replicas = cluster.Map.CountReplicasOn(dead.Id);
        long removalMicros = cluster.Queue.NowMicros;
        cluster.Change(new ChangeRequest.Remove([dead.Id]));
        long repairMicros = cluster.Queue.NowMicros - removalMicros;
        LoadTally repairing = clients.TakeTally();
        IReadOnlyList<string> wrongReads = clients.StopAndCheck();
        int[] replicaCounts = CountReplicas(cluster);
        return new LargeClusterResult(nodes, partitions, voters, others)
        {
            FormationMicros = formationMicros,
            HeapBytesPerNode = heapBytes / nodes,
            Answered = healthy.LatencyMicros.Count + repairing.LatencyMicros.Count,
            Failed = healthy.Failed + repairing.Failed,
            DetectionMicros = detectionMicros,
            RepairedReplicas = replicas,
            RepairMicros = repairMicros,
            WrongReads = wrongReads,
            Keys = replicaCounts.Length,
            UnderReplicatedKeys = replicaCounts.Count(count => count < cluster.Map.ReplicationFactor),
        };
    }

    private static (NodeCosts Voters, NodeCosts Others) MeasureIdle(LoadedCluster cluster)
    {
        Dictionary<int, long> before = BytesSent();
        cluster.Run(MeasuredMicros);
        Dictionary<int, long> after = BytesSent();
        return (CostsOf(isVoter: true), CostsOf(isVoter: false));

        Dictionary<int, long> BytesSent() => cluster.Callers.Network.BytesSent
            .AggregateBy(static link => link.Key.From, 0L, static (sum, link) => sum + link.Value).ToDictionary();

        NodeCosts CostsOf(bool isVoter)
        {
            NodeHost[] hosts =
                [.. Hosts(cluster).Where(host => cluster.Map.Voters.Contains((ushort)host.Id) == isVoter)];
            double bytes = hosts.Select(static host => ClusterContext.PeerAddress(host.Id))
                .Average(address => after[address] - before[address]);
            return new NodeCosts(
                hosts.Average(static host => host.OpenLinks), hosts.Max(static host => host.OpenLinks),
                bytes * TimeSpan.MicrosecondsPerSecond / MeasuredMicros);
        }
    }

    /// <summary>Freezes a node, and returns the time until all other nodes consider it dead.</summary>
    private static long Silence(LoadedCluster cluster, NodeInfo node)
    {
        SimulatedMachine machine = cluster.Machines.Of(node);
        NodeHost[] others = [.. Hosts(cluster).Where(host => host != machine.Host)];
        machine.Pause();
        long startMicros = cluster.Queue.NowMicros;
        cluster.RunUntil(
            () => others.All(host => !host.Node.View.IsUp(node.Id) && !host.Node.View.IsAlive(node.Id)),
            TimeoutMicros);
        long micros = cluster.Queue.NowMicros - startMicros;
        cluster.Machines.Retire(machine);
        cluster.Run(SettlingMicros);
        return micros;
    }

    /// <summary>The number of replicas that store each row.</summary>
    private static int[] CountReplicas(LoadedCluster cluster)
    {
        List<ReplicaRow> rows = [];
        foreach (SimulatedMachine machine in cluster.Machines.Members)
        {
            NodeHost host = machine.Host!;
            new ReplicaContents(host.Id, rows, [], []).Collect(host.Shards[0].Shard, machine.Disks[0], host.Node);
        }
        return [.. rows.CountBy(static row => (row.Key, row.Digest)).Select(static row => row.Value)];
    }

    private static IEnumerable<NodeHost> Hosts(LoadedCluster cluster) =>
        cluster.Machines.Members.Select(static machine => machine.Host!);
}
