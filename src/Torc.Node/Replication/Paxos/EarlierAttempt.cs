using Torc.Core.Rows;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// A row normally records the IDs of the requests that changed it, so that a retry is not applied twice. This type
/// detects the cases in which a missing ID does not prove that no earlier attempt was applied.
/// <see cref="ReadModifyWriteOperation"/> then replies with TIMEOUT instead of running the command again.
/// </summary>
/// <param name="RequestId">The request ID.</param>
/// <param name="MayBeApplied">An earlier attempt is known to have started.</param>
/// <param name="IsTooRecentForRetry">
/// The request is too recent for a retry after a timeout or a stall
/// (<see cref="ReadThenWriteOperation.IsTooRecentForRetry"/>).
/// </param>
/// <param name="SinceStamp">No attempt was applied before this timestamp.</param>
internal readonly record struct EarlierAttempt(RequestId RequestId, bool MayBeApplied, bool IsTooRecentForRetry, ulong SinceStamp)
{
    /// <summary>
    /// Returns whether the row is a merge of several writes, and so may include the attempt's effect without its ID.
    /// One of those writes may have dropped the row's request IDs, as a write at LOCAL_QUORUM can. The change of a TTL
    /// in an active-active database keeps them.
    /// </summary>
    public bool MayBeMergedInto(in RowView row) =>
        MayBeApplied && !row.IsAbsent && !row.IsSingleVersion && !(row.HasOnlyNewerExpiry && Lineage.IsIn(row));

    /// <summary>
    /// Returns whether a writer may have dropped the request's ID as expired. Despite <see cref="RequestIdClock"/>,
    /// that happens if the sender's clock is far behind, or if the writer has restarted since the clocks jumped ahead.
    /// </summary>
    /// <remarks>
    /// The coordinator of a forwarded first attempt cannot know whether the sender has retried it. It also requires a
    /// much newer row, because every request of a sender with a slow clock would otherwise fail.
    /// </remarks>
    public bool MayHaveExpiredFrom(in RowView row, ShardCore shard, bool isForwarded)
    {
        long expiryMs = (long)(RequestId.Number >> Version.CounterBits) + shard.Options.UpdateLifetimeMs;
        return RequestId.HasTime && shard.Now.WallMs >= expiryMs
            && (MayBeApplied || (isForwarded && row.MaxVersion.WallMs >= expiryMs));
    }

    /// <summary>
    /// Returns whether the row is newer than the attempt and records no request IDs, so that the attempt's outcome
    /// cannot be determined.
    /// </summary>
    /// <param name="row">The merged row of a quorum.</param>
    /// <param name="changes">Whether running the command again would change the row.</param>
    public bool IsUndecidableFrom(in RowView row, bool changes)
    {
        if (row.HasRequestIds)
            return false;
        // The deletion may come from a FLUSHDB that has reached other replicas but not this node. If it is newer than
        // the request (whose ID is a timestamp), it may have erased an attempt along with its ID.
        if (row.IsDeleted && RequestId.HasTime && (MayBeApplied || !IsTooRecentForRetry)
            && row.MaxVersion.Stamp > RequestId.Number)
            return true;
        // A plain write may have overwritten the attempt. A command that still changes the row is applied again. But if
        // the command is now a no-op (SET NX finds the key, or DEL finds it missing), the result of its first attempt
        // is unknown.
        return !changes && MayBeApplied && row.MaxVersion.Stamp > SinceStamp;
    }
}
