using Torc.Commands.Collections;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings.Bits;

/// <summary>SETBIT, GETBIT, BITCOUNT and BITPOS.</summary>
internal static class BitCommands
{
    private const int ByteBits = 8;

    public static readonly CollectionFamily Family = new("bitmap", "bitmap", "the size of the value");

    public static IEnumerable<CommandSpec> Specs =>
    [
        AsRangeUpdate(Family.Update("setbit", 4, "2.2.0", "key offset value", OnSet, "RW access update",
            "Writes one bit of a string and returns the previous bit. A string that is too short is padded with zeros.",
            isFast: false, check: CheckSet)),
        Family.Read("getbit", 3, "2.2.0", "key offset", OnGet,
            "Reads one bit of a string.", isFast: true, check: CheckGet),
        Family.Read("bitcount", -2, "2.6.0", "key [start end [BYTE | BIT]]", OnCount,
            "Counts the 1 bits in a string, or in a range of it.", check: CheckCount),
        Family.Read("bitpos", -3, "2.8.7", "key bit [start [end [BYTE | BIT]]]", OnPosition,
            "Returns the position of a string's first 1 bit or first 0 bit.", check: CheckPosition),
    ];

    public static CommandSpec AsRangeUpdate(CommandSpec spec) => spec with { Flags = spec.Flags | CommandFlags.UpdatesRange };

    private static bool CheckGet(Request request, ByteWriter reply)
    {
        bool isValid = BitArguments.TryOffset(request.Arguments[2], width: 0, out _);
        if (!isValid)
            reply.Error(BitArguments.OffsetError);
        return isValid;
    }

    private static bool CheckSet(Request request, ByteWriter reply)
    {
        if (!CheckGet(request, reply))
            return false;
        if (ArgumentText.TryInteger(request.Arguments[3], out long bit) && bit is 0 or 1)
            return true;
        reply.Error("ERR bit is not an integer or out of range"u8);
        return false;
    }

    private static void OnGet(in ReadContext context)
    {
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts value))
            return;
        context.Reply.Integer((long)BitSpan.Read(value, ArgumentText.Integer(context.Arguments[2]), 1));
    }

    private static void OnSet(ref WriteContext context)
    {
        long offset = ArgumentText.Integer(context.Arguments[2]);
        ulong bit = (ulong)ArgumentText.Integer(context.Arguments[3]);
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts old) || !BitArguments.HasRoom(ref context, offset))
            return;
        int at = (int)(offset / ByteBits);
        Span<byte> targetByte = stackalloc byte[1];
        old.CopyTo(at, targetByte);
        ulong oldBit = BitSpan.Read(targetByte, offset % ByteBits, 1);
        if (oldBit != bit || at >= old.Length)
        {
            BitSpan.Write(targetByte, offset % ByteBits, 1, bit);
            context.UpdateRange(at, targetByte);
        }
        context.Reply.Integer((long)oldBit);
    }

    private static bool CheckCount(Request request, ByteWriter reply)
    {
        int count = request.Arguments.Count;
        if (count == 2)
            return true;
        if (count == 3 && request.Dialect.AllowsBitCountWithoutEnd)
        {
            return ArgumentText.AreIntegers(request, 2, 2, reply)
                && Redis8Options.CheckClusterLevel(request, "BITCOUNT without an end", reply);
        }
        if (count is 4 or 5)
            return ArgumentText.AreIntegers(request, 2, 3, reply) && CheckUnit(request, 4, reply);
        reply.Error(CommandErrors.Syntax);
        return false;
    }

    private static void OnCount(in ReadContext context)
    {
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts value))
            return;
        bool isBackwards = context.Arguments.Count > 3 && ArgumentText.Integer(context.Arguments[2]) is < 0 and var start
            && ArgumentText.Integer(context.Arguments[3]) is < 0 and var end && start > end;
        bool isEmpty = !TryRange(context.Arguments, 2, value.Length, out long first, out long last) || isBackwards;
        context.Reply.Integer(isEmpty ? 0 : BlockCounts.Count(context.Row, value, first, last));
    }

    private static bool CheckPosition(Request request, ByteWriter reply)
    {
        int count = request.Arguments.Count;
        if (!ArgumentText.AreIntegers(request, 2, 2, reply))
            return false;
        if (ArgumentText.Integer(request.Arguments[2]) is not (0 or 1))
            reply.Error("ERR The bit argument must be 1 or 0."u8);
        else if (count > 6)
            reply.Error(CommandErrors.Syntax);
        else
            return ArgumentText.AreIntegers(request, 3, Math.Min(count - 1, 3), reply) && CheckUnit(request, 5, reply)
                && ArgumentText.AreIntegers(request, 4, Math.Min(count - 1, 4), reply);
        return false;
    }

    private static void OnPosition(in ReadContext context)
    {
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts value))
            return;
        bool isSet = ArgumentText.Integer(context.Arguments[2]) == 1, hasEnd = context.Arguments.Count > 4;
        long found = -1;
        if (!context.IsLive)
            found = isSet ? -1 : 0;
        else if (TryRange(context.Arguments, 3, value.Length, out long first, out long last))
            // Without an explicit end, the string counts as padded with zeros.
            found = BlockCounts.Find(context.Row, value, isSet, first, last) is var position and >= 0 ? position
                : isSet || hasEnd ? -1 : last + 1;
        context.Reply.Integer(found);
    }

    private static bool CheckUnit(Request request, int at, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count <= at || arguments[at].Is("BIT"u8) || arguments[at].Is("BYTE"u8))
            return true;
        reply.Error(CommandErrors.Syntax);
        return false;
    }

    /// <summary>
    /// Converts the optional start, end and unit arguments to an inclusive range of bits. Returns false if the range is
    /// empty.
    /// </summary>
    private static bool TryRange(CommandBuffer arguments, int at, int bytes, out long first, out long last)
    {
        bool inBits = arguments.Count > at + 2 && arguments[at + 2].Is("BIT"u8);
        long length = inBits ? (long)bytes * ByteBits : bytes;
        long start = arguments.Count > at ? ArgumentText.Integer(arguments[at]) : 0,
            end = arguments.Count > at + 1 ? ArgumentText.Integer(arguments[at + 1]) : length - 1;
        start = Math.Max(start < 0 ? length + start : start, 0);
        end = Math.Min(Math.Max(end < 0 ? length + end : end, 0), length - 1);
        bool isEmpty = start > end;
        (first, last) = isEmpty || inBits ? (start, end) : (start * ByteBits, end * ByteBits + ByteBits - 1);
        return !isEmpty;
    }
}
