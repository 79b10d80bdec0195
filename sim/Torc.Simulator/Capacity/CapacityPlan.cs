using Torc.Core.Maps;
using Torc.Simulator.Days;
using Torc.Simulator.Loads;

namespace Torc.Simulator.Capacity;

/// <summary>
/// A cluster whose capacity is measured. The CPU costs, the request mix and the latency bound are those of
/// <see cref="DayPlan.Whole"/>, and so are the defaults.
/// </summary>
public sealed record CapacityPlan
{
    public const int NodesMin = 3;

    /// <summary>The simulated network has addresses for this many nodes.</summary>
    public const int NodesMax = 100;

    public ulong Seed { get; init; } = 1;

    public int Nodes { get; init; } = NodesMin;

    public int Partitions { get; init; } = LoadedCluster.Calm.Partitions;

    public int Keys { get; init; } = DayPlan.Shape.Keys;

    public byte Level { get; init; } = ClusterLevel.Newest;

    /// <summary>If above 0, the cluster starts with three nodes, and the others join this many at a time.</summary>
    public int NodesPerJoin { get; init; }

    /// <summary>The cluster is rebalanced after the last join.</summary>
    public bool IsRebalanced { get; init; }

    /// <summary>The last node is down during the measurement.</summary>
    public bool HasNodeDown { get; init; }

    /// <summary>Clients send each request to the key's first replica, as cluster clients do.</summary>
    public bool GoesToOwner { get; init; } = true;

    /// <summary>How many requests each rate is measured with.</summary>
    public int TrialRequests { get; init; } = 20_000;
}
