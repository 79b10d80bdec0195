using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// The parts of a shard, besides <see cref="ShardCore"/>, that the code for homes may use. The home of some contended
/// keys is the one shard in the cluster that runs all transactions on them.
/// </summary>
internal sealed class ShardForHomes(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public ShardHomes Homes => Shard.Homes; // sends transactions on contended keys to one shard, their home

    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions' write batches
    public StallDetector Stalls => Shard.Stalls; // detects peers that are up but have stopped answering
    public TransactionGroups Transactions => Shard.Transactions; // runs transactions and commits them in groups
    public WriteCounters WriteCounts => Shard.WriteCounts; // statistics on the protocols that writes use

    // The shard's state and functions.
    public bool IsStorageFull() => Shard.IsStorageFull(); // this shard or a peer is out of memory or disk space

    // Shared by all shards of the node.
    public RouteTable Routes => Shard.Node.Routes; // maps contended keys to their homes
    public UntaggedKeyReports UntaggedKeys => Shard.Node.UntaggedKeys; // keys that a common hash tag would speed up
    // Whether this node's replica of the partition is up to date, whichever of its shards stores it.
    public bool IsInSyncOnNode(int partition) => Shard.Node.IsInSyncHere(partition);
    public IGuestRunner NewGuestRunner() => Shard.Node.NewGuestRunner(Index); // runs other nodes' transactions
    public int ShardOf(int partition) => Shard.Node.ShardOf(partition);
}
