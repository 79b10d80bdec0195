using Torc.Base;
using Torc.Node;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Simulator.SickNodes;

/// <summary>What is wrong with a node that is not dead.</summary>
public enum SickNodeFault
{
    /// <summary>Its messages take 70 or 200 ms longer in each direction.</summary>
    Distant,

    /// <summary>Its syncs take 200 ms longer.</summary>
    SlowDisk,

    /// <summary>Its syncs do not return.</summary>
    HungDisk,

    /// <summary>Its process does not run.</summary>
    Frozen,
}

/// <summary>What the clients of all nodes do, on a few keys that they share.</summary>
public enum SharedLoad
{
    Pushes,
    Strings,
    Locks,
    Pipelines,
    Transfers,
    Scripts,
    Watches,
    BlockingPops,
    LargeJobs,
}

/// <summary>The cluster, the fault and the load of a <see cref="SickNodeRun"/>.</summary>
public sealed record SickNodePlan(ulong Seed, SickNodeFault Fault, SharedLoad Load)
{
    public int Nodes { get; init; } = 3;

    public int Shards { get; init; } = 1;

    public int SickNode { get; init; }

    /// <summary>The delay of a <see cref="SickNodeFault.Distant"/> node in each direction.</summary>
    public int DelayMs { get; init; } = 200;

    public Defect Defect { get; init; }

    /// <summary>The server's default timeouts and durability, with syncs of about 2 ms.</summary>
    internal RunSettings Settings => LoadedCluster.Calm with
    {
        Nodes = Nodes,
        Shards = Shards,
        Partitions = 16,
        Node = new NodeOptions
        {
            OperationTimeoutMs = 3_000,
            ForwardTimeoutMs = 3_500,
            HeartbeatIntervalMs = 250,
            PeerSilenceMs = 2_500,
        },
        Storage = new StorageOptions { Durability = Durability.Always, SegmentBytes = 4 << 20 },
        DiskMicrosMin = 1_500,
        DiskMicrosMean = 500,
    };

    /// <summary>Consecutive seeds take turns among all pairs of a fault and a load.</summary>
    public static SickNodePlan Draw(ulong seed)
    {
        SeededRandom random = new SeededRandom(seed).Fork("sick node");
        ulong faults = (ulong)Enum.GetValues<SickNodeFault>().Length;
        ulong loads = (ulong)Enum.GetValues<SharedLoad>().Length;
        int nodes = random.Chance(0.7) ? 3 : 5;
        return new SickNodePlan(seed, (SickNodeFault)(seed % faults), (SharedLoad)(seed / faults % loads))
        {
            Nodes = nodes,
            Shards = 1 + random.Below(2),
            SickNode = random.Below(nodes),
            DelayMs = random.Chance(0.7) ? 200 : 70,
        };
    }

    public override string ToString() => $"{Load} on {Nodes} nodes with {Shards} shards, node {SickNode} {Fault}"
        + (Fault == SickNodeFault.Distant ? $" by {DelayMs} ms" : "");
}
