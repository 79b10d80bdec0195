using Torc.Core.Maps;
using Torc.Simulator.Loads;

namespace Torc.Simulator.Capacity;

/// <summary>
/// A cluster whose capacity is measured. Its CPUs, timers and network all run at real speed, because slowing
/// down only some of them would distort heartbeats and batching.
/// </summary>
public sealed record CapacityPlan
{
    public const int NodesMin = 3;

    /// <summary>The simulated network has addresses for this many nodes.</summary>
    public const int NodesMax = 100;

    public ulong Seed { get; init; } = 1;

    public int Nodes { get; init; } = NodesMin;

    public int Partitions { get; init; } = 256;

    /// <summary>By default, the number of keys grows with the cluster.</summary>
    public int? Keys { get; init; }

    public ProcessorCosts Costs { get; init; } = new();

    /// <summary>The bound on the p99 latency that clients see.</summary>
    public long P99Micros { get; init; } = 1_000;

    public byte Level { get; init; } = ClusterLevel.Newest;

    /// <summary>If above 0, the cluster starts with three nodes, and the others join this many at a time.</summary>
    public int NodesPerJoin { get; init; }

    /// <summary>The cluster is rebalanced after the last join.</summary>
    public bool IsRebalanced { get; init; }

    /// <summary>The last node is down during the measurement.</summary>
    public bool HasNodeDown { get; init; }

    /// <summary>Clients send each request to the key's first replica, as cluster clients do.</summary>
    public bool GoesToOwner { get; init; } = true;

    /// <summary>Each rate is measured with at least this many requests.</summary>
    public int TrialRequests { get; init; } = 20_000;
}
