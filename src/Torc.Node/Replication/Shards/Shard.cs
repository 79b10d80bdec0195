// A shard owns some of a node's partitions: it stores their rows, coordinates requests on them, and acts as a replica
// for other coordinators. This header is the map of the Replication folder.
//
// TURNS. A shard is a synchronous state machine without a thread, a socket or a clock, so the simulator runs the same
// code as the server. The host takes the shard's lock, calls BeginTurn, feeds it inputs (Execute, OnPeerMessage, Tick,
// OnColdRead), calls EndTurn, releases the lock, and performs the effects in the Outbox. Nothing blocks within a turn.
// Work that has to wait is an Operation in the OperationTable, an entry in ParkedOperations, or a request in the
// KeyQueues. The KeyGate lets operations on one key run one at a time.
//
// PROTOCOLS. This folder creates the protocols, and passes inputs to them. They do not receive the Shard. Instead, each
// protocol's folder has one class, such as ShardForHints or ShardForPaxos, that lists what the protocol may use besides
// the time, cluster view, options, rows and outbox in ShardCore. Read that class first to see its dependencies.
//
// EVERY REQUEST starts the same way. A Session parses the command into a Request, and the host passes it to Execute.
// Unless the key is hot (CoalescedKeys) or OneRoundCommands takes the request, RequestRouting asks Router for a
// coordinator. If that is another node, a ForwardOperation sends the request there and relays the reply. At the
// coordinator, RequestDispatcher starts the operation that fits the CommandKind. The operation ends by passing its
// reply to RequestReplies.
//
// SET key value (any in-sync replica coordinates; one round trip):
//
//   1. WriteOperation enters the KeyGate, and reads the local row only to choose a timestamp above it.
//   2. MutationOperation runs the command's handler (WriteContext), which produces a delta and the reply.
//   3. LocalRows merges the delta into the local row and appends the result to the log.
//   4. WritePhase sends the delta to all other replicas. On each of them, PeerInputs passes it to ReplicaRequests,
//      which applies it to its own LocalRows and answers. For a replica that is down, Fallbacks chooses a node
//      whose HintStore stores the write until HintReplay can deliver it.
//   5. PeerReplies passes the answers to the operation, which replies when its consistency level is met. If a newer
//      version has superseded the write, it is retried above that version (SupersededWriteOperation).
//
// GET key (any in-sync replica coordinates; one round trip if the replicas agree):
//
//   1. ReadOperation reads the row from LocalRows. If the level needs only one replica, that is the answer.
//   2. ReadPhase asks as many of the nearest replicas as the level requires for a digest (ReplicaRequests).
//   3. If the digests differ, it fetches and merges the rows, and repairs stale replicas before it answers.
//   4. The command's handler (ReadContext) turns the row into the reply.
//
// With local reads, HeldGrants may have a peer's digest already, and steps 2 and 3 are skipped if it matches.
//
// INCR key (Paxos on one key, with timestamps as ballots; one round trip if this node is one of three replicas):
//
//   1. OneRoundOperation promises a new version locally, and runs the handler on the local row, the base.
//   2. It proposes the new row to both peers. ProposalAcceptor stores it unless the peer has stored or promised
//      something newer than the base.
//   3. On the first acceptance, the operation stores the row in LocalRows and replies.
//
// INCR key, if the proposal is refused or the key is hot or large (the first healthy replica coordinates):
//
//   1. ReadModifyWriteOperation takes the key in the KeyGate, and gets a request ID from InDoubtRequests.
//   2. ReadPhase reads the row from a quorum, and each replica promises to accept nothing older (Promises). A
//      coordinator that wrote the key last skips this step (LastWriter).
//   3. The handler computes the new value, and commands that wait for the key are applied on top (BatchedUpdates).
//   4. LocalRows and WritePhase write the entire row, which records the request ID and the reply (AppliedRequests).
//   5. If a newer promise preempts the write, the operation starts again. If it then finds its own ID in the row, it
//      returns the recorded reply, so the increment is applied exactly once.
//
// DURABILITY. A turn never waits for the disk. Instead, any code that reads or writes a record raises the outbox's
// barrier to that record's log offset, and the host's DurabilityGate holds the turn's replies and gated messages until
// the log is safe up to that offset. So neither a client nor a peer sees a write that a crash could still lose, within
// the limits of the durability setting.
//
// BACKGROUND WORK runs in Tick: catching up and anti-entropy (ShardRepair), hinted handoff (HintReplay), tombstone
// collection (Tombstones), expiry (ShardExpiry) and the upkeep of large values (ChunkedRows). A replica counts toward a
// consistency level only while it is in sync (SyncState).

using Torc.Core.Clocks;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Feeds.Lifecycle;
using Torc.Node.Replication.Feeds.Relay;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Node.Replication.LocalReads;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Shards;

public sealed class Shard
{
    private readonly StorageOptions _storage;
    private readonly SyncState _syncState;
    private readonly bool[] _behind; // by partition; see IsBehind
    private readonly RequestRouting _routing;
    // Keeps a pipeline in order while one of its commands waits for a hold (a transaction's reservation of a key).
    private readonly PipelinesBehindHolds _behindHolds;
    private readonly RequestDispatcher _dispatcher;
    private readonly PeerInputs _peerInputs;
    private readonly MapChange _mapChange;
    private readonly ShardRepair _repair;
    private readonly FlushSweep _flushSweep;
    private readonly TrackingNotifier _trackingNotifier;
    private readonly MovedPartitionCleanup _movedPartitions;
    private readonly ParkedOperations _parked;
    private bool _isLogSuspect;

