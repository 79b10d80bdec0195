using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>What a shard provides for the atomic commit of write batches, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForCommits(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public ShardCommits Commits => Shard.Commits;
    public KeyLocks Locks => Shard.Locks;

    // Other components of the shard.
    public KeyAccessTracker Accesses => Shard.Accesses;
    public ChunkedRows Chunks => Shard.Chunks;
    public KeyGate KeyGate => Shard.KeyGate;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public KeyCounters KeyStats => Shard.KeyStats;
    public PendingBatches LegacyBatches => Shard.LegacyBatches;
    public OneRoundCommands OneRound => Shard.OneRound;
    public PlacementGate Placement => Shard.Placement;
    public Prefetcher Prefetcher => Shard.Prefetcher;
    public Promises Promises => Shard.Promises;
    public KeyQueues Queues => Shard.Queues;
    public ChosenVersions ChosenVersions => Shard.ChosenVersions;
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests;
    public RequestReplies Replies => Shard.Replies;
    public StallDetector Stalls => Shard.Stalls;
    public SyncTime SyncTime => Shard.SyncTime;
    public TransactionGroups Transactions => Shard.Transactions;
    public WriteCounters WriteCounts => Shard.WriteCounts;

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow;
    public bool WaitsForSync => Shard.WaitsForSync;
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.Apply(key, delta, finished);
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    public bool CanServe(Request request) => Shard.CanServe(request);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);

    // Shared by all shards of the node.
    public bool MayHaveOtherReplicas => Shard.Node.MayHaveOtherReplicas;
    public IEnumerable<PreparedParts> PartsOfOtherShards =>
        Shard.Node.Shards.Where(other => other != Shard).Select(static other => other.Commits.Parts);
    public int ShardOf(int partition) => Shard.Node.ShardOf(partition);
}
