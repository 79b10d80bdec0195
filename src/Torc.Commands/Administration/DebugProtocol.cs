using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>
/// DEBUG PROTOCOL: the same sample replies that Redis sends, which client libraries use to test their parsers.
/// </summary>
internal static class DebugProtocol
{
    public static void OnProtocol(in SessionContext context)
    {
        ByteWriter reply = context.Reply;
        RespProtocol protocol = context.Request.Protocol;
        switch (context.Arguments[2].Text().ToLowerInvariant())
        {
            case "string":
                reply.Bulk("Hello World"u8);
                break;
            case "integer":
                reply.Integer(12345);
                break;
            case "double":
                reply.Double(3.141, protocol);
                break;
            case "bignum":
                reply.BigNumber("1234567999999999999999999999999999999"u8, protocol);
                break;
            case "null":
                reply.Null(protocol);
                break;
            case "verbatim":
                reply.VerbatimString("This is a verbatim\nstring", protocol);
                break;
            case "true" or "false":
                reply.Boolean(context.Arguments[2].Is("true"u8), protocol);
                break;
            case "array" or "set" or "map":
                WriteAggregate(context.Arguments[2], reply, protocol);
                break;
            default:
                WriteOutOfBand(context.Arguments[2], reply, protocol);
                break;
        }
    }

    private static void WriteAggregate(ReadOnlySpan<byte> type, ByteWriter reply, RespProtocol protocol)
    {
        const int count = 3;
        bool isMap = type.Is("map"u8);
        if (isMap)
            reply.MapHeader(count, protocol);
        else if (type.Is("set"u8))
            reply.SetHeader(count, protocol);
        else
            reply.ArrayHeader(count);
        for (int i = 0; i < count; i++)
        {
            reply.Integer(i);
            if (isMap)
                reply.Boolean(i == 1, protocol);
        }
    }

    /// <summary>Writes a reply preceded by an attribute or a push message, or an error for an unknown type.</summary>
    private static void WriteOutOfBand(ReadOnlySpan<byte> type, ByteWriter reply, RespProtocol protocol)
    {
        if (type.Is("attrib"u8))
        {
            if (protocol == RespProtocol.Resp3)
                reply.Write("|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n"u8);
            reply.Bulk("Some real reply following the attribute"u8);
        }
        else if (!type.Is("push"u8))
        {
            reply.Error("ERR Wrong protocol type name. Please use one of the following: string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false"u8);
        }
        else if (protocol == RespProtocol.Resp2)
        {
            reply.Error("ERR RESP2 is not supported by this command"u8);
        }
        else
        {
            reply.PushHeader(2, protocol);
            reply.Bulk("server-cpu-usage"u8);
            reply.Integer(42);
            reply.Bulk("Some real reply following the push reply"u8);
        }
    }
}
