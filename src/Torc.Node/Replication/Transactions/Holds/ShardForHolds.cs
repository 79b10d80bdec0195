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

/// <summary>What a shard provides for reserving keys for a transaction, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForHolds(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public AwaitedKeys AwaitedKeys => Shard.AwaitedKeys;
    public BlockedClients BlockedClients => Shard.BlockedClients;
    public ChunkedRows Chunks => Shard.Chunks;
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits;
    public KeyGate KeyGate => Shard.KeyGate;
    public PendingBatches LegacyBatches => Shard.LegacyBatches;
    public KeyLocks Locks => Shard.Locks;
    public PagedRows Paging => Shard.Paging;
    public OperationPool Pool => Shard.Pool;
    public Promises Promises => Shard.Promises;
    public ChosenVersions ChosenVersions => Shard.ChosenVersions;
    public ReplacedRequests ReplacedRequests => Shard.ReplacedRequests;
    public RequestReplies Replies => Shard.Replies;
    public StalledForwards StalledForwards => Shard.StalledForwards;
    public StallDetector Stalls => Shard.Stalls;
    public WriteCounters WriteCounts => Shard.WriteCounts;

    // The shard's state and functions.
    public Absence AbsenceOf(byte keyspace, ushort partition, in RowView row) =>
        Shard.AbsenceOf(keyspace, partition, row);

    // Only for passing to the protocols that this one calls.
    public ShardForExecution ForExecution => Shard.For.Execution;
    public ShardForFeeds ForFeeds => Shard.For.Feeds;
    public ShardForPaxos ForPaxos => Shard.For.Paxos;
    public ShardForQuorum ForQuorum => Shard.For.Quorum;
}
