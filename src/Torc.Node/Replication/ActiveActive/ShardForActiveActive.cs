using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;

namespace Torc.Node.Replication.ActiveActive;

/// <summary>
/// What a shard provides for conflict detection in active-active databases (which several data centers write
/// independently), besides <see cref="ShardCore"/>.
/// </summary>
internal sealed class ShardForActiveActive(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // the timestamps up to which tombstones may be collected
    public KeyCounters KeyStats => Shard.KeyStats; // keyspace statistics, including writes lost to conflicts

    // Shared by all shards of the node.
    public NodeIdentity Identity => Shard.Node.Identity; // this node's ID and its number of shards
}
