using Torc.Base;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Simulator.BlockingPops;
using Torc.Simulator.Clients;
using Torc.Simulator.Counters;
using Torc.Simulator.Faults;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;
using Torc.Simulator.Sites;
using Torc.Simulator.Topology;
using Torc.Storage;

namespace Torc.Simulator.Absences;

/// <summary>
/// Generates runs in which tombstones are collected while nodes are away (<see cref="Absence"/>), and keys come and go
/// (<see cref="ChurnClients"/>). No fault destroys data, so no lost write is excused.
/// </summary>
public static class AbsenceRuns
{
    private const int TimeoutMs = 1_500;

    /// <summary>The nodes, the replicas, and how many nodes are absent. Without that number, a site is.</summary>
    private static readonly (int Nodes, int Replicas, int? Absent)[] Layouts =
        [(3, 3, 1), (3, 3, 1), (4, 3, 1), (5, 3, 2), (5, 5, 2), (6, 5, 2), (0, 3, null), (0, 5, null)];

    public static bool Exercises(Defect defect) =>
        defect is Defect.CoverageIgnored or Defect.LeftOutReplicaNeedsAllPeers;

    public static RunSettings Draw(ulong seed, Defect provoked = Defect.None)
    {
        SeededRandom random = new SeededRandom(seed).Fork("absence");
        RunSettings settings = WithoutFaults(RunSettings.Draw(new SeededRandom(seed), transactions: true), random);
        (int nodes, int replicas, int? absent) = provoked switch
        {
            Defect.CoverageIgnored => (5, 3, 2), // a replica and a fallback can acknowledge a write together
            Defect.LeftOutReplicaNeedsAllPeers => (3, 3, 1),
            _ => Layouts[random.Below(Layouts.Length)],
        };
        settings = absent is null
            ? SiteRuns.Into(settings, replicas == 3 ? [1, 1, 1] : [2, 2, 1], seed)
            : settings with { Nodes = nodes, Replicas = replicas };
        int first = random.Below(settings.Nodes);
        ILookup<bool, int> isAbsent = Enumerable.Range(0, settings.Nodes).ToLookup(node => absent is null
            ? (node - first) % settings.DataCenters == 0
            : (node - first + nodes) % nodes < absent);
        var absence = new Absence(
            (AbsenceKind)random.Below(Enum.GetValues<AbsenceKind>().Length),
            isAbsent[true].Sum(static node => 1 << node),
            isAbsent[false].ElementAt(random.Below(isAbsent[false].Count())));
        return provoked == Defect.CoverageIgnored
            ? settings with { Absence = absence with { Kind = AbsenceKind.CutOff }, Sloppy = true }
            : settings with { Absence = absence };
    }

    private static RunSettings WithoutFaults(RunSettings drawn, SeededRandom random) => drawn with
    {
        DataCenters = 1,
        Partitions = Math.Min(drawn.Partitions, 8),
        ReadLevel = ConsistencyLevel.Quorum,
        WriteLevel = ConsistencyLevel.Quorum,
        IsUpgraded = false,
        Node = drawn.Node with
        {
            AbsentNodes = AbsentNodePolicy.SkipIfSafe,
            AbsenceMs = (int)random.Between(100, 1_500),
            LeaveOutBytesMin = 0,
            TombstoneAgeMs = random.Between(200, 1_500),
            OperationTimeoutMs = TimeoutMs,
            ExchangeTimeoutMs = TimeoutMs,
            PeerSilenceMs = Math.Min(drawn.Node.PeerSilenceMs, 2_000),
            RepairBytesPerSecondMax = 64 << 20,
        },
        Storage = drawn.Storage with
        {
            Durability = Durability.Always,
            ResidentBytesMax = random.Chance(0.5) ? 2 * drawn.Storage.SegmentBytes : drawn.Storage.ResidentBytesMax,
        },
        Network = new NetworkOptions { SpikeChance = 0, GiveUpMaxMs = 5_000 },
        DiskMicrosMean = Math.Min(drawn.DiskMicrosMean, 1_000),
        InitialSkewMsMax = Math.Min(drawn.InitialSkewMsMax, ChurnClients.ClockErrorMsMax / 4),
        Workload = drawn.Workload with
        {
            Clients = 2,
            PauseMeanMicros = 50_000,
            OtherLevelShare = 0,
            FlushingShare = 0,
        },
        Transactions = drawn.Transactions with { Clients = 2, PauseMeanMicros = 100_000 },
        Ordered = OrderedCommands.None,
        Waits = WaitWorkload.None,
        Counts = CountWorkload.None,
        Changes = ChangeOptions.None,
        Faults = FaultOptions.None,
    };
}
