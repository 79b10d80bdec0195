using System.Runtime.CompilerServices;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>Helpers that read the string in a row, or reply with WRONGTYPE.</summary>
internal static class StringRow
{
    /// <summary>
    /// Gets the entire value, which is empty for a missing key. Writes an error and returns false if the key has
    /// another type or the value is too large.
    /// </summary>
    public static bool TryGetValue(in RowView row, bool isLive, ByteWriter reply, out ReadOnlySpan<byte> value)
    {
        value = default;
        if (!isLive)
            return true;
        if (row.Kind != RowKind.String)
        {
            reply.Error(CommandErrors.WrongType);
            return false;
        }
        if (row.Large is not null && !FullValueLimit.Fits(row, reply))
            return false;
        value = row.Value;
        return true;
    }

    /// <summary>
    /// Like <see cref="TryGetValue"/>, but gives access to ranges, so that a large string is not reassembled.
    /// </summary>
    public static bool TryGetParts(in RowView row, bool isLive, ByteWriter reply, out StringParts parts)
    {
        parts = default;
        if (isLive && row.Kind == RowKind.String && row.Large is LargeRow large)
        {
            parts = new StringParts(default, large);
            return true;
        }
        bool isString = TryGetValue(row, isLive, reply, out ReadOnlySpan<byte> value);
        parts = new StringParts(value, null);
        return isString;
    }

    /// <summary>Replies with the value as GET does. Returns false if the reply is an error.</summary>
    public static bool ReplyValue(in RowView row, bool isLive, Request request, ByteWriter reply)
    {
        if (!isLive || row.Kind != RowKind.String || row.Large is not null)
            return ReplySlowPath(row, isLive, request, reply);
        reply.Bulk(row.Value);
        return true;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static bool ReplySlowPath(in RowView row, bool isLive, Request request, ByteWriter reply)
    {
        if (isLive && row.Kind == RowKind.String && row.Large is LargeRow large)
        {
            if (!FullValueLimit.Fits(row, reply))
                return false;
            large.CopyContent(0, reply.ReserveBulk(large.TextLength));
            return true;
        }
        if (!TryGetValue(row, isLive, reply, out ReadOnlySpan<byte> value))
            return false;
        if (isLive)
            reply.Bulk(value);
        else
            reply.Null(request.Protocol);
        return true;
    }
}
