using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos;

/// <summary>What a shard provides for atomic updates of one key, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForPaxos(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public PeerContacts PeerContacts => Shard.PeerContacts;
    public InDoubtRequests InDoubt => Shard.InDoubt;
    public OneRoundCommands OneRound => Shard.OneRound;
    public Promises Promises => Shard.Promises;
    public ChosenVersions ChosenVersions => Shard.ChosenVersions;
    public ReplacedRequests ReplacedRequests => Shard.ReplacedRequests;

    // Other components of the shard.
    public ChunkedRows Chunks => Shard.Chunks;
    public ShardCommits Commits => Shard.Commits;
    public ConflictDetector Conflicts => Shard.Conflicts;
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public Fallbacks Fallbacks => Shard.Fallbacks;
    public KeyGate KeyGate => Shard.KeyGate;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public HintStore Hints => Shard.Hints;
    public KeyCounters KeyStats => Shard.KeyStats;
    public PendingBatches LegacyBatches => Shard.LegacyBatches;
    public KeyLocks Locks => Shard.Locks;
    public OperationPool Pool => Shard.Pool;
    public KeyQueues Queues => Shard.Queues;
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests;
    public RequestReplies Replies => Shard.Replies;
    public WriteCounters WriteCounts => Shard.WriteCounts;

    // The shard's state and functions.
    public ByteWriter ScratchRow => Shard.ScratchRow;
    public bool WaitsForSync => Shard.WaitsForSync;
    public ApplyResult Apply(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.Apply(key, delta, finished);
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    public bool IsLogDurableUpTo(long offset) => Shard.IsLogDurableUpTo(offset);
    public bool IsStorageFull() => Shard.IsStorageFull();
    public void Notify(Request request, KeyEventList events) => Shard.Notify(request, events);
    public void OfferToProposer(Request request, ushort proposer) => Shard.OfferToProposer(request, proposer);
    public void OnDamagedRecord(ushort partition) => Shard.OnDamagedRecord(partition);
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
    public ShardForQuorum ForQuorum => Shard.For.Quorum;
    public ShardForRows ForRows => Shard.For.Rows;
}
