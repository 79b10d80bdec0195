using Torc.Commands.Sketches;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.BloomFilters;

/// <summary>
/// BF.SCANDUMP and BF.LOADCHUNK. The first chunk is the filter's layout and has the iterator 1. Every other chunk is a
/// range of one layer, and its iterator is 1 plus the offset at which the range ends in the whole filter.
/// </summary>
internal static class BloomChunks
{
    public const string Scan = "bf.scandump", Load = "bf.loadchunk";

    private const int ChunkBytesMax = LongChunkPlan.ChunkBytesMax;
    private const long HeaderIterator = LongChunkPlan.HeaderIterator;

    private static ReadOnlySpan<byte> IteratorError => "ERR Second argument must be numeric"u8;

    /// <summary>Chooses how BF.LOADCHUNK runs: as a multi-step plan for a long chunk, or else as one update.</summary>
    public static CommandKind KindOfLoad(CommandBuffer arguments) =>
        arguments[3].Length > ChunkBytesMax && ArgumentText.TryInteger(arguments[2], out _)
            ? CommandKind.Plan
            : CommandKind.ReadModifyWrite;

    public static void OnScan(in ReadContext context)
    {
        if (!context.HasFilter())
            return;
        if (!ArgumentText.TryInteger(context.Arguments[2], out long iterator))
        {
            context.Reply.Error(IteratorError);
            return;
        }
        using var row = new BloomRow(context.Row);
        long offset = iterator - HeaderIterator;
        context.Reply.ArrayHeader(2);
        if (row.Layout.Locate(ref offset) is { } layer)
        {
            int length = (int)Math.Min(layer.Bytes - offset, ChunkBytesMax);
            context.Reply.Integer(iterator + length);
            row.Blocks.CopyTo(layer.Offset + (int)offset, context.Reply.ReserveBulk(length));
            return;
        }
        using var header = new ByteWriter();
        if (iterator == 0)
            row.Layout.WriteScanHeader(header);
        context.Reply.Integer(iterator == 0 ? HeaderIterator : 0);
        context.Reply.Bulk(header.Written);
    }

    public static void OnLoad(ref WriteContext context)
    {
        if (!ArgumentText.TryInteger(context.Arguments[2], out long iterator))
            context.Reply.Error(IteratorError);
        else if (!context.IsLive && iterator == HeaderIterator)
            LoadHeader(ref context);
        else if (context.HasFilter())
            LoadBits(ref context, iterator);
    }

    /// <summary>Finds where a chunk of bits belongs. Returns null, and writes the error, if it does not fit.</summary>
    public static (BloomLayer Layer, int Offset)? Locate(BloomLayout layout, long iterator, int bytes, ByteWriter reply)
    {
        long offset = iterator - HeaderIterator - bytes;
        if (iterator == HeaderIterator)
            reply.Error("ERR received bad data: the key already holds a filter; delete it first"u8);
        else if (layout.Locate(ref offset) is not { } layer)
            reply.Error("ERR invalid offset - no link found"u8);
        else if (bytes > layer.Bytes - offset)
            reply.Error("ERR invalid chunk - Too big for current filter"u8);
        else
            return (layer, (int)offset);
        return null;
    }

    private static void LoadHeader(ref WriteContext context)
    {
        if (BloomLayout.ReadScanHeader(context.Arguments[3]) is not { } layout)
        {
            context.Reply.LimitError("ERR received bad data: expected the first chunk of a filter of at most "
                + $"{BloomLayout.BytesMax >> 20} MB");
            return;
        }
        layout.PackEmptyFilter(context.UpdateValue(RowKind.Bloom));
        context.Reply.Ok();
    }

    private static void LoadBits(ref WriteContext context, long iterator)
    {
        ReadOnlySpan<byte> chunk = context.Arguments[3];
        var row = new BloomRow(context.Row);
        if (Locate(row.Layout, iterator, chunk.Length, context.Reply) is (BloomLayer layer, int offset))
        {
            row.Blocks.Overwrite(layer.Offset + offset, chunk);
            BloomAccess.StoreChanges(ref context, row);
            context.Reply.Ok();
        }
        row.Dispose();
    }
}
