using Torc.Core.Feeds;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Feeds;

/// <summary>The size limits of outboxes. They shrink with small segments, so that an outbox is one record.</summary>
internal static class OutboxLimits
{
    private const int TransactionBytesMax = 4 << 20;

    /// <summary>See <see cref="FeedEntry.ValueBytesMax"/>.</summary>
    public static int ValueBytes(Shard shard) => Math.Min(FeedEntry.ValueBytesMax, shard.RecordBytesMax / 16);

    /// <summary>A transaction waits for the relay if it finds a larger outbox.</summary>
    public static int FullBytes(Shard shard) => Math.Min(FeedEntry.OutboxBytesMax, shard.RecordBytesMax / 8);

    /// <summary>No transaction may leave a larger outbox.</summary>
    public static int MostBytes(Shard shard) => Math.Min(TransactionBytesMax, shard.RecordBytesMax / 4);
}
