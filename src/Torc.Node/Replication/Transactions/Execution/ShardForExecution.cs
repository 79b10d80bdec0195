using Torc.Core.Rows;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Feeds.Relay;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>What a shard provides for running transactions, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForExecution(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public TransactionGroups Transactions => Shard.Transactions; // runs transactions and commits them in groups
    public TurnLog TurnLog => Shard.TurnLog; // the redo record for transactions on a key's only replica

    // Other components of the shard.
    public KeyAccessTracker Accesses => Shard.Accesses; // tracks key accesses, for idle times and eviction
    public AwaitedKeys AwaitedKeys => Shard.AwaitedKeys; // the keys that blocked clients wait for
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in pieces
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions' write batches
    public ConflictDetector Conflicts => Shard.Conflicts; // detects conflicting writes from different data centers
    public ShardRelays FeedRelays => Shard.FeedRelays; // moves pending change feed entries to their streams
    public KeyGate KeyGate => Shard.KeyGate; // runs the operations on one key one at a time
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // the timestamps up to which tombstones may be collected
    public ShardHomes Homes => Shard.Homes; // sends transactions on contended keys to one shard, their home
    public InDoubtRequests InDoubt => Shard.InDoubt; // tracks which requests may still be running somewhere
    public KeyCounters KeyStats => Shard.KeyStats; // statistics such as hits and changes
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // unfinished batches of the older commit protocol
    public KeyLocks Locks => Shard.Locks; // the keys locked by prepared write batches
    public OneRoundCommands OneRound => Shard.OneRound; // runs single-key atomic updates in one round trip
    public PagedRows Paging => Shard.Paging; // very large values that are loaded page by page
    public Prefetcher Prefetcher => Shard.Prefetcher; // loads rows into the CPU cache before they are needed
    public RequestReplies Replies => Shard.Replies; // delivers replies to clients and forwarding nodes
    public HotKeySampler Sampler => Shard.Sampler; // samples requests to find the most used keys
    public WriteCounters WriteCounts => Shard.WriteCounts; // statistics on the protocols that writes use

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow; // a reusable buffer for encoding a row
    public ulong Turn => Shard.Turn; // the sequence number of the batch of inputs being handled
    public bool WaitsForSync => Shard.WaitsForSync; // replies wait for the log's fsync
    // For a missing key, returns the versions by which WATCH detects that it was created and deleted again.
    public Absence AbsenceOf(byte keyspace, ushort partition, in RowView row) =>
        Shard.AbsenceOf(keyspace, partition, row);
    // Merges a write into the local row. "finished" is the completed disk read of an earlier attempt, if any.
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.Apply(key, delta, finished);
    public bool HasJustMoved(int partition) => Shard.HasJustMoved(partition); // its replicas changed recently

    // Shared by all shards of the node.
    public IShardLocks? ShardLocks => Shard.Node.ShardLocks; // mutexes for reading other shards directly
    public TransactionMemory TransactionMemory => Shard.Node.TransactionMemory; // the budget for loaded values
    public bool IsInSyncOnNode(int partition) => Shard.Node.IsInSyncHere(partition); // on any local shard
    public ShardForExecution OtherShard(int index) => Shard.Node.Shards[index].For.Execution;
    public int ShardOf(int partition) => Shard.Node.ShardOf(partition);

    // Only for passing to the protocols that this one calls.
    public ShardForCommits ForCommits => Shard.For.Commits;
    public ShardForFeeds ForFeeds => Shard.For.Feeds;
    public ShardForHandlers ForHandlers => Shard.For.Handlers;
}