    internal Shard(TorcNode node, int index, ShardStore store, RecoveryReport report, IDisk disk, StorageOptions storage)
    {
        (Node, _storage, Index, Store) = (node, storage, index, store);
        For = new ShardInterfaces(this);
        RecordBytesMax = storage.RecordBytesMax;
        View = node.View;
        Clock = new HybridClock(node.Actor);
        ReplacedWrites = new ReplacedWrites(node.Options, node.PartitionCount);
        FlushWatermarks = new FlushWatermarks(store, KeyStats, ReplacedWrites);
        Trees = new RowTrees(store, FlushWatermarks, node.PartitionCount);
        _syncState = SyncState.Open(store, disk, storage.Durability, node.PartitionCount, report, node.Identity.Incarnation);
        // A node without a stored cluster map appears to be new, so an empty log is expected. If peers later report
        // that its log used to be longer, OnViewChanged marks the log as suspect.
        _isLogSuspect = !_syncState.IsLogProvedComplete && node.Identity.Map is not null;
        _behind = new bool[node.PartitionCount];
        GcWatermarks = GcWatermarks.Open(store, disk, Clock, _syncState);
        Tombstones = new Tombstones(For.TombstoneGc);
        Promises = new Promises(store, disk, node.Options, Locks);
        Clock.Observe(Promises.RestartBound);
        ReplacedRequests = new ReplacedRequests(
            GcWatermarks, node.Options.UpdateLifetimeMs * Instant.MicrosPerMs,
            InDoubtRequests.ClientIdLifetimeMs * Instant.MicrosPerMs);
        Expiry = new ShardExpiry(For.Expiry);
        Conflicts = new ConflictDetector(For.ActiveActive);
        FeedRelays = new ShardRelays(For.Feeds);
        HeldGrants = new HeldGrants(For.LocalReads);
        IssuedGrants = new IssuedGrants(For.LocalReads);
        Rows = CreateRows();
        Paging = new PagedRows(For.Chunks, node.Options.Paging, isLogDamaged: report.Damages.Count > 0);
        Eviction = new ShardEviction(For.Eviction);
        _trackingNotifier = new TrackingNotifier(node.Broker.Changes);
        ReplicaRequests = new ReplicaRequests(For.Rows);
        Placement = new PlacementGate(For.Rows);
        _routing = new RequestRouting(For.Routing, TorcNode.NewTaskRunner(this));
        _dispatcher = new RequestDispatcher(this);
        Replies = new RequestReplies(For.Routing, _routing);
        _peerInputs = new PeerInputs(this, _routing);
        _behindHolds = new PipelinesBehindHolds(For.Queues);
        Sampler = new HotKeySampler(For.HotKeys);
        Coalescing = new CoalescedKeys(For.HotKeys, Sampler);
        _mapChange = new MapChange(this);
        Operations = new OperationTable(node.Options.OperationsMax);
        RepairBudget = new RepairBudget(RepairBytesPerSecond);
        KeyGate = new KeyGate(node.Options.WaitersPerKeyMax);
        Queues = new KeyQueues(For.Queues);
        BlockedClients = new BlockedClients(AwaitedKeys, KeyGate);
        Pool = new OperationPool(this);
        _parked = new ParkedOperations(Pool);
        RefusedForwards = new RefusedForwards(Operations);
        StalledForwards = new StalledForwards(For.Routing, _routing);
        HoldLocations = new HoldLocations(For.Holds);
        PeerContacts = new PeerContacts(For.Paxos);
        InDoubt = new InDoubtRequests(For.Paxos);
        OneRound = new OneRoundCommands(For.Paxos);
        Hints = new HintStore(For.Hints);
        Fallbacks = new Fallbacks(For.Hints);
        HintReplay = new HintReplay(For.Hints);
        Relays = new Relays(For.Core);
        Prefetcher = new Prefetcher(this);
        Commits = new ShardCommits(For.Commits);
        Transactions = new TransactionGroups(For.Execution);
        Homes = new ShardHomes(For.Homes);
        Background = TorcNode.NewBackgroundCommands(this);
        _repair = new ShardRepair(For.Repair);
        DivertedWrites = new DivertedWrites(For.Feeds);
        _flushSweep = new FlushSweep(For.Rows);
        _movedPartitions = new MovedPartitionCleanup(For.Rows);
        FeedMonitor = new FeedMonitor(For.Feeds);
        FeedLifecycle = new FeedLifecycle(For.Feeds, _repair.CatchUp);
        TurnLog = new TurnLog(For.Execution);
        Recover(disk);
    }

    private LocalRows CreateRows() => new(
        Store, FlushWatermarks, Trees, GcWatermarks, _syncState, Promises, ReplacedRequests, AwaitedKeys,
        new ChunkedRows(For.Chunks), Locks, ReplacedWrites)
    {
        TombstoneLists = Tombstones.Lists,
        DeadlinePurge = Expiry.Purge,
        Conflicts = Conflicts,
        Grants = IssuedGrants,
        Outboxes = FeedRelays.Outboxes,
        Watched = Node.WatchedWrites,
        Observers = new([.. CreateObservers()]),
    };

    private IEnumerable<IRowObserver> CreateObservers() =>
        Commands.Families.Select(family => family.CreateObserver?.Invoke(this)).OfType<IRowObserver>();

    /// <summary>
    /// Restores the protocols' state from the log. If a prepared transaction is lost, no replica counts as in sync.
    /// </summary>
    private void Recover(IDisk disk)
    {
        ShardRecovery.Run(Store, disk, this, _syncState, ClusterPartitionCount);
        Chunks.Table.Load(disk);
        Hints.Load(disk, ClusterPartitionCount);
        Conflicts.Log.Load(disk);
        LegacyBatches.Load(disk);
        TurnLog.Load(disk);
        bool hasAllLocks = Commits.Parts.TryLoad(disk);
        for (ushort partition = 0; !hasAllLocks && partition < ClusterPartitionCount; partition++)
            _syncState.SetInSync(partition, false);
    }

    internal TorcNode Node { get; }

    /// <summary>The narrow interfaces that the protocols receive instead of the shard.</summary>
    internal ShardInterfaces For { get; }

    public int Index { get; }

    public ShardStore Store { get; }

    internal int ClusterPartitionCount => Node.PartitionCount;

    public int RecordBytesMax { get; }

    internal bool IsPersistent => _storage.Mode == StorageMode.Log;

    public NodeOptions Options => Node.Options;

