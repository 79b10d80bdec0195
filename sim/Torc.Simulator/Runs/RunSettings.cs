using System.Collections.Immutable;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Simulator.BlockingPops;
using Torc.Simulator.Caches;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Counters;
using Torc.Simulator.Faults;
using Torc.Simulator.Feeds;
using Torc.Simulator.Indexes;
using Torc.Simulator.Ledgers;
using Torc.Simulator.Network;
using Torc.Simulator.Paging;
using Torc.Simulator.Pipelines;
using Torc.Simulator.Policies;
using Torc.Simulator.Queues;
using Torc.Simulator.Topology;
using Torc.Simulator.Transactions;
using Torc.Storage;

namespace Torc.Simulator.Runs;

/// <summary>
/// The configuration of a simulation run. It is normally randomized from the seed, so that correctness does not depend
/// on any default value.
/// </summary>
public sealed record RunSettings
{
    public int Nodes { get; init; } = 3;

    /// <summary>
    /// The replication factor: either a total that is spread over the data centers, or a number for each data center.
    /// </summary>
    public ReplicationFactor Replicas { get; init; } = 3;

    /// <summary>The total number of replicas of each key.</summary>
    public int ReplicationFactor => Replicas.Total;

    /// <summary>The number of data centers. Nodes are assigned to them in round-robin order.</summary>
    public int DataCenters { get; init; } = 1;

    /// <summary>The initial weight of every node, which determines its share of the partitions.</summary>
    public int Weight { get; init; } = 1;

    public int Partitions { get; init; } = 8;

    public int Shards { get; init; } = 2;

    /// <summary>
    /// Whether machines have different numbers of shards, starting with <see cref="Shards"/> on the first.
    /// </summary>
    public bool HasMixedShards { get; init; }

    /// <summary>A node gets a random number of shards at each restart.</summary>
    public bool Reshards { get; init; }

    internal const int MixedShardsMax = 4;

    public int ShardsOf(int machine) => HasMixedShards ? 1 + ((Shards - 1 + machine) % MixedShardsMax) : Shards;

    public ConsistencyLevel ReadLevel { get; init; } = ConsistencyLevel.Quorum;

    public ConsistencyLevel WriteLevel { get; init; } = ConsistencyLevel.Quorum;

    /// <summary>
    /// Whether sloppy quorums are enabled, so that hints count toward the consistency level of plain writes.
    /// </summary>
    public bool Sloppy { get; init; }

    /// <summary>
    /// Whether database 0 is linearizable and another database keeps siblings (see <see cref="PolicyRuns"/>).
    /// </summary>
    public bool HasPolicies { get; init; }

    /// <summary>Database 0 has the active-active policy.</summary>
    public bool IsActiveActive { get; init; }

    public int SiblingClients { get; init; }

    public NodeOptions Node { get; init; } = new() { TracesWrites = true };

    /// <summary>
    /// The storage options. Log segments are small by default, because every restart scans the newest segments in full.
    /// </summary>
    public StorageOptions Storage { get; init; } = new() { SegmentBytes = 1 << 20 };

    public NetworkOptions Network { get; init; } = new();

    public WorkloadOptions Workload { get; init; } = new();

    /// <summary>The workload on the keys that are checked for linearizability.</summary>
    public WorkloadOptions OrderedWorkload { get; init; } = WorkloadOptions.Ordered;

    /// <summary>The commands that <see cref="OrderedWorkload"/> uses.</summary>
    public OrderedCommands Ordered { get; init; } = OrderedCommands.Updates;

    /// <summary>
    /// The number of clients of <see cref="OrderedWorkload"/>. It is 0 where Torc does not guarantee linearizability:
    /// with local consistency levels in several data centers, and during an upgrade from an older release.
    /// </summary>
    public int OrderedClients => Ordered == OrderedCommands.None || !IsLinearizable ? 0 : OrderedWorkload.Clients;

    private bool IsLinearizable => !StartsBelowLastRelease
        && (HasPolicies || DataCenters == 1 || (!Levels.IsLocal(ReadLevel) && !Levels.IsLocal(WriteLevel)));

    /// <summary>Whether a SET may take effect twice, because the run begins at an older cluster level.</summary>
    public bool MayRepeatWrites => !HasPolicies && (IsUpgraded ? OldLevel : LevelMax) < ClusterLevel.RememberedWrites;

    /// <summary>The workload that sends transactions.</summary>
    public TransactionWorkload Transactions { get; init; } = TransactionWorkload.None;

    public int TransactionClientCount => IsLinearizable ? Transactions.Clients : 0;

