namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>The memory or disk space that some writes need on this replica.</summary>
/// <param name="Bytes">The space that they take.</param>
/// <param name="Grows">False if they only delete or shrink values.</param>
/// <param name="AddsKey">Some key does not exist yet.</param>
internal readonly record struct SpaceNeed(long Bytes, bool Grows, bool AddsKey)
{
    /// <summary>The size of a record without its key and row.</summary>
    public const int RecordBytes = 40;

    /// <summary>
    /// The share of <see cref="Bytes"/> for outboxes (undelivered change feed entries), which <see cref="Grows"/>
    /// ignores.
    /// </summary>
    public long OutboxBytes { get; init; }

    /// <summary>Unless <see cref="Grows"/> is set, whether some value is shrunk instead of deleted.</summary>
    public bool Shrinks { get; init; }

    /// <summary>Unless <see cref="Grows"/> is set, whether a consumer group makes some stream longer.</summary>
    public bool Delivers { get; init; }

    /// <summary>How much smaller the values of the keys other than outboxes become.</summary>
    public long FreedBytes { get; init; }

    /// <summary>
    /// Whether the writes may use the space that a full store reserves for deletes. Writes that add change feed entries
    /// qualify only if they free at least as much as they add. Otherwise the entries could exhaust the reserve, and
    /// leave no room even to delete the feed.
    /// </summary>
    public bool MayUseReserve => !Grows && OutboxBytes <= FreedBytes;

    /// <summary>The space for a new row. It needs none if it fits in place of the former row.</summary>
    public static int ExtraBytes(int keyBytes, int rowBytes, int formerBytes) =>
        rowBytes > formerBytes ? keyBytes + rowBytes + RecordBytes : 0;

    public static SpaceNeed operator +(SpaceNeed left, SpaceNeed right) =>
        new(left.Bytes + right.Bytes, left.Grows || right.Grows, left.AddsKey || right.AddsKey)
        {
            OutboxBytes = left.OutboxBytes + right.OutboxBytes,
            FreedBytes = left.FreedBytes + right.FreedBytes,
            Shrinks = left.Shrinks || right.Shrinks,
            Delivers = left.Delivers || right.Delivers,
        };
}
