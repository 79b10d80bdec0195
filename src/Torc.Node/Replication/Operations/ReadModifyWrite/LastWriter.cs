using Torc.Core.Cells;
using Torc.Core.Cells.Large;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Operations.OneRound;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Operations.ReadModifyWrite;

/// <summary>
/// The shortcuts for a coordinator that wrote a key last. It may skip the quorum read of a
/// <see cref="ReadModifyWriteOperation"/>, and send only the difference from the previous row. This is safe because it
/// writes at the next version after its own, and replicas accept that only if they have nothing newer
/// (<see cref="ReplicaRequests"/>).
/// </summary>
internal static class LastWriter
{
    /// <summary>
    /// Changes that it makes without reading, before it reads again. Each is a step within the versions of this run of
    /// the node.
    /// </summary>
    private const ulong StepsMax = 200;

    private const long FollowedMsMax = 600_000;

    /// <summary>
    /// This node wrote all of the row, in this run and lately, and nobody was promised more. Old stamps do not come
    /// back: floors are closed above them. A change that follows keeps the time of the row, so it must not be one that
    /// an index skips.
    /// </summary>
    public static bool MaySkipRead(KeyOperation operation, in RowView row)
    {
        Shard shard = operation.Shard;
        if (!row.IsWhole || LocalRows.IsUnstampedDelete(row) || operation.Map.DataCentreCount > 1 || operation.Map.IsPending(operation.Request.Partition))
            return false;
        if (operation.Request.Policy == KeyspacePolicy.ActiveActive)
            return false; // a lineage tells writes apart by their timestamps
        // Acknowledged by this replica alone, the write could lose to a one-round command on the other two.
        bool isAcknowledgedAlone = operation.Request.WriteLevel is ConsistencyLevel.One or ConsistencyLevel.LocalOne;
        if (isAcknowledgedAlone && row.Large is null && OneRoundCommands.AreEnabled(operation.Map))
            return false;
        ulong steps = row.MaxVersion.ActorValue - shard.Clock.Actor.Value;
        long ageMs = shard.Now.WallMs - row.MaxVersion.WallMs;
        long ageMsMax = shard.Options.TombstoneAgeMs > 0 ? Math.Min(shard.Options.TombstoneAgeMs / 2, FollowedMsMax) : FollowedMsMax;
        return steps < StepsMax && ageMs < ageMsMax && row.MaxVersion.Stamp > shard.GcWatermarks.Of(operation.Request.Partition).Closed
            && shard.Promises.MinUpdateVersion(operation.RecordKey) <= row.MaxVersion
            && !shard.Rows.Observers.Ignores(operation.RecordKey, row.MaxVersion.WallMs);
    }

    /// <summary>
    /// What the other copies are told of a change. Asked before it is applied, which may overwrite the row that it was
    /// made on.
    /// </summary>
    /// <param name="shard">That makes it.</param>
    /// <param name="row">On which it was made.</param>
    /// <param name="made">The new row.</param>
    /// <param name="last">This node's last write, when nobody else was asked.</param>
    /// <param name="edit">The change of a large row.</param>
    /// <param name="difference">May get how the rows differ.</param>
    public static PreviousWrite Of(Shard shard, in RowView row, in RowView made, Version last, LargeEdit? edit, ByteWriter difference)
    {
        difference.Clear();
        if (edit is not null)
        {
            difference.Write(edit.Difference);
            return new PreviousWrite(row.MaxVersion, difference, edit.Row.Checksum, IsLarge: true, IsPromised: last.IsNone);
        }
        bool isShort = !last.IsNone && !row.IsChunked && !made.IsChunked && made.Encoded.Length >= shard.Options.EditedRowBytesMin
            && Difference.TryWrite(row.Encoded, made.Encoded, made.Encoded.Length / 4, difference);
        return isShort ? new PreviousWrite(last, difference, Crc32C.Compute(row.Encoded)) : new PreviousWrite(last);
    }
}