    public LedgerWorkload Ledger { get; init; } = LedgerWorkload.None;

    /// <summary>Faults follow <see cref="Sites.SiteOutages"/>, and <see cref="Sites.SiteClients"/> run.</summary>
    public bool ChecksSiteOutages { get; init; }

    public PipelineWorkload Pipelines { get; init; } = PipelineWorkload.None;

    public QueueWorkload Queues { get; init; } = QueueWorkload.None;

    /// <summary>
    /// Whether the ledger, pipeline and job queue workloads can run. They need transactions that are atomic across
    /// partitions.
    /// </summary>
    public bool HasLedger => IsLinearizable && LevelMax >= ClusterLevel.AtomicCommits;

    /// <summary>The workload that pushes to lists and blocks on them.</summary>
    public WaitWorkload Waits { get; init; } = WaitWorkload.None;

    public int WaitingClients => IsLinearizable ? Waits.Clients : 0;

    /// <summary>The workload that increments counters in several data centers at LOCAL_QUORUM.</summary>
    public CountWorkload Counts { get; init; } = CountWorkload.None;

    public int CountingClients => DataCenters > 1 && !StartsBelowLastRelease ? Counts.Clients : 0;

    /// <summary>The workload whose keys are evicted (see <see cref="CacheWorkload.Into"/>).</summary>
    public CacheWorkload Cache { get; init; } = CacheWorkload.None;

    /// <summary>The workload that queries indexes (see <see cref="IndexWorkload.Into"/>).</summary>
    public IndexWorkload Indexes { get; init; } = IndexWorkload.None;

    /// <summary>The workload on paged collections (see <see cref="PagingWorkload.Into"/>).</summary>
    public PagingWorkload Paging { get; init; } = PagingWorkload.None;

    public int CollectionClients =>
        !StartsBelowLastRelease && LevelMax >= ClusterLevel.AtomicCommits ? Paging.Clients : 0;

    /// <summary>The change feed workload. It is null except in <see cref="FeedRuns"/>.</summary>
    public FeedWorkload? Feeds { get; init; }

    /// <summary>The nodes that are away for long. It is null except in <see cref="Absences.AbsenceRuns"/>.</summary>
    public Absences.Absence? Absence { get; init; }

    /// <summary>
    /// Whether some clients write at a level that neither includes a quorum nor is their database's. Collecting
    /// tombstones without absent nodes may drop such writes.
    /// </summary>
    public bool HasWritesBelowDatabaseLevel => (Workload.Clients > 0 && Workload.OtherLevelShare > 0)
        || (OrderedClients > 0 && OrderedWorkload.OtherLevelShare > 0) || SiblingClients > 0
        || Feeds?.OtherLevelShare > 0 || (CountingClients > 0 && WriteLevel != ConsistencyLevel.LocalQuorum);

    public FaultOptions Faults { get; init; } = new();

    /// <summary>The topology and configuration changes that a simulated operator requests during the run.</summary>
    public ChangeOptions Changes { get; init; } = ChangeOptions.None;

    /// <summary>A data center is declared lost, so nodes may refuse each other's links.</summary>
    public bool HasFailover { get; init; }

    /// <summary>The minimum latency of a synced disk write. A read takes a third as long.</summary>
    public long DiskMicrosMin { get; init; } = 100;

    /// <summary>The mean of an exponentially distributed latency that is added to the minimum.</summary>
    public long DiskMicrosMean { get; init; } = 400;

    /// <summary>Extra latency for every disk operation, indexed by node. Nodes without an entry have none.</summary>
    public ImmutableArray<long> ExtraDiskMicros { get; init; } = [];

    /// <summary>The maximum initial error of a wall clock, in either direction.</summary>
    public long InitialSkewMsMax { get; init; } = 50;

    /// <summary>
    /// An extra wall clock offset that lasts until the faults are healed, indexed by node. Most other clocks are
    /// correct, so the node can detect its error, and keys must still expire at the correct time.
    /// </summary>
    public ImmutableArray<long> WrongClocksMs { get; init; } = [];

    /// <summary>
    /// Whether the machines in <see cref="WrongClocksMs"/> get another error at each start and at each clock fault. No
    /// other clock jumps.
    /// </summary>
    public bool RedrawsWrongClocks { get; init; }

    /// <summary>The number of clients that hold sessions and locks (see <see cref="Leases.ClockRuns"/>).</summary>
    public int LeaseClients { get; init; }

    public long DriftPartsPerMillionMax { get; init; } = 100;

    /// <summary>
    /// Whether the run includes a rolling upgrade. The initial nodes support only <see cref="OldLevel"/> until their
    /// first restart.
    /// </summary>
    public bool IsUpgraded { get; init; }

