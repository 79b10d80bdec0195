using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Rows;
using Torc.Simulator.BlockingPops;
using Torc.Simulator.Caches;
using Torc.Simulator.Clients;
using Torc.Simulator.Counters;
using Torc.Simulator.Faults;
using Torc.Simulator.Indexes;
using Torc.Simulator.Ledgers;
using Torc.Simulator.Network;
using Torc.Simulator.Paging;
using Torc.Simulator.Policies;
using Torc.Simulator.Topology;
using Torc.Simulator.Transactions;
using Torc.Storage;

namespace Torc.Simulator.Runs;

/// <summary>
/// Chooses the settings and faults that are likely to expose each deliberate defect. Most use three replicas at QUORUM,
/// slow disks, skewed clocks, busy clients, and frequent faults of a few kinds. Without the defect, a run with these
/// settings must pass like any other.
/// </summary>
internal static class Provocation
{
    private const long SecondMicros = 1_000_000;

    public static RunSettings Of(Defect defect, RunSettings drawn) => defect switch
    {
        Defect.None => drawn,
        Defect.ReplyBeforeSync or Defect.LyingDisk or Defect.AckBeforeSync => StrictQuorums(drawn, FaultKind.PowerLossEverywhere),
        Defect.ReplyBeforeWrite => UnwrittenLog(drawn),
        Defect.ReadBeforeSync => SingleNode(StrictQuorums(drawn, FaultKind.PowerLoss)),
        Defect.WipeUnnoticed or Defect.RootsAlwaysMatch => StrictQuorums(drawn, FaultKind.Wipe),
        Defect.WrittenMarkBehind => UnsyncedBridge(drawn),
        Defect.UnsyncedReplicaCounts => ShortTimeouts(StrictQuorums(drawn, FaultKind.Wipe)),
        Defect.SupersededWriteCounts => StaleCoordinators(drawn),
        Defect.WeakReads or Defect.DigestAlwaysMatches => StrictQuorums(drawn, FaultKind.CutBothWays, FaultKind.Isolate, FaultKind.Pause),
        Defect.RevokedGrantKept or Defect.LeaseOutlastsWait or Defect.RevocationNotAwaited => LocalReadRuns.Into(
            MostlyReads(StrictQuorums(drawn, FaultKind.CutOneWay, FaultKind.Isolate, FaultKind.SlowLink)), seed: 1),
        Defect.HintCountsInStrictQuorum => Hints(drawn, FaultKind.Isolate, FaultKind.Kill),
        // With two replicas, of which one is down, a write is stored only on its coordinator and as a hint.
        Defect.HintDroppedBeforeAck => Hints(drawn, FaultKind.Kill, FaultKind.Kill, FaultKind.Isolate, FaultKind.Wipe) with { Replicas = 2, Sloppy = true },
        Defect.RepairAssignsNewVersion => DivergingReplicas(drawn),
        Defect.LateAckCounts => LateAcks(drawn),
        Defect.RepairNotStored => ReadRepairs(drawn),
        Defect.ExpiryGetsNewVersion or Defect.ExpiryCoversMissedWrites => Expiries(drawn),
        Defect.UnreadableIsNotFound => ShortTimeouts(Unreadable(drawn)),
        Defect.ActorReused => Restarts(drawn),
        Defect.TombstoneDroppedEarly or Defect.TombstonesForgotten => Deletes(drawn),
        Defect.DeadlinesForgotten => Expiries(drawn),
        Defect.ChunksForgotten => ChunkedValues(Deletes(drawn)),
        Defect.WipedReplicaRejoins => WipedBridgeWithWatermark(drawn),
        Defect.StaleEpochAccepted => Moves(drawn, FaultKind.CutOneWay, FaultKind.Pause, FaultKind.SlowLink),
        Defect.QuorumIgnoresNewReplicas => Moves(drawn, FaultKind.Isolate, FaultKind.CutOneWay),
        Defect.VoteForgotten => Elections(drawn),
        Defect.FlushWatermarkForgotten => Flushes(drawn),
        Defect.RemovedNotFenced => ReturningNodes(drawn),
        Defect.PromiseNotGiven or Defect.PreemptedWriteCounts =>
            RivalCoordinators(drawn, FaultKind.CutBothWays, FaultKind.CutOneWay, FaultKind.Pause),
        Defect.RequestIdsNotReplicated or Defect.RetryGetsNewRequestId or Defect.RequestIdsDroppedEarly =>
            RivalCoordinators(drawn, FaultKind.Kill, FaultKind.Pause, FaultKind.CutOneWay),
        Defect.AddLost or Defect.RemovalUndone => OfFamily(drawn, "s"),
        Defect.OrderLost or Defect.PopForgotten => OfFamily(drawn, "l"),
        Defect.StaleScoreKept => OfFamily(drawn, "z"),
        Defect.StaleFieldKept => OfFamily(drawn, "h"),
        Defect.EntryLost or Defect.DeliveryForgotten => OfFamily(drawn, "m"),
        Defect.TransactionKeyUnwritten => OldCommits(drawn, FaultKind.ClockJump),
        Defect.WriteBatchTorn => OldCommits(drawn, FaultKind.Kill, FaultKind.Isolate),
        Defect.WakeUpForgotten => BlockedClients(drawn),
        Defect.CounterTotalsCollapsed => Counters(drawn),
        Defect.StaleIndexEntryKept => Queries(drawn, FaultKind.Pause),
        Defect.QueryDigestsAlwaysMatch => Queries(drawn, FaultKind.CutBothWays, FaultKind.Isolate, FaultKind.CutOneWay),
        Defect.SharedReadJoinedLate => HotReads(drawn),
        Defect.ScanNotFenced => LeftOutReplicas(drawn),
        Defect.WatchOmitsDeletes or Defect.WatchOmitsValues => Watched(Queries(drawn, FaultKind.Pause)),
        Defect.ProposalToFiveReplicas => Proposals(drawn) with { Nodes = 5, Replicas = 5 },
        >= Defect.ProposalStoredFirst and <= Defect.NoEffectNotConfirmed => Proposals(drawn),
        >= Defect.BaseUnchecked and <= Defect.RecoveryNeedsSyncedReplicas => CommitProvocation.Of(defect),
        >= Defect.PipelineNotOrdered and <= Defect.MultiKeyReadNotValidated => CommitProvocation.OfPipelines(defect),
        >= Defect.RequestRecordNotWritten and <= Defect.EarlyCommitBeforeSync => CommitProvocation.OfQueues(),
        >= Defect.ChainBaseIgnored and <= Defect.SiteVoteAfterWipe =>
            Sites.SiteRuns.Into(CommitProvocation.Of(defect), [2, 2, 1], seed: 1),
        Defect.HoldsNotConfirmed => CommitProvocation.OfAudits(),
        Defect.HoldsNotReleased => HealthyRuns.Draw(seed: 1),
        >= Defect.SweepIgnoresLeases and <= Defect.RetiredTreeForgotten => Paged(defect, drawn),
        >= Defect.PromiseNotLogged => OfPolicies(defect, drawn),
        _ => StrictQuorums(drawn, FaultKind.Kill),
    };

