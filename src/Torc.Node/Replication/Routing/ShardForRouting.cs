using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Routing;

/// <summary>What a shard provides for routing and forwarding requests, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForRouting(Shard shard) : ShardCore(shard)
{
    // Components that belong to routing.
    public RefusedForwards RefusedForwards => Shard.RefusedForwards; // resends requests that a coordinator refused
    public RequestReplies Replies => Shard.Replies; // sends replies to clients and forwarding nodes
    public StalledForwards StalledForwards => Shard.StalledForwards; // moves requests off unresponsive coordinators

    // Other components of the shard.
    public PeerAffinities Affinities => Shard.Affinities; // ranks peers by this node's traffic with them
    public CommandTable Commands => Shard.Commands;
    // Runs writes to keys with a change feed as transactions, which also write the feed entry.
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public HoldLocations HoldLocations => Shard.HoldLocations; // which node has each transaction's lock on a key
    public InDoubtRequests InDoubt => Shard.InDoubt; // assigns request IDs and tracks those that may still run
    public KeyCounters KeyStats => Shard.KeyStats; // hits, misses, expirations and so on
    public PlacementGate Placement => Shard.Placement; // checks that a peer uses the same replica sets
    public OneRoundCommands OneRound => Shard.OneRound; // atomic updates that take a single round trip
    public OperationPool Pool => Shard.Pool;
    public HotKeySampler Sampler => Shard.Sampler;
    public StallDetector Stalls => Shard.Stalls; // detects unresponsive peers before they count as down
    public WriteCounters WriteCounts => Shard.WriteCounts; // how many writes used each protocol

    // The shard's state and functions.
    public ulong Turn => Shard.Turn; // the sequence number of the current batch of inputs
    public bool CanServe(Request request) => Shard.CanServe(request); // in sync for the request's consistency level
    public bool HasJustMoved(int partition) => Shard.HasJustMoved(partition); // its replica set changed recently
    // The oldest epoch of the partition whose quorums are known to overlap with the current ones.
    public ulong OldestOverlappingEpochOf(int partition) => Shard.OldestOverlappingEpochOf(partition);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node); // in another data center
    public void RunHere(Request request) => Shard.RunHere(request); // with this node as the coordinator
    public void TraceStamped(Request request, Version stamp) => Shard.TraceStamped(request, stamp, stamp);
    public void WakeBlockedClients() => Shard.WakeBlockedClients(); // clients in BLPOP and the like

    // A view of the same shard for another subsystem, to pass as an argument when calling it.
    public ShardForExecution ForExecution => Shard.For.Execution; // running transactions
}
