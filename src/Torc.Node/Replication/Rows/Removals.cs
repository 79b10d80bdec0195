using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Recognizes the writes that a full disk accepts. A coordinator goes by the command's spec, but a replica sees only
/// the new row, and a transaction's row is the result of many commands, so they go by the effect.
/// </summary>
internal static class Removals
{
    /// <summary>Whether a write adds no data to its key.</summary>
    public static bool AddsNoData(in RowView before, in RowView after)
    {
        if (!after.HasValue)
            return true;
        if (!before.HasValue || before.Kind != after.Kind)
            return false;
        bool isLonger = after.Large is LargeEdit edit ? edit.Grows : after.ValueLength > before.ValueLength;
        return after.Kind switch
        {
            // A consumer has to read entries, which makes them pending, before it can acknowledge and remove them.
            RowKind.Stream => AddsNoEntries(new(before.WithoutElements.Value), new(after.WithoutElements.Value)),

            // A gap between samples can make their block longer.
            RowKind.Series => !isLonger || BlocksOf(after) <= BlocksOf(before),
            RowKind.String =>
                !isLonger && (after.ValueLength < before.ValueLength || after.ExpiryMs != before.ExpiryMs),
            _ => !isLonger,
        };
    }

    private static bool AddsNoEntries(StreamHeader before, StreamHeader after) =>
        after.LastId == before.LastId && after.Count <= before.Count;

    private static int BlocksOf(in RowView series) => LargeRow.CountOf(series.Kind, series.WithoutElements.Value);
}
