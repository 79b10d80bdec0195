using Torc.Core.Feeds;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds.Relay;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Replication.Feeds;

/// <summary>What a shard provides for change feeds, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForFeeds(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public ShardRelays FeedRelays => Shard.FeedRelays;

    // Other components of the shard.
    public IBackgroundCommands Background => Shard.Background;
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits;
    public KeyGate KeyGate => Shard.KeyGate;
    public PendingBatches LegacyBatches => Shard.LegacyBatches;
    public RequestReplies Replies => Shard.Replies;
    public TransactionGroups Transactions => Shard.Transactions;

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow;
    public IReadOnlyDictionary<ushort, long> HintBytes => Shard.HintBytes;
    public ulong Turn => Shard.Turn;
    public bool IsLogDurableUpTo(long offset) => Shard.IsLogDurableUpTo(offset);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);

    // Shared by all shards of the node.
    public ulong MapEpochInShards => Shard.Node.MapEpochInShards;
    public ClusterView NodeView => Shard.Node.View;
    public bool IsInSyncOnNode(int partition) => Shard.Node.IsInSyncHere(partition);
    public void ReportProgress(FeedProgress[] progress) => Shard.Node.Control.FeedProgress = progress;

    // Only for passing to the protocols that this one calls.
    public ShardForExecution ForExecution => Shard.For.Execution;
}
