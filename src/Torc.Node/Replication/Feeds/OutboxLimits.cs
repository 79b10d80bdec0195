using Torc.Core.Feeds;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// The size limits of an outbox, the row that holds a key's undelivered change feed entries. The limits shrink with the
/// log's segment size, so that an outbox always fits in one record.
/// </summary>
internal static class OutboxLimits
{
    private const int TransactionBytesMax = 4 << 20;

    /// <summary>The size limit of a value that is included in a feed entry.</summary>
    public static int ValueBytes(int recordBytesMax) => Math.Min(FeedEntry.ValueBytesMax, recordBytesMax / 16);

    /// <summary>
    /// The outbox size above which a transaction waits until the entries have been moved to the feed's stream.
    /// </summary>
    public static int BackpressureBytes(int recordBytesMax) => Math.Min(FeedEntry.OutboxBytesMax, recordBytesMax / 8);

    /// <summary>The bytes that a transaction may add to an outbox before any of its entries is shortened.</summary>
    public static int UnshortenedBytes(int recordBytesMax) => BytesMax(recordBytesMax) / 4;

    /// <summary>The outbox size from which a long transaction leaves the values out of its entries.</summary>
    public static int BytesWithValuesMax(int recordBytesMax) => BytesMax(recordBytesMax) / 4 * 3;

    /// <summary>The hard limit on an outbox's size after a transaction.</summary>
    public static int BytesMax(int recordBytesMax) => Math.Min(TransactionBytesMax, recordBytesMax / 4);
}