    public CommandTable Commands => Node.Commands;

    /// <summary>
    /// The epoch (version) of the cluster map that this shard has adopted, and to which <see cref="InSyncPartitions"/>
    /// refers, or 0 before the first map. Any thread may read it.
    /// </summary>
    public ulong MapEpoch => _mapChange.Epoch;

    /// <inheritdoc cref="MapChange.HasJustMoved"/>
    internal bool HasJustMoved(int partition) => _mapChange.HasJustMoved(partition);

    /// <inheritdoc cref="MapChange.MayHaveMovedSince"/>
    internal bool MayHaveMovedSince(int partition, RequestId id) => _mapChange.MayHaveMovedSince(partition, id);

    /// <inheritdoc cref="MapChange.OldestOverlappingEpochOf"/>
    internal ulong OldestOverlappingEpochOf(int partition) => _mapChange.OldestOverlappingEpochOf(partition);

    /// <summary>Operations waiting for peers or storage: bounded by <see cref="NodeOptions.OperationsMax"/>.</summary>
    public int OperationsInProgress => Operations.Count;

    /// <summary>The number of requests that other nodes have forwarded here and that are not answered yet.</summary>
    // An envelope is a message of forwarded transactions.
    public int ForwardedInProgress => _routing.Forwarded + Homes.UnansweredEnvelopes;

    public bool IsWaitingForLogSpace => _parked.IsWaitingForLogSpace;

    /// <summary>
    /// Whether work other than a reply waits for the log to be synced, so that the host should not delay the sync.
    /// </summary>
    public bool AwaitsSync => IsWaitingForLogSpace || _repair.CatchUp.AwaitsLog || AdvertisedOffset == 0;

    /// <summary>
    /// Whether each partition is in sync. Only this shard's entries are meaningful. Any thread may read it.
    /// </summary>
    public IReadOnlyList<bool> InSyncPartitions => _syncState.Flags;

    /// <summary>The history of process starts that the log records, including the current one.</summary>
    public LogRuns ProcessRuns => _syncState.ProcessRuns;

    /// <summary>
    /// The log offset up to which records survive the crashes that the durability setting covers. Any thread may read
    /// it.
    /// </summary>
    public long SafeOffset => _storage.Mode == StorageMode.Memory || _storage.Durability == Durability.Always
        ? Store.DurableOffset
        : Store.WrittenOffset;

    /// <summary>The host passes this to <see cref="DurabilityGate.Limit"/> after each turn.</summary>
    public long RevealableOffset => IssuedGrants.RevealableOffset;

    /// <summary>
    /// <see cref="SafeOffset"/> as reported to peers. It is 0 until the log has safely recorded this start of the
    /// process. Any thread may read it.
    /// </summary>
    public long AdvertisedOffset => IsLogDurableUpTo(_syncState.RunsEndOffset) ? SafeOffset : 0;

    /// <summary>
    /// True if the log found at startup is not trusted as proof that any replica is in sync. Any thread may read it.
    /// </summary>
    public bool IsLogSuspect => Volatile.Read(ref _isLogSuspect);

    /// <summary>The progress of repair. Any thread may read it and request a round.</summary>
    public RepairProgress Repairs => _repair.Progress;

    internal CatchUp CatchUp => _repair.CatchUp;

    internal PartitionDigests Digests => _repair.Digests;

    /// <summary>The bytes of stored hints, by target node ID. Read it under the shard's lock.</summary>
    public IReadOnlyDictionary<ushort, long> HintBytes => Hints.WaitingBytes;

    /// <summary>
    /// Collects the replication lag of nodes in other data centers, in microseconds by node ID. Call it under the
    /// shard's lock.
    /// </summary>
    public void CollectRemoteLags(IDictionary<ushort, long> behindMicros) =>
        RemoteWrites.CollectLags(behindMicros, Now.MonotonicMicros);

    /// <inheritdoc cref="PagingFigures.Of"/>
    public PagingFigures ReadPagingFigures() => PagingFigures.Of(For.Chunks);

    public Tombstones Tombstones { get; }

    public ShardEviction Eviction { get; }

    public ShardExpiry Expiry { get; }

    /// <summary>Statistics for the requests that this shard has coordinated. Any thread may read them.</summary>
    public KeyCounters KeyStats { get; } = new();

    /// <summary>Counts this shard's writes by the protocol that they used. Any thread may read the counts.</summary>
    internal WriteCounters WriteCounts { get; } = new();

    internal ClusterView View { get; private set; }

    public SyncTime SyncTime { get; } = new();

    /// <summary>
    /// Whether the host must fail the replies that wait for the log (<see cref="DurabilityGate.FailReplies"/>). Without
    /// other replicas they keep waiting, as on Redis, because a retry could go nowhere else.
    /// </summary>
    public bool HasSyncTimedOut => SyncTime.RunningMicros >= Options.OperationTimeoutMs * Instant.MicrosPerMs
        && WaitsForSync && View.Map is { ReplicasPerPartition: > 1 };

    /// <summary>The bytes of all frames that this shard has sent to peers.</summary>
    internal long SentPeerBytes { get; private set; }

    /// <summary>
    /// The offset at which the log keeps this shard waiting, or null. A sync that is separate from its write does so
    /// only once the log has no more room.
    /// </summary>
    private long? AwaitedOffset => Store.IsWriting ? Store.WrittenOffset
        : Store.IsSyncing && IsWaitingForLogSpace ? Store.AppendedOffset : null;

    /// <summary>
    /// The cluster's time at which the turn began, so a wrong local clock neither expires keys nor sets expiry times.
    /// </summary>
    internal Instant Now { get; private set; }

    /// <summary><see cref="Now"/> before its correction. Client sessions take the time in this form.</summary>
    internal Instant UncorrectedNow { get; private set; }

    internal Outbox Outbox { get; private set; } = null!;

    internal HybridClock Clock { get; }

    /// <summary>The versions up to which FLUSHDB has deleted data.</summary>
    internal FlushWatermarks FlushWatermarks { get; }

