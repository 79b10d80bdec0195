using Torc.Base;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Simulator.BlockingPops;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Network;
using Torc.Simulator.Paging;
using Torc.Simulator.Pipelines;
using Torc.Simulator.Queues;
using Torc.Simulator.Runs;
using Torc.Simulator.Topology;
using Torc.Simulator.Transactions;
using Torc.Storage;

namespace Torc.Simulator.Feeds;

/// <summary>
/// Generates the settings of short runs with change feeds and frequent faults. These runs avoid faults that could
/// destroy acknowledged data, so the checkers treat every loss as a violation.
/// </summary>
public static class FeedRuns
{
    public const double Minutes = 0.1;

    private const long DefaultMicros = (long)(Minutes * TimeSpan.MicrosecondsPerMinute);

    /// <summary>
    /// Faults start late, because a feed can only start once the cluster has formed and all nodes are up.
    /// </summary>
    private const long FirstFaultMicros = 1_000_000;

    /// <summary>
    /// These sizes limit how large an unpaged stream can grow, and must leave room for all entries of a run of the
    /// default length.
    /// </summary>
    private const int SegmentBytesMin = 1 << 16, ChunkBytes = 4 << 10;

    private static readonly FaultKind[] Kinds =
    [
        FaultKind.Kill, FaultKind.Kill, FaultKind.Stop, FaultKind.PowerLoss, FaultKind.PowerLossEverywhere,
        FaultKind.Wipe, FaultKind.Wipe, FaultKind.Pause, FaultKind.CutOneWay, FaultKind.CutBothWays, FaultKind.Isolate,
        FaultKind.SlowLink, FaultKind.BreakConnections, FaultKind.ClockJump, FaultKind.SyncFailure, FaultKind.DiskFull,
    ];

    /// <summary>Returns whether the defect can only be exercised by feed runs.</summary>
    public static bool Exercises(Defect defect) =>
        defect is >= Defect.WriteNotCaptured and <= Defect.DropLeavesOutboxes;

    public static RunSettings Draw(ulong seed, Defect provoked = Defect.None)
    {
        SeededRandom random = new SeededRandom(seed).Fork("feeds");
        RunSettings settings = DrawCluster(random);
        if (provoked != Defect.None)
            return Provoke(provoked, settings);
        bool hasOtherClients = random.Chance(0.25);
        settings = settings with { Feeds = FeedWorkload.Draw(random.Fork("workload"), hasOtherClients) };
        settings = WithFocus(settings, random.Fork("focus"));
        if (random.Chance(0.2))
            settings = WithTinyPages(settings, random.Fork("paging"));
        if (settings.Storage.SegmentBytes == SegmentBytesMin && random.Chance(0.4))
            settings = settings with { Feeds = settings.Feeds! with { LongValueBytes = SegmentBytesMin / 3 } };
        if (!NeedsSyncedLogs(settings) && random.Chance(0.6))
            settings = settings with { Storage = settings.Storage with { Durability = Durability.EverySecond } };
        return hasOtherClients ? WithOtherClients(settings, random) : settings;
    }

    /// <summary>
    /// Lets the streams of a run that is longer than the default be paged, as they are on a real node. The default
    /// pages do not fit in the simulator's small records, and an unpaged stream is trimmed at as little as 150 KB.
    /// </summary>
    public static RunSettings ForDuration(RunSettings settings, long micros)
    {
        if (micros <= DefaultMicros || settings.Paging.IsAny)
            return settings;
        PagingOptions paging = settings.Node.Paging with
        {
            RowBytesMin = SegmentBytesMin / 2,
            UnpagedBytesMax = SegmentBytesMin / 2,
            Shape = new TreeShape(LeafBytesMax: SegmentBytesMin / 32, ChildrenMax: 64),
        };
        return settings with { Node = settings.Node with { Paging = paging } };
    }

    /// <summary>
    /// The additional time for the audits of a run that is longer than the default. Each audit reads every key that was
    /// ever written, and the writers keep moving to new keys.
    /// </summary>
    internal static long ExtraAuditMicros(long runMicros) => 2 * Math.Max(runMicros - DefaultMicros, 0);

