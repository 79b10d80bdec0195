// One Torc node without sockets, files, clocks or threads. Torc.Hosting runs it in a process, and the simulator runs
// the same code in virtual time.
//
// Each part of a node is a synchronous state machine. The host takes the part's lock and passes it some input and the
// current time, which is called a turn. The part writes its effects to an Outbox, and the host performs them after it
// has released the lock. The parts do no I/O of their own, so the simulator can replay any run from its seed.
//
//   control plane   Start, Tick, OnLinkUp, OnLinkDown, OnPeerMessage, OnMapPersisted, OnVoteSaved, Submit (one lock)
//   each shard      BeginTurn,
//                   { Execute | OnPeerMessage | OnColdRead | OnStorageProgress | OnViewChanged | Tick },
//                   EndTurn                                                                              (a lock each)
//   the broker      BeginTurn, { Execute | Leave | OnPeerMessage | OnLinkUp | OnLinkDown | Tick }, EndTurn (one lock)
//   each session    Receive, Deliver, and its Output                                                     (a lock each)
//   each store      BeginFlush/EndFlush and BeginMaintenance/EndMaintenance under the shard's lock, their Run outside
//
// After a turn of the control plane that changed View, every shard gets OnViewChanged in a turn of its own.
//
// To follow a request, start at Session, which parses a client's commands and queues them for a Shard. Pub/sub commands
// go to the Broker instead. ControlPlane maintains the cluster map by which requests are routed.

using Torc.Core.Clocks;
using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.ClusterMode;
using Torc.Node.Clients.Homes;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Node;

/// <summary>The identity of this node, taken from its data directory and configuration.</summary>
/// <param name="Self">
/// The node's entry for the cluster map. Its ID is its index among the nodes that create the cluster.
/// </param>
/// <param name="Incarnation">48 bits that are new at every start, so that no two runs issue the same versions.</param>
/// <param name="Map">The cluster map that an earlier run saved, or null.</param>
/// <param name="ShardCount">The number of shards in the data directory.</param>
/// <param name="Vote">The last vote on the map that an earlier run made durable, or null.</param>
public sealed record NodeIdentity(NodeInfo Self, ulong Incarnation, ClusterMap? Map, int ShardCount, AcceptorState? Vote = null)
{
    /// <summary>The port that is advertised to cluster clients, or 0 if the node has none.</summary>
    public int ClusterPort { get; init; }

    /// <summary>Null if the node has no Sentinel port.</summary>
    public SentinelInfo? Sentinel { get; init; }

    /// <summary>
    /// Whether the saved map makes this node the only replica of a partition. A pending move counts, because it may
    /// have finished while the node was down.
    /// </summary>
    public bool HasOnlyReplica => Map is { } map && Enumerable.Range(0, map.PartitionCount)
        .Any(partition => IsAloneIn(map.ReplicasOf(partition)) || IsAloneIn(map.MoveTargetsOf(partition)));

    private bool IsAloneIn(ReadOnlySpan<ushort> replicas)
    {
        foreach (ushort node in replicas)
        {
            if (node != Self.Id && Map!.NodeOf(node)!.State != NodeState.Gone)
                return false;
        }
        return replicas.Contains(Self.Id);
    }
}

public sealed class TorcNode
{
    private readonly object[] _familyStates; // one for each command family that has node-wide state
    private Shard?[] _shards;
    private KeyCounts _keysAtReset = KeyCounts.None;
    private long _capturedTransactions; // the last ID from NextFeedTransactionId

    public TorcNode(
        NodeIdentity identity, FormationSettings settings, NodeOptions options, RespLimits limits,
            INodeHost host, CommandTable commands)
    {
        Identity = identity;
        Options = options;
        Limits = limits;
        Host = host;
        Commands = commands;
        Metrics = new NodeMetrics(commands);
        Metrics.Configure(options);
        Actor = Actor.Of(identity.Self.Id, identity.Incarnation);
        PartitionCount = identity.Map?.PartitionCount ?? settings.PartitionsMax;
        _shards = new Shard?[identity.ShardCount];
        AllPartitions = [.. Enumerable.Range(0, PartitionCount).Select(static partition => (ushort)partition)];
        _familyStates = [.. commands.Families.Select(family => family.CreateState?.Invoke(this)).OfType<object>()];
        Scaling = _familyStates.OfType<IAutoscaler>().SingleOrDefault();
        Control = new ControlPlane(this, settings, identity.Self, identity.Map);
        Access = new AccessControl(this);
        Topology = new TopologyWatch(this);
        MasterChanges = new MasterChanges(this);
        Broker = new Broker(this);
        HotKeys = new NodeHotKeys(this);
    }

