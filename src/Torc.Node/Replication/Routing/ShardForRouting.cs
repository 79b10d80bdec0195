using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Routing;

/// <summary>What a shard provides for routing and forwarding requests, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForRouting(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public RefusedForwards RefusedForwards => Shard.RefusedForwards;
    public RequestReplies Replies => Shard.Replies;
    public StalledForwards StalledForwards => Shard.StalledForwards;

    // Other components of the shard.
    public PeerAffinities Affinities => Shard.Affinities;
    public CommandTable Commands => Shard.Commands;
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public HoldLocations HoldLocations => Shard.HoldLocations;
    public InDoubtRequests InDoubt => Shard.InDoubt;
    public KeyCounters KeyStats => Shard.KeyStats;
    public PlacementGate Placement => Shard.Placement;
    public OperationPool Pool => Shard.Pool;
    public HotKeySampler Sampler => Shard.Sampler;
    public StallDetector Stalls => Shard.Stalls;
    public WriteCounters WriteCounts => Shard.WriteCounts;

    // The shard's state and functions.
    public ulong Turn => Shard.Turn;
    public bool CanServe(Request request) => Shard.CanServe(request);
    public bool HasJustMoved(int partition) => Shard.HasJustMoved(partition);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node);
    public void RunHere(Request request) => Shard.RunHere(request);
    public void WakeBlockedClients() => Shard.WakeBlockedClients();

    // Only for passing to the protocols that this one calls.
    public ShardForExecution ForExecution => Shard.For.Execution;
}
