using System.Runtime.CompilerServices;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Limit errors are the errors that only Torc returns, for a command that Redis would have run. An application does not
/// expect them between the commands of a transaction or script, so they fail the whole transaction. Errors that Redis
/// also returns, such as WRONGTYPE, fail only their command.
/// </summary>
/// <remarks>
/// An error is a limit error if <see cref="LimitError(ByteWriter, string)"/> has written it, or if its code says that
/// the store has failed. Clients see no difference, because the type is kept in the buffer's mark instead of the text.
/// </remarks>
internal static class LimitErrors
{
    /// <summary>Writes an error that Redis would not have returned. It may be an element of an array.</summary>
    public static void LimitError(this ByteWriter reply, string error)
    {
        reply.Mark();
        reply.Error(error);
    }

    /// <inheritdoc cref="LimitError(ByteWriter, string)"/>
    public static void LimitError(this ByteWriter reply, ReadOnlySpan<byte> error)
    {
        reply.Mark();
        reply.Error(error);
    }

    /// <summary>Writes an error, which is a limit error if <paramref name="isLimit"/> is set.</summary>
    public static void Error(this ByteWriter reply, string error, bool isLimit)
    {
        if (isLimit)
            reply.Mark();
        reply.Error(error);
    }

    /// <summary>Returns the text of the limit error in the reply that begins at an offset, or an empty span.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> LimitErrorFrom(this ByteWriter reply, int start) =>
        reply.MarkedOffset >= start || (reply.Length > start && reply.Written[start] == '-')
            ? Find(reply, start)
            : default;

    private static ReadOnlySpan<byte> Find(ByteWriter reply, int start)
    {
        ReadOnlySpan<byte> line = reply.Written[(Math.Max(reply.MarkedOffset, start) + 1)..];
        ReadOnlySpan<byte> error = line[..line.IndexOf("\r\n"u8)];
        return reply.MarkedOffset >= start || ErrorKinds.IsStoreFailure(error) ? error : default;
    }
}
