using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows.Large;

/// <summary>
/// Counts the samples of a time series without decoding them. Each element of a series is a block that starts with its
/// number of samples, except for the last element, which holds the metadata.
/// </summary>
public static class SeriesSamples
{
    /// <summary>Returns the change in the number of samples, or null if the blocks are not in memory.</summary>
    public static long? Gained(in RowView before, in RowView after)
    {
        if (after.Large is not LargeEdit edit)
            return CountOf(after) - CountOf(before);
        if (!edit.Row.IsLoaded)
            return null;
        try
        {
            return GainedBy(edit);
        }
        catch (PageFaultException)
        {
            return null;
        }
    }

    private static long GainedBy(LargeEdit edit)
    {
        LargeContent content = edit.Row.Content;
        long gained = 0;
        for (var pieces = new DifferenceReader(edit.Difference, edit.Row.Summary); pieces.MoveNext(content.Length);)
        {
            long end = pieces.Offset + pieces.Removed;
            gained += CountIn(pieces.Added, endsSeries: end == content.Length) - CountIn(content, pieces.Offset, end);
        }
        return gained;
    }

    private static long? CountOf(in RowView series)
    {
        if (series.Large is not null)
            return series.Large is LargeRow { IsLoaded: true, IsPaged: false } row
                ? CountIn(row.Content, 0, row.Content.Length)
                : null;
        long count = 0;
        var blocks = new ElementReader(RowKind.Series, series.Value, 0);
        while (blocks.Remaining > 1 && blocks.MoveNext())
            count += CountOfBlock(blocks.Name);
        return count;
    }

    private static long CountIn(LargeContent content, long offset, long end)
    {
        long count = 0;
        while (offset < end)
        {
            ReadOnlySpan<byte> page = content.BytesFrom(offset);
            page = page[..(int)Math.Min(page.Length, end - offset)];
            offset += page.Length;
            count += CountIn(page, endsSeries: offset == content.Length);
        }
        return count;
    }

    private static long CountIn(ReadOnlySpan<byte> packed, bool endsSeries)
    {
        long count = 0;
        while (PackedElements.FirstLength(RowKind.Series, packed) is > 0 and int length
            && !(endsSeries && length == packed.Length))
        {
            count += CountOfBlock(PackedElements.Read(RowKind.Series, packed[..length]).Name);
            packed = packed[length..];
        }
        return count;
    }

    private static long CountOfBlock(ReadOnlySpan<byte> block)
    {
        var from = new ByteReader(block);
        return (long)Varint.Read(ref from);
    }
}