    internal LocalRows Rows { get; }

    internal ChunkedRows Chunks => Rows.Chunks;

    internal PagedRows Paging { get; } // very large values that are loaded page by page

    internal ReplyCursors Cursors => field ??= new(For.Chunks, () => Node.Actor.Value); // of streamed replies

    internal RowTrees Trees { get; } // the Merkle trees that repair compares

    /// <summary>The timestamps up to which tombstones may be collected.</summary>
    internal GcWatermarks GcWatermarks { get; }

    internal ReplicaRequests ReplicaRequests { get; }

    /// <summary>Checks that the sender of a message uses the same placement of the partition.</summary>
    internal PlacementGate Placement { get; }

    internal OperationTable Operations { get; }

    internal RequestReplies Replies { get; }

    /// <summary>Limits the data that this shard pulls from other nodes.</summary>
    internal RepairBudget RepairBudget { get; }

    private long RepairBytesPerSecond => Math.Max(Options.RepairBytesPerSecondMax / Node.Identity.ShardCount, 1);

    /// <summary>Samples requests and peer messages to find hot keys.</summary>
    internal HotKeySampler Sampler { get; }

    /// <summary>Coalesces the requests of this node's clients on hot keys.</summary>
    internal CoalescedKeys Coalescing { get; }

    /// <summary>Ranks peers by how much traffic already goes to them, to choose replicas for reads.</summary>
    internal PeerAffinities Affinities { get; } = new();

    /// <summary>The peers' digests with which this shard answers quorum reads by itself.</summary>
    internal HeldGrants HeldGrants { get; }

    internal IssuedGrants IssuedGrants { get; }

    internal KeyGate KeyGate { get; }

    internal KeyQueues Queues { get; }

    /// <summary>Keys that blocked clients wait for.</summary>
    internal AwaitedKeys AwaitedKeys { get; } = new();

    internal BlockedClients BlockedClients { get; }

    internal OperationPool Pool { get; }

    /// <summary>Forwarded requests that were refused, and wait to be rerouted.</summary>
    internal RefusedForwards RefusedForwards { get; }

    internal StalledForwards StalledForwards { get; } // reroutes requests around stalled coordinators

    /// <summary>Remembers at which node each key is reserved for a local client's transaction.</summary>
    internal HoldLocations HoldLocations { get; }

    /// <summary>Records when each peer's last message was handled.</summary>
    internal PeerContacts PeerContacts { get; }

    internal ReplacedWrites ReplacedWrites { get; }

    internal StallDetector Stalls => Node.Control.Stalls; // detects peers that are up but have stopped answering

    internal LongReplies LongReplies => field ??= new(For.Core); // keeps the replies that rows only refer to

    internal HintStore Hints { get; }

    internal Fallbacks Fallbacks { get; }

    internal KeyAccessTracker Accesses { get; } = new();

    internal HintReplay HintReplay { get; }

    internal Promises Promises { get; }

    /// <summary>Detects conflicting writes from different data centers.</summary>
    internal ConflictDetector Conflicts { get; }

    /// <summary>Caches which versions of linearizable keys Paxos is known to have chosen.</summary>
    internal ChosenVersions ChosenVersions { get; } = new();

    internal PendingBatches LegacyBatches => ReplicaRequests.LegacyBatches; // from the older commit protocol

    /// <summary>Turns writes into transactions if a change feed covers their key.</summary>
    internal DivertedWrites DivertedWrites { get; }

    internal TurnLog TurnLog { get; } // the redo record for transactions on a key's only replica

    internal KeyLocks Locks { get; } = new(); // the keys locked by prepared write batches

    internal ShardCommits Commits { get; }

    internal TransactionGroups Transactions { get; }

    /// <summary>Sends transactions on contended keys to their home, the one shard that runs them all.</summary>
    internal ShardHomes Homes { get; }

    internal IBackgroundCommands Background { get; } // runs commands on behalf of background work

    /// <summary>Whether replies wait until the log is synced, and not only until it is written.</summary>
    internal bool WaitsForSync => DurabilityGate.ModeFor(_storage) == GateMode.UntilSynced;

    /// <summary>The request IDs that overwritten rows had recorded, kept to detect retries.</summary>
    internal ReplacedRequests ReplacedRequests { get; }

    /// <summary>Assigns request IDs, and tracks which requests may still be running somewhere.</summary>
    internal InDoubtRequests InDoubt { get; }

    internal OneRoundCommands OneRound { get; }

    /// <summary>Measures the replication lag of other data centers.</summary>
    internal RemoteWrites RemoteWrites { get; } = new();

    // The peers that recently could not apply a write sent as a diff, and so are sent entire rows.
    internal LaggingReplicas LaggingReplicas { get; } = new();

    /// <summary>Sends a write to each remote data center once, through a replica that forwards it there.</summary>
    internal Relays Relays { get; }

    internal FeedLifecycle FeedLifecycle { get; }

    public FeedMonitor FeedMonitor { get; }

    /// <summary>Moves change feed entries from the rows that stage them (Outboxes) to the feeds' streams.</summary>
    internal ShardRelays FeedRelays { get; }

    internal int ShardCount => Node.Shards.Count;

    /// <summary>A scratch buffer for a delta that is applied immediately.</summary>
    internal ByteWriter ScratchRow { get; } = new();

    /// <summary>
    /// The quorum read that this turn has started for each key, which later reads of the turn may share.
    /// </summary>
    internal Dictionary<ulong, ReadOperation> ReadsThisTurn { get; } = [];

    /// <summary>The keyspace notifications that are enabled, as of the start of the turn.</summary>
    internal KeyEventKinds WantedEvents { get; private set; }

    /// <summary>The sequence number of the current turn.</summary>
    internal ulong Turn { get; private set; }

