using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Replication.HotKeys;

/// <summary>
/// What a shard provides for hot-key detection and request coalescing, besides <see cref="ShardCore"/>.
/// </summary>
internal sealed class ShardForHotKeys(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    public ShardCommits Commits => Shard.Commits;
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public ShardHomes Homes => Shard.Homes;
    public KeyCounters KeyStats => Shard.KeyStats;
    public KeyQueues Queues => Shard.Queues;
    public RequestReplies Replies => Shard.Replies;
    public WriteCounters WriteCounts => Shard.WriteCounts;

    // The shard's state and functions.
    public ulong Turn => Shard.Turn;
    public bool WaitsForSync => Shard.WaitsForSync;
    public KeyEventKinds WantedEvents => Shard.WantedEvents;
    public bool CanServe(Request request) => Shard.CanServe(request);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node);
    public bool IsStorageFull() => Shard.IsStorageFull();
    public void Notify(Request request, KeyEventList events) => Shard.Notify(request, events);
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);
    public void RouteNew(Request request) => Shard.RouteNew(request);

    // Shared by all shards of the node.
    public INodeHost Host => Shard.Node.Host;
    public NodeIdentity Identity => Shard.Node.Identity;
    public RouteTable Routes => Shard.Node.Routes;
    public HotKeyTracking? Tracking => Shard.Node.HotKeys.Tracking;

    // Only for passing to the protocols that this one calls.
    public ShardForQuorum ForQuorum => Shard.For.Quorum;
}