    public NodeIdentity Identity { get; private set; }

    public NodeOptions Options { get; private set; }

    public RespLimits Limits { get; private set; }

    /// <summary>Lowers <see cref="CommandReplyBytesMax"/>. The host derives it from the memory limit.</summary>
    public long ReplyMemoryBytes { get; set; } = long.MaxValue;

    public TransactionMemory TransactionMemory { get; } = new(); // room for the values that transactions load

    internal ComputationTickets Computations { get; } = new();

    public PipelineBudget Pipelines { get; } = new(); // admission control for pipelined commands

    /// <summary>
    /// A callback from the host. It takes the number of bytes that a shard has just allocated, and returns whether the
    /// process is above its memory limit. It must not return true for long. Any thread may call it.
    /// </summary>
    public Func<long, bool> MemoryBrake { get; set; } = static _ => false;

    /// <summary>The limit on the reply to a command that reads several keys, such as MGET.</summary>
    public int CommandReplyBytesMax => (int)Math.Min(Options.ReplyBytesMax, ReplyMemoryBytes);

    /// <summary>A command that is shorter than this is certain to fit in one log record.</summary>
    internal int SingleRecordCommandBytes { get; private set; }

    public RespLimits LimitsBeforeAuthentication => RespLimits.BeforeAuthentication;

    public INodeHost Host { get; }

    public CommandTable Commands { get; }

    public NodeMetrics Metrics { get; }

    /// <summary>Whether expired keys are deleted in the background (DEBUG SET-ACTIVE-EXPIRE). Thread-safe.</summary>
    public bool DeletesExpired { get; set; } = true;

    /// <summary>How long the oldest expired key has been waiting for its removal. Thread-safe.</summary>
    public long ExpiryLagMs => Shards.Max(static shard => shard.Expiry.LagMs);

    internal WriterPause TtlPause { get; } = new();

    /// <summary>Slows down the clients that write while tombstone collection is behind.</summary>
    internal WriterPause WritePause { get; } = new();

    /// <summary>The number of keys in the shards' deadline queues. Thread-safe.</summary>
    public long ExpiryQueueLength => Shards.Sum(static shard => shard.Expiry.QueueLength);

    /// <summary>The state of CLIENT PAUSE.</summary>
    public ClientPause Pause { get; } = new();

    /// <summary>While this is set, it is the reply to every command without the allow_busy flag. Thread-safe.</summary>
    internal string? BusyError
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// Identifies this run of the node in the versions that it issues. A joining node gets its actor when it becomes a
    /// member, and issues no versions before that.
    /// </summary>
    public Actor Actor { get; private set; }

    /// <summary>
    /// The number of partitions. Until the node has its first map, this may be only an upper bound. The shards open
    /// before that, so their per-partition tables can be longer than the final count.
    /// </summary>
    public int PartitionCount { get; private set; }

    internal IReadOnlyList<ushort> AllPartitions { get; private set; }

    /// <summary>The topology that is shown to cluster clients.</summary>
    internal TopologyWatch Topology { get; }

    internal MasterChanges MasterChanges { get; }

    /// <summary>Caches which replicas this node uses for scatter-gather queries.</summary>
    internal TaskLayouts TaskLayouts { get; } = new();

    /// <summary>The ports on which the other nodes accept cluster clients.</summary>
    public ClusterPorts ClusterPorts { get; } = new();

    public SentinelPeers SentinelPeers { get; } = new(); // the other nodes' Redis Sentinel ports

    public ControlPlane Control { get; }