    /// <summary>
    /// Replicas are cut off, and then have to fetch the trees of paged collections. No node restarts, because the scrub
    /// after a restart would hide leaked tree nodes.
    /// </summary>
    private static RunSettings Paged(Defect defect, RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.Isolate), paged = PagingWorkload.Into(strict, new SeededRandom(1));
        return paged with
        {
            Faults = strict.Faults,
            Workload = paged.Workload with { Clients = 0 },
            Ordered = OrderedCommands.None,
            Node = paged.Node with
            {
                OperationTimeoutMs = 300,
                StreamedReplyBytesMin = strict.Node.StreamedReplyBytesMin,
            },
            Paging = new PagingWorkload { Clients = 6, AwaitsCleanup = defect == Defect.RetiredTreeForgotten },
        };
    }

    private static RunSettings OfPolicies(Defect defect, RunSettings drawn) => defect switch
    {
        Defect.PromiseNotLogged => CrashingBridge(drawn),
        Defect.TimestampReused => Linearizable(Restarts(drawn)),
        Defect.ReadNotWrittenBack => StrandedWrites(ReadHeavy(Linearizable(Crashes(drawn)), "p", 30)),
        Defect.ExpiryNotDecided => ReadHeavy(Linearizable(Crashes(drawn)), "e", 300),
        Defect.PaxosIgnoresNewReplicas => Linearizable(Moves(drawn, FaultKind.Isolate, FaultKind.CutOneWay)),
        Defect.WipedReplicaVotes => WipedBridge(drawn),
        Defect.AcceptanceNotLogged => Linearizable(StrictQuorums(drawn, FaultKind.PowerLossEverywhere, FaultKind.Isolate)),
        Defect.SiblingsDropped => Linearizable(StrictQuorums(drawn, FaultKind.CutBothWays)) with { SiblingClients = 3, Ordered = OrderedCommands.None },
        _ => Linearizable(RivalCoordinators(drawn, FaultKind.CutBothWays, FaultKind.Isolate)),
    };

    /// <summary>
    /// Keys are short-lived and never hot, so that all nodes keep proposing one-round updates, often from stale rows.
    /// </summary>
    private static RunSettings Proposals(RunSettings drawn)
    {
        RunSettings settings = RivalCoordinators(drawn, FaultKind.CutOneWay, FaultKind.SlowLink, FaultKind.BreakConnections);
        return settings with
        {
            Storage = settings.Storage with { LargeRows = null },
            Node = settings.Node with { OneRoundBytesMax = 2_048, HotKeys = new() { Coalesces = false } },
            Faults = settings.Faults with { IntervalMeanMicros = SecondMicros / 3, DurationMicrosMax = SecondMicros },
            OrderedWorkload = settings.OrderedWorkload with { Clients = 8, Keys = 2, KeyLifeMicros = 200_000 },
        };
    }

    private static RunSettings Linearizable(RunSettings settings) => PolicyRuns.WithPolicies(settings with
    {
        OrderedWorkload = WorkloadOptions.Ordered with
        {
            Families = "xy",
            Clients = 5,
            PauseMeanMicros = 20_000,
            Keys = 1,
            KeyLifeMicros = SecondMicros,
            KeyReturnMicros = 3 * SecondMicros
        },
    });

    /// <summary>Frequent kills make coordinators change often, and operations time out quickly.</summary>
    private static RunSettings Crashes(RunSettings drawn)
    {
        RunSettings settings = ShortTimeouts(RivalCoordinators(drawn, FaultKind.Kill));
        return settings with
        {
            Faults = settings.Faults with
            {
                IntervalMeanMicros = SecondMicros / 2,
                DurationMicrosMax = SecondMicros,
                KillMicrosMax = SecondMicros / 5
            }
        };
    }

    /// <summary>
    /// Coordinators are cut off with writes that no other replica has. These writes stay unreplicated, because repair
    /// is slow and there are too many keys for most to be overwritten.
    /// </summary>
    private static RunSettings StrandedWrites(RunSettings settings) => settings with
    {
        Partitions = 1,
        Node = settings.Node with { RepairBytesPerSecondMax = 60 },
        Faults = new FaultOptions
        {
            Kinds = [FaultKind.Isolate, FaultKind.Isolate, FaultKind.Kill],
            IntervalMeanMicros = SecondMicros,
            DurationMicrosMax = 2 * SecondMicros
        },
        OrderedWorkload = settings.OrderedWorkload with { Keys = 60, Clients = 9, PipelineMax = 8, KeyLifeMicros = 30 * SecondMicros },
    };

    /// <summary>Writes are rare, so that several reads see each write.</summary>
    /// <summary>A lease ends soon after a fault begins, so the clients are fast and the faults are frequent.</summary>
    private static RunSettings MostlyReads(RunSettings settings) => settings with
    {
        Workload = new WorkloadOptions
        {
            Clients = 9,
            Families = "p",
            Keys = 2,
            ReadWeight = 2_000,
            PauseMeanMicros = 3_000,
        },
        Ordered = OrderedCommands.None,
        InitialSkewMsMax = 0,
        DiskMicrosMin = 100,
        DiskMicrosMean = 400,
        Faults = settings.Faults with { IntervalMeanMicros = SecondMicros / 2, DurationMicrosMax = SecondMicros / 2 },
    };

    private static RunSettings ReadHeavy(RunSettings settings, string families, int readWeight) => settings with
    {
        OrderedWorkload = settings.OrderedWorkload with
        {
            Families = families,
            Keys = 8,
            ReadWeight = readWeight,
            DeleteWeight = 0,
            WriteIfAbsentWeight = 0,
            ReadAndDeleteWeight = 0,
            KeyLifeMicros = 10 * SecondMicros,
            KeyReturnMicros = 0,
        },
    };

    /// <summary>
    /// Two nodes that cannot reach each other increment the same counters, each forming a quorum with a third node, the
    /// bridge. The bridge often loses power after it has made a Paxos promise to one node, and before it has synced the
    /// write. The other node then sends an older write, which the lost promise should have blocked.
    /// </summary>
    private static RunSettings CrashingBridge(RunSettings drawn)
    {
        RunSettings settings = Linearizable(RivalCoordinators(drawn, FaultKind.PowerLoss));
        return settings with
        {
            Partitions = 1,
            Shards = 1,
            InitialSkewMsMax = 0,
            Network = new NetworkOptions { DelayMinMicros = 500, SpikeChance = 0 },
            DiskMicrosMin = 100,
            DiskMicrosMean = 8_000,
            Faults = settings.Faults with
            {
                TargetsBridge = true,
                IntervalMeanMicros = 700_000,
                DurationMicrosMax = 400_000,
            },
            Node = settings.Node with
            {
                HeartbeatIntervalMs = 50,
                IndirectProbes = 0,
                ProbeTimeoutMs = 100,
                PeerSilenceMs = 300,
                OperationTimeoutMs = 300,
                ForwardTimeoutMs = 700,
            },
            OrderedWorkload = settings.OrderedWorkload with
            {
                Families = "x",
                Keys = 30,
                Clients = 15,
                PipelineMax = 4,
                PauseMeanMicros = 5_000,
                KeyLifeMicros = 10 * SecondMicros,
                KeyReturnMicros = 0,
                OtherLevelShare = 0,
                ReadWeight = 0,
                WriteWeight = 0,
                DeleteWeight = 0,
                WriteIfAbsentWeight = 0,
                ReadAndDeleteWeight = 0,
            },
        };
    }

    /// <summary>
    /// Like <see cref="CrashingBridge"/>, but the bridge is wiped. It cannot catch up while one of the other nodes is cut off
    /// from it, so no reachable replica has that node's increments.
    /// </summary>
    private static RunSettings WipedBridge(RunSettings drawn)
    {
        RunSettings settings = CrashingBridge(drawn);
        return settings with
        {
            Faults = settings.Faults with
            {
                Kinds = [FaultKind.Wipe],
                IntervalMeanMicros = 3 * SecondMicros / 2,
                DurationMicrosMax = SecondMicros,
            },
        };
    }

    private static RunSettings StrictQuorums(RunSettings drawn, params FaultKind[] kinds) => drawn with
    {
        Changes = ChangeOptions.None,
        Nodes = 3,
        DataCenters = 1,
        Replicas = 3,
        Sloppy = false,
        ReadLevel = ConsistencyLevel.Quorum,
        WriteLevel = ConsistencyLevel.Quorum,
        InitialSkewMsMax = 1_500,
        Node = drawn.Node with { ClockUncorrectedMsMax = drawn.Node.ClockSkewMsMax },
        Storage = drawn.Storage with { Durability = Durability.Always },
        Faults = new FaultOptions { Kinds = kinds, IntervalMeanMicros = 3 * SecondMicros / 2, DurationMicrosMax = SecondMicros / 2 },
        OrderedWorkload = drawn.OrderedWorkload with { StreamShare = 0 },
        Transactions = TransactionWorkload.None,
        Waits = WaitWorkload.None,
        Counts = CountWorkload.None,
        Workload = drawn.Workload with { PauseMeanMicros = 10_000, Clients = 8, OtherLevelShare = 0, KeyLifeMicros = 3 * SecondMicros },
        DiskMicrosMin = 5_000,
        DiskMicrosMean = 20_000,
    };

    /// <summary>
    /// Kills a single-node cluster. A kill loses only that node's unwritten log, so other replicas would hide the loss.
    /// </summary>
    private static RunSettings UnwrittenLog(RunSettings drawn) =>
        WithoutSyncs(SingleNode(StrictQuorums(drawn, FaultKind.Kill)));

    /// <summary>
    /// The bridge of <see cref="BridgeFaults"/> does not sync its log. It is either killed, which loses nothing, or
    /// loses writes that only the node that is cut off still has.
    /// </summary>
    private static RunSettings UnsyncedBridge(RunSettings drawn)
    {
        RunSettings settings = WithoutSyncs(WipedBridgeWithWatermark(drawn));
        return settings with { Faults = settings.Faults with { Kinds = [FaultKind.Kill, FaultKind.PowerLoss] } };
    }

    private static RunSettings WithoutSyncs(RunSettings settings) =>
        settings with { Storage = settings.Storage with { Durability = Durability.OperatingSystem } };

    /// <summary>
    /// The nodes of a busy cache are cut off for so long that tombstones are collected without them. Repair is slow to
    /// reach all partitions after they return.
    /// </summary>
    private static RunSettings LeftOutReplicas(RunSettings drawn)
    {
        RunSettings cache = CacheWorkload.Into(StrictQuorums(drawn, FaultKind.Isolate), new SeededRandom(1));
        return cache with
        {
            IsUpgraded = false,
            Shards = 1,
            Partitions = 64,
            Faults = cache.Faults with { IntervalMeanMicros = 8 * SecondMicros, DurationMicrosMax = 12 * SecondMicros },
            Node = cache.Node with { PeerSilenceMs = 1_000, ExchangesMax = 1 },
            Network = new NetworkOptions { DelayMinMicros = 500, DelayMeanMicros = 1_000, SpikeChance = 0 },
            Workload = cache.Workload with { Clients = 0 },
            Ordered = OrderedCommands.None,
            Cache = new CacheWorkload { Clients = 6, ShardBytes = 32 << 10, PauseMeanMicros = 100_000 },
            DiskMicrosMin = 100,
            DiskMicrosMean = 500,
        };
    }

    private static RunSettings Queries(RunSettings drawn, params FaultKind[] kinds) =>
        StrictQuorums(drawn, kinds) with
        {
            IsUpgraded = false,
            Workload = drawn.Workload with { Clients = 1 },
            Indexes = new IndexWorkload { Clients = 6, PauseMeanMicros = 20_000 }
        };

    private static RunSettings Watched(RunSettings settings) => settings with { Indexes = settings.Indexes with { Watchers = 4, PauseMeanMicros = 100_000 } };

    /// <summary>
    /// Many clients use one hot key. Some connect to nodes that are not its replicas, where slow links keep a shared
    /// read in flight for a long time.
    /// </summary>
    private static RunSettings HotReads(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.SlowLink);
        return strict with
        {
            Nodes = 5,
            IsUpgraded = false,
            Node = strict.Node with { HotKeys = HotKeyDraws.Always },
            Workload = strict.Workload with
            {
                Clients = 12,
                Families = "p",
                Keys = 1,
                PipelineMax = 3,
                ReadWeight = 20,
                WriteWeight = 8,
                FlushingShare = 0,
                KeyLifeMicros = SecondMicros
            },
            DiskMicrosMin = 500,
            DiskMicrosMean = 2_000,
        };
    }

    private static RunSettings SingleNode(RunSettings settings) => settings with { Nodes = 1, Replicas = 1 };

    /// <summary>
    /// Shortens the operation timeout, because the quorum checker only reports a replica that was out of sync for the
    /// entire duration of a request.
    /// </summary>
    private static RunSettings ShortTimeouts(RunSettings settings) => settings with { Node = settings.Node with { OperationTimeoutMs = 300 } };

    private static RunSettings Hints(RunSettings drawn, params FaultKind[] kinds)
    {
        RunSettings strict = StrictQuorums(drawn, kinds);
        return strict with
        {
            Nodes = 5,
            Faults = strict.Faults with { DurationMicrosMax = 5 * SecondMicros },
            Workload = strict.Workload with { KeyLifeMicros = 700_000 },
        };
    }

    /// <summary>Replicas miss writes for a while, and messages are late.</summary>
    private static RunSettings DivergingReplicas(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.SlowLink, FaultKind.CutOneWay, FaultKind.CutBothWays, FaultKind.Pause);
        return strict with
        {
            Faults = strict.Faults with { IntervalMeanMicros = SecondMicros / 2, DurationMicrosMax = SecondMicros },
            DiskMicrosMin = 500,
            DiskMicrosMean = 2_000,
        };
    }

    /// <summary>
    /// Coordinators miss each other's plain writes, so the one with the slower clock assigns versions that are too old.
    /// </summary>
    private static RunSettings StaleCoordinators(RunSettings drawn)
    {
        RunSettings repairs = ReadRepairs(drawn);
        return repairs with
        {
            WriteLevel = ConsistencyLevel.Quorum,
            Ordered = OrderedCommands.None,
            Faults = new FaultOptions
            {
                Kinds = [FaultKind.CutBothWays, FaultKind.SlowLink],
                IntervalMeanMicros = SecondMicros,
                DurationMicrosMax = 2 * SecondMicros,
            },
            Workload = repairs.Workload with { Families = "p", FlushingShare = 0 },
        };
    }

    /// <summary>Acknowledgments are delayed, while one-way cuts block newer writes.</summary>
    private static RunSettings LateAcks(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.SlowLink, FaultKind.CutOneWay);
        return strict with
        {
            Faults = strict.Faults with { IntervalMeanMicros = SecondMicros / 4, DurationMicrosMax = 2 * SecondMicros },
            DiskMicrosMin = 500,
            DiskMicrosMean = 2_000,
        };
    }

    /// <summary>Writes often reach only one replica, so read repair must copy them to the others.</summary>
    private static RunSettings ReadRepairs(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.BreakConnections, FaultKind.BreakConnections, FaultKind.CutBothWays);
        return strict with
        {
            Partitions = 32,
            WriteLevel = ConsistencyLevel.One,
            Faults = strict.Faults with { IntervalMeanMicros = SecondMicros / 4, DurationMicrosMax = SecondMicros / 5 },
            Workload = strict.Workload with
            {
                Keys = 3,
                PauseMeanMicros = 3_000,
                ReadWeight = 10,
                WriteWeight = 10,
                DeleteWeight = 0,
                WriteIfAbsentWeight = 0,
                AppendWeight = 0,
                ExpireWeight = 0,
            },
            DiskMicrosMin = 500,
            DiskMicrosMean = 2_000,
        };
    }

    private static RunSettings Expiries(RunSettings drawn)
    {
        RunSettings settings = DivergingReplicas(drawn);
        return settings with
        {
            Workload = settings.Workload with
            {
                ExpireWeight = 20,
                WriteWeight = 10,
                ReadWeight = 20,
                DeleteWeight = 0,
                KeyLifeMicros = 10 * SecondMicros
            }
        };
    }

    private static RunSettings Unreadable(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.FlipBits, FaultKind.FlipBits, FaultKind.FlipBits, FaultKind.Isolate, FaultKind.CutBothWays);
        return strict with
        {
            Storage = strict.Storage with { SegmentBytes = 1 << 14, ResidentBytesMax = 1 << 15 },
            Faults = strict.Faults with { IntervalMeanMicros = SecondMicros / 15 },
            Workload = strict.Workload with { ValueBytesMax = 3_000, Keys = 20, KeyLifeMicros = 10 * SecondMicros },
            DiskMicrosMin = 100,
            DiskMicrosMean = 500,
        };
    }

    /// <summary>Clocks jump backward, and power losses destroy the writes with the newest timestamps.</summary>
    private static RunSettings Restarts(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.ClockJump, FaultKind.PowerLossEverywhere);
        return strict with { Partitions = 1, Faults = strict.Faults with { IntervalMeanMicros = SecondMicros / 2, DurationMicrosMax = 2 * SecondMicros } };
    }

    /// <summary>Nodes constantly join and leave, so partitions keep moving.</summary>
    private static RunSettings Moves(RunSettings drawn, params FaultKind[] kinds)
    {
        RunSettings strict = StrictQuorums(drawn, kinds);
        return strict with
        {
            Nodes = 4,
            Partitions = 16,
            Faults = strict.Faults with { IntervalMeanMicros = SecondMicros / 2, DurationMicrosMax = 2 * SecondMicros },
            Changes = new ChangeOptions
            {
                Kinds = [ChangeKind.Join, ChangeKind.Leave, ChangeKind.Replace],
                IntervalMeanMicros = SecondMicros,
                NodesMin = 3,
                NodesMax = 6
            },
            Workload = strict.Workload with { KeyLifeMicros = 10 * SecondMicros },
            DiskMicrosMin = 500,
            DiskMicrosMean = 2_000,
        };
    }

    /// <summary>
    /// Removed nodes restart with their old data, and some clients use consistency levels that such a node can meet by
    /// itself.
    /// </summary>
    private static RunSettings ReturningNodes(RunSettings drawn)
    {
        RunSettings moves = Moves(drawn, FaultKind.Pause, FaultKind.SlowLink);
        return moves with
        {
            Nodes = 5,
            Changes = moves.Changes with { Kinds = [ChangeKind.Join, ChangeKind.Remove], RestartsRemovedNodes = true },
            Workload = moves.Workload with { OtherLevelShare = 0.5 },
        };
    }

    /// <summary>Voters are killed after they have voted on a cluster map, and before the map is decided.</summary>
    private static RunSettings Elections(RunSettings drawn)
    {
        RunSettings moves = Moves(drawn, FaultKind.Kill);
        return moves with
        {
            Faults = moves.Faults with { IntervalMeanMicros = SecondMicros / 5, DurationMicrosMax = SecondMicros / 10 },
            DiskMicrosMin = 10_000,
            DiskMicrosMean = 30_000,
        };
    }

    /// <summary>A replica restarts while rows that FLUSHDB has logically deleted are still on its disk.</summary>
    private static RunSettings Flushes(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.Kill, FaultKind.Isolate);
        return strict with
        {
            Faults = strict.Faults with { IntervalMeanMicros = SecondMicros / 2 },
            Workload = strict.Workload with { FlushingShare = 1, FlushShare = 0.05, KeyLifeMicros = 20 * SecondMicros },
        };
    }

    /// <summary>A replica is away for longer than tombstones are kept.</summary>
    private static RunSettings Deletes(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn, FaultKind.Isolate, FaultKind.Kill, FaultKind.Pause);
        return strict with
        {
            Faults = strict.Faults with { DurationMicrosMax = 3 * SecondMicros },
            Workload = strict.Workload with { DeleteWeight = 10, WriteWeight = 10, KeyLifeMicros = 20 * SecondMicros },
        };
    }

    private static RunSettings ChunkedValues(RunSettings settings) => settings with
    {
        Node = settings.Node with { ChunkedRowBytesMin = 64, ChunkBytes = 64 },
        Storage = settings.Storage with { SegmentBytes = 1 << 17, LargeRows = new LargeCollections(64) },
    };

    /// <summary>Like <see cref="WipedBridge"/>, but a GC watermark is agreed before the first fault.</summary>
    private static RunSettings WipedBridgeWithWatermark(RunSettings drawn)
    {
        RunSettings strict = StrictQuorums(drawn);
        return strict with
        {
            Partitions = 1,
            Faults = WipedBridge(drawn).Faults,
            Node = strict.Node with { TombstoneAgeMs = 50, PeerSilenceMs = 1_000, HeartbeatIntervalMs = 100 },
            Workload = strict.Workload with { DeleteWeight = 5, Keys = 32 },
            InitialSkewMsMax = 0,
            DiskMicrosMin = 100,
            DiskMicrosMean = 400,
        };
    }

    /// <summary>Transactions on few keys commit with the protocol that a rolling upgrade still uses.</summary>
    private static RunSettings OldCommits(RunSettings drawn, params FaultKind[] kinds) => RivalCoordinators(drawn, kinds) with
    {
        LevelMax = ClusterLevel.AtomicCommits - 1,
        Ordered = OrderedCommands.None,
        Transactions = new TransactionWorkload { Clients = 6, PauseMeanMicros = 10_000 },
    };

    /// <summary>
    /// Clients block on lists. Clocks have no skew, because timestamps decide which client blocked first.
    /// </summary>
    private static RunSettings BlockedClients(RunSettings drawn)
    {
        RunSettings settings = RivalCoordinators(drawn, FaultKind.Kill);
        return settings with
        {
            InitialSkewMsMax = 0,
            OrderedWorkload = settings.OrderedWorkload with { Clients = 1 },
            Transactions = TransactionWorkload.None,
            Waits = new WaitWorkload()
        };
    }

    /// <summary>Two data centers increment the same counters concurrently.</summary>
    private static RunSettings Counters(RunSettings drawn) =>
        StrictQuorums(drawn, FaultKind.CutBothWays) with { DataCenters = 2, Nodes = 4, Replicas = 4, IsUpgraded = false, Counts = new CountWorkload() };

    /// <summary>
    /// Clients use one type of collection. Coordinators change often, so a value that any replica stored wrongly
    /// reaches the clients.
    /// </summary>
    private static RunSettings OfFamily(RunSettings drawn, string families)
    {
        RunSettings settings = RivalCoordinators(drawn, FaultKind.Kill, FaultKind.Pause, FaultKind.Isolate);
        return settings with { OrderedWorkload = settings.OrderedWorkload with { Families = families } };
    }

    /// <summary>
    /// Several nodes coordinate updates of the same key at once, because they disagree about which nodes are up.
    /// </summary>
    private static RunSettings RivalCoordinators(RunSettings drawn, params FaultKind[] kinds)
    {
        RunSettings strict = StrictQuorums(drawn, kinds);
        return strict with
        {
            IsUpgraded = false,
            Node = strict.Node with { PeerSilenceMs = 1_000 },
            Faults = strict.Faults with { IntervalMeanMicros = SecondMicros, DurationMicrosMax = 4 * SecondMicros },
            Workload = strict.Workload with { Clients = 1 },
            OrderedWorkload = WorkloadOptions.Ordered with
            {
                Families = "xy",
                Clients = 5,
                PauseMeanMicros = 10_000,
                Keys = 1,
                KeyLifeMicros = SecondMicros / 2
            },
            DiskMicrosMin = 500,
            DiskMicrosMean = 2_000,
        };
    }
}
