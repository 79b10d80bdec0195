using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Lists;

/// <summary>Commands that push and pop at the ends of a list.</summary>
internal static class QueueCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        Push("lpush", "1.0.0", "Pushes elements onto the head of a list, one at a time, and returns the new length."),
        Push("rpush", "1.0.0", "Pushes elements onto the tail of a list and returns the new length."),
        Push("lpushx", "2.2.0", "Like LPUSH, but does nothing if the list does not exist.") with { Event = "lpush" },
        Push("rpushx", "2.2.0", "Like RPUSH, but does nothing if the list does not exist.") with { Event = "rpush" },
        Pop("lpop", "Pops one element, or up to count elements, from the head of a list."),
        Pop("rpop", "Pops one element, or up to count elements, from the tail of a list."),
    ];

    private static CommandSpec Push(string name, string since, string summary)
    {
        bool atHead = name[0] == 'l', mustExist = name[^1] == 'x';
        return ListCommands.Family.Update(
            name, -3, since, "key element [element ...]",
            (ref WriteContext context) => OnPush(ref context, atHead, mustExist), "RW insert", summary);
    }

    private static CommandSpec Pop(string name, string summary)
    {
        bool atHead = name[0] == 'l';
        return ListCommands.Family.Update(
            name, -2, "1.0.0", "key [count]", (ref WriteContext context) => OnPop(ref context, atHead),
            "RW access delete", summary, usesMemory: false, check: PoppedCount.Check);
    }

    private static void OnPush(ref WriteContext context, bool atHead, bool mustExist)
    {
        if (context.TryGetLargeRow(RowKind.List, out LargeRow? large))
        {
            PushToLarge(ref context, large, atHead);
            return;
        }
        if (!context.TryElements(RowKind.List, out ReadOnlySpan<byte> packed))
            return;
        if (mustExist && !context.IsLive)
        {
            context.Reply.Integer(0);
            return;
        }
        CommandBuffer arguments = context.Arguments;
        var elements = new ElementReader(RowKind.List, packed, 0);
        int count = elements.Remaining + arguments.Count - 2;
        ByteWriter to = context.UpdateValue(RowKind.List);
        ElementWriter.WriteHeader(to, count);
        if (atHead)
            WritePushed(to, arguments, atHead);
        to.Write(packed[elements.NextOffset..]);
        if (!atHead)
            WritePushed(to, arguments, atHead);
        context.Reply.Integer(count);
    }

    private static void PushToLarge(ref WriteContext context, LargeRow large, bool atHead)
    {
        int added = context.Arguments.Count - 2;
        context.Reply.Integer(large.Count + added);
        if (added == 1)
        {
            context.Push(large, atHead, context.Arguments[2]);
            return;
        }
        using var pushed = new ByteWriter();
        WritePushed(pushed, context.Arguments, atHead);
        context.Replace(large, atHead ? 0 : large.Count, 0, pushed.Written, added);
    }

    /// <summary>Writes the pushed elements in list order. A push at the head reverses the arguments.</summary>
    private static void WritePushed(ByteWriter to, CommandBuffer arguments, bool atHead)
    {
        for (int i = 2; i < arguments.Count; i++)
            ElementWriter.WriteBytes(to, arguments[atHead ? arguments.Count + 1 - i : i]);
    }

    private static void OnPop(ref WriteContext context, bool atHead)
    {
        context.CountsHitOrMiss = true;
        if (context.TryGetLargeRow(RowKind.List, out LargeRow? large))
        {
            PopFromLarge(ref context, large, atHead);
            return;
        }
        if (!context.TryElements(RowKind.List, out ReadOnlySpan<byte> packed))
            return;
        var elements = new ElementReader(RowKind.List, packed, 0);
        bool isSingle = context.Arguments.Count == 2;
        int count = elements.Remaining, start = elements.NextOffset, taken = PoppedCount.Of(context.Arguments, count);
        if (count == 0 && isSingle)
            context.Reply.Null(context.Request.Protocol);
        else if (count == 0)
            context.Reply.NullArray(context.Request.Protocol);
        else if (!isSingle)
            context.Reply.ArrayHeader(taken);
        if (taken == 0)
            return;
        if (!atHead)
            elements.Skip(count - taken);
        int middle = elements.NextOffset;
        if (atHead || taken == 1)
            Answer(context.Reply, ref elements, taken);
        else
            AnswerFromTail(context.Reply, packed, taken);
        if (taken == count)
        {
            context.Delete();
            return;
        }
        ByteWriter to = context.UpdateValue(RowKind.List);
        ElementWriter.WriteHeader(to, count - taken);
        to.Write(atHead ? packed[elements.NextOffset..] : packed[start..middle]);
    }

    private static void PopFromLarge(ref WriteContext context, LargeRow large, bool atHead)
    {
        int taken = PoppedCount.Of(context.Arguments, large.Count), first = atHead ? 0 : large.Count - taken;
        if (context.Arguments.Count > 2)
            context.Reply.ArrayHeader(taken);
        if (taken == 0)
            return;
        for (int i = 0; i < taken; i++)
            context.Reply.Bulk(large.ElementAt(atHead ? i : large.Count - 1 - i));
        context.Replace(large, first, taken, default, 0);
    }

    private static void Answer(ByteWriter reply, ref ElementReader elements, int count)
    {
        while (count-- > 0 && elements.MoveNext())
            reply.Bulk(elements.Name);
    }

    /// <summary>Replies with the last elements of a list, starting at the tail.</summary>
    private static void AnswerFromTail(ByteWriter reply, ReadOnlySpan<byte> packed, int count)
    {
        var elements = new ElementTable(RowKind.List, packed, 0);
        for (int index = elements.SlotCount - 1; count-- > 0; index--)
            reply.Bulk(elements.Name(index));
        elements.Dispose();
    }
}
