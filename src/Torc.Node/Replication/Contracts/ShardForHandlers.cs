using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// What a shard provides for the contexts that command handlers receive, besides <see cref="ShardCore"/>.
/// </summary>
internal sealed class ShardForHandlers(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public ChunkedRows Chunks => Shard.Chunks; // large values that are stored in chunks
    public DivertedWrites DivertedWrites => Shard.DivertedWrites; // writes run as transactions for a change feed

    // The shard's state and functions.
    public KeyEventKinds WantedEvents => Shard.WantedEvents; // the enabled keyspace notifications
    public void RequestWatermark(ushort partition) => Shard.Tombstones.RequestWatermark(partition);
    // When a missing key was last deleted, so that WATCH can detect a key that was created and deleted again.
    public Absence AbsenceOf(byte keyspace, ushort partition, in RowView row) =>
        Shard.AbsenceOf(keyspace, partition, row);
}
