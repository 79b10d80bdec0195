using Torc.Base;

namespace Torc.Simulator.Topology;

/// <summary>Which topology changes the simulated operator requests, and how often.</summary>
public sealed record ChangeOptions
{
    public static readonly ChangeOptions None = new();

    /// <summary>Mean time between two requests, in microseconds.</summary>
    public long IntervalMeanMicros { get; init; } = 10_000_000;

    /// <summary>The kinds of change in this run. Empty if the topology never changes.</summary>
    public IReadOnlyList<ChangeKind> Kinds { get; init; } = [];

    /// <summary>The operator does not shrink the cluster below this size, or below the replication factor.</summary>
    public int NodesMin { get; init; } = 3;

    /// <summary>The operator does not grow the cluster beyond this size.</summary>
    public int NodesMax { get; init; } = 7;

    /// <summary>
    /// Whether machines that were removed as permanently dead are restarted later, with their old data.
    /// </summary>
    public bool RestartsRemovedNodes { get; init; }

    /// <summary>The maximum number of machines that are added during a run.</summary>
    public int NewMachinesMax { get; init; } = 12;

    public bool IsAny => Kinds.Count > 0;

    /// <summary>Adds frequent rebalances, and joins that scatter the replicas again between rebalances.</summary>
    public ChangeOptions WithRebalances() => this with
    {
        Kinds = [.. Kinds, ChangeKind.Join, ChangeKind.Join, .. Enumerable.Repeat(ChangeKind.Rebalance, 3)],
        IntervalMeanMicros = 2_000_000,
        NodesMax = 10,
    };

    public static ChangeOptions Draw(SeededRandom random)
    {
        double share = 0.3 + random.NextDouble() * 0.7;
        ChangeKind[] kinds =
            [.. Enum.GetValues<ChangeKind>().Where(kind => kind != ChangeKind.Rebalance && random.Chance(share))];
        return new ChangeOptions
        {
            IntervalMeanMicros = random.Between(2_000_000, 25_000_000),
            // Always include joins, because otherwise the cluster would soon be too small for any node to leave.
            Kinds = [.. kinds.Append(ChangeKind.Join).Distinct()],
            NodesMin = (int)random.Between(2, 4),
            NodesMax = (int)random.Between(4, 8),
            RestartsRemovedNodes = random.Fork("the dead return").Chance(0.5),
        };
    }
}
