using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Protocols.Memcached;
using Torc.Server.Platform.Tls;

namespace Torc.Server.Hosting.Clients;

/// <summary>
/// The feature of a connection that came to the port for memcached clients. It is taken, counted and ended as any client's is; only the words differ
/// (<see cref="Torc.Commands.Memcached.MemcachedSession"/>).
/// </summary>
internal sealed class MemcachedPort
{
    private const string ServerError = "SERVER_ERROR ";
    private static readonly MemcachedPort Feature = new();

    internal static TlsPort Tls { get; } = TlsPort.Clients with { Name = "memcached", Refusal = static reason => ServerError + TlsPort.Clients.Refusal(reason)[1..] };

    internal static byte[] TooMany { get; } = Encoding.ASCII.GetBytes(MemcachedErrors.TooManyClients + "\r\n");

    internal static Task Serve(ConnectionContext connection, RespListener listener)
    {
        connection.Features.Set(Feature);
        return listener.OnConnected(connection, isOfCluster: false);
    }

    internal static bool Has(ConnectionContext connection) => connection.Features.Get<MemcachedPort>() is not null;

    /// <summary>An error of RESP, with its sign and its end, as this connection's client understands one.</summary>
    internal static byte[] InItsWords(ConnectionContext connection, byte[] error) => Has(connection) ? Reworded(error) : error;

    /// <summary>Answers each request that wants an answer with the same error of RESP. False: the connection is to be closed.</summary>
    internal static bool TryRefuseAll(MemcachedReader reader, ReadOnlySpan<byte> input, byte[] error, ByteWriter replies)
    {
        while (reader.TryRead(ref input, valueBytesMax: 0))
        {
            MemcachedRequest request = reader.Request;
            if (request.Verb == MemcachedVerb.Close)
                return false;
            if (request.Binary is { } call)
                call.Fail(replies, BinaryStatus.TemporaryFailure, error.AsSpan(1..^2));
            else if (request.IsMeta || !(request.IsQuiet || request.Verb == MemcachedVerb.Get))
                replies.Write(Reworded(error));
        }
        return true;
    }

    private static byte[] Reworded(ReadOnlySpan<byte> error) => [.. Encoding.ASCII.GetBytes(ServerError), .. error[1..]];
}
