using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.VectorSets;

/// <summary>VRANGE, which lists the names of a vector set's elements in byte order.</summary>
internal static class NameRange
{
    public static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count > 5)
            reply.Error(VectorReads.ArityError("VRANGE"));
        else if (arguments.Count == 5 && !ArgumentText.TryInteger(arguments[4], out _))
            reply.Error("ERR invalid COUNT value"u8);
        else if (!IsBound(arguments[2]))
            reply.Error("ERR invalid start range format"u8);
        else if (!IsBound(arguments[3]))
            reply.Error("ERR invalid end range format"u8);
        else if (arguments[2][0] == '+' || arguments[3][0] == '-')
            reply.Error("ERR '-' can only be used as first argument, '+' only as second"u8);
        else
            return true;
        return false;
    }

    public static void OnRange(in ReadContext context, VectorRow? row)
    {
        CommandBuffer arguments = context.Arguments;
        int first = row is null ? 0 : PositionOf(row, arguments[2], isEnd: false);
        int count = row is null ? 0 : Math.Max(PositionOf(row, arguments[3], isEnd: true) - first, 0);
        if (arguments.Count == 5 && ArgumentText.Integer(arguments[4]) is >= 0 and long countMax)
            count = (int)Math.Min(count, countMax);
        Answer(context, row, first, count);
    }

    /// <summary>Replies with the names at a range of positions, and streams them if there are many.</summary>
    public static void Answer(in ReadContext context, VectorRow? row, int first, int count)
    {
        if (row is not null && context.IsLongRange(row.RankOfName(first), count, out ContentRange range))
        {
            context.Stream(range, new Producer(count));
            return;
        }
        int start = context.Reply.Length;
        context.Reply.ArrayHeader(count);
        for (int at = first; at < first + count && !ReplyLimit.FailIfExceeded(context.Reply, start); at++)
            context.Reply.Bulk(row!.NameAt(at).Name);
    }

    private static bool IsBound(ReadOnlySpan<byte> bound) =>
        bound is [(byte)'-' or (byte)'+'] or [(byte)'[' or (byte)'(', _, ..];

    /// <summary>The number of names before the start of a range, or up to its end.</summary>
    private static int PositionOf(VectorRow row, ReadOnlySpan<byte> bound, bool isEnd)
    {
        if (bound.Length == 1)
            return isEnd ? row.Count : 0;
        int position = row.Search(bound[1..]);
        return position < 0 ? ~position : position + (isEnd == (bound[0] == '[') ? 1 : 0);
    }

    private sealed class Producer(int count) : ReplyProducer
    {
        public override void Begin(ByteWriter to) => to.ArrayHeader(count);

        public override bool Write(ReadOnlySpan<byte> packed, ByteWriter to)
        {
            while (PackedElements.TryTake(RowKind.VectorSet, ref packed, out ElementReader part))
                to.Bulk(new NamePart(part.Name).Name);
            return true;
        }
    }
}
