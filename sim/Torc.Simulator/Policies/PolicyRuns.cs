using Torc.Base;
using Torc.Simulator.Clients;
using Torc.Simulator.Counters;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;
using Torc.Simulator.Topology;
using Torc.Storage;

namespace Torc.Simulator.Policies;

/// <summary>
/// Generates runs in which one database is linearizable and another keeps siblings (concurrent values). Consecutive
/// seeds cycle through all pairs of six fault families.
/// </summary>
public static class PolicyRuns
{
    public const int Pairs = 15;

    private const long DayMs = 86_400_000;

    /// <summary>The fault families. The last is empty, and stands for topology changes.</summary>
    private static readonly FaultKind[][] Families =
    [
        [FaultKind.CutOneWay, FaultKind.CutBothWays, FaultKind.Isolate, FaultKind.Flap],
        [FaultKind.Kill, FaultKind.Kill, FaultKind.PowerLoss, FaultKind.PowerLossEverywhere],
        [FaultKind.Pause, FaultKind.Pause, FaultKind.Pause, FaultKind.SlowLink],
        [FaultKind.ClockJump, FaultKind.ClockJump],
        [FaultKind.Wipe, FaultKind.Wipe, FaultKind.Wipe],
        [],
    ];

    public static RunSettings Into(RunSettings settings, ulong seed)
    {
        SeededRandom random = new SeededRandom(seed).Fork("policies");
        (int first, int second) = Enumerable.Range(0, Families.Length)
            .SelectMany(static last => Enumerable.Range(0, last).Select(other => (other, last)))
            .ElementAt((int)(seed % Pairs));
        RunSettings drawn = WithPolicies(settings.Nodes < 3 ? settings with { Nodes = 3, Replicas = 3 } : settings);
        return drawn with
        {
            Faults = settings.Faults with
            {
                Kinds = [.. Families[first], .. Families[second]],
                IntervalMeanMicros = random.Between(500_000, 5_000_000),
                ClockJumpMsMax = DayMs
            },
            Changes = Families[second].Length == 0 ? ChangeOptions.Draw(random) : ChangeOptions.None,
            Storage = settings.Storage with { Durability = Durability.Always },
            SiblingClients = 3,
            OrderedWorkload = drawn.OrderedWorkload with { Families = "xyxyppeshzl", KeyReturnMicros = random.Between(2_000_000, 30_000_000) },
        };
    }

    /// <summary>
    /// Enables the two conflict policies, and checks all commands for linearizability, including SET, DEL and expiry,
    /// at any consistency level.
    /// </summary>
    internal static RunSettings WithPolicies(RunSettings settings) => settings with
    {
        HasPolicies = true,
        IsUpgraded = false,
        Ordered = OrderedCommands.All,
        Workload = settings.Workload with { Clients = 0 },
        OrderedWorkload = settings.OrderedWorkload with { WriteWeight = 3, DeleteWeight = 1, ExpireWeight = 0, OtherLevelShare = 0.5 },
        Counts = CountWorkload.None,
    };
}
