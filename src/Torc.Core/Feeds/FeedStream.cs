using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Feeds;

/// <summary>
/// The rules for a feed's stream. It is an ordinary stream, except that trimming records the last entry that it removes
/// as <see cref="StreamView.MaxDeletedId"/>, so a reader can tell whether it has missed anything.
/// </summary>
public static class FeedStream
{
    /// <summary>A smaller last block is rewritten with the new entries, so a slow feed has no tiny blocks.</summary>
    private const int ReopenedBlockBytesMax = 1 << 10;

    /// <summary>
    /// The approximate limit on the bytes that one trim removes by age, so that it does not block the shard for long.
    /// </summary>
    private const int AgedBytesMax = 8 << 20;

    /// <summary>The size of the entries, without the consumer groups.</summary>
    public static long BytesOf(in StreamView stream) => stream.Blocks.Length;

    /// <summary>Estimates the number of entries from one entry to the end, from their share of the bytes.</summary>
    public static long EstimateEntriesFrom(in StreamEntries entry, in StreamView stream) =>
        (long)Math.Ceiling((1 - ((double)entry.Start / BytesOf(stream))) * stream.Count);

    /// <summary>The oldest position after which the stream still has every entry.</summary>
    public static StreamId OldestGaplessPosition(FeedDefinition feed, in StreamView stream) =>
        stream.MaxDeletedId > OriginOf(feed) ? stream.MaxDeletedId : OriginOf(feed);

    /// <summary>Whether a reader that continues after a position would miss entries. 0 is the feed's start.</summary>
    public static bool HasGapAfter(StreamId position, FeedDefinition feed, in StreamView stream) =>
        position < (position == StreamId.Zero ? stream.MaxDeletedId : OldestGaplessPosition(feed, stream));

    /// <summary>Whether retention has removed entries that a group has not read, or not acknowledged.</summary>
    public static bool HasLostEntries(StreamGroup group, FeedDefinition feed, in StreamView stream) =>
        HasGapAfter(group.LastId, feed, stream)
        || group.FirstPending?.Id <= stream.MaxDeletedId;

    /// <summary>The last ID of a new stream. No entry has it.</summary>
    public static StreamId OriginOf(FeedDefinition feed) => new((ulong)feed.StartMs, 0);

    /// <summary>
    /// Writes the patch that appends captured changes (see <see cref="FeedEntry"/>). Each entry is preceded by its
    /// length as a u32.
    /// </summary>
    public static void WriteAppend(in StreamView stream, ReadOnlySpan<byte> entries, long nowMs, ByteWriter to)
    {
        using var builder = new StreamBuilder();
        NewStreamFields fields = FreeList<NewStreamFields>.Rent();
        long length = stream.Blocks.Length;
        long keptOffset = length - stream.LastBlockOffset < ReopenedBlockBytesMax ? stream.LastBlockOffset : length;
        if (keptOffset < length)
            Reopen(stream.Blocks.At(keptOffset), builder, fields);
        StreamId id = stream.LastId;
        int added = 0, blockBytes = 0;
        for (var rest = new ByteReader(entries); rest.Remaining > 0; added++)
        {
            ReadOnlySpan<byte> entry = rest.ReadBlob();
            if (blockBytes >= StreamBlock.BytesMax)
            {
                builder.EndBlock();
                blockBytes = 0;
            }
            blockBytes += entry.Length;
            id = (ulong)nowMs > id.Ms ? new StreamId((ulong)nowMs, 0) : id.Next;
            FeedEntry.CopyTo(entry, fields);
            bool isAdded = builder.TryAdd(id, fields);
            Check.That(isAdded && !rest.Failed);
        }
        FreeList<NewStreamFields>.Return(fields);
        ReadOnlySpan<byte> blocks = builder.EndBlocks(out int lastBlock);
        var patch = new PatchWriter(to);
        patch.Splice(keptOffset, length - keptOffset).Write(blocks);
        var header = new StreamHeader
        {
            BlocksLength = keptOffset + blocks.Length + stream.PendingLength,
            PendingLength = stream.PendingLength,
            LastBlockOffset = keptOffset + lastBlock,
            Count = stream.Count + added,
            EntriesAdded = stream.EntriesAdded + added,
            LastId = id,
            MaxDeletedId = stream.MaxDeletedId,
        };
        header.Write(patch.Header());
    }

    /// <summary>The last entry that retention removes, or null if all entries stay.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="oldestMs">Entries with an earlier time are too old.</param>
    /// <param name="bytesMax">The size that may remain, which can be negative.</param>
    public static StreamId? FindLastToTrim(in StreamView stream, long oldestMs, long bytesMax)
    {
        if (stream.Count == 0)
            return null;
        StreamBlocks blocks = stream.Blocks;
        StreamId first = stream.FirstId, from = new((ulong)Math.Max(oldestMs, 0), 0);
        while (from.Ms > first.Ms + 1 && blocks.Find(from) > AgedBytesMax)
            from = new StreamId((first.Ms + from.Ms) / 2, 0);
        long keptOffset = 0;
        while (blocks.Length - keptOffset > Math.Max(bytesMax, 0))
            keptOffset = blocks.At(keptOffset).End;
        StreamId fitting = keptOffset < blocks.Length ? blocks.At(keptOffset).FirstId : StreamId.Max;
        from = fitting > from ? fitting : from;
        if (from <= first)
            return null;
        StreamEntriesBackwards excess = stream.Backwards(StreamId.Zero, from.Previous);
        return excess.MoveNext() ? excess.Id : null;
    }

    private static void Reopen(StreamBlock block, StreamBuilder builder, NewStreamFields fields)
    {
        for (var entries = new StreamEntries(block, StreamId.Zero, StreamId.Max); entries.MoveNext();)
        {
            StreamFields old = entries.Fields;
            fields.Begin(old.Remaining);
            while (old.MoveNext())
                fields.Add(old.Name, old.Value);
            builder.TryAdd(entries.Id, fields);
        }
    }
}
