using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// The shortcuts for a coordinator that wrote a key last. It may skip the quorum read of a
/// <see cref="ReadModifyWriteOperation"/>, and send only the difference from the previous row. This is safe because it
/// writes at the next version after its own, and replicas accept that only if they have nothing newer
/// (<see cref="ReplicaRequests"/>).
/// </summary>
internal static class LastWriter
{
    /// <summary>
    /// The maximum number of consecutive updates without a quorum read. A version is a timestamp plus a writer ID (the
    /// actor). These updates keep the timestamp and raise the writer ID, within a range that this process owns.
    /// </summary>
    private const ulong StepsMax = 200;

    /// <summary>The maximum age of a timestamp that an update may reuse.</summary>
    public const long RowAgeMsMax = 600_000;

    /// <summary>
    /// Returns whether this node wrote the entire row recently, has not restarted since, and has promised no newer
    /// version to another coordinator. The update reuses the row's timestamp, so that timestamp must be above the
    /// cutoff of tombstone garbage collection. It must also follow the creation of any search index with
    /// SKIPINITIALSCAN, which would otherwise ignore the update.
    /// </summary>
    public static bool MaySkipRead(ReadModifyWriteOperation operation, in RowView row)
    {
        ShardForPaxos shard = operation.Shard;
        if (!row.IsSingleVersion || LocalRows.MayBeExpiredOrEvicted(row) || operation.Map.DataCenterCount > 1
            || operation.Map.IsMoving(operation.Request.Partition))
            return false;
        if (operation.Request.Policy == KeyspacePolicy.ActiveActive)
            return false; // active-active conflict detection needs a distinct timestamp for each write
        // The updates since the last quorum read. If another writer made the row, this is out of range.
        ulong steps = row.MaxVersion.ActorValue - shard.Clock.Actor.Value;
        long ageMs = shard.Now.WallMs - row.MaxVersion.WallMs;
        long ageMsMax = shard.Options.TombstoneAgeMs > 0 ? Math.Min(shard.Options.TombstoneAgeMs / 2, RowAgeMsMax) : RowAgeMsMax;
        return steps < StepsMax && ageMs < ageMsMax
            && row.MaxVersion.Stamp > shard.GcWatermarks.Of(operation.Request.Partition).ClosedUpTo
            && shard.Promises.MinUpdateVersion(operation.RecordKey) <= row.MaxVersion
            && !shard.Rows.Observers.Ignores(operation.RecordKey, row.MaxVersion.WallMs);
    }

    /// <summary>
    /// Describes an update for the other replicas, as a difference from the previous row if possible. Call it before
    /// applying the update, which may overwrite the previous row.
    /// </summary>
    /// <param name="shard">The coordinator's shard.</param>
    /// <param name="row">The previous row.</param>
    /// <param name="newRow">The new row.</param>
    /// <param name="last">The version of this node's last write if the quorum read was skipped, otherwise none.</param>
    /// <param name="edit">The edit, if the row is large.</param>
    /// <param name="difference">Receives the difference between the rows, if one is sent.</param>
    public static PreviousWrite Describe(
        ShardCore shard, in RowView row, in RowView newRow, Version last, LargeEdit? edit, ByteWriter difference)
    {
        difference.Clear();
        if (edit is not null)
        {
            difference.Write(edit.Difference);
            // If the quorum read was not skipped, it has obtained the replicas' Paxos promises.
            return new PreviousWrite(row.MaxVersion, difference, edit.Row.Checksum, IsLarge: true, IsPromised: last.IsNone);
        }
        bool isShort = !last.IsNone && !row.IsChunked && !newRow.IsChunked
            && newRow.Encoded.Length >= shard.Options.EditedRowBytesMin
            && Difference.TryWrite(row.Encoded, newRow.Encoded, newRow.Encoded.Length / 4, difference);
        return isShort ? new PreviousWrite(last, difference, Crc32C.Compute(row.Encoded)) : new PreviousWrite(last);
    }
}
