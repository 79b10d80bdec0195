using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings.Bits;

/// <summary>BITFIELD and BITFIELD_RO, which access integers of a chosen bit width inside a string.</summary>
internal static class BitfieldCommands
{
    private const int ByteBits = 8;
    private const string Get = "GET encoding offset";

    public static IEnumerable<CommandSpec> Specs =>
    [
        BitCommands.AsRangeUpdate(BitCommands.Family.Update(
            "bitfield", -2, "3.2.0",
            $"key [{Get} | [OVERFLOW <WRAP | SAT | FAIL>] "
            + "<SET encoding offset value | INCRBY encoding offset increment> "
            + $"[{Get} | [OVERFLOW <WRAP | SAT | FAIL>] "
            + "<SET encoding offset value | INCRBY encoding offset increment> ...]]",
            OnWrite, "RW access update variable_flags",
                "Reads, writes and increments integers of a chosen bit width inside a string.",
                isFast: false, check: Check)) with
        {
            Event = "setbit",
            KindFor = static arguments => HasWrite(arguments) ? CommandKind.ReadModifyWrite : CommandKind.Read,
            KeyFlagsForArguments = static (arguments, commandAt) => HasWrite(arguments, commandAt) ? "RW access update" : "RO access",
            OnRead = OnRead,
        },
        BitCommands.Family.Read("bitfield_ro", -2, "6.0.0", $"key [{Get} [{Get} ...]]", OnRead,
            "Reads integers of a chosen bit width from a string.", isFast: true, check: CheckReadOnly),
    ];

    private static bool Check(Request request, ByteWriter reply)
    {
        var steps = new BitfieldSteps(request.Arguments);
        while (steps.MoveNext())
        {
            // Parse every step, because Error is set only when the iteration stops.
        }
        if (!steps.Error.IsEmpty)
            reply.Error(steps.Error);
        return steps.Error.IsEmpty;
    }

    private static bool CheckReadOnly(Request request, ByteWriter reply)
    {
        if (!Check(request, reply))
            return false;
        if (!HasWrite(request.Arguments))
            return true;
        reply.Error("ERR BITFIELD_RO only supports the GET subcommand"u8);
        return false;
    }

    private static bool HasWrite(CommandBuffer arguments, int commandAt = 0)
    {
        foreach (BitfieldStep step in new BitfieldSteps(arguments, commandAt))
        {
            if (step.Action != BitfieldAction.Get)
                return true;
        }
        return false;
    }

    private static int CountSteps(CommandBuffer arguments, out long first, out long last, out long lastChanged)
    {
        int count = 0;
        (first, last, lastChanged) = (long.MaxValue, -1, -1);
        foreach (BitfieldStep step in new BitfieldSteps(arguments))
        {
            count++;
            first = Math.Min(first, step.Offset);
            last = Math.Max(last, step.Offset + step.Width - 1);
            if (step.Action != BitfieldAction.Get)
                lastChanged = Math.Max(lastChanged, step.Offset + step.Width - 1);
        }
        return count;
    }

    private static void OnRead(in ReadContext context)
    {
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts value))
            return;
        context.Reply.ArrayHeader(CountSteps(context.Arguments, out _, out _, out _));
        foreach (BitfieldStep step in new BitfieldSteps(context.Arguments))
            context.Reply.Integer(step.Decode(BitSpan.Read(value, step.Offset, step.Width)));
    }

    private static void OnWrite(ref WriteContext context)
    {
        int count = CountSteps(context.Arguments, out long first, out long last, out long lastChanged);
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts old) || !BitArguments.HasRoom(ref context, lastChanged))
            return;
        // Copy only bytes within the string's new length, because a GET may be far beyond its end.
        int start = (int)(first / ByteBits), length = Math.Max(old.Length, (int)(lastChanged / ByteBits) + 1);
        int end = (int)Math.Min(last / ByteBits + 1, length);
        if (end - start > context.ValueBytesMax)
        {
            context.Reply.LimitError($"ERR the fields of a BITFIELD that writes can be at most {context.ValueBytesMax} "
                + "bytes apart; split it into several commands");
            return;
        }
        var value = new byte[end - start];
        old.CopyTo(start, value);
        bool isChanged = length > old.Length;
        context.Reply.ArrayHeader(count);
        foreach (BitfieldStep step in new BitfieldSteps(context.Arguments))
        {
            long at = step.Offset - (long)start * ByteBits;
            long previous = step.Decode(BitSpan.Read(value, at, step.Width));
            if (step.Action == BitfieldAction.Get)
            {
                context.Reply.Integer(previous);
            }
            else if (step.TryNext(previous, out long next))
            {
                BitSpan.Write(value, at, step.Width, (ulong)next);
                isChanged |= next != previous;
                context.Reply.Integer(step.Action == BitfieldAction.Set ? previous : next);
            }
            else
            {
                context.Reply.Null(context.Request.Protocol);
            }
        }
        if (isChanged)
            context.UpdateRange(start, value);
    }
}
