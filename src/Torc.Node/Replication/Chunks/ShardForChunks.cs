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
    // The state of the shard's chunked and paged values.
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in chunks
    public PagedRows Paging => Shard.Paging; // collections stored as trees of pages that load on demand

    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    public KeyGate KeyGate => Shard.KeyGate; // orders the operations on each key at its coordinator
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // pending write batches of the older commit protocol
    public KeyLocks Locks => Shard.Locks; // the keys that prepared transactions have locked on this replica
    public RepairBudget RepairBudget => Shard.RepairBudget; // the rate limit on data fetched from other replicas
    public RequestReplies Replies => Shard.Replies; // sends each reply to the client or peer that waits for it

    // The shard's state and functions.
    // The version up to which FLUSHDB or FLUSHALL has deleted the partition's rows.
    public Version FlushWatermarkOf(byte keyspace, int partition) => Shard.FlushWatermarkOf(keyspace, partition);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node); // in another data center
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition); // starts a repair from peers
    public void OnStorageProgress() => Shard.OnStorageProgress(); // retries work that waits for log space or memory
    public void RunHere(Request request) => Shard.RunHere(request); // with this node as the coordinator

    // Shared by all shards of the node.
    public TransactionMemory TransactionMemory => Shard.Node.TransactionMemory; // the budget for large loaded values
    public ComputationTickets Computations => Shard.Node.Computations; // limits how many replies are computed at once
    public int ShardOf(int partition) => Shard.Node.ShardOf(partition);
    public bool ShouldThrottle(long bytes) => Shard.Node.MemoryBrake(bytes); // true above the process's memory limit

    // The view of the shard that command handlers need. Chunk and paging code only passes it on.
    public ShardForHandlers ForHandlers => Shard.For.Handlers;
}