    public void BeginTurn(Instant now, Outbox outbox)
    {
        Turn++;
        _routing.OnTurn(Now, now);
        Now = View.Clock.Correct(now);
        UncorrectedNow = now;
        Accesses.BeginTurn(now);
        WantedEvents = Node.Broker.WantedEvents;
        Rows.Listener = (WantedEvents & KeyEventKinds.Stored) != 0 ? _trackingNotifier : null;
        Outbox = outbox;
        outbox.Map = View.Map;
        if (_mapChange.Epoch == 0 && View.IsFormed)
            AdoptMap(View.Map);
    }

    public void EndTurn()
    {
        _repair.OnTurnEnding();
        Expiry.OnTurnEnding();
        RunWaitingWork();
        Paging.OnTurnEnded();
        Eviction.OnTurnEnded();
        // Eviction may have let waiting writes finish, and coalesced requests need their replies in this turn.
        RunWaitingWork();
        Conflicts.Log.OnTurnEnding();
        _syncState.Save(For.Rows);
        ReadsThisTurn.Clear();
        _parked.ReleaseRetired();
        Stalls.OnTurnEnded(Outbox, Now);
        SentPeerBytes += Outbox.PeerBytes;
    }

    /// <summary>Runs the work that is gathered until the end of a turn, so that it can travel in batches.</summary>
    private void RunWaitingWork()
    {
        do
        {
            Commits.Drain();
            StalledForwards.OnTurnEnding();
            if (Locks.ShouldWakeWaiters)
                OnKeysReleased();
            WakeBlockedClients();
            Commits.WriteClaims.Advance();
            Coalescing.OnTurnEnding();
            FeedRelays.Advance();
        }
        while (_behindHolds.Advance() || Locks.ShouldWakeWaiters || Transactions.Advance() || Homes.Advance()
            || Commits.HasWork || DivertedWrites.Advance() || Background.Advance() || FeedRelays.Outboxes.HasChanges
            || Expiry.Advance());
    }

    private void OnKeysReleased()
    {
        bool hasParked = Locks.HasParkedWaiters;
        Locks.ShouldWakeWaiters = Locks.HasParkedWaiters = false;
        if (hasParked)
            OnStorageProgress();
        Transactions.Rescan();
    }

    /// <summary>Prefetches the memory that upcoming inputs will touch.</summary>
    public Prefetcher Prefetcher { get; }

    /// <summary>Runs a request from a client of this node.</summary>
    public void Execute(Request request)
    {
        if (_behindHolds.IsActive && _behindHolds.TryTake(request))
            return;
        long outerOffset = Outbox.BeginInput();
        if (Sampler.IsDue())
            ExecuteSampled(request);
        else
            CoalesceOrRoute(request);
        Outbox.RequireDurable(outerOffset);
    }

    private void ExecuteSampled(Request request)
    {
        Sample sample = Sampler.Begin(request, out Heat heat);
        if (heat != Heat.None)
            Coalescing.OnHot(request, heat);
        CoalesceOrRoute(request);
        Sampler.End(sample);
    }

    private void CoalesceOrRoute(Request request)
    {
        if (request.ClientCommand is not null && DivertedWrites.NeedsFeedTransaction(request))
        {
            Route(request); // coalesced writes would share one feed entry
            return;
        }
        // Commands that pile up on one key mark it as hot without waiting for the sampler.
        if (request.HasBacklogOnKey || (request.Kind == CommandKind.ReadModifyWrite && Coalescing.NeedsBatches(request)))
            Coalescing.OnHot(request, Heat.Writes);
        if (request.FollowsRequestOnKey)
            Coalescing.OnDelayed(request);
        if ((Coalescing.IsEmpty && !request.NeedsOrderingByShard) || !Coalescing.TryTake(request))
            RouteNew(request);
    }

    /// <summary>Routes a client's request for the first time, when it can still commit in one round.</summary>
    internal void RouteNew(Request request)
    {
        if (!OneRound.TryQueueOrOffer(request))
            _routing.Route(request, mayForwardAgain: false, isNew: true);
    }

    /// <summary>Sends a request to the given coordinator, or by default to the one that the router chooses.</summary>
    internal void Route(Request request, int coordinator = Router.None) =>
        _routing.Route(request, mayForwardAgain: false, coordinator);

    /// <summary>Forwards an update to a replica that either commits it in one round trip or declines it.</summary>
    internal void OfferToProposer(Request request, ushort proposer) => _routing.OfferToProposer(request, proposer);

    public void OnPeerMessage(ushort from, in PeerMessage message)
    {
        if (View.IsFenced(from)) // a former member
            return;
        bool isContact = _peerInputs.MayFormQuorum(message) || !PeerContacts.HasHeardFrom(from);
        long outerOffset = Outbox.BeginInput();
        if (Sampler.IsDue())
            HandleSampled(from, message);
        else
            _peerInputs.Handle(from, message);
        Outbox.RequireDurable(outerOffset);
        if (isContact)
            PeerContacts.OnMessageFrom(from, message);
        WakeBlockedClients();
    }

    private void HandleSampled(ushort from, in PeerMessage message)
    {
        Sample sample = Sampler.Begin(message);
        _peerInputs.Handle(from, message);
        Sampler.End(sample);
    }

    public void OnColdRead(ColdRead read) => _parked.OnColdRead(read);

    internal void ReleaseAfterTurn(ColdRead read) => _parked.Retire(read);

    /// <summary>
    /// Called when a log flush or maintenance task has ended, so that work that found the log full can retry.
    /// </summary>
    public void OnStorageProgress() => _parked.OnStorageProgress();

    public void OnViewChanged(ClusterView view)
    {
        ClusterView previous = View;
        View = view;
        if (view.IsFormed)
            AdoptMap(previous.Map);
        if (view.LogRolledBack && !IsLogSuspect)
            MarkLogSuspect();
        if (!view.IsFormed)
            return;
        Hints.OnView(view);
        BlockedClients.OnViewChanged(For.Core, previous);
        OnPeersDown(previous);
        foreach (PeerState peer in view.Peers)
        {
            bool wasCutOff = !previous.IsUp(peer.Node.Id)
                || previous.PeerOf(peer.Node.Id)?.ReportedOutages != peer.ReportedOutages;
            if (!peer.IsUp || !previous.IsFormed || !wasCutOff)
                continue;
            ReplicaRequests.GcFence.OnOutageEnded(peer.Node.Id);
            _repair.CatchUp.OnOutageEnded(peer.Node.Id);
        }
    }

