using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Cluster;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a replica stores a row without updating its Merkle tree. A plain overwrite is put directly into
/// the store, so the shard then finds nothing to change. Rows that need a merge or special record flags take the normal
/// path.
/// </summary>
internal sealed class SkippedMerkleUpdates(NodeHost host) : FrameTampering
{
    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.Write && WriteMessage.TryRead(message.Body, out WriteMessage write)
            && write.Delta is { HasValue: true, HasExpiry: false })
            Store(message.Partition, write);
        Write(to, message, message.Body);
    }

    private void Store(ushort partition, in WriteMessage write)
    {
        ShardStore store = host.Shards[host.Node.ShardOf(partition)].Shard.Store;
        var key = new RecordKey(write.Keyspace, partition, write.Key);
        FindOutcome outcome = store.Find(key, null, out RecordView record, out _);
        if (outcome is FindOutcome.Cold or FindOutcome.Damaged
            || !RowView.TryDecode(Version.FromNumber(record.Version), record.Row, out RowView current))
            return;
        using var combined = new ByteWriter();
        if (RowMerge.Merge(current, write.Delta, combined, out Version max) == MergeOutcome.TookRight)
            store.Put(key, RecordFlags.None, max.ToNumber(), write.Delta.Encoded);
    }
}
