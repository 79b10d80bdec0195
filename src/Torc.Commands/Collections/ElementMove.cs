using System.Text;
using Torc.Core.Rows;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Collections;

/// <summary>The steps that LMOVE and SMOVE share. Both have their two keys as the first arguments.</summary>
internal static class ElementMove
{
    public const int Source = 1, Destination = 2;

    /// <summary>
    /// Checks the destination's type before anything is removed, and writes the error if it is wrong. As in Redis, the
    /// type does not matter if the source does not exist.
    /// </summary>
    public static bool CheckDestination(in TransactionContext context, RowKind kind, string countCommand)
    {
        if (context.IsKnownToHold(Destination, kind))
            return true;
        ReadOnlySpan<byte> count = context.Run(countCommand, Destination);
        if (!ReplyReader.IsError(count))
            return true;
        byte[] error = count.ToArray();
        if (IsZero(context.Run("exists", Source)))
            return true;
        context.Reply.Write(error);
        return false;
    }

    /// <summary>
    /// Adds a removed element to the destination. If the destination has reached its size limit, this puts the element
    /// back and returns the error. A source that was deleted with its last element also gets its expiry time back.
    /// </summary>
    public static byte[]? AddOrPutBack(
        in TransactionContext context, ReadOnlySpan<byte> element, string add, string putBack, long sourceExpiryMs)
    {
        ReadOnlySpan<byte> added = context.Run(add, Destination, element);
        if (!ReplyReader.IsError(added))
            return null;
        byte[] error = added.ToArray();
        context.Run(putBack, Source, element);
        if (sourceExpiryMs != 0 && context.ExpiryMsOf(Source) == 0)
            context.Run("pexpireat", Source, Encoding.ASCII.GetBytes($"{sourceExpiryMs}"));
        return error;
    }

    public static bool IsZero(ReadOnlySpan<byte> reply) => reply.SequenceEqual(":0\r\n"u8);
}
