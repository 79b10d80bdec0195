using System.Numerics;
using Torc.Core.Rows.Steps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays;

/// <summary>
/// ARINFO. Most of its fields describe Redis's storage, which divides the indexes into slices, and groups those into
/// blocks. Torc has neither, so it derives the fields from the indexes that are in use.
/// </summary>
internal static class ArrayInfoCommand
{
    private const int SliceSize = 4_096, SlicesPerBlock = 2_048, SparseCountMax = 10, CapacityMin = 4;

    /// <summary>Without FULL, the number of further slices is estimated, so that the time stays constant.</summary>
    private const int CountedSlicesMax = 8;

    private const int SearchWork = 4_096;

    public static void OnInfo(in ReadContext context)
    {
        bool isFull = context.Arguments.Count == 3 && context.Arguments[2].Is("FULL"u8);
        if (context.Arguments.Count > 2 && !isFull)
            context.Reply.Error(CommandErrors.Syntax);
        else if (!context.IsLive)
            context.Reply.Error(CommandErrors.NoSuchKey);
        else if (context.HasArrayOrNothing())
            Answer(context, isFull);
    }

    private static void Answer(in ReadContext context, bool isFull)
    {
        using var row = ArrayRow.Of(context.Row, isLive: true);
        CommandProgress progress = isFull ? CommandProgress.Of(context.Row) : CommandProgress.None;
        Census census = progress.Resume<Census>();
        census.Run(row, isFull ? ulong.MaxValue : CountedSlicesMax, progress);
        ulong lastSlice = (row.Length - 1) / SliceSize, rest = (ulong)(row.Count + 1 - census.Rank);
        ulong slices = census.Slices + Math.Min(rest, lastSlice - census.LastSlice);
        ulong blocks = lastSlice < SlicesPerBlock ? 0
            : census.Blocks + Math.Min(rest, (lastSlice / SlicesPerBlock) - (census.LastSlice / SlicesPerBlock));
        ulong directorySize = blocks == 0 ? BitOperations.RoundUpToPowerOf2(lastSlice + 1) : CapacityFor(blocks);
        context.Reply.MapHeader(isFull ? 12 : 7, context.Request.Protocol);
        Write(context, "count"u8, (ulong)row.Count);
        Write(context, "len"u8, row.Length);
        Write(context, "next-insert-index"u8, row.Next > ArrayElement.IndexMax ? 0 : row.Next);
        Write(context, "slices"u8, slices);
        Write(context, "directory-size"u8, directorySize);
        Write(context, "super-dir-entries"u8, blocks);
        Write(context, "slice-size"u8, SliceSize);
        if (!isFull)
            return;
        ulong sparseSlices = census.Slices - census.DenseSlices;
        Write(context, "dense-slices"u8, census.DenseSlices);
        Write(context, "sparse-slices"u8, sparseSlices);
        WriteRatio(context, "avg-dense-size"u8, census.DenseCapacity, census.DenseSlices);
        WriteRatio(context, "avg-dense-fill"u8, census.DenseElements, census.DenseCapacity);
        WriteRatio(context, "avg-sparse-size"u8, census.SparseCapacity, sparseSlices);
    }

    private static ulong CapacityFor(ulong count) => Math.Max(CapacityMin, BitOperations.RoundUpToPowerOf2(count));

    private static void Write(in ReadContext context, ReadOnlySpan<byte> name, ulong number)
    {
        context.Reply.Bulk(name);
        context.Reply.Unsigned(number, context.Request.Protocol);
    }

    private static void WriteRatio(in ReadContext context, ReadOnlySpan<byte> name, ulong total, ulong count)
    {
        context.Reply.Bulk(name);
        context.Reply.Double(count == 0 ? 0 : (double)total / count, context.Request.Protocol);
    }

    /// <summary>The totals of the slices before <see cref="Rank"/>.</summary>
    private sealed class Census
    {
        public int Rank = 1;
        public ulong Slices, Blocks, LastSlice, DenseSlices, DenseElements, DenseCapacity, SparseCapacity;

        public void Run(scoped in ArrayRow row, ulong slicesMax, CommandProgress progress)
        {
            while (Rank <= row.Count && Slices < slicesMax)
            {
                ulong first = row[Rank].Index, slice = first / SliceSize;
                (int end, bool exists) = row.Find(first | (SliceSize - 1));
                end += exists ? 1 : 0;
                ulong count = (ulong)(end - Rank), span = row[end - 1].Index - first + 1;
                if (count > SparseCountMax)
                {
                    DenseSlices++;
                    DenseElements += count;
                    DenseCapacity += CapacityFor(span);
                }
                else
                {
                    SparseCapacity += Math.Min(CapacityFor(count), SparseCountMax);
                }
                if (Slices == 0 || slice / SlicesPerBlock != LastSlice / SlicesPerBlock)
                    Blocks++;
                Slices++;
                LastSlice = slice;
                Rank = end;
                progress.Advance(SearchWork);
            }
        }
    }
}
