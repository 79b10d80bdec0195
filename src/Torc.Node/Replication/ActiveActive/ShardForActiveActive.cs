using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;

namespace Torc.Node.Replication.ActiveActive;

/// <summary>
/// What a shard provides for conflict detection in active-active databases, besides <see cref="ShardCore"/>.
/// </summary>
internal sealed class ShardForActiveActive(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public KeyCounters KeyStats => Shard.KeyStats;

    // Shared by all shards of the node.
    public NodeIdentity Identity => Shard.Node.Identity;
}
