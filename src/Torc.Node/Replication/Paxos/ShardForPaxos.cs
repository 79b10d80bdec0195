using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos;

/// <summary>What a shard provides for atomic updates of one key, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForPaxos(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public PeerContacts PeerContacts => Shard.PeerContacts; // when each peer was last heard from
    public InDoubtRequests InDoubt => Shard.InDoubt; // assigns request IDs and tracks those that may still run
    public OneRoundCommands OneRound => Shard.OneRound; // atomic updates that take a single round trip
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    public StarvedKeys StarvedKeys => Shard.For.Quorum.StarvedKeys; // the keys whose plain writes pause
    public ChosenVersions ChosenVersions => Shard.ChosenVersions; // versions known to be committed by Paxos
    public ReplacedRequests ReplacedRequests => Shard.ReplacedRequests; // request IDs of overwritten rows

    // Other components of the shard.
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in chunks
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions
    public ConflictDetector Conflicts => Shard.Conflicts; // finds conflicting writes of different data centers
    // Runs writes to keys with a change feed as transactions, which also write the feed entry.
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public Fallbacks Fallbacks => Shard.Fallbacks; // chooses the node that stores a hint for a down replica

    public FlushWatermarks FlushWatermarks => Shard.FlushWatermarks; // versions up to which FLUSHDB has deleted data
    public StallDetector Stalls => Shard.Stalls; // detects unresponsive peers before they count as down
    public Tombstones Tombstones => Shard.Tombstones;
    public KeyGate KeyGate => Shard.KeyGate; // queues the started operations of each key
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // timestamps up to which tombstones may be collected
    public HintStore Hints => Shard.Hints; // writes kept for replicas that are down
    public KeyCounters KeyStats => Shard.KeyStats; // hits, misses, expirations and so on
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // unfinished batches of the older commit protocol
    public KeyLocks Locks => Shard.Locks; // keys locked by prepared transactions
    public OperationPool Pool => Shard.Pool;
    public KeyQueues Queues => Shard.Queues; // requests that cannot start yet because of their key
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests; // serves peers' requests to the local replicas
    public RequestReplies Replies => Shard.Replies; // sends replies to clients and forwarding nodes
    public WriteCounters WriteCounts => Shard.WriteCounts; // how many writes used each protocol

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow; // a buffer for a write that is applied at once
    public bool WaitsForSync => Shard.WaitsForSync; // whether replies wait for the log's fsync
    // Merges a write into the local row. "finished" is the disk read that the caller waited for, if any.
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.Apply(key, delta, finished);
    // Merges a write that other replicas already have, and that may therefore use the store's reserved space.
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    public bool IsLogDurableUpTo(long offset) => Shard.IsLogDurableUpTo(offset);
    public bool IsStorageFull() => Shard.IsStorageFull(); // here or on a peer
    // Whether the partition's replicas may have changed since the request began.
    public bool MayHaveMovedSince(int partition, RequestId id) => Shard.MayHaveMovedSince(partition, id);
    // The oldest epoch of the partition whose quorums are known to overlap with the current ones.
    public ulong OldestOverlappingEpochOf(int partition) => Shard.OldestOverlappingEpochOf(partition);
    // Publishes keyspace notifications.
    public void Notify(Request request, KeyEventList events) => Shard.Notify(request, events);
    // Forwards an update to a replica that either commits it in one round trip or declines it.
    public void OfferToProposer(Request request, ushort proposer) => Shard.OfferToProposer(request, proposer);
    // Whether a plain write or an update of the key may be in progress with this node as its coordinator.
    public bool IsWriting(ulong dbKeyHash) =>
        Shard.For.Quorum.OverlappingWrites.LastOf(dbKeyHash) is not null
        || Shard.KeyGate.HolderOf(dbKeyHash) is not null;
    // Whether this node is coordinating a request, as a plain write or as an update.
    public bool IsRunning(ulong dbKeyHash, RequestId id) => Shard.For.Quorum.OverlappingWrites.Contains(dbKeyHash, id)
        || Shard.KeyGate.HolderOf(dbKeyHash)?.Request.RequestId == id;
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    // Runs the request here, or forwards it to its coordinator.
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);
    public void RunReadModifyWrite(Request request) => Shard.RunReadModifyWrite(request);
    public void OnWriteRefused(in RecordKey key, Version expected) => Shard.OnWriteRefused(key, expected);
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
    public ShardForQuorum ForQuorum => Shard.For.Quorum;
    public ShardForRows ForRows => Shard.For.Rows; // access to the local replicas
}