    /// <summary>
    /// Without synced logs, a killed replica restarts out of sync. If another one is wiped or removed before it has
    /// caught up, the cluster has to assume a loss, and marks its feeds as broken.
    /// </summary>
    private static bool NeedsSyncedLogs(RunSettings settings) => settings.Changes.IsAny || settings.Faults.Kinds.Any(
        static kind =>
            kind is FaultKind.PowerLoss or FaultKind.PowerLossEverywhere or FaultKind.SyncFailure or FaultKind.Wipe);

    private static RunSettings DrawCluster(SeededRandom random)
    {
        RunSettings drawn = RunSettings.Draw(random.Fork("tunables"));
        int nodes = random.Chance(0.4) ? 3 : 1 + random.Below(5);
        return new RunSettings
        {
            Nodes = nodes,
            Replicas = Math.Min(nodes, random.Chance(0.8) ? 3 : 1 + random.Below(5)),
            DataCenters = nodes > 2 && random.Chance(0.15) ? 2 : 1,
            Partitions = 2 << random.Below(3),
            Shards = random.Chance(0.4) ? 1 : 2 + random.Below(2),
            HasMixedShards = random.Chance(0.15),
            Sloppy = random.Chance(0.5),
            HasPolicies = random.Chance(0.1),
            Node = drawn.Node with
            {
                ChunkBytes = ChunkBytes,
                PeerStallMs = Math.Max(drawn.Node.PeerStallMs, 80),
                FeedBacklogKeysMax = random.Chance(0.2) ? 1 + random.Below(8) : drawn.Node.FeedBacklogKeysMax,
            },
            Storage = drawn.Storage with
            {
                Durability = Durability.Always,
                SegmentBytes = SegmentBytesMin << random.Below(2),
                ResidentBytesMax = SegmentBytesMin << random.Below(5),
                LargeRows = new LargeCollections(8 << random.Below(9)),
            },
            Network = new NetworkOptions { DelayMeanMicros = random.Between(50, 800), GiveUpMaxMs = 3_000 },
            DiskMicrosMean = random.Between(50, 2_000),
            InitialSkewMsMax = random.Between(0, 300),
            Workload = new WorkloadOptions { Clients = 0 },
            Ordered = OrderedCommands.None,
            Faults = new FaultOptions
            {
                Kinds = [.. Enumerable.Range(0, 2 + random.Below(5)).Select(_ => Kinds[random.Below(Kinds.Length)])],
                StartMicros = FirstFaultMicros,
                IntervalMeanMicros = random.Between(300_000, 1_200_000),
                DurationMicrosMax = random.Chance(0.6) ? 400_000 : 3_000_000,
                ClockJumpMsMax = 2_000,
            },
            Changes = random.Chance(0.65) ? ChangeOptions.None : new ChangeOptions
            {
                Kinds = [ChangeKind.Join, ChangeKind.Leave, ChangeKind.Replace, ChangeKind.Weight, ChangeKind.Remove],
                IntervalMeanMicros = 1_200_000,
                NodesMax = 5,
                NewMachinesMax = 2,
            },
        };
    }

    /// <summary>Some runs aim at situations that are otherwise rare.</summary>
    private static RunSettings WithFocus(RunSettings settings, SeededRandom random) => random.Below(10) switch
    {
        // The feed starts after faults have left writes on a minority, and no later write replaces them.
        0 or 1 => settings with
        {
            Faults = settings.Faults with { StartMicros = FirstFaultMicros / 2, IntervalMeanMicros = 400_000 },
            Feeds = settings.Feeds! with
            {
                Writers = 10,
                PauseMeanMicros = 200_000,
                Families = "sssh",
                KeyLifeMicros = 30_000,
                SnapshotMicros = random.Between(900_000, 2_000_000),
            },
        },
        // Two hot keys stay writable while the node with their feed's stream is down, so undelivered entries pile up in
        // their outbox rows.
        2 => settings with
        {
            Nodes = 3,
            Replicas = 1,
            Partitions = 16,
            Storage = settings.Storage with { SegmentBytes = SegmentBytesMin },
            Faults = settings.Faults with
            {
                Kinds = [FaultKind.Kill],
                IntervalMeanMicros = 1_500_000,
                DurationMicrosMax = 6_000_000,
            },
            Feeds = settings.Feeds! with
            {
                PauseMeanMicros = 30_000,
                Families = settings.Feeds.Families[..1],
                KeyLifeMicros = 10_000_000,
                SnapshotMicros = 0,
            },
        },
        // Commits take so long that most faults interrupt one.
        3 or 4 => settings with
        {
            Network = settings.Network with { DelayMeanMicros = random.Between(1_000, 6_000), SpikeChance = 0.005 },
            DiskMicrosMean = random.Between(1_000, 10_000),
        },
        5 => settings with { Reshards = true },
        _ => settings,
    };

