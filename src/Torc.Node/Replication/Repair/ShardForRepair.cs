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
    // This protocol's own state.
    public RepairBudget RepairBudget => Shard.RepairBudget;
    public RepairProgress Repairs => Shard.Repairs;

    // Other components of the shard.
    public ChunkedRows Chunks => Shard.Chunks;
    public CommandTable Commands => Shard.Commands;
    public FlushWatermarks FlushWatermarks => Shard.FlushWatermarks;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public Promises Promises => Shard.Promises;
    public Tombstones Tombstones => Shard.Tombstones;
    public RowTrees Trees => Shard.Trees;

    // The shard's state and functions.
    public bool IsBehind(int partition) => Shard.IsBehind(partition);
    public bool IsLocallyInSync(int partition) => Shard.IsLocallyInSync(partition);
    public bool IsLogDurableUpTo(long offset) => Shard.IsLogDurableUpTo(offset);
    public void OnDamageFoundByScan(ushort partition) => Shard.OnDamageFoundByScan(partition);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void OnRepairExchangeEnded(ExchangeOperation exchange) => Shard.OnRepairExchangeEnded(exchange);
    public ApplyResult ApplyRepaired(in RecordKey key, in RowView fetched, ulong doubtedBelow, ColdRead? finished) =>
        Shard.ApplyRepaired(key, fetched, doubtedBelow, finished);
    public void RunHere(Request request) => Shard.RunHere(request);
    public void SetBehind(int partition, bool behind) => Shard.SetBehind(partition, behind);
    public void SetInSync(ushort partition, bool isInSync) => Shard.SetInSync(partition, isInSync);
    public void SetLocallyInSync(ushort partition, bool isInSync) => Shard.SetLocallyInSync(partition, isInSync);

    // Only for passing to the protocols that this one calls.
    public ShardForRows ForRows => Shard.For.Rows;
    public ShardForTombstoneGc ForTombstoneGc => Shard.For.TombstoneGc;
}
