using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches.CuckooFilters;

/// <summary>
/// CF.SCANDUMP and CF.LOADCHUNK. The first chunk is the <see cref="CuckooHead"/>. Every other chunk is a range of one
/// sub-filter, because Redis refuses a chunk that spans two.
/// </summary>
internal static class CuckooChunks
{
    public const string Load = "cf.loadchunk";

    private const long HeaderIterator = LongChunkPlan.HeaderIterator;

    private static ReadOnlySpan<byte> IteratorError => "Invalid position"u8;

    /// <summary>Chooses how CF.LOADCHUNK runs: as a multi-step plan for a long chunk, or else as one update.</summary>
    public static CommandKind KindOfLoad(CommandBuffer arguments) => arguments[3].Length > LongChunkPlan.ChunkBytesMax
        && ArgumentText.TryInteger(arguments[2], out long iterator) && iterator > arguments[3].Length
            ? CommandKind.Plan
            : CommandKind.ReadModifyWrite;

    public static void OnScan(in ReadContext context)
    {
        if (!ArgumentText.TryInteger(context.Arguments[2], out long iterator) || iterator < 0)
        {
            context.Reply.Error(IteratorError);
            return;
        }
        if (!context.Holds(RowKind.Cuckoo, CuckooWrites.MissingError))
            return;
        using var row = new BlockRow(context.Row);
        var head = CuckooHead.Read(row.Element(0));
        long offset = iterator - HeaderIterator;
        context.Reply.ArrayHeader(2);
        if (head.Items == 0 || offset >= head.Bytes) // as in Redis, an empty filter has no chunks at all
        {
            context.Reply.Integer(0);
            context.Reply.Null(context.Request.Protocol);
        }
        else if (iterator == 0)
        {
            context.Reply.Integer(HeaderIterator);
            context.Reply.Bulk(row.Element(0));
        }
        else
        {
            int end = head.ListSubFilters().Find(subFilter => offset < subFilter.End).End;
            int length = (int)Math.Min(end - offset, LongChunkPlan.ChunkBytesMax);
            context.Reply.Integer(iterator + length);
            row.CopyTo((int)offset, context.Reply.ReserveBulk(length));
        }
    }

    public static void OnLoad(ref WriteContext context)
    {
        ReadOnlySpan<byte> chunk = context.Arguments[3];
        if (!ArgumentText.TryInteger(context.Arguments[2], out long iterator) || iterator == 0)
            context.Reply.Error(IteratorError);
        else if (iterator != HeaderIterator)
            LoadSlots(ref context, iterator);
        else if (!context.IsLive && chunk.Length != CuckooHead.EncodedBytes)
            context.Reply.Error("Invalid header"u8);
        else if (!context.IsLive && !CuckooHead.Read(chunk).IsWellFormed)
            context.Reply.Error("Couldn't create filter!"u8);
        else
            CuckooWrites.Create(ref context, CuckooHead.Read(chunk));
    }

    private static void LoadSlots(ref WriteContext context, long iterator)
    {
        if (!context.Holds(RowKind.Cuckoo, CuckooWrites.MissingError))
            return;
        ReadOnlySpan<byte> chunk = context.Arguments[3];
        using var row = new BlockRow(context.Row);
        var head = CuckooHead.Read(row.Element(0));
        if (chunk.IsEmpty || iterator <= chunk.Length || iterator - HeaderIterator > head.Bytes)
        {
            context.Reply.Error("Couldn't load chunk!"u8);
            return;
        }
        row.Overwrite((int)(iterator - HeaderIterator) - chunk.Length, chunk);
        SketchAccess.Store(ref context, RowKind.Cuckoo, head, row);
        context.Reply.Ok();
    }
}
