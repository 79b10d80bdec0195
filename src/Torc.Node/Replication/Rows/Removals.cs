using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Recognizes the writes that a full disk accepts. A coordinator goes by the command's spec, but a replica sees only
/// the new row, and a transaction's row is the result of many commands, so they go by the effect.
/// </summary>
internal static class Removals
{
    /// <summary>Classifies a write. It is <see cref="WritePurpose.Replicated"/> if it adds data to its key.</summary>
    public static WritePurpose PurposeOf(in RowView before, in RowView after)
    {
        if (!after.HasValue)
            return WritePurpose.Removal;
        if (!before.HasValue || before.Kind.VisibleKind() != after.Kind.VisibleKind())
            return WritePurpose.Replicated;
        bool isLonger = after.Large is LargeEdit edit ? edit.Grows : after.ValueLength > before.ValueLength;
        if (after.Kind == RowKind.Stream)
            return PurposeOnStream(new(before.WithoutElements.Value), new(after.WithoutElements.Value), isLonger);
        bool isRemoval = after.Kind switch
        {
            // A gap between samples can make their block longer.
            RowKind.Series => !isLonger || LosesSamples(before, after),
            RowKind.String =>
                !isLonger && (after.ValueLength < before.ValueLength || after.ExpiryMs != before.ExpiryMs),
            _ => !isLonger,
        };
        return isRemoval ? WritePurpose.Removal : WritePurpose.Replicated;
    }

    /// <summary>
    /// A consumer has to read entries, which makes them pending, before it can acknowledge and remove them.
    /// </summary>
    private static WritePurpose PurposeOnStream(StreamHeader before, StreamHeader after, bool isLonger)
    {
        if (after.LastId != before.LastId || after.Count > before.Count)
            return WritePurpose.Replicated;
        return isLonger && after.Count == before.Count ? WritePurpose.Delivery : WritePurpose.Removal;
    }

    /// <summary>
    /// A replica that lacks the old blocks in memory accepts the write, because it would otherwise miss a removal. The
    /// replica that ran the command has just read them.
    /// </summary>
    private static bool LosesSamples(in RowView before, in RowView after) =>
        BlocksOf(after) <= BlocksOf(before) && SeriesSamples.Gained(before, after) is null or < 0;

    private static int BlocksOf(in RowView series) => LargeRow.CountOf(series.Kind, series.WithoutElements.Value);
}
