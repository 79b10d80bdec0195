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
    public TransactionGroups Transactions => Shard.Transactions;
    public TurnLog TurnLog => Shard.TurnLog;

    // Other components of the shard.
    public KeyAccessTracker Accesses => Shard.Accesses;
    public AwaitedKeys AwaitedKeys => Shard.AwaitedKeys;
    public ChunkedRows Chunks => Shard.Chunks;
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits;
    public ConflictDetector Conflicts => Shard.Conflicts;
    public ShardRelays FeedRelays => Shard.FeedRelays;
    public KeyGate KeyGate => Shard.KeyGate;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public ShardHomes Homes => Shard.Homes;
    public InDoubtRequests InDoubt => Shard.InDoubt;
    public KeyCounters KeyStats => Shard.KeyStats;
    public PendingBatches LegacyBatches => Shard.LegacyBatches;
    public KeyLocks Locks => Shard.Locks;
    public OneRoundCommands OneRound => Shard.OneRound;
    public PagedRows Paging => Shard.Paging;
    public Prefetcher Prefetcher => Shard.Prefetcher;
    public RequestReplies Replies => Shard.Replies;
    public HotKeySampler Sampler => Shard.Sampler;
    public WriteCounters WriteCounts => Shard.WriteCounts;

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow;
    public ulong Turn => Shard.Turn;
    public bool WaitsForSync => Shard.WaitsForSync;
    public Absence AbsenceOf(byte keyspace, ushort partition, in RowView row) =>
        Shard.AbsenceOf(keyspace, partition, row);
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.Apply(key, delta, finished);
    public bool HasJustMoved(int partition) => Shard.HasJustMoved(partition);

    // Shared by all shards of the node.
    public IShardLocks? ShardLocks => Shard.Node.ShardLocks;
    public TransactionMemory TransactionMemory => Shard.Node.TransactionMemory;
    public bool IsInSyncOnNode(int partition) => Shard.Node.IsInSyncHere(partition);
    public ShardForExecution OtherShard(int index) => Shard.Node.Shards[index].For.Execution;
    public int ShardOf(int partition) => Shard.Node.ShardOf(partition);

    // Only for passing to the protocols that this one calls.
    public ShardForCommits ForCommits => Shard.For.Commits;
    public ShardForFeeds ForFeeds => Shard.For.Feeds;
    public ShardForHandlers ForHandlers => Shard.For.Handlers;
}
