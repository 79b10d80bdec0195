using Torc.Base;
using Torc.Commands;
using Torc.Core.Healing;
using Torc.Core.Scaling;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Healing;

/// <summary>A <see cref="LoadedCluster"/> with self-healing, under a steady load, and without an operator.</summary>
internal sealed class HealingCluster : IMachineCheck, IDisposable
{
    public const long DelayMicros = 10_000_000;
    private const long MeasureMicros = 1_000_000, CheckMicrosMax = 3_000_000;
    private const int RequestsPerSecond = 40;

    private readonly SeededRandom _random;

    public HealingCluster(ulong seed, int nodes = 5)
    {
        RunSettings calm = LoadedCluster.Calm;
        RunSettings settings = calm with
        {
            Nodes = nodes,
            Partitions = 16,
            Node = calm.Node with { SelfHealAfterMs = DelayMicros / Instant.MicrosPerMs },
        };
        Cluster = new LoadedCluster(settings, new ProcessorCosts(), seed, Prepare);
        _random = Cluster.Random.Fork("machine check");
        var shape = new LoadShape { Keys = 2_000, WriteShare = 0.5, IncrementShare = 0.2, ConnectionsPerNode = 1 };
        Clients = new LoadClients(Cluster, shape);
        Clients.Offer(static _ => RequestsPerSecond);
    }

    public LoadedCluster Cluster { get; }

    public LoadClients Clients { get; }

    /// <summary>
    /// Makes the machine check report every machine as permanently gone, so that only the cluster's own rules protect a
    /// live node from removal.
    /// </summary>
    public bool ConfirmsEverything { get; init; }

    /// <summary>The number of times that the cluster has asked whether a machine is gone.</summary>
    public int Inquiries { get; private set; }

    public bool RebuildsInPlace => false;

    public void Begin(MachineInquiry inquiry)
    {
        Inquiries++;
        bool isGone = ConfirmsEverything || Cluster.Machines.Of(inquiry.Node).IsRetired;
        Cluster.Queue.After(_random.Between(0, CheckMicrosMax), ClusterContext.Label(0), () => inquiry.Answer(isGone));
    }

    /// <summary>For each key, the members that store it, grouped by the digest of their row.</summary>
    public IEnumerable<int[]> ReplicaGroups() => Cluster.CollectRows()
        .GroupBy(static row => (row.Key, row.Digest), static (_, same) => same.Select(row => row.Node).ToArray());

    public void Dispose() => Cluster.Dispose();

    private static void Measure(NodeHost host)
    {
        host.Node.Loads.Measure(new NodeLoad(), host.Processor!.BusyMicros, processors: 1, host.Now);
        host.After(MeasureMicros, () => Measure(host));
    }

    private void Prepare(NodeHost host)
    {
        host.Node.Control.Healing.MachineCheck = this;
        Measure(host);
    }
}
