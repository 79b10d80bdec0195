using Torc.Commands.Collections;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays;

/// <summary>The commands that return an array's size, or its elements by their indexes.</summary>
internal static class ArrayReads
{
    /// <summary>Redis's limit for ARGETRANGE.</summary>
    private const int RangeLengthMax = 1_000_000;

    public static void OnCount(in ReadContext context)
    {
        if (!context.HasArrayOrNothing())
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        context.Reply.Integer(row.Count);
    }

    public static void OnLength(in ReadContext context)
    {
        if (!context.HasArrayOrNothing())
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        context.Reply.Unsigned(row.Length, context.Request.Protocol);
    }

    public static void OnNext(in ReadContext context)
    {
        if (!context.HasArrayOrNothing())
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        if (row.Next > ArrayElement.IndexMax)
            context.Reply.Null(context.Request.Protocol);
        else
            context.Reply.Unsigned(row.Next, context.Request.Protocol);
    }

    public static void OnGet(in ReadContext context)
    {
        if (!context.HasArrayOrNothing() || !ArrayAccess.TryIndex(context.Arguments[2], context.Reply, out ulong index))
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        WriteValue(context, row, index);
    }

    public static void OnGetMany(in ReadContext context)
    {
        if (!context.HasArrayOrNothing()
            || ArrayAccess.ParseIndexes(context.Arguments, context.Reply) is not { } indexes)
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        int start = context.Reply.Length;
        context.Reply.ArrayHeader(indexes.Length);
        foreach (ulong index in indexes)
        {
            WriteValue(context, row, index);
            if (ReplyLimit.FailIfExceeded(context.Reply, start))
                return;
        }
    }

    public static void OnGetRange(in ReadContext context)
    {
        if (!ArrayAccess.TryRange(context.Arguments, context.Reply, out ulong from, out ulong to)
            || !context.HasArrayOrNothing())
            return;
        if (Math.Max(from, to) - Math.Min(from, to) >= RangeLengthMax)
        {
            context.Reply.Error($"ERR range exceeds maximum of {RangeLengthMax} items", isLimit: false);
            return;
        }
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        new RangeReply(RangeShape.Positions, context.Request.Protocol, row.RangeOf(from, to)).Answer(context, row);
    }

    public static void OnScan(in ReadContext context)
    {
        (CommandBuffer arguments, ByteWriter reply) = (context.Arguments, context.Reply);
        long limit = long.MaxValue;
        bool isValid = ArrayAccess.TryRange(arguments, reply, out ulong from, out ulong to)
            && ArrayAccess.CheckArgumentCount(context.Request, arguments.Count is 4 or 6, reply);
        if (isValid && arguments.Count == 6)
        {
            isValid = arguments[4].Is("LIMIT"u8)
                ? ArrayAccess.TryLimit(arguments[5], reply, out limit)
                : ArrayAccess.Fail(reply, CommandErrors.Syntax);
        }
        if (!isValid || !context.HasArrayOrNothing())
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        ArrayRange range = row.RangeOf(from, to).Take(limit);
        new RangeReply(RangeShape.Pairs, context.Request.Protocol, range).Answer(context, row);
    }

    public static void OnLastItems(in ReadContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (!ArgumentText.TryInteger(arguments[2], out long count))
            context.Reply.Error("ERR invalid COUNT"u8);
        else if (count <= 0)
            context.Reply.ArrayHeader(0);
        else if (arguments.Count == 4 && !arguments[3].Is("REV"u8))
            context.Reply.Error(CommandErrors.Syntax);
        else if (!ArrayAccess.CheckArgumentCount(context.Request, arguments.Count <= 4, context.Reply))
            return;
        else if (!context.IsLive)
            context.Reply.ArrayHeader(0);
        else if (context.HasArrayOrNothing())
            WriteLastItems(context, count, isNewestFirst: arguments.Count == 4);
    }

    /// <summary>The items end before the insert position, and wrap around from index 0 to the highest one.</summary>
    private static void WriteLastItems(in ReadContext context, long countMax, bool isNewestFirst)
    {
        using var row = ArrayRow.Of(context.Row, isLive: true);
        ulong count = (ulong)Math.Min(countMax, row.Count), length = row.Length;
        ulong end = row.Next == 0 ? length : row.Next, newer = Math.Min(count, end);
        ArrayRange[] ranges = newer == count
            ? [row.RangeOf(end - newer, end - 1)]
            : [row.RangeOf(length - (count - newer), length - 1), row.RangeOf(0, end - 1)];
        if (isNewestFirst)
            ranges = [.. Enumerable.Reverse(ranges).Select(static range => range.Reversed)];
        new RangeReply(RangeShape.Positions, context.Request.Protocol, ranges).Answer(context, row);
    }

    private static void WriteValue(in ReadContext context, scoped in ArrayRow row, ulong index)
    {
        (int rank, bool exists) = row.Find(index);
        if (exists)
            context.Reply.Bulk(row[rank].Value);
        else
            context.Reply.Null(context.Request.Protocol);
    }
}
