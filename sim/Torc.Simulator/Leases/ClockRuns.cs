using Torc.Base;
using Torc.Core.Membership;
using Torc.Core.Replication;
using Torc.Simulator.BlockingPops;
using Torc.Simulator.Clients;
using Torc.Simulator.Counters;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;
using Torc.Simulator.Topology;
using Torc.Simulator.Transactions;
using Torc.Storage;

namespace Torc.Simulator.Leases;

/// <summary>
/// Generates runs in which a minority of the machines gets another wrong clock at every start and at every clock fault,
/// while <see cref="LeaseClients"/> hold sessions and locks. No fault destroys data, so no missing key is excused.
/// </summary>
public static class ClockRuns
{
    private const long SecondMs = 1_000, HourMs = 3_600_000, YearMs = 365 * 24 * HourMs;

    private static readonly FaultKind[] Faults =
    [
        FaultKind.Kill, FaultKind.Kill, FaultKind.Stop, FaultKind.PowerLoss, FaultKind.PowerLossEverywhere,
        FaultKind.ClockJump, FaultKind.ClockJump, FaultKind.Pause, FaultKind.CutOneWay, FaultKind.CutBothWays,
        FaultKind.Isolate, FaultKind.SlowLink,
    ];

    public static RunSettings Draw(ulong seed)
    {
        RunSettings drawn = RunSettings.Draw(new SeededRandom(seed), mayHaveHotKeys: true);
        SeededRandom random = new SeededRandom(seed).Fork("clocks");
        int nodes = random.Chance(0.5) ? 3 : 4 + random.Below(3);
        var errors = new long[nodes];
        for (int wrong = 0, first = random.Below(nodes); wrong < (nodes - 1) / 2; wrong++)
            errors[(first + wrong) % nodes] = DrawErrorMs(random);
        return drawn with
        {
            Nodes = nodes,
            Replicas = 3,
            DataCenters = 1,
            ReadLevel = ConsistencyLevel.Quorum,
            WriteLevel = ConsistencyLevel.Quorum,
            Sloppy = false,
            IsUpgraded = false,
            HasPolicies = random.Chance(0.3),
            Storage = drawn.Storage with { Durability = Durability.Always },
            Node = drawn.Node with { ClockSkewMsMax = 500, ClockUncorrectedMsMax = AgreedClock.NoiseMs },
            InitialSkewMsMax = 5,
            DriftPartsPerMillionMax = 100,
            WrongClocksMs = [.. errors],
            RedrawsWrongClocks = true,
            LeaseClients = 4,
            Workload = drawn.Workload with { Clients = 0 },
            Ordered = OrderedCommands.None,
            Transactions = TransactionWorkload.None,
            Waits = WaitWorkload.None,
            Counts = CountWorkload.None,
            Changes = ChangeOptions.None,
            Faults = new FaultOptions
            {
                Kinds = Faults,
                StartMicros = 3_000_000,
                IntervalMeanMicros = random.Between(1_000_000, 4_000_000),
                DurationMicrosMax = random.Between(500_000, random.Chance(0.3) ? 15_000_000 : 3_000_000),
            },
        };
    }

    /// <summary>Returns the error of a wrong clock. Some errors are below the skew that nodes tolerate.</summary>
    internal static long DrawErrorMs(SeededRandom random) => (random.Chance(0.5) ? 1 : -1) * random.Below(4) switch
    {
        0 => random.Between(300, 500),
        1 => random.Between(500, 20 * SecondMs),
        2 => HourMs,
        _ => random.Between(HourMs, 10 * YearMs),
    };
}
