using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Replication.Chunks;

/// <summary>What a shard provides for chunked values and paged collections, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForChunks(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public ChunkedRows Chunks => Shard.Chunks;
    public PagedRows Paging => Shard.Paging;

    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    public KeyGate KeyGate => Shard.KeyGate;
    public PendingBatches LegacyBatches => Shard.LegacyBatches;
    public KeyLocks Locks => Shard.Locks;
    public RepairBudget RepairBudget => Shard.RepairBudget;
    public RequestReplies Replies => Shard.Replies;

    // The shard's state and functions.
    public Version FlushWatermarkOf(byte keyspace, int partition) => Shard.FlushWatermarkOf(keyspace, partition);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void OnStorageProgress() => Shard.OnStorageProgress();
    public void RunHere(Request request) => Shard.RunHere(request);

    // Shared by all shards of the node.
    public TransactionMemory TransactionMemory => Shard.Node.TransactionMemory;
    public int ShardOf(int partition) => Shard.Node.ShardOf(partition);
    public bool ShouldThrottle(long bytes) => Shard.Node.MemoryBrake(bytes);

    // Only for passing to the protocols that this one calls.
    public ShardForHandlers ForHandlers => Shard.For.Handlers;
}
