using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>APPEND and SETRANGE, which modify part of a string.</summary>
internal static class EditCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "append", Arity = 3, Kind = CommandKind.ReadModifyWrite, OnWrite = OnAppend,
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.Fast | CommandFlags.UpdatesRange,
            Keys = KeyPositions.One, Categories = CategoryNames.StringWrite,
            KeySpecFlags = ["RW insert"],
            Group = "string", Since = "2.0.0", Syntax = "key value",
            Complexity = "O(N) in the bytes written, or in the size of the whole value if it is under 16 KB",
            Summary = "Adds bytes to the end of a string and returns the new length. A missing key counts as empty.",
        },
        new()
        {
            Name = "setrange", Arity = 4, Kind = CommandKind.ReadModifyWrite, Check = CheckSetRange, OnWrite = OnSetRange,
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.UpdatesRange,
            Keys = KeyPositions.One, Categories = CategoryNames.StringWriteSlow,
            KeySpecFlags = ["RW update"],
            Group = "string", Since = "2.2.0", Syntax = "key offset value",
            Complexity = "O(N) in the bytes written, or in the size of the whole value if it is under 16 KB",
            Summary = "Writes bytes into a string at an offset, padding with zeros if needed. A missing key counts as "
                + "empty.",
        },
    ];

    private static void OnAppend(ref WriteContext context)
    {
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts old))
            return;
        ReadOnlySpan<byte> tail = context.Arguments[2];
        int length = old.Length + tail.Length;
        if (!context.MayGrowString(length))
            return;
        context.UpdateRange(old.Length, tail);
        context.Reply.Integer(length);
    }

    private static bool CheckSetRange(Request request, ByteWriter reply)
    {
        if (!ArgumentText.TryInteger(request.Arguments[2], out long offset))
        {
            reply.Error(CommandErrors.NotInteger);
            return false;
        }
        if (offset >= 0)
            return true;
        reply.Error("ERR offset is out of range"u8);
        return false;
    }

    private static void OnSetRange(ref WriteContext context)
    {
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts old))
            return;
        long offset = ArgumentText.Integer(context.Arguments[2]);
        ReadOnlySpan<byte> part = context.Arguments[3];
        if (part.IsEmpty)
        {
            context.Reply.Integer(old.Length);
            return;
        }
        if (!context.MayGrowString(Math.Min(offset, int.MaxValue) + part.Length))
            return;
        int length = Math.Max(old.Length, (int)offset + part.Length);
        context.UpdateRange((int)offset, part);
        context.Reply.Integer(length);
    }
}