    /// <summary>
    /// Call this every <see cref="NodeOptions.TickIntervalMs"/>, or call <see cref="TickWithoutExpiry"/> and
    /// <see cref="SweepExpired"/> separately.
    /// </summary>
    public void Tick()
    {
        TickWithoutExpiry();
        SweepExpired();
    }

    /// <summary>Deletes some expired keys. It is separate so that the host can time it.</summary>
    public void SweepExpired() => Expiry.OnTick();

    /// <summary>Keeps one large value from enlarging the scratch buffers for the rest of the process's life.</summary>
    private void TrimBuffers()
    {
        const int RetainedBytesMax = 256 << 10;
        ScratchRow.ClearAndTrim(RetainedBytesMax);
        Rows.TrimBuffers(RetainedBytesMax);
        ReplicaRequests.TrimBuffers(RetainedBytesMax);
        Replies.TrimBuffers(RetainedBytesMax);
    }

    /// <summary>Does all the work of a tick except deleting expired keys.</summary>
    public void TickWithoutExpiry()
    {
        TrimBuffers();
        Eviction.OnTick();
        Sampler.OnTick();
        Coalescing.OnTick();
        HeldGrants.OnTick();
        IssuedGrants.OnTick();
        Store.Tick(Now);
        SyncTime.OnTick(AwaitedOffset, Now, Options.TickIntervalMs);
        OnStorageProgress();
        RepairBudget.BytesPerSecond = RepairBytesPerSecond;
        RepairBudget.Refill(Now);
        BlockedClients.Redirect(For.Queues);
        Operations.Tick(Now, Pool);
        Queues.OnTick();
        StalledForwards.OnTick();
        LongReplies.OnTick();
        Conflicts.Log.OnTick();
        WakeBlockedClients();
        BlockedClients.OnTick(Now, 2L * Options.ForwardTimeoutMs * Instant.MicrosPerMs);
        _syncState.OnTick(View);
        Promises.OnTick(Now);
        ReplacedRequests.OnTick(Now, Clock.Read(Now));
        ReplacedWrites.OnTick(Now, Clock.Read(Now), hasPeers: View.Map?.Nodes.Count != 1);
        ReplacedRequests.CollectionMarginMs =
            GcWatermarks.FollowsArrivals(View.Map, Options) ? 2L * Options.ClockSkewMsMax : null;
        InDoubt.Clock.OnTick(Now);
        if (View.IsFormed)
            Commits.OnTick();
        Transactions.OnTick();
        Homes.OnTick();
        if (View.Map?.Level >= ClusterLevel.Collections)
            Store.AllowEdits(); // all nodes now understand log records with partial row updates
        if (View.NotMemberError is not null)
            return;
        _repair.Run();
        FeedLifecycle.OnTick();
        _flushSweep.Run();
        Tombstones.Run();
        _movedPartitions.Run();
        LegacyBatches.OnTick();
        Cursors.OnTick(); // renews its leases before tree nodes are collected
        Chunks.OnTick();
        Rows.Observers.OnTick();
        HintReplay.Run();
        Relays.Run();
        FeedRelays.OnTick();
        FeedMonitor.OnTick();
        if (!RemoteWrites.IsEmpty)
            RemoteWrites.Run(View, Hints.WaitingBytes, Now.MonotonicMicros);
    }

    /// <summary>Whether a peer message is for this shard, and not for another shard or the control plane.</summary>
    public bool IsFor(in PeerMessage message) => PeerFrame.IsForShard(message.Partition) && OwnsPartition(message.Partition);

    /// <summary>Whether the partition maps to this shard, regardless of whether this node is a replica of it.</summary>
    internal bool OwnsPartition(int partition) => partition % Node.Shards.Count == Index;

    internal bool IsReplicaOf(int partition) => OwnsPartition(partition) && View.Map!.IsReplica(partition, View.Self);

    /// <summary>Whether this shard is a current or future replica of the partition. Both receive writes.</summary>
    internal bool IsMemberOf(int partition) => OwnsPartition(partition) && View.Map!.IsMember(partition, View.Self);

    /// <summary>Whether the log is as durable up to this offset as the durability setting promises.</summary>
    internal bool IsLogDurableUpTo(long offset) => SafeOffset >= offset;

    /// <summary>
    /// Whether the answer to a read may overtake the output that waits for a sync, because every record that the
    /// current input has seen is durable. If replies wait only for a write, it is cheaper to send them together.
    /// </summary>
    internal bool MayAnswerReadAtOnce => WaitsForSync && MayReveal(Outbox.InputLogOffset);

    /// <summary>Whether the <see cref="DurabilityGate"/> is open for this log offset.</summary>
    internal bool MayReveal(long offset) => IsLogDurableUpTo(offset) && offset <= RevealableOffset;

    /// <summary>
    /// Whether the log survives a power loss up to this offset. Only <c>everysec</c> has to wait: with <c>always</c>
    /// replies wait for the sync anyway, and <c>os</c> makes no such promise.
    /// </summary>
    internal bool IsOnDisk(long offset) => _storage.Durability != Durability.EverySecond || Store.DurableOffset >= offset;

    internal bool IsInSync(int partition) => _syncState.IsInSync(partition);

    /// <summary>Whether the replica is not in sync, but has caught up within its data center.</summary>
    internal bool IsLocallyInSync(int partition) => _syncState.LocallyInSyncFlags[partition];

    /// <summary>
    /// Whether the replica counts toward a consistency level. For a level that is local to a data center, being in sync
    /// within that data center is enough.
    /// </summary>
    internal bool CanServe(int partition, bool isLocal) =>
        IsInSync(partition) || (isLocal && IsLocallyInSync(partition));

