using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.LocalReads;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

/// <summary>What a shard provides for quorum reads, writes and scans, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForQuorum(Shard shard) : ShardCore(shard)
{
    // Components that belong to quorum reads and writes.
    public PeerAffinities Affinities => Shard.Affinities; // ranks peers by this node's traffic with them
    public LaggingReplicas LaggingReplicas => Shard.LaggingReplicas; // peers that need entire rows instead of diffs
    public OverlappingWrites OverlappingWrites { get; } = new(); // the unanswered plain writes of each key
    public Relays Relays => Shard.Relays; // sends a write only once to each remote data center
    public RemoteWrites RemoteWrites => Shard.RemoteWrites; // measures the lag of other data centers
    public StarvedKeys StarvedKeys => field ??= new StarvedKeys(this); // the keys whose plain writes pause

    // Other components of the shard.
    public KeyAccessTracker Accesses => Shard.Accesses; // idle times and access frequencies of keys
    public HeldGrants HeldGrants => Shard.HeldGrants; // the digests of peers that need not be asked
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in chunks
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions
    public ConflictDetector Conflicts => Shard.Conflicts; // finds conflicting writes of different data centers
    // Runs writes to keys with a change feed as transactions, which also write the feed entry.
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public Fallbacks Fallbacks => Shard.Fallbacks; // chooses the node that stores a hint for a down replica
    public FlushWatermarks FlushWatermarks => Shard.FlushWatermarks; // versions up to which FLUSHDB has deleted data
    public KeyGate KeyGate => Shard.KeyGate; // queues the started operations of each key
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // timestamps up to which tombstones may be collected
    public Tombstones Tombstones => Shard.Tombstones; // tombstone garbage collection
    public HintStore Hints => Shard.Hints; // writes kept for replicas that are down
    public InDoubtRequests InDoubt => Shard.InDoubt; // assigns request IDs and tracks those that may still run
    public KeyCounters KeyStats => Shard.KeyStats; // hits, misses, expirations and so on
    public KeyLocks Locks => Shard.Locks; // keys locked by prepared transactions
    public PagedRows Paging => Shard.Paging; // large collections that are only partly in memory
    public OperationPool Pool => Shard.Pool;
    public PeerContacts PeerContacts => Shard.PeerContacts; // when each peer was last heard from
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    public ChosenVersions ChosenVersions => Shard.ChosenVersions; // versions known to be committed by Paxos
    // Remembers which requests were applied to rows that have since been overwritten, to detect retries.
    public ReplacedRequests ReplacedRequests => Shard.ReplacedRequests;
    public ReplacedWrites ReplacedWrites => Shard.ReplacedWrites; // the plain writes that were recently overwritten
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests; // serves peers' requests to the local replicas
    public RequestReplies Replies => Shard.Replies; // sends replies to clients and forwarding nodes
    public StallDetector Stalls => Shard.Stalls; // detects unresponsive peers before they count as down
    public WriteCounters WriteCounts => Shard.WriteCounts; // how many writes used each protocol

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow; // a buffer for a write that is applied at once
    // The quorum reads begun in this turn (batch of inputs), by key hash. Later reads of the turn may share them.
    public Dictionary<ulong, ReadOperation> ReadsThisTurn => Shard.ReadsThisTurn;
    public ulong Turn => Shard.Turn; // the sequence number of the current batch of inputs
    public KeyEventKinds WantedEvents => Shard.WantedEvents; // the enabled keyspace notifications
    // Merges a write into the local row. "finished" is the disk read that the caller waited for, if any.
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.Apply(key, delta, finished);
    // Merges a write that other replicas already have, and that may therefore use the store's reserved space.
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    public bool CanServe(Request request) => Shard.CanServe(request); // in sync for the request's consistency level
    public bool HasJustMoved(int partition) => Shard.HasJustMoved(partition); // its replica set changed recently
    public bool IsLocallyInSync(int partition) => Shard.IsLocallyInSync(partition); // within this data center
    public bool IsLogDurableUpTo(long offset) => Shard.IsLogDurableUpTo(offset);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node); // in another data center
    // Publishes keyspace notifications.
    public void Notify(Request request, KeyEventList events) => Shard.Notify(request, events);
    public void Notify(byte keyspace, ReadOnlySpan<byte> key, KeyEventList events) =>
        Shard.Notify(keyspace, key, events);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void ReleaseAfterTurn(ColdRead read) => Shard.ReleaseAfterTurn(read); // frees a disk read's buffers
    public void RepairByReading(in RecordKey key) => Shard.RepairByReading(key); // starts an internal read
    // Runs the request here, or forwards it to its coordinator.
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);
    public void RunReadModifyWrite(Request request) => Shard.RunReadModifyWrite(request);
    // Reports to the simulator's checkers that a write has met its consistency level.
    public void TraceLevelMet(
        Request request, ClusterMap map, Version written, ReplicaSet counted, int required, ReplicaSet hinted = default,
        long ageMicros = 0) =>
        Shard.TraceLevelMet(request, map, written, counted, required, hinted, ageMicros);
    // Reports to the simulator's checkers that a write got its timestamp and was applied locally.
    public void TraceStamped(Request request, Version stamp, Version written) =>
        Shard.TraceStamped(request, stamp, written);

    // Views of the same shard for other subsystems, to pass as arguments when calling them.
    public ShardForHandlers ForHandlers => Shard.For.Handlers; // command handlers
    public ShardForPaxos ForPaxos => Shard.For.Paxos;
    public ShardForRows ForRows => Shard.For.Rows; // access to the local replicas
}
