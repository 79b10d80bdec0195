using Torc.Base;

namespace Torc.Simulator.Faults;

/// <summary>Which faults a run injects, and how often.</summary>
public sealed record FaultOptions
{
    public static FaultOptions None { get; } = new() { Kinds = [] };

    /// <summary>No fault begins before this time.</summary>
    public long StartMicros { get; init; }

    /// <summary>Mean time between two faults, in microseconds.</summary>
    public long IntervalMeanMicros { get; init; } = 3_000_000;

    /// <summary>The maximum duration of a fault.</summary>
    public long DurationMicrosMax { get; init; } = 10_000_000;

    /// <summary>
    /// The kinds of fault in this run. Most runs use a subset, so that each kind is frequent in some runs.
    /// </summary>
    public IReadOnlyList<FaultKind> Kinds { get; init; } = Enum.GetValues<FaultKind>();

    /// <summary>
    /// The maximum time for which a killed process stays down, if that should be less than
    /// <see cref="DurationMicrosMax"/>.
    /// </summary>
    public long KillMicrosMax { get; init; } = long.MaxValue;

    /// <summary>Faults follow the schedule of <see cref="BridgeFaults"/> instead of a random one.</summary>
    public bool TargetsBridge { get; init; }

    /// <summary>How far a wall clock jumps at most, either way, in milliseconds.</summary>
    public long ClockJumpMsMax { get; init; } = 10_000;

    public static FaultOptions Draw(SeededRandom random)
    {
        FaultKind[] all = Enum.GetValues<FaultKind>();
        double share = 0.2 + random.NextDouble() * 0.8;
        FaultKind[] kinds = [.. all.Where(_ => random.Chance(share))];
        return new FaultOptions
        {
            IntervalMeanMicros = random.Between(300_000, 8_000_000),
            DurationMicrosMax = random.Between(200_000, 15_000_000),
            Kinds = kinds.Length == 0 ? all : kinds,
        };
    }
}