    /// <summary>The cluster level (feature version) at which a rolling upgrade starts.</summary>
    public byte OldLevel { get; init; } = Upgrades.LastReleaseLevel;

    /// <summary>Whether a rolling upgrade restarts every initial node, instead of leaving that to the faults.</summary>
    public bool RestartsEachNode { get; init; }

    /// <summary>
    /// Whether the run starts at the level of a release before the last. Those levels lack commands or guarantees that
    /// most workloads need, so only the single-key clients, caches and indexes run.
    /// </summary>
    public bool StartsBelowLastRelease => IsUpgraded && OldLevel < Upgrades.LastReleaseLevel;

    /// <summary>The newest cluster level that the nodes support.</summary>
    public byte LevelMax { get; init; } = ClusterLevel.Newest;

    /// <summary>The nodes start without a partition count, so they choose the default or adopt the cluster's.</summary>
    public bool OmitsPartitions { get; init; }

    /// <summary>Whether peers authenticate their links with a shared cluster secret.</summary>
    public bool HasClusterSecret { get; init; }

    /// <summary>Whether all databases start with local reads (see <see cref="LocalReadRuns"/>).</summary>
    public bool HasLocalReads { get; init; }

    /// <summary>Whether a power loss can destroy acknowledged writes.</summary>
    public bool PowerLossLosesData => Storage.Durability != Durability.Always;