    internal bool CanServe(Request request) =>
        IsInSync(request.Partition) || (IsLocallyInSync(request.Partition) && request.HasLocalLevel);

    internal void SetLocallyInSync(ushort partition, bool isInSync)
    {
        if (IsLocallyInSync(partition) == isInSync)
            return;
        _syncState.LocallyInSyncFlags[partition] = isInSync;
        Emit(new NodeEvent(NodeEventKind.LocalSyncChanged, partition, Count: isInSync ? 1 : 0));
    }

    /// <summary>Whether this existing replica must catch up because the partition's replicas are changing.</summary>
    internal bool IsBehind(int partition) => _behind[partition];

    internal void SetBehind(int partition, bool behind) => Volatile.Write(ref _behind[partition], behind);

    internal void SetInSync(ushort partition, bool isInSync)
    {
        SetLocallyInSync(partition, false);
        Tombstones.Rejoins.Forget(partition);
        if (_syncState.IsInSync(partition) == isInSync)
            return;
        _syncState.SetInSync(partition, isInSync);
        if (!isInSync)
        {
            Tombstones.OnOutOfSync(partition);
            IssuedGrants.RevokePartition(partition);
        }
        else if (View.Map?.IsReplica(partition, View.Self) == true)
        {
            ReplacedRequests.OnCaughtUp(Clock.Latest, Options.ClockSkewMsMax);
        }
        Emit(new NodeEvent(isInSync ? NodeEventKind.PartitionComplete : NodeEventKind.PartitionIncomplete, partition));
    }

    internal void OnRepairExchangeEnded(ExchangeOperation exchange) => _repair.OnRepairExchangeEnded(exchange);

    /// <inheritdoc cref="CatchUp.OnWriteDropped"/>
    internal void OnWriteDropped(ushort partition) => _repair.CatchUp.OnWriteDropped(partition);

    /// <inheritdoc cref="RefusedWrites.Add"/>
    internal void OnWriteRefused(in RecordKey key, Version expected) => _repair.RefusedWrites.Add(key, expected);

    /// <inheritdoc cref="Absence.Of"/>
    internal Absence AbsenceOf(byte keyspace, ushort partition, in RowView row) =>
        Absence.Of(FlushWatermarks, GcWatermarks, keyspace, partition, row);

    /// <summary>The flush watermark of a database in a partition. The simulator's checkers use it.</summary>
    public Version FlushWatermarkOf(byte keyspace, int partition) => FlushWatermarks.Of(keyspace, (ushort)partition).Version;

    /// <summary>
    /// Gets the root of a Merkle tree, which is 0 without rows. Returns false until the tree is built.
    /// </summary>
    public bool TryGetTreeRoot(byte keyspace, int partition, out ulong root)
    {
        bool isBuilt = Trees.TryGetTree(keyspace, (ushort)partition, out Torc.Core.Repair.MerkleTree? tree);
        root = tree?.Root ?? 0;
        return isBuilt;
    }

    /// <summary>
    /// Merges a delta into the local replica. If the stored row is unreadable, the replica is no longer in sync,
    /// because that row may have been newer.
    /// </summary>
    internal ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        NoteDamage(key.Partition, Rows.Apply(key, delta, finished, Outbox));

    /// <summary>Like <see cref="Apply"/>, for a delta that other replicas already have.</summary>
    internal ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        NoteDamage(key.Partition, Rows.ApplyReplicated(key, delta, finished, Outbox));

    /// <summary>
    /// Like <see cref="Apply"/>, for a row that repair has fetched from a peer. A row at or below
    /// <paramref name="untrustedBelow"/> may have been deleted by a tombstone that is already collected, so it is
    /// accepted only if this replica has the key.
    /// </summary>
    internal ApplyResult ApplyRepaired(in RecordKey key, in RowView fetched, ulong untrustedBelow, ColdRead? finished) =>
        NoteDamage(key.Partition, _repair.PromisedRows.ApplyRepaired(key, fetched, untrustedBelow, finished));

    /// <inheritdoc cref="PromisedRows.IsBeingRead"/>
    internal bool IsBeingRepairedByRead(in RecordKey key) => _repair.PromisedRows.IsBeingRead(key);

    /// <inheritdoc cref="PromisedRows.RepairByReading"/>
    internal void RepairByReading(in RecordKey key) => _repair.PromisedRows.RepairByReading(key);

    private ApplyResult NoteDamage(ushort partition, in ApplyResult applied)
    {
        if (applied.WasDamaged && applied.Outcome != ApplyOutcome.Stalled)
            OnDamagedRecord(partition);
        return applied;
    }

    /// <summary>
    /// Handles an unreadable record. If other replicas exist, this replica stops counting toward consistency levels
    /// until it has caught up with them.
    /// </summary>
    internal void OnDamagedRecord(ushort partition)
    {
        Trees.OnDamaged(partition);
        OnDamageFoundByScan(partition);
    }

    /// <summary>
    /// Handles an unreadable record found while building a Merkle tree. That tree omits the record, so it need not be
    /// rebuilt.
    /// </summary>
    internal void OnDamageFoundByScan(ushort partition)
    {
        ReportDamage(partition);
        if (View.Map!.MembersOf(partition).Length == 1)
            return;
        SetInSync(partition, false);
        ReplacedWrites.Forget(partition, Clock.Latest);
        GcWatermarks.Invalidate(partition);
        Rows.Observers.OnDamaged(partition);
        _repair.CatchUp.OnDamaged(partition);
    }

    /// <summary>
    /// Marks the replicas as catching up, because the log ends before a position that peers have seen
    /// (<see cref="LogPositions"/>). Acknowledged writes may be missing, as after a power loss.
    /// </summary>
    private void MarkLogSuspect()
    {
        for (ushort partition = 0; View.IsFormed && partition < ClusterPartitionCount; partition++)
        {
            if (!IsMemberOf(partition) || View.Map!.MembersOf(partition).Length == 1)
                continue;
            SetInSync(partition, false);
            _repair.CatchUp.OnDamaged(partition);
        }
        Volatile.Write(ref _isLogSuspect, true);
    }