    /// <summary>Null if no command family provides an autoscaler.</summary>
    internal IAutoscaler? Scaling { get; }

    /// <summary>The ACL users and their permissions.</summary>
    public AccessControl Access { get; }

    /// <summary>Handles pub/sub, keyspace notifications and client-side caching.</summary>
    public Broker Broker { get; }

    internal WatchedWrites WatchedWrites { get; } = new(); // the newest write to each key under WATCH

    /// <summary>
    /// Maps contended keys to their homes. A key's home is the one shard to which its transactions are sent, so that
    /// they do not conflict.
    /// </summary>
    internal RouteTable Routes { get; } = new();

    /// <summary>The number of keys whose transactions this node currently sends to a home.</summary>
    public int RoutedKeys => Routes.Count;

    /// <summary>
    /// Reports of contended keys that are used together, and that a common hash tag would put on one shard.
    /// </summary>
    public UntaggedKeyReports UntaggedKeys { get; } = new();

    /// <summary>
    /// Lets a shard lock another shard to read a row directly. Null if shards may exchange rows only in messages.
    /// </summary>
    public IShardLocks? ShardLocks { get; set; }

    public NodeHotKeys HotKeys { get; }

    public ClusterView View => Control.View;

    /// <summary>All open shards, by index.</summary>
    public IReadOnlyList<Shard> Shards => _shards!;

    /// <summary>The state that a <see cref="CommandFamily"/> created for this node.</summary>
    internal T StateOf<T>()
        where T : class
    {
        foreach (object state in _familyStates)
        {
            if (state is T found)
                return found;
        }
        throw new InvariantException($"no command family has a {typeof(T).Name}");
    }

    /// <summary>
    /// Sets the number of shards after the data directory has been resharded. No shard may be open yet.
    /// </summary>
    public void SetShardCount(int count)
    {
        Check.That(Array.TrueForAll(_shards, static shard => shard is null));
        Identity = Identity with { ShardCount = count };
        _shards = new Shard?[count];
    }

    /// <summary>
    /// Creates a shard on a recovered store. The shard logs which of its replicas are in sync, and that record must be
    /// flushed before the shard serves requests: call <see cref="Shard.BeginTurn"/> and <see cref="Shard.EndTurn"/>,
    /// then flush once.
    /// </summary>
    public Shard OpenShard(int index, ShardStore store, RecoveryReport report, IDisk disk, StorageOptions storage)
    {
        Check.That(_shards[index] is null);
        var shard = new Shard(this, index, store, report, disk, storage);
        SingleRecordCommandBytes = storage.RecordBytesMax - ChunkedRows.RecordOverheadBytes;
        _shards[index] = shard;
        return shard;
    }

    /// <summary>
    /// Returns the index of a partition's shard. It avoids the division for a power of two, because it runs several
    /// times for each command.
    /// </summary>
    public int ShardOf(int partition) =>
        int.IsPow2(_shards.Length) ? partition & (_shards.Length - 1) : partition % _shards.Length;

    /// <summary>
    /// Whether this node's replica of a partition is in sync. Routing reads this from any thread, and the shard checks
    /// it again.
    /// </summary>
    public bool IsInSyncHere(int partition) => _shards[ShardOf(partition)] is { } shard && shard.IsInSync(partition);

    /// <summary>
    /// Whether this node's replica is not in sync, but counts toward the consistency levels that involve only its own
    /// data center.
    /// </summary>
    public bool IsLocallyInSyncHere(int partition) => _shards[ShardOf(partition)]?.IsLocallyInSync(partition) == true;

    public bool CanServeHere(int partition, bool isLocal) =>
        IsInSyncHere(partition) || (isLocal && IsLocallyInSyncHere(partition));

    /// <summary>
    /// When a shard last deleted a delivered hint (a write kept for an unreachable replica), or 0 if it has not in this
    /// run. The caller must hold the shard's lock.
    /// </summary>
    public long LastHintDeliveredMs(int shard) => Shards[shard].Hints.LastDeliveredMs;

    /// <summary>Returns the node that would coordinate the request now.</summary>
    internal int CoordinatorOf(Request request) => Router.Coordinator(
        View, request.RoutedKind, request.Partition,
            CanServeHere(request.Partition, request.HasLocalLevel), request.HasLocalLevel);

