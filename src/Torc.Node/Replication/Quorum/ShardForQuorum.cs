using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

/// <summary>What a shard provides for quorum reads, writes and scans, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForQuorum(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public PeerAffinities Affinities => Shard.Affinities;
    public LaggingReplicas LaggingReplicas => Shard.LaggingReplicas;
    public Relays Relays => Shard.Relays;
    public RemoteWrites RemoteWrites => Shard.RemoteWrites;

    // Other components of the shard.
    public KeyAccessTracker Accesses => Shard.Accesses;
    public ChunkedRows Chunks => Shard.Chunks;
    public ShardCommits Commits => Shard.Commits;
    public ConflictDetector Conflicts => Shard.Conflicts;
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public Fallbacks Fallbacks => Shard.Fallbacks;
    public FlushWatermarks FlushWatermarks => Shard.FlushWatermarks;
    public KeyGate KeyGate => Shard.KeyGate;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public HintStore Hints => Shard.Hints;
    public InDoubtRequests InDoubt => Shard.InDoubt;
    public KeyCounters KeyStats => Shard.KeyStats;
    public KeyLocks Locks => Shard.Locks;
    public PagedRows Paging => Shard.Paging;
    public OperationPool Pool => Shard.Pool;
    public Promises Promises => Shard.Promises;
    public ChosenVersions ChosenVersions => Shard.ChosenVersions;
    public ReplacedRequests ReplacedRequests => Shard.ReplacedRequests;
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests;
    public RequestReplies Replies => Shard.Replies;
    public StallDetector Stalls => Shard.Stalls;
    public WriteCounters WriteCounts => Shard.WriteCounts;

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow;
    public Dictionary<ulong, ReadOperation> ReadsThisTurn => Shard.ReadsThisTurn;
    public ulong Turn => Shard.Turn;
    public KeyEventKinds WantedEvents => Shard.WantedEvents;
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.Apply(key, delta, finished);
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    public bool CanServe(Request request) => Shard.CanServe(request);
    public bool HasJustMoved(int partition) => Shard.HasJustMoved(partition);
    public bool IsLocallyInSync(int partition) => Shard.IsLocallyInSync(partition);
    public bool IsLogDurableUpTo(long offset) => Shard.IsLogDurableUpTo(offset);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node);
    public void Notify(Request request, KeyEventList events) => Shard.Notify(request, events);
    public void Notify(byte keyspace, ReadOnlySpan<byte> key, KeyEventList events) =>
        Shard.Notify(keyspace, key, events);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
    public void ReleaseAfterTurn(ColdRead read) => Shard.ReleaseAfterTurn(read);
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);
    public void RunReadModifyWrite(Request request) => Shard.RunReadModifyWrite(request);
    public void TraceLevelMet(
        Request request, ClusterMap map, Version written, ReplicaSet counted, int required, ReplicaSet hinted = default,
        long ageMicros = 0) =>
        Shard.TraceLevelMet(request, map, written, counted, required, hinted, ageMicros);
    public void TraceStamped(Request request, Version stamp, Version written) =>
        Shard.TraceStamped(request, stamp, written);

    // Only for passing to the protocols that this one calls.
    public ShardForHandlers ForHandlers => Shard.For.Handlers;
    public ShardForPaxos ForPaxos => Shard.For.Paxos;
    public ShardForRows ForRows => Shard.For.Rows;
}
