using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>
/// The internal commands that move change feed entries from outboxes (per-key lists of undelivered entries) into a
/// stream. Their handlers are next to the other stream commands.
/// </summary>
internal static class RelaySteps
{
    /// <summary>
    /// <c>outbox bytes</c>: returns the oldest entries that fit in the size, and at least one
    /// (<see cref="PeekedEntries"/>).
    /// </summary>
    public const string Peek = "torc.feed.peek";

    /// <summary>
    /// <c>stream feed-id bytes</c>: applies the retention limits, leaving room for the given number of bytes. Returns
    /// the number of entries that it has removed.
    /// </summary>
    public const string Trim = "torc.feed.trim";

    /// <summary><c>stream feed-id entries</c>: appends the entries.</summary>
    public const string Append = "torc.feed.append";

    /// <summary>
    /// <c>stream feed-id outbox [outbox ...]</c>: moves the outboxes' entries into the stream in one ordinary
    /// transaction, which does the work of the three commands above.
    /// </summary>
    public const string Move = "torc.feed.move";

    private const int BatchBytesMax = 512 << 10;

    /// <summary>The most bytes of entries that one transaction moves, unless a single entry is larger.</summary>
    public static int BytesMaxOf(int recordBytesMax) => Math.Min(BatchBytesMax, recordBytesMax / 8);
}

/// <summary>The reply to <see cref="RelaySteps.Peek"/>.</summary>
internal readonly ref struct PeekedEntries
{
    public PeekedEntries(ReadOnlySpan<byte> reply)
    {
        var reader = new ReplyReader(reply);
        reader.ArrayHeader();
        Count = (int)reader.Integer();
        HasMore = reader.Integer() != 0;
        Entries = reader.Bulk();
    }

    public int Count { get; }

    public bool HasMore { get; }

    /// <summary>Each entry is preceded by its length as a u32.</summary>
    public ReadOnlySpan<byte> Entries { get; }

    /// <summary>
    /// Appends the entries to the batch that one transaction will move. Returns false if they do not fit.
    /// </summary>
    public bool TryAddTo(ByteWriter batch, int bytesMax)
    {
        if (batch.Length > 0 && batch.Length + Entries.Length > bytesMax)
            return false;
        batch.Write(Entries);
        return true;
    }
}
