using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.LocalReads;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>What a shard provides for the atomic commit of write batches, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForCommits(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions' write batches
    public KeyLocks Locks => Shard.Locks; // the keys locked by prepared write batches

    // Other components of the shard.
    public IssuedGrants IssuedGrants => Shard.IssuedGrants; // the keys that peers read without asking this replica
    public KeyAccessTracker Accesses => Shard.Accesses; // tracks key accesses, for idle times and eviction
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in pieces
    public KeyGate KeyGate => Shard.KeyGate; // runs the operations on one key one at a time
    public Tombstones Tombstones => Shard.Tombstones; // tombstone garbage collection
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // the timestamps up to which tombstones may be collected
    public KeyCounters KeyStats => Shard.KeyStats; // statistics such as hits and changes
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // unfinished batches of the older commit protocol
    public OneRoundCommands OneRound => Shard.OneRound; // runs single-key atomic updates in one round trip
    public PlacementGate Placement => Shard.Placement; // checks that a sender agrees on a partition's replicas
    public Prefetcher Prefetcher => Shard.Prefetcher; // loads rows into the CPU cache before they are needed
    public PeerContacts PeerContacts => Shard.PeerContacts; // when each peer was last heard from
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    public KeyQueues Queues => Shard.Queues; // the requests that cannot start yet, by key
    public ChosenVersions ChosenVersions => Shard.ChosenVersions; // row versions that Paxos is known to have chosen
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests; // serves other coordinators' reads and writes
    public RequestReplies Replies => Shard.Replies; // delivers replies to clients and forwarding nodes
    public StallDetector Stalls => Shard.Stalls; // detects peers that are up but have stopped answering
    public SyncTime SyncTime => Shard.SyncTime; // the average duration of a log sync
    public TransactionGroups Transactions => Shard.Transactions; // runs transactions and commits them in groups
    public WriteCounters WriteCounts => Shard.WriteCounts; // statistics on the protocols that writes use

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow; // a reusable buffer for encoding a row
    public bool WaitsForSync => Shard.WaitsForSync; // replies wait for the log's fsync
    // Merges a write into the local row. "finished" is the completed disk read of an earlier attempt, if any.
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.Apply(key, delta, finished);
    // Like Apply, for a write that other replicas already have.
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    // Whether the replica counts toward a consistency level.
    public bool CanServe(Request request) => Shard.CanServe(request);
    public bool IsOnDisk(long offset) => Shard.IsOnDisk(offset); // the log survives a power loss up to there
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node); // in another data center
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void OnWriteDropped(ushort partition) => Shard.OnWriteDropped(partition); // schedules a repair
    public void OnWriteRefused(in RecordKey key, Version expected) => Shard.OnWriteRefused(key, expected);
    // Sends a request to the given coordinator, or by default to the one that the router chooses.
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);

    // Shared by all shards of the node.
    public bool MayHaveOtherReplicas => Shard.Node.MayHaveOtherReplicas; // false only in a cluster of one node
    // The other shards' shares of write batches that are prepared but not yet resolved.
    public IEnumerable<PreparedParts> PartsOfOtherShards =>
        Shard.Node.Shards.Where(other => other != Shard).Select(static other => other.Commits.Parts);
    public int ShardOf(int partition) => Shard.Node.ShardOf(partition);

    /// <summary>Whether the replica is catching up without having lost anything.</summary>
    public bool WasOnlyLeftOut(ushort partition) => Shard.Tombstones.Rejoins.MissedWatermarkOf(partition) > 0;
}