    /// <summary>Runs a request with this node as its coordinator.</summary>
    internal void RunHere(Request request)
    {
        HoldLocations.OnRouted(request, View.Self);
        _dispatcher.Run(request);
        WakeBlockedClients();
    }

    /// <summary>Wakes the clients that are blocked on a key that has just been written.</summary>
    internal void WakeBlockedClients()
    {
        if (AwaitedKeys.HasChanged)
            BlockedClients.Wake();
    }

    /// <summary>
    /// Runs a request as an atomic read-modify-write. A read needs this if it found a row that may not have reached a
    /// quorum, and so must be written back first.
    /// </summary>
    internal void RunReadModifyWrite(Request request) => _dispatcher.RunReadModifyWrite(request);

    /// <summary>
    /// Parks work until a disk read finishes, or, if there is none, until storage makes progress or the next tick.
    /// </summary>
    internal void Park(IResumable resumable, ColdRead? cold) => _parked.Park(resumable, cold, Outbox);

    internal void Emit(in NodeEvent nodeEvent) => Outbox.Events.Add(nodeEvent);

    /// <summary>
    /// Whether this shard or another node is out of memory or disk space, so that writes may be refused.
    /// </summary>
    internal bool IsStorageFull() => View.HasFullPeer || Chunks.SpaceError is not null;

    /// <summary>Whether a node is in another data center than this one.</summary>
    internal bool IsRemote(ClusterMap map, ushort node) =>
        map.DataCenterCount > 1 && map.IndexOf(View.Self) >= 0 && map.DataCenterOf(node) != map.DataCenterOf(View.Self);

    /// <summary>Reports every peer that was up in the previous view and is down now.</summary>
    private void OnPeersDown(ClusterView previous)
    {
        foreach (PeerState peer in previous.Peers)
        {
            if (peer.IsUp && !View.IsUp(peer.Node.Id))
                OnPeerDown(peer.Node.Id);
        }
    }

    /// <summary>Notifies all components that a node is down, so that they stop waiting for its answers.</summary>
    internal void OnPeerDown(ushort node)
    {
        RemoteWrites.OnPeerDown(node);
        Relays.OnPeerDown(node);
        InDoubt.OnPeerDown(node);
        Rows.Watched.OnInterrupted();
        Commits.OnPeerDown(node);
        Homes.OnPeerDown(node);
        Operations.PeerDown(node, Pool);
    }

    /// <summary>
    /// Reports to the simulator's checkers that a write was applied locally under the newly issued timestamp. Does
    /// nothing if the row was written with a different version.
    /// </summary>
    internal void TraceStamped(Request request, Version stamp, Version written)
    {
        if (Options.TracesWrites && written == stamp)
            Emit(new NodeEvent(NodeEventKind.Stamped, request.Partition, stamp));
    }

    /// <summary>Reports to the simulator's checkers that a write has met its consistency level.</summary>
    internal void TraceLevelMet(
        Request request, ClusterMap map, Version written, ReplicaSet counted, int required, ReplicaSet hinted = default,
        long ageMicros = 0)
    {
        if (Options.TracesWrites && request.Kind != CommandKind.Read)
            Emit(new NodeEvent(
                NodeEventKind.LevelMet, request.Partition, written, Replicas: counted.Bits, Count: required,
                Level: request.WriteLevel, Hinted: hinted.Bits, Epoch: map.Epoch)
            {
                AgeMicros = ageMicros
            });
    }

    /// <summary>Emits an event for an unreadable record.</summary>
    private void ReportDamage(ushort partition)
    {
        string where = Store.LastDamage is { } damage
            ? $"damage in {damage.File} at {damage.Offset}: {damage.Description}"
            : "damage";
        Emit(new NodeEvent(NodeEventKind.DamagedRead, partition, Detail: where));
    }

    /// <summary>Publishes the keyspace notifications of an acknowledged write.</summary>
    internal void Notify(Request request, KeyEventList events)
    {
        if (!events.IsEmpty && request.Keyspace < KeyspaceSettings.UserKeyspacesMax)
            Notify(request.Keyspace, request.Key, events);
    }

    /// <summary>Publishes keyspace notifications that no request has caused, such as an eviction.</summary>
    internal void Notify(byte keyspace, ReadOnlySpan<byte> key, KeyEventList events)
    {
        while (!events.IsEmpty)
        {
            events = events.TakeFirst(out byte number);
            if ((KeyEvents.KindOf(number) & WantedEvents) != 0)
                KeyEventRecord.Write(Outbox.KeyEvents, number, View.Map!.StorageIds.DatabaseOf(keyspace), key);
        }
    }

    internal long Deadline(int timeoutMs) => Now.MonotonicMicros + timeoutMs * Instant.MicrosPerMs;

    /// <summary>Adopts the view's map if it is new. The first map may have been in the view from the start.</summary>
    private void AdoptMap(ClusterMap? previous)
    {
        ClusterMap map = View.Map!;
        if (_mapChange.Epoch == map.Epoch)
            return;
        Outbox.Map = map;
        bool isFirst = _mapChange.Epoch == 0;
        if (isFirst)
            Clock.SetActor(Node.Actor);
        Rows.SkipsTombstones = !IsPersistent && map is { ReplicasPerPartition: 1, Nodes.Count: 1 };
        Rows.MayFlagFieldExpiries = map.Level >= ClusterLevel.FieldExpiryFlags;
        Rows.Observers.OnMap(map);
        HeldGrants.OnMapChanged();
        IssuedGrants.OnMap(map);
        if (!isFirst)
            DivertedWrites.OnMapChanged(previous!, map); // before the operations, which may retry
        _mapChange.Apply(isFirst ? null : previous, map);
        if (isFirst)
            _repair.CatchUp.OnFormed(Node.Control.HasRunSinceFormation);
        else
            _repair.CatchUp.OnMapChanged(previous!);
        OnStorageProgress();
        Queues.OnMapChanged();
        FeedRelays.OnFeeds(map.Feeds);
    }
}
