using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Storage;

namespace Torc.Node.Replication.Hints;

/// <summary>What a shard provides for hinted handoff, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForHints(Shard shard) : ShardCore(shard)
{
    // The shard's hinted handoff state.
    public HintReplay HintReplay => Shard.HintReplay; // delivers the hints when their target is up again
    public HintStore Hints => Shard.Hints; // writes stored for replicas that are down

    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // the timestamps up to which tombstones may be removed
    public ExpiredPromiseFence PromiseFence => Shard.ReplicaRequests.PromiseFence; // enforces expired promises

    // The shard's state and functions.
    // Stores a write that other replicas already have. If the call needs a disk read, the caller retries it with the
    // completed read as "finished".
    public ApplyResult ApplyReplicated(in RecordKey key, in RowView delta, ColdRead? finished) =>
        Shard.ApplyReplicated(key, delta, finished);
    public void Route(Request request) => Shard.Route(request); // runs it here, or forwards it to its coordinator
}
