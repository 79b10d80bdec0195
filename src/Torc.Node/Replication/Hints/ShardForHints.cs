using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Storage;

namespace Torc.Node.Replication.Hints;

/// <summary>What a shard provides for hinted handoff, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForHints(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public HintReplay HintReplay => Shard.HintReplay;
    public HintStore Hints => Shard.Hints;

    // Other components of the shard.
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;

    // The shard's state and functions.
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
}
