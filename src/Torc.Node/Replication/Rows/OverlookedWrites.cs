using Torc.Core.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Detects a SET that lost to a read-modify-write which never saw it. A read must not return that SET's value, although
/// it is the newest among the rows that the read has collected: later reads would go back to the older value that the
/// read-modify-write has changed. The SET takes effect only when its coordinator retries it.
/// </summary>
internal static class OverlookedWrites
{
    /// <summary>Whether the local row, which has just superseded a write, was built without that write.</summary>
    public static bool IsOverlooked(ShardCore shard, in RecordKey key, in RowView superseded, ColdRead? finished)
    {
        if (superseded is not { Kind: RowKind.String, HasRequestIds: false, HasCounterTotals: false })
            return false;
        // A read-modify-write records, among the row's request IDs, the SET that it was built on.
        RequestId id = RequestId.OfWrite(superseded.BaseVersion);
        return shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out _) == FindOutcome.Found
            && row.HasRequestIds && !RowRequestIds.TryFind(row.RequestIds, id, out _);
    }
}
