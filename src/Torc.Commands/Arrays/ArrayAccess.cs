using System.Globalization;
using System.Text;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays;

/// <summary>
/// The arguments and replies that the array commands share. A failed check writes its error reply. The handlers make
/// these checks themselves, because Redis has a different order of errors for each command.
/// </summary>
internal static class ArrayAccess
{
    public static ReadOnlySpan<byte> InvalidIndexError => "ERR invalid array index"u8;

    public static bool HasArrayOrNothing(this scoped in ReadContext context) =>
        !context.IsLive || context.Row.Kind == RowKind.Array || Fail(context.Reply, CommandErrors.WrongType);

    /// <summary>If a large array cannot be edited in place, it must also be small enough to rewrite whole.</summary>
    public static bool HasArrayOrNothing(this scoped in WriteContext context) => !context.IsLive
        || ((context.Row.Kind == RowKind.Array || Fail(context.Reply, CommandErrors.WrongType))
            && (context.AllowsEdits || FullValueLimit.Fits(context.Row, context.Reply)));

    /// <summary>Like Redis, accepts leading spaces, a plus sign and leading zeros.</summary>
    public static bool TryUnsigned(ReadOnlySpan<byte> text, out ulong number) =>
        ulong.TryParse(
            text, NumberStyles.AllowLeadingWhite | NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture,
            out number)
        && text[^1] != 0;

    public static bool TryIndex(ReadOnlySpan<byte> text, ByteWriter reply, out ulong index) =>
        (TryUnsigned(text, out index) && index <= ArrayElement.IndexMax) || Fail(reply, InvalidIndexError);

    /// <summary>Parses the start and the end of a range, which follow the key.</summary>
    public static bool TryRange(CommandBuffer arguments, ByteWriter reply, out ulong from, out ulong to)
    {
        to = 0;
        return TryIndex(arguments[2], reply, out from) && TryIndex(arguments[3], reply, out to);
    }

    /// <summary>Parses every <paramref name="stride"/>th argument after the key, or returns null.</summary>
    public static ulong[]? ParseIndexes(CommandBuffer arguments, ByteWriter reply, int stride = 1)
    {
        var indexes = new ulong[(arguments.Count - 2) / stride];
        for (int at = 0; at < indexes.Length; at++)
        {
            if (!TryIndex(arguments[2 + (at * stride)], reply, out indexes[at]))
                return null;
        }
        return indexes;
    }

    public static bool TryLimit(ReadOnlySpan<byte> text, ByteWriter reply, out long limit) =>
        (ArgumentText.TryInteger(text, out limit) || Fail(reply, CommandErrors.NotInteger))
        && (limit > 0 || Fail(reply, "ERR LIMIT must be positive"u8));

    public static bool CheckArgumentCount(Request request, bool isRight, ByteWriter reply)
    {
        if (!isRight)
            reply.Error(CommandErrors.WrongArgumentCount(request.Spec));
        return isRight;
    }

    /// <summary>Writes an error, and returns false.</summary>
    public static bool Fail(ByteWriter reply, ReadOnlySpan<byte> error)
    {
        reply.Error(error);
        return false;
    }

    /// <summary>Writes an integer, or a big number if it exceeds the signed range of RESP's integers.</summary>
    public static void Unsigned(this ByteWriter to, ulong number, RespProtocol protocol)
    {
        if (number <= long.MaxValue)
            to.Integer((long)number);
        else
            to.BigNumber(DigitsOf(number), protocol);
    }

    public static byte[] DigitsOf(ulong number) =>
        Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
}