    private static RunSettings WithTinyPages(RunSettings settings, SeededRandom random)
    {
        RunSettings paged = PagingWorkload.Into(settings, random);
        return paged with
        {
            Paging = paged.Paging with { Clients = 0, AwaitsCleanup = false },
            Node = paged.Node with { ChunkBytes = ChunkBytes },
            Storage = paged.Storage with { SegmentBytes = SegmentBytesMin },
        };
    }

    /// <summary>
    /// Adds another workload, whose checkers verify that commands keep their guarantees while a feed starts, runs and
    /// ends.
    /// </summary>
    private static RunSettings WithOtherClients(RunSettings settings, SeededRandom random) => random.Below(6) switch
    {
        0 => settings with { Workload = new WorkloadOptions { Clients = 3, Keys = 2, PauseMeanMicros = 100_000 } },
        1 => settings with { Transactions = new TransactionWorkload { Clients = 3, PauseMeanMicros = 100_000 } },
        _ when settings.Paging.IsAny =>
            settings with { Paging = settings.Paging with { Clients = 3, PauseMeanMicros = 80_000 } },
        2 => settings with { Pipelines = new PipelineWorkload() },
        // Not in a linearizable database. There, the feed's relay reserves outbox rows while it moves their entries,
        // which can make a blocked client lose its place in the queue.
        3 when !settings.HasPolicies =>
            settings with { Waits = new WaitWorkload { PauseMeanMicros = 200_000 }, Queues = new QueueWorkload() },
        _ => settings with
        {
            Ordered = OrderedCommands.Updates,
            OrderedWorkload = WorkloadOptions.Ordered with { Keys = 1, PauseMeanMicros = 120_000, StreamShare = 0.15 },
        },
    };

    private static RunSettings Provoke(Defect defect, RunSettings drawn)
    {
        var feeds = new FeedWorkload { Families = "sh" };
        RunSettings settings = drawn with
        {
            Nodes = 3,
            Replicas = 3,
            DataCenters = 1,
            Shards = 1,
            HasMixedShards = false,
            HasPolicies = false,
            Changes = ChangeOptions.None,
            Faults = drawn.Faults with { Kinds = [FaultKind.BreakConnections], IntervalMeanMicros = 100_000 },
            Feeds = feeds,
        };
        FaultOptions kills = drawn.Faults with { Kinds = [FaultKind.Kill], DurationMicrosMax = 600_000 };
        return defect switch
        {
            Defect.SnapshotSkipsKeys => settings with { Feeds = feeds with { SnapshotMicros = 1_500_000 } },
            Defect.ReportsNotRepeated => settings with { Replicas = 1, Faults = kills },
            Defect.StartBarrierSkipped => settings with
            {
                Faults = kills with { Kinds = [FaultKind.Isolate], DurationMicrosMax = 3_000_000 },
                Feeds = feeds with { Writers = 10, Families = "s", KeyLifeMicros = 5_000, SnapshotMicros = 1_600_000 },
            },
            Defect.GapNotRecorded or Defect.DropLeavesOutboxes => settings with
            {
                Feeds = feeds with
                {
                    ShortOptions = ["PREFIX", FeedWorkload.Prefix, "MAXBYTES", "2000"],
                    ShortLifeMeanMicros = 1_000_000,
                },
            },
            _ => settings,
        };
    }
}
