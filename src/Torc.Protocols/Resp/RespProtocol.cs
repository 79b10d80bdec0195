namespace Torc.Protocols.Resp;

/// <summary>The RESP version of a connection. It is 2 until the client sends <c>HELLO 3</c>.</summary>
public enum RespProtocol : byte
{
    Resp2 = 2,
    Resp3 = 3,
}
