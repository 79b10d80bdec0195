using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// What a shard provides for running the transactions on busy keys at one shard, besides <see cref="ShardCore"/>.
/// </summary>
internal sealed class ShardForHomes(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public ShardHomes Homes => Shard.Homes;

    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits;
    public StallDetector Stalls => Shard.Stalls;
    public TransactionGroups Transactions => Shard.Transactions;
    public WriteCounters WriteCounts => Shard.WriteCounts;

    // The shard's state and functions.
    public bool IsStorageFull() => Shard.IsStorageFull();

    // Shared by all shards of the node.
    public RouteTable Routes => Shard.Node.Routes;
    public UntaggedKeyReports UntaggedKeys => Shard.Node.UntaggedKeys;
    public bool IsInSyncOnNode(int partition) => Shard.Node.IsInSyncHere(partition);
    public IGuestRunner NewGuestRunner() => Shard.Node.NewGuestRunner(Index);
    public int ShardOf(int partition) => Shard.Node.ShardOf(partition);
}
