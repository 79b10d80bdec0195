using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.Paxos;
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

namespace Torc.Node.Replication.Shards;

/// <summary>The narrow interfaces that a shard gives to its protocols; see <see cref="ShardCore"/>.</summary>
internal sealed class ShardInterfaces(Shard shard)
{
    public ShardCore Core { get; } = new(shard);
    public ShardForActiveActive ActiveActive { get; } = new(shard);
    public ShardForChunks Chunks { get; } = new(shard);
    public ShardForCommits Commits { get; } = new(shard);
    public ShardForEviction Eviction { get; } = new(shard);
    public ShardForExecution Execution { get; } = new(shard);
    public ShardForFeeds Feeds { get; } = new(shard);
    public ShardForHandlers Handlers { get; } = new(shard);
    public ShardForHints Hints { get; } = new(shard);
    public ShardForHolds Holds { get; } = new(shard);
    public ShardForHomes Homes { get; } = new(shard);
    public ShardForHotKeys HotKeys { get; } = new(shard);
    public ShardForLegacyCommits LegacyCommits { get; } = new(shard);
    public ShardForPaxos Paxos { get; } = new(shard);
    public ShardForQueues Queues { get; } = new(shard);
    public ShardForQuorum Quorum { get; } = new(shard);
    public ShardForRepair Repair { get; } = new(shard);
    public ShardForRouting Routing { get; } = new(shard);
    public ShardForRows Rows { get; } = new(shard);
    public ShardForTombstoneGc TombstoneGc { get; } = new(shard);
}
