using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects in which a replica stores a different row than it was sent. A write is treated as a repair or a hint
/// if its timestamp comes from a node other than the sender, or if its operation has read before. Read-modify-writes
/// also read first, so workloads must avoid them where the distinction matters.
/// </summary>
internal sealed class AlteredWrites(Defect defect, NodeHost host) : FrameTampering
{
    private readonly HashSet<(ushort From, int Shard, ulong Operation)> _reads = [];

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.Read && ReadMessage.TryRead(message.Body, out ReadMessage read))
            _reads.Add((from, host.Node.ShardOf(message.Partition), read.Operation));
        if (message.Kind != PeerMessageKind.Write || !WriteMessage.TryRead(message.Body, out WriteMessage write))
        {
            Write(to, message, message.Body);
            return;
        }
        bool isRepair = write.Delta.MaxVersion.Actor.NodeId != from || (defect == Defect.RepairNotStored && HasRead(from, message.Partition, write.Operation));
        if (defect == Defect.RepairNotStored && isRepair)
        {
            WriteNothing(to, message, write);
            return;
        }
        using var row = new ByteWriter();
        Version version = defect switch
        {
            Defect.RepairAssignsNewVersion when isRepair => Restamp(write.Delta, row),
            Defect.ExpiryGetsNewVersion when write.Delta.HasExpiry && !write.Delta.BaseVersion.IsNone => StampExpiry(write.Delta, row),
            Defect.CounterTotalsCollapsed or Defect.SiblingsDropped when write.Delta.HasCounterTotals || !write.Delta.SiblingsVersion.IsNone =>
                RowWriter.Value(row, write.Delta.MaxVersion, write.Delta.Kind, write.Delta.Value, write.Delta.ExpiryMs),
            _ => RowWriter.Copy(row, write.Delta),
        };
        WriteDelta(to, message, write, version, row.Written);
    }

    private bool HasRead(ushort from, ushort partition, ulong operation) => _reads.Contains((from, host.Node.ShardOf(partition), operation));

    /// <summary>Copies the row with a new timestamp, as if it had just been written.</summary>
    private Version Restamp(in RowView row, ByteWriter to)
    {
        Version fresh = Fresh(row.MaxVersion);
        if (row.IsDeleted)
            return RowWriter.Tombstone(to, fresh);
        return row.HasValue ? RowWriter.Value(to, fresh, row.Kind, row.Value, row.ExpiryMs) : RowWriter.Copy(to, row);
    }

    /// <summary>Copies the row with a new timestamp on its expiry time, as if the TTL had just been set.</summary>
    private Version StampExpiry(in RowView row, ByteWriter to)
    {
        using var expiry = new ByteWriter();
        Version fresh = RowWriter.Expiry(expiry, Fresh(row.MaxVersion), row.BaseVersion, row.Kind, row.ExpiryMs);
        Check.That(RowView.TryDecode(fresh, expiry.Written, out RowView delta));
        MergeOutcome outcome = RowMerge.Merge(row, delta, to, out Version max);
        Check.That(outcome != MergeOutcome.KeptLeft);
        if (outcome == MergeOutcome.TookRight)
            RowWriter.Copy(to, delta);
        return max;
    }

    private Version Fresh(Version above)
    {
        ulong wall = (ulong)Math.Max(host.Now.WallMs, 0) << Version.CounterBits;
        return new Version(Math.Max(wall, above.Stamp + 1), above.ActorValue);
    }
}