    /// <summary>The settings with which the initial nodes form the cluster.</summary>
    internal FormationSettings Formation => new(
        [.. Enumerable.Range(0, Nodes).Select(SimulatedMachine.AddressOf)],
        OmitsPartitions ? null : Partitions,
        Replicas,
        [.. Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax).Select(KeyspaceOf)]);

    private KeyspaceSettings KeyspaceOf(int id) => new((byte)id, ReadLevel, WriteLevel, Sloppy, PolicyOf(id))
    {
        LocalReads = HasLocalReads ? LocalReadsState.On : LocalReadsState.Off,
    };

    private KeyspacePolicy PolicyOf(int keyspace) => (HasPolicies, keyspace) switch
    {
        (true, 0) => KeyspacePolicy.Linearizable,
        (true, Policies.SiblingClients.Keyspace) => KeyspacePolicy.Siblings,
        (false, 0) when IsActiveActive => KeyspacePolicy.ActiveActive,
        _ => KeyspacePolicy.Lww,
    };

    private const double ChangesShare = 0.33;
    private const double TransactionsShare = 0.4;
    private const double UpgradeShare = 0.3;
    private const double WaitsShare = 0.4;
    private const double CountsShare = 0.6;
    private const double PerDataCenterFactorShare = 0.5;
    private const int ReplicasPerDataCenterMax = 3;

    /// <summary>Generates random settings. The same seed always gives the same settings.</summary>
    /// <param name="root">The run's root random number generator.</param>
    /// <param name="changes">If true, the run always includes topology changes. Otherwise the seed decides.</param>
    /// <param name="transactions">If true, the run always includes the transaction, blocking and counter workloads.</param>
    /// <param name="mayHaveHotKeys">If false, the hot-key thresholds are never lowered.</param>
    public static RunSettings Draw(SeededRandom root, bool changes = false, bool transactions = false, bool mayHaveHotKeys = true)
    {
        SeededRandom random = root.Fork("settings");
        int nodes = random.Chance(0.7) ? 3 : 1 + random.Below(5);
        int dataCenters = 1;
        SeededRandom siteRandom = root.Fork("data centres");
        if (siteRandom.Chance(0.25))
        {
            dataCenters = 2 + siteRandom.Below(2);
            nodes = Math.Max(nodes, dataCenters + siteRandom.Below(4));
        }
        ConsistencyLevel[] multiSiteLevels = [ConsistencyLevel.Quorum, ConsistencyLevel.LocalQuorum, ConsistencyLevel.EachQuorum];
        SeededRandom spare = root.Fork("spare nodes");
        SeededRandom operators = root.Fork("changes");
        bool hasChanges = operators.Chance(ChangesShare) || changes;
        int replicas = Math.Min(nodes, random.Chance(0.8) ? 3 : 1 + random.Below(5));
        nodes += spare.Chance(0.35) ? 1 + spare.Below(2) : 0;
        SeededRandom replicaRandom = root.Fork("copies");
        bool isPerDataCenter = dataCenters > 1 && replicaRandom.Chance(PerDataCenterFactorShare);
        StorageOptions storage = DrawStorage(random.Fork("storage"));
        var settings = new RunSettings
        {
            Nodes = nodes,
            Sloppy = spare.Chance(0.6),
            DataCenters = dataCenters,
            Replicas = isPerDataCenter
                ? DrawReplicationFactor(replicaRandom, [.. Enumerable.Range(0, nodes).CountBy(node => node % dataCenters)
                .Select(center => (SimulatedMachine.DataCenterOf(center.Key, dataCenters), center.Value))])
                : replicas,
            ReadLevel = dataCenters == 1 ? ConsistencyLevel.Quorum : multiSiteLevels[siteRandom.Below(multiSiteLevels.Length)],
            WriteLevel = dataCenters == 1 ? ConsistencyLevel.Quorum : multiSiteLevels[siteRandom.Below(multiSiteLevels.Length)],
            Partitions = 1 << random.Below(6),
            Shards = 1 + random.Below(3),
            Node = WithSmallChunks(DrawNode(random.Fork("node")), storage, root.Fork("parts")),
            Storage = storage,
            Network = NetworkOptions.Draw(random.Fork("network")),
            Workload = WorkloadOptions.Draw(random.Fork("workload")),
            OrderedWorkload = WorkloadOptions.DrawOrdered(random.Fork("ordered workload")),
            Transactions = root.Fork("units").Chance(transactions ? 1 : TransactionsShare) ? TransactionWorkload.Draw(root.Fork("unit workload")) : TransactionWorkload.None,
            Waits = root.Fork("waits").Chance(transactions ? 1 : WaitsShare) ? WaitWorkload.Draw(root.Fork("wait workload")) : WaitWorkload.None,
            Counts = root.Fork("counts").Chance(transactions ? 1 : CountsShare) ? CountWorkload.Draw(root.Fork("count workload")) : CountWorkload.None,
            Faults = FaultOptions.Draw(random.Fork("faults")),
            Changes = hasChanges ? ChangeOptions.Draw(operators) : ChangeOptions.None,
            DiskMicrosMin = random.Between(20, 500),
            DiskMicrosMean = random.Chance(0.2) ? random.Between(1_000, 20_000) : random.Between(50, 1_000),
            InitialSkewMsMax = random.Chance(0.3) ? 0 : random.Between(1, 1_500),
            DriftPartsPerMillionMax = random.Between(0, 500),
            HasClusterSecret = random.Chance(0.5),
            IsUpgraded = root.Fork("upgrade").Chance(UpgradeShare),
            OldLevel = Upgrades.DrawLevel(root.Fork("old level")),
        };
        settings = WithStallsAboveJitter(settings);
        return mayHaveHotKeys ? HotKeyDraws.Into(settings, root.Fork("hot keys")) : settings;
    }

    /// <summary>
    /// Raises the stall threshold above the network's jitter. Otherwise some peer would always count as stalled, even
    /// without faults.
    /// </summary>
    private static RunSettings WithStallsAboveJitter(RunSettings settings)
    {
        const int meanDelaysMin = 12;
        int jitterMs = (int)(meanDelaysMin * settings.Network.DelayMeanMicros / Instant.MicrosPerMs);
        int stallMs = Math.Max(settings.Node.PeerStallMs, jitterMs);
        return settings with { Node = settings.Node with { PeerStallMs = stallMs } };
    }

    /// <summary>
    /// Picks a number of replicas for each data center, up to its number of nodes. Some data centers may get none, but
    /// never all.
    /// </summary>
    internal static ReplicationFactor DrawReplicationFactor(SeededRandom random, IReadOnlyList<(string Name, int Nodes)> dataCenters)
    {
        int nonEmptyIndex = random.Below(dataCenters.Count);
        var drawn = new List<DataCenterReplicas>();
        for (int index = 0; index < dataCenters.Count; index++)
        {
            (string name, int nodes) = dataCenters[index];
            int replicas = (int)random.Between(index == nonEmptyIndex ? 1 : 0, Math.Min(nodes, ReplicasPerDataCenterMax) + 1);
            if (replicas > 0)
                drawn.Add(new DataCenterReplicas(name, replicas));
        }
        return Core.Maps.ReplicationFactor.Of(drawn, out string problem) ?? throw new InvariantException(problem);
    }

    /// <summary>
    /// Usually makes chunks tiny, so that the simulator's short values are chunked too. Runs with small segments are
    /// left alone, because a list of chunk IDs is then about as large as the value, and might not fit in a record.
    /// </summary>
    private static NodeOptions WithSmallChunks(NodeOptions node, StorageOptions storage, SeededRandom random) =>
        storage.SegmentBytes < 1 << 15 || random.Chance(0.2)
            ? node
            : node with { ChunkedRowBytesMin = (int)random.Between(16, 300), ChunkBytes = (int)random.Between(32, 200) };

    private static NodeOptions DrawNode(SeededRandom random) => new()
    {
        TracesWrites = true,
        OperationTimeoutMs = (int)random.Between(300, 3_000),
        ForwardTimeoutMs = (int)random.Between(3_000, 4_000),
        SpeculativeReadMs = (int)random.Between(10, 200),
        RestampsMax = (int)random.Between(2, 10),
        ExchangesMax = 1 + random.Below(6),
        ExchangeRowsPerRange = (int)random.Between(4, 300),
        ExchangeTimeoutMs = (int)random.Between(300, 3_000),
        ExpiryRecordsPerTickMax = (int)random.Between(8, 512),
        HeartbeatIntervalMs = (int)random.Between(50, 600),
        PeerSilenceMs = (int)random.Between(1_000, 4_000),
        PeerStallMs = (int)random.Fork("stalls").Between(10, 200),
        ClockUncorrectedMsMax = random.Fork("uncorrected clocks").Chance(0.5) ? AgreedClock.NoiseMs : 5_000,
        TickIntervalMs = (int)random.Between(10, 40),
        GossipIntervalMs = (int)random.Between(200, 1_500),
        ProbeTimeoutMs = (int)random.Between(100, 1_000),
        IndirectProbes = random.Below(4),
        HeartbeatPeersMax = 2 + random.Below(16),
        RepairBytesPerSecondMax = random.Chance(0.3) ? random.Between(20_000, 1 << 20) : 64 << 20,
        HintBytesPerTargetMax = random.Chance(0.2) ? random.Between(0, 8 << 10) : 1 << 30,
        HintLifetimeMs = random.Chance(0.2) ? random.Between(500, 10_000) : 3_600_000,
        HintReplaysMax = (int)random.Between(1, 64),
        HintReplayBytesPerTickMax = (int)random.Between(1, 64 << 10),
        HintRetryMs = (int)random.Between(50, 2_000),
        HintRefusalMs = (int)random.Between(50, 2_000),
        RelaysWrites = random.Chance(0.85),
        RelayTimeoutMs = (int)random.Between(20, 400),
        TombstoneAgeMs = random.Chance(0.15) ? 3_600_000 : random.Between(100, 10_000),
        TombstonesPerRound = 1 << random.Fork("tombstones per round").Below(9),
        ListedTombstonesMax = 1 << (int)random.Fork("listed tombstones").Between(0, 22),
        AbsenceMs = (int)random.Fork("absence").Between(100, 5_000),
        LeaveOutBytesMin = Math.Max(0, random.Fork("bytes before leaving out").Between(-4 << 10, 2 << 10)),
        AbsentNodes = random.Fork("absent nodes").Chance(0.5) ? AbsentNodePolicy.Auto : AbsentNodePolicy.SkipIfSafe,
        WatermarkTimeoutMs = (int)random.Between(8_000, 30_000),
        EditedRowBytesMin = (int)random.Between(32, 1 << 10),
        OneRoundBytesMax = (int)Math.Max(0, random.Fork("one round").Between(-500, 3_000)),
        ReplacedWritesMax = 1 << (int)random.Fork("replaced writes").Between(6, 20),
        CommitRecordSweepMs = (int)random.Fork("record sweep").Between(200, 4_000),
    };

    private static StorageOptions DrawStorage(SeededRandom random) => new()
    {
        SegmentBytes = 1 << (int)random.Between(13, 18),
        ResidentBytesMax = random.Between(64 << 10, 4 << 20),
        Durability = random.Chance(0.7) ? Durability.Always : random.Chance(0.5) ? Durability.EverySecond : Durability.OperatingSystem,
        CompactionLiveRatioMax = 0.2 + random.NextDouble() * 0.6,
        MaintenanceStepBytes = (int)random.Between(4 << 10, 64 << 10),
        UnflushedBytesMax = random.Between(32 << 10, 1 << 20),
        EditedRowBytesMin = (int)random.Between(64, 1 << 10),
        EditedBytesMax = random.Between(1 << 10, 1 << 16),
        CompactionBacklogBytesMax = 1L << (int)random.Fork("backlog").Between(15, 24),
        ThrottledBytesPerSecondMin = 1L << (int)random.Fork("throttle").Between(15, 18),
        KeyBirthsLogBytesMax = 1L << (int)random.Fork("births").Between(15, 24),
        LargeRows = random.Fork("large rows").Chance(0.8) ? new LargeCollections((int)random.Fork("large row").Between(8, 200)) : null,
    };
}
