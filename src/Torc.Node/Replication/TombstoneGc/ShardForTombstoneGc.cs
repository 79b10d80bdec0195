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
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // the timestamps up to which tombstones may be collected
    public Tombstones Tombstones => Shard.Tombstones; // schedules and runs the collection

    // Other components of the shard.
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions' write batches
    public HintStore Hints => Shard.Hints; // writes kept for replicas that are down
    public HintReplay HintReplay => Shard.HintReplay; // delivers those writes
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // unfinished batches of the older commit protocol
    public Relays Relays => Shard.Relays; // sends writes to other data centers through one replica in each
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests; // serves other coordinators' reads and writes
    public RowTrees Trees => Shard.Trees; // the Merkle trees that repair compares

    // The shard's state and functions.
    // Whether the replica counts toward a consistency level, which is limited to this data center if isLocal is set.
    public bool CanServe(int partition, bool isLocal) => Shard.CanServe(partition, isLocal);
    public bool IsOnDisk(long offset) => Shard.IsOnDisk(offset); // the log is synced this far, or need not be
    public void SetInSync(ushort partition, bool isInSync) => Shard.SetInSync(partition, isInSync);

    // Shared by all shards of the node.
    public int PartitionsMax => Shard.Node.PartitionCount; // known before the cluster has formed
    public bool HasFullDisk => Shard.Node.HasFullDisk;
    public WriterPause WritePause => Shard.Node.WritePause; // slows down the clients that write
}
