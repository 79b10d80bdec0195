using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

/// <summary>What a shard provides for catching up and anti-entropy, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForRepair(Shard shard) : ShardCore(shard)
{
    // Components that belong to repair.
    public CatchUp CatchUp => Shard.CatchUp; // schedules the exchanges
    public RepairBudget RepairBudget => Shard.RepairBudget; // the bandwidth limit
    public RepairProgress Repairs => Shard.Repairs;

    // Other components of the shard.
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in chunks
    public CommandTable Commands => Shard.Commands;
    public FlushWatermarks FlushWatermarks => Shard.FlushWatermarks; // versions up to which FLUSHDB has deleted data
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // timestamps up to which tombstones may be collected
    public ExpiredPromiseFence PromiseFence => Shard.ReplicaRequests.PromiseFence; // enforces expired promises
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    public Tombstones Tombstones => Shard.Tombstones; // tombstone garbage collection
    public RowTrees Trees => Shard.Trees; // Merkle trees

    // The shard's state and functions.
    // Whether an in-sync replica must still pull the writes that it missed, because its replica set is shrinking.
    public bool IsBehind(int partition) => Shard.IsBehind(partition);
    // An eviction keeps the value's version, so it can lie below the GC watermark before all replicas have it. A cache
    // replica that is catching up needs such a tombstone, because it may replace a member of the quorum that has it.
    public bool CopiesOldTombstones(ushort partition) =>
        Options.Eviction != EvictionPolicy.None && !IsInSync(partition);
    public bool IsBeingRepairedByRead(in RecordKey key) => Shard.IsBeingRepairedByRead(key);
    public bool IsLocallyInSync(int partition) => Shard.IsLocallyInSync(partition); // within this data center
    public bool IsLogDurableUpTo(long offset) => Shard.IsLogDurableUpTo(offset);
    // Both report an unreadable record. The second also discards the partition's Merkle trees.
    public void OnDamageFoundByScan(ushort partition) => Shard.OnDamageFoundByScan(partition);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void OnRepairExchangeEnded(ExchangeOperation exchange) => Shard.OnRepairExchangeEnded(exchange);
    // Merges a row fetched from a peer. The peer may have missed deletes up to the timestamp doubtedBelow, so a row
    // that old is accepted only if this replica has the key. "finished" is the disk read that the caller waited for, if
    // any.
    public ApplyResult ApplyRepaired(in RecordKey key, in RowView fetched, ulong doubtedBelow, ColdRead? finished) =>
        Shard.ApplyRepaired(key, fetched, doubtedBelow, finished);
    // Whether a fetched row is a commit or request record that the cluster has deleted without a tombstone.
    public bool RefusesFetched(in RecordKey key) => Shard.Commits.Sweep.RefusesFetched(key);
    public void RunHere(Request request) => Shard.RunHere(request); // with this node as the coordinator
    public void SetBehind(int partition, bool behind) => Shard.SetBehind(partition, behind);
    public void SetInSync(ushort partition, bool isInSync) => Shard.SetInSync(partition, isInSync);
    public void SetLocallyInSync(ushort partition, bool isInSync) => Shard.SetLocallyInSync(partition, isInSync);

    // Views of the same shard for other subsystems, to pass as arguments when calling them.
    public ShardForRows ForRows => Shard.For.Rows; // access to the local replicas
    public ShardForTombstoneGc ForTombstoneGc => Shard.For.TombstoneGc;
}
