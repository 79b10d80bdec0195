using Torc.Base;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Simulator.Failovers;

/// <summary>What really happens to the data center that is declared lost.</summary>
internal enum Outage
{
    PowerLoss,

    /// <summary>The data center is cut off, and reconnects just as the failover begins.</summary>
    ShortCut,

    /// <summary>The data center is cut off, and keeps serving local consistency levels.</summary>
    Cut,

    /// <summary>
    /// The data center is cut off, makes its own nodes the voters, and admits a node, so that its cluster maps diverge.
    /// </summary>
    CutWithOwnMaps,

    /// <summary>The data center is cut off, and each side declares the other lost.</summary>
    Mutual,
}

/// <summary>The cluster and the outage of one <see cref="FailoverRun"/>.</summary>
internal sealed record FailoverPlan(ulong Seed)
{
    public int NodesPerSite { get; init; } = 3;

    public int ReplicasPerSite { get; init; } = 3;

    /// <summary>The data center that is declared lost. Data center 0 starts with the majority of the voters.</summary>
    public int LostSite { get; init; }

    public Outage Outage { get; init; }

    /// <summary>The one-way network delay between the data centers.</summary>
    public long DelayMicros { get; init; } = 1_000;

    public int Shards { get; init; } = 1;

    public bool UsesLinksOnDemand { get; init; }

    /// <summary>After the failback, the other data center is lost and added again too.</summary>
    public bool FailsOverTwice { get; init; }

    /// <summary>
    /// The cluster's settings. Repair is throttled, so that the replicas still differ when the failover has to merge
    /// them. Anti-entropy is too rare to help, as in a real cluster, whose many partitions make a round take minutes.
    /// </summary>
    internal RunSettings Settings => LoadedCluster.Calm with
    {
        Nodes = 2 * NodesPerSite,
        DataCenters = 2,
        Replicas = ReplicationFactor.Of([new("dc0", ReplicasPerSite), new("dc1", ReplicasPerSite)], out _)!,
        Partitions = 8,
        Shards = Shards,
        HasFailover = true,
        Node = new NodeOptions
        {
            FullMeshNodesMax = UsesLinksOnDemand ? 2 : 17,
            ExchangeRowsPerTickMax = 2,
            RepairIntervalMs = 3_600_000,
        },
        Storage = new StorageOptions { Durability = Durability.Always, SegmentBytes = 1 << 18 },
        Network = LoadedCluster.Calm.Network with { DelayMeanMicros = 300, GiveUpMaxMs = 5_000 },
        DiskMicrosMean = 500,
    };

    /// <summary>
    /// Generates the plan for a seed. Consecutive seeds cover every kind of outage in both data centers.
    /// </summary>
    public static FailoverPlan Draw(ulong seed)
    {
        SeededRandom random = new SeededRandom(seed).Fork("failover plan");
        int replicas = random.Chance(0.7) ? 3 : 1 + random.Below(2);
        return new FailoverPlan(seed)
        {
            ReplicasPerSite = replicas,
            NodesPerSite = replicas + (random.Chance(0.2) ? 1 : 0),
            LostSite = (int)(seed % 2),
            Outage = (Outage)(seed % (ulong)Enum.GetValues<Outage>().Length),
            DelayMicros = random.Between(1_000, 30_000),
            Shards = 1 + random.Below(2),
            UsesLinksOnDemand = random.Chance(0.15),
            FailsOverTwice = random.Chance(0.4),
        };
    }

    public override string ToString() =>
        $"{Outage} of dc{LostSite}, {ReplicasPerSite} replicas on {NodesPerSite} nodes per site"
        + (UsesLinksOnDemand ? ", links on demand" : "") + (FailsOverTwice ? ", then the other site" : "");
}
