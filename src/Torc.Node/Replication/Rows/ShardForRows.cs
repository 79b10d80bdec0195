using Torc.Core.Rows;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// What a shard provides for serving and maintaining the local replicas, besides <see cref="ShardCore"/>.
/// </summary>
internal sealed class ShardForRows(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public FlushWatermarks FlushWatermarks => Shard.FlushWatermarks;
    public PlacementGate Placement => Shard.Placement;
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests;
    public RowTrees Trees => Shard.Trees;

    // Other components of the shard.
    public ChunkedRows Chunks => Shard.Chunks;
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits;
    public ConflictDetector Conflicts => Shard.Conflicts;
    public PeerContacts PeerContacts => Shard.PeerContacts;
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public HintStore Hints => Shard.Hints;
    public KeyCounters KeyStats => Shard.KeyStats;
    public KeyLocks Locks => Shard.Locks;
    public OneRoundCommands OneRound => Shard.OneRound;
    public Promises Promises => Shard.Promises;
    public ReplacedRequests ReplacedRequests => Shard.ReplacedRequests;
    public Tombstones Tombstones => Shard.Tombstones;

    // The shard's state and functions.
    public ulong MapEpoch => Shard.MapEpoch;
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    public bool IsLocallyInSync(int partition) => Shard.IsLocallyInSync(partition);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void RunHere(Request request) => Shard.RunHere(request);

    // Shared by all shards of the node.
    public bool HasFullDisk => Shard.Node.HasFullDisk;

    // Only for passing to the protocols that this one calls.
    public ShardForLegacyCommits ForLegacyCommits => Shard.For.LegacyCommits;
    public ShardForPaxos ForPaxos => Shard.For.Paxos;
    public ShardForQueues ForQueues => Shard.For.Queues;
    public ShardForTombstoneGc ForTombstoneGc => Shard.For.TombstoneGc;
}