    /// <summary>
    /// Whether a coordinator may have to wait for other replicas. The coordinator may have a newer map with more
    /// replicas than this node knows of, so the answer is false only in a cluster of one node.
    /// </summary>
    internal bool MayHaveOtherReplicas => View.Map?.Nodes.Count > 1;

    /// <inheritdoc cref="Shard.WaitsForSync"/>
    internal bool WaitsForSync => Shards[0].WaitsForSync;

    /// <summary>
    /// Whether a partition is losing replicas, and this node's replica, which will remain, has not caught up yet.
    /// </summary>
    public bool IsBehindHere(int partition) => _shards[ShardOf(partition)] is { } shard && shard.IsBehind(partition);

    /// <summary>
    /// The oldest map epoch that any shard of this node still uses, or 0 before the cluster is formed.
    /// </summary>
    public ulong MapEpochInShards
    {
        get
        {
            ulong oldest = ulong.MaxValue;
            foreach (Shard? shard in _shards)
                oldest = Math.Min(oldest, shard?.MapEpoch ?? 0);
            return oldest;
        }
    }

    /// <summary>The history of process starts that the shards' logs record, including the current one.</summary>
    public LogRuns ProcessRuns => LogRuns.Sum([.. _shards.Select(static shard => shard!.ProcessRuns)]);

    /// <summary>
    /// The sum of the shards' log offsets that are as safe as the durability setting requires. It is 0 until every
    /// shard has an offset that may be reported to peers. Thread-safe.
    /// </summary>
    public long LogOffset
    {
        get
        {
            long sum = 0;
            foreach (Shard? shard in _shards)
            {
                if (shard is not { AdvertisedOffset: > 0 and long safe })
                    return 0;
                sum += safe;
            }
            return sum;
        }
    }

    /// <summary>
    /// True if no shard treats a replica as in sync merely because the recovered log says so. Thread-safe.
    /// </summary>
    public bool DistrustsLog
    {
        get
        {
            foreach (Shard? shard in _shards)
            {
                if (shard is { IsLogSuspect: false })
                    return false;
            }
            return true;
        }
    }

    /// <summary>Builds the greeting for a new peer connection. Thread-safe once all shards are open.</summary>
    /// <param name="policy">The <see cref="ControlPlane.Policy"/> that the connection's handshake uses.</param>
    /// <param name="processId">Appears in log messages.</param>
    /// <param name="nonce">A random number for this connection.</param>
    public PeerGreeting CreateGreeting(LinkPolicy policy, int processId, UInt128 nonce)
    {
        bool distrustsLog = DistrustsLog; // must be read before the rest of the greeting
        return policy.Greet(processId, Control.SettingsDigest, Identity.Incarnation, nonce) with
        {
            Runs = ProcessRuns,
            ClusterPort = Identity.ClusterPort,
            Sentinel = Identity.Sentinel,
            LogMayLackWrites = distrustsLog,
        };
    }

    /// <summary>
    /// Replaces the options and limits. Thread-safe, because each is an immutable snapshot. The failure detection
    /// options are read only once, when the node is created.
    /// </summary>
    public void Configure(NodeOptions options, RespLimits limits)
    {
        Options = options;
        Limits = limits;
        Metrics.Configure(options);
    }

    /// <summary>The key statistics since the start, or since <see cref="ResetStatistics"/>.</summary>
    public KeyCounts KeyStats => KeysSinceStart - Volatile.Read(ref _keysAtReset);

    /// <summary>The number of key changes that this node has coordinated since it started.</summary>
    public long ChangesSinceStart => KeysSinceStart.Changes;

    /// <summary>
    /// The hits and misses of plain commands that ran as transactions. Sessions count these, not shards.
    /// </summary>
    internal KeyCounters TransactionKeyStats { get; } = new();

    private KeyCounts KeysSinceStart =>
        _shards.Aggregate(TransactionKeyStats.Current, static (sum, shard) => shard is null ? sum : sum + shard.KeyStats.Current);

