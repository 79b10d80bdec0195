using Torc.Core.Rows;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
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
    // Components that belong to the local replicas.
    public FlushWatermarks FlushWatermarks => Shard.FlushWatermarks; // versions up to which FLUSHDB has deleted data
    public PlacementGate Placement => Shard.Placement; // checks that a peer uses the same replica sets
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests; // serves peers' requests to the local replicas
    public RowTrees Trees => Shard.Trees; // Merkle trees

    // Other components of the shard.
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in chunks
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions
    public ConflictDetector Conflicts => Shard.Conflicts; // finds conflicting writes of different data centers
    public PeerContacts PeerContacts => Shard.PeerContacts; // when each peer was last heard from
    // Runs writes to keys with a change feed as transactions, which also write the feed entry.
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // timestamps up to which tombstones may be collected
    public HintStore Hints => Shard.Hints; // writes kept for replicas that are down
    public KeyCounters KeyStats => Shard.KeyStats; // hits, misses, expirations and so on
    public KeyLocks Locks => Shard.Locks; // keys locked by prepared transactions
    public OneRoundCommands OneRound => Shard.OneRound; // atomic updates that take a single round trip
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    // Remembers which requests were applied to rows that have since been overwritten, to detect retries.
    public ReplacedRequests ReplacedRequests => Shard.ReplacedRequests;
    public ReplacedWrites ReplacedWrites => Shard.ReplacedWrites; // the plain writes that were recently overwritten
    public StarvedKeys StarvedKeys => Shard.For.Quorum.StarvedKeys; // the keys whose plain writes pause
    public Tombstones Tombstones => Shard.Tombstones; // tombstone garbage collection

    // The shard's state and functions.
    public ulong MapEpoch => Shard.MapEpoch; // the version of the cluster map in use
    // Merges a write that other replicas already have, and that may therefore use the store's reserved space.
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    public bool IsBehind(int partition) => Shard.IsBehind(partition); // it catches up because its replica set shrinks
    public bool IsLocallyInSync(int partition) => Shard.IsLocallyInSync(partition); // within this data center
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void OnWriteDropped(ushort partition) => Shard.OnWriteDropped(partition); // schedules a repair
    public void OnWriteRefused(in RecordKey key, Version expected) => Shard.OnWriteRefused(key, expected);
    public void RunHere(Request request) => Shard.RunHere(request); // with this node as the coordinator

    // Shared by all shards of the node.
    public bool HasFullDisk => Shard.Node.HasFullDisk;

    // Views of the same shard for other subsystems, to pass as arguments when calling them.
    public ShardForLegacyCommits ForLegacyCommits => Shard.For.LegacyCommits;
    public ShardForPaxos ForPaxos => Shard.For.Paxos;
    public ShardForQueues ForQueues => Shard.For.Queues;
    public ShardForTombstoneGc ForTombstoneGc => Shard.For.TombstoneGc;
}
