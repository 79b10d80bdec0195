using Torc.Protocols.Resp;

namespace Torc.Commands;

/// <summary>Replies with floating-point numbers whose digits the command chooses itself.</summary>
internal static class DoubleReplies
{
    /// <summary>Writes the digits as a double in RESP3, and as a bulk string in RESP2.</summary>
    public static void FormattedDouble(this ByteWriter reply, ReadOnlySpan<byte> text, RespProtocol protocol)
    {
        if (protocol == RespProtocol.Resp2)
        {
            reply.Bulk(text);
            return;
        }
        reply.WriteByte((byte)',');
        reply.Write(text);
        reply.Write("\r\n"u8);
    }
}