    /// <summary>
    /// Resets the counters for CONFIG RESETSTAT. The slow log and the latency monitor have their own reset commands.
    /// </summary>
    public void ResetStatistics()
    {
        Metrics.Reset();
        Access.Denials.ResetCounts();
        Volatile.Write(ref _keysAtReset, KeysSinceStart);
    }

    /// <summary>Numbers the transactions that write change feed entries. Any thread may call it.</summary>
    internal long NextFeedTransactionId() => Interlocked.Increment(ref _capturedTransactions);

    /// <summary>Creates the runner for guests: transactions that other nodes send to a shard.</summary>
    internal IGuestRunner NewGuestRunner(int shard) => new GuestRunner(this, shard);

    internal static IBackgroundCommands NewBackgroundCommands(Shard shard) => new BackgroundSessions(shard);

    /// <summary>Creates the handler for a shard's part of scatter-gather queries.</summary>
    internal static Action<Request> NewTaskRunner(Shard shard) => new TaskDispatcher(shard).Take;

    /// <summary>Adopts the partition count of the node's first map. Call it before that map is published.</summary>
    internal void AdoptPartitionCount(int count)
    {
        Check.That(count <= PartitionCount);
        PartitionCount = count;
        AllPartitions = [.. AllPartitions.Take(count)];
    }

    /// <summary>Adopts the ID under which a cluster map lists this node.</summary>
    internal void AdoptId(NodeInfo self)
    {
        Identity = Identity with { Self = self };
        Actor = Actor.Of(self.Id, Identity.Incarnation);
    }

    /// <summary>
    /// Returns the highest mean and the highest latest sync time of the shards that have synced since the last call, or
    /// zeros if none has. Idle shards are left out, because their means say nothing about the disk's current speed.
    /// </summary>
    internal (long MeanMicros, long LatestMicros) TakeSyncTimes()
    {
        long meanMicros = 0;
        long latestMicros = 0;
        foreach (Shard? shard in _shards)
        {
            if (shard?.SyncTime.TakeLatestMicros() is > 0 and long micros)
            {
                meanMicros = Math.Max(meanMicros, shard.SyncTime.MeanMicros);
                latestMicros = Math.Max(latestMicros, micros);
            }
        }
        return (meanMicros, latestMicros);
    }

    /// <summary>How long the oldest unfinished sync that any shard waits for has run. Thread-safe.</summary>
    public long RunningSyncMicros
    {
        get
        {
            long micros = 0;
            foreach (Shard? shard in _shards)
                micros = Math.Max(micros, shard?.SyncTime.RunningMicros ?? 0);
            return micros;
        }
    }

    /// <summary>The bytes that the shards have sent to peers so far.</summary>
    internal long SentPeerBytes => _shards.Sum(static shard => shard?.SentPeerBytes ?? 0);

    /// <summary>Whether any shard stores hints for other nodes.</summary>
    public bool HasHints
    {
        get
        {
            foreach (Shard? shard in _shards)
            {
                if (shard?.HintBytes.Count > 0)
                    return true;
            }
            return false;
        }
    }

    /// <summary>Whether data is stored in files, and not only in memory.</summary>
    public bool IsPersistent
    {
        get
        {
            foreach (Shard? shard in _shards)
            {
                if (shard is { IsPersistent: false })
                    return false;
            }
            return true;
        }
    }

    /// <summary>
    /// Whether any shard is out of disk space, or out of memory if it stores its data there. Thread-safe.
    /// </summary>
    public bool HasFullDisk
    {
        get
        {
            foreach (Shard? shard in _shards)
            {
                if (shard is { Store: { IsDiskFullOfData: true } or { IsMemoryFull: true } })
                    return true;
            }
            return false;
        }
    }

    /// <param name="id">Unique among the node's connections.</param>
    /// <param name="address">The client's address.</param>
    /// <param name="localAddress">The address to which the client connected.</param>
    /// <param name="isClusterClient">Whether the client connected to the port for cluster clients.</param>
    public Session OpenSession(long id, string address, string localAddress, bool isClusterClient = false) =>
        new(this, id, address, localAddress, isClusterClient);
}
