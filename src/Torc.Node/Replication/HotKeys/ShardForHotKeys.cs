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
    public ShardCommits Commits => Shard.Commits; // the atomic commit protocol for transactions
    // Runs writes to keys with a change feed as transactions, which also write the feed entry.
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public ShardHomes Homes => Shard.Homes; // sends all transactions on a contended key to one shard, its home
    public KeyCounters KeyStats => Shard.KeyStats; // counts hits, misses, changes, expirations and evictions
    public KeyQueues Queues => Shard.Queues; // requests that cannot start yet because their key is in use
    public RequestReplies Replies => Shard.Replies; // sends each reply to the client or peer that waits for it
    public WriteCounters WriteCounts => Shard.WriteCounts; // how many writes have used each protocol

    // The shard's state and functions.
    public ulong Turn => Shard.Turn; // the sequence number of the batch of inputs being handled
    public bool WaitsForSync => Shard.WaitsForSync; // replies wait for an fsync of the log
    public KeyEventKinds WantedEvents => Shard.WantedEvents; // the enabled keyspace notifications
    // Whether the local replica is in sync for the request's consistency level.
    public bool CanServe(Request request) => Shard.CanServe(request);
    public bool IsRemote(ClusterMap map, ushort node) => Shard.IsRemote(map, node); // in another data center
    public bool IsStorageFull() => Shard.IsStorageFull();
    // Publishes keyspace notifications.
    public void Notify(Request request, KeyEventList events) => Shard.Notify(request, events);
    // Sends a request to the given coordinator, or by default to the one that the router chooses.
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);
    // Like Route, but first tries to commit a read-modify-write from this node in one round trip.
    public void RouteNew(Request request) => Shard.RouteNew(request);

    // Shared by all shards of the node.
    public INodeHost Host => Shard.Node.Host; // the hosting process, for its clock and CPU usage
    public NodeIdentity Identity => Shard.Node.Identity;
    public RouteTable Routes => Shard.Node.Routes; // maps contended keys to their homes
    public HotKeyTracking? Tracking => Shard.Node.HotKeys.Tracking; // the measurement begun by HOTKEYS START

    // A view of the same shard, to pass as an argument to quorum reads and writes.
    public ShardForQuorum ForQuorum => Shard.For.Quorum;
}
