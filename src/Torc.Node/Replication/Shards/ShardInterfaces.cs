using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.LocalReads;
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
    public ShardForActiveActive ActiveActive { get; } = new(shard); // concurrent writes in several data centers
    public ShardForChunks Chunks { get; } = new(shard); // large values that are stored in pieces
    public ShardForCommits Commits { get; } = new(shard); // the atomic commit of transactions
    public ShardForEviction Eviction { get; } = new(shard);
    public ShardForExecution Execution { get; } = new(shard); // running transactions
    public ShardForExpiry Expiry { get; } = new(shard); // removing expired keys
    public ShardForFeeds Feeds { get; } = new(shard); // change feeds
    public ShardForHandlers Handlers { get; } = new(shard); // command handlers
    public ShardForHints Hints { get; } = new(shard); // hinted handoff
    public ShardForHolds Holds { get; } = new(shard); // reserving keys for a transaction
    public ShardForHomes Homes { get; } = new(shard); // running transactions on contended keys at one shard
    public ShardForHotKeys HotKeys { get; } = new(shard);
    public ShardForLegacyCommits LegacyCommits { get; } = new(shard); // the older commit protocol
    public ShardForLocalReads LocalReads { get; } = new(shard); // quorum reads that ask no other replica
    public ShardForPaxos Paxos { get; } = new(shard);
    public ShardForQueues Queues { get; } = new(shard); // requests that wait for a key
    public ShardForQuorum Quorum { get; } = new(shard);
    public ShardForRepair Repair { get; } = new(shard);
    public ShardForRouting Routing { get; } = new(shard);
    public ShardForRows Rows { get; } = new(shard);
    public ShardForTombstoneGc TombstoneGc { get; } = new(shard);
}
