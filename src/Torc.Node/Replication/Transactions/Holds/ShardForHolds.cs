using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// The parts of a shard, besides <see cref="ShardCore"/>, that the code for holds may use. A hold is a transaction's
/// lock on a key, kept by the node that coordinates the key.
/// </summary>
internal sealed class ShardForHolds(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public AwaitedKeys AwaitedKeys => Shard.AwaitedKeys; // the keys that blocked clients wait for
    public BlockedClients BlockedClients => Shard.BlockedClients; // clients waiting in commands such as BLPOP
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in pieces
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions' write batches
    public KeyGate KeyGate => Shard.KeyGate; // runs the operations on one key one at a time
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // unfinished batches of the older commit protocol
    public KeyLocks Locks => Shard.Locks; // the keys locked by prepared write batches
    public PagedRows Paging => Shard.Paging; // very large values that are loaded page by page
    public OperationPool Pool => Shard.Pool; // reusable operation objects
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    public ChosenVersions ChosenVersions => Shard.ChosenVersions; // row versions that Paxos is known to have chosen
    // The request IDs that were stored in rows since overwritten, kept so that a retried request is still recognized.
    public ReplacedRequests ReplacedRequests => Shard.ReplacedRequests;
    public RequestReplies Replies => Shard.Replies; // delivers replies to clients and forwarding nodes
    public StalledForwards StalledForwards => Shard.StalledForwards; // reroutes requests around stalled coordinators
    public StallDetector Stalls => Shard.Stalls; // detects peers that are up but have stopped answering
    public WriteCounters WriteCounts => Shard.WriteCounts; // statistics on the protocols that writes use

    // The shard's state and functions.
    // For a missing key, returns the version of its tombstone, and the version up to which tombstones may have been
    // erased. WATCH uses them to detect that the key was created and deleted again.
    public Absence AbsenceOf(byte keyspace, ushort partition, in RowView row) =>
        Shard.AbsenceOf(keyspace, partition, row);

    // The same shard as other protocols see it. The code for holds only passes these on when it calls those protocols.
    public ShardForExecution ForExecution => Shard.For.Execution;
    public ShardForFeeds ForFeeds => Shard.For.Feeds;
    public ShardForPaxos ForPaxos => Shard.For.Paxos;
    public ShardForQuorum ForQuorum => Shard.For.Quorum;
}
