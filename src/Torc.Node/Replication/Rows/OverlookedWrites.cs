using Torc.Core.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Detects a SET that lost to a read-modify-write which never saw it. For example, a key is 1, SET 10 reaches one
/// replica, and an INCR with a newer timestamp writes 2. A read that has found 10 must not return it, because later
/// reads would return 2, which cannot follow from 10. The SET takes effect only when its coordinator retries it.
/// </summary>
internal static class OverlookedWrites
{
    /// <summary>Whether a SET wrote the row without reading the old one.</summary>
    public static bool IsPlainSet(in RowView row) =>
        row is { Kind: RowKind.String, HasRequestIds: false, HasCounterTotals: false };

    /// <summary>Whether the local row, which has just superseded a write, was built without that write.</summary>
    public static bool IsOverlooked(ShardCore shard, in RecordKey key, in RowView superseded, ColdRead? finished)
    {
        if (!IsPlainSet(superseded))
            return false;
        // A read-modify-write lists the IDs of applied requests in the row, including an ID for the SET that it read.
        RequestId id = RequestId.OfWrite(superseded.BaseVersion);
        return shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out _) == FindOutcome.Found
            && row.HasRequestIds && !RowRequestIds.TryFind(row.RequestIds, id, out _);
    }
}
