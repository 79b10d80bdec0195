using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>What a shard provides for tombstone collection, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForTombstoneGc(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public Tombstones Tombstones => Shard.Tombstones;

    // Other components of the shard.
    public ShardCommits Commits => Shard.Commits;
    public HintStore Hints => Shard.Hints;
    public PendingBatches LegacyBatches => Shard.LegacyBatches;
    public Relays Relays => Shard.Relays;
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests;
    public RowTrees Trees => Shard.Trees;

    // The shard's state and functions.
    public bool CanServe(int partition, bool isLocal) => Shard.CanServe(partition, isLocal);
    public bool IsOnDisk(long offset) => Shard.IsOnDisk(offset);
    public void SetInSync(ushort partition, bool isInSync) => Shard.SetInSync(partition, isInSync);

    // Shared by all shards of the node.
    public bool HasFullDisk => Shard.Node.HasFullDisk;
}
