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
    // The shard's change feed state.
    public DivertedWrites DivertedWrites => Shard.DivertedWrites; // runs writes of covered keys as transactions
    public ShardRelays FeedRelays => Shard.FeedRelays; // move undelivered entries into the feeds' streams

    // Other components of the shard.
    public IBackgroundCommands Background => Shard.Background; // runs commands as if a local client had sent them
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits; // the atomic commit protocol for transactions
    public KeyGate KeyGate => Shard.KeyGate; // orders the operations on each key at its coordinator
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // pending write batches of the older commit protocol
    public RequestReplies Replies => Shard.Replies; // sends each reply to the client or peer that waits for it
    public TransactionGroups Transactions => Shard.Transactions; // runs optimistic transactions in groups

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow; // a shared temporary buffer for encoding a row
    public IReadOnlyDictionary<ushort, long> HintBytes => Shard.HintBytes; // undelivered hinted writes, by target
    public ulong Turn => Shard.Turn; // the sequence number of the batch of inputs being handled
    public bool IsLogDurableUpTo(long offset) => Shard.IsLogDurableUpTo(offset);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition); // starts a repair from peers
    // Sends a request to the given coordinator, or by default to the one that the router chooses.
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);

    // Shared by all shards of the node.
    public ulong MapEpochInShards => Shard.Node.MapEpochInShards; // the oldest cluster map version still in use
    public ClusterView NodeView => Shard.Node.View; // the node's view of the cluster, which may be ahead of the shard's
    // Whether this node's replica has caught up, whichever shard stores it.
    public bool IsInSyncOnNode(int partition) => Shard.Node.IsInSyncHere(partition);
    // Hands the feeds' finished lifecycle steps to the control plane, which records them in the cluster map.
    public void ReportProgress(FeedProgress[] progress) => Shard.Node.Control.FeedProgress = progress;

    // The view of the shard that transactions need. Change feed code only passes it on.
    public ShardForExecution ForExecution => Shard.For.Execution;
}
