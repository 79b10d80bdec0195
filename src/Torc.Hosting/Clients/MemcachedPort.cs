using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Platform.Tls;
using Torc.Protocols.Memcached;

namespace Torc.Hosting.Clients;

/// <summary>
/// A connection feature that marks connections to the memcached port. They are accepted, counted and closed like any
/// other client's, and differ only in their protocol (<see cref="Torc.Commands.Memcached.MemcachedSession"/>).
/// </summary>
internal sealed class MemcachedPort
{
    private const string ServerError = "SERVER_ERROR ";
    private static readonly MemcachedPort Feature = new();

    internal static TlsPort Tls { get; } = TlsPort.Clients with
    {
        Name = "memcached",
        Refusal = static reason => ServerError + TlsPort.Clients.Refusal(reason)[1..]
    };

    internal static byte[] TooMany { get; } = Encoding.ASCII.GetBytes(MemcachedErrors.TooManyClients + "\r\n");

    internal static Task Serve(ConnectionContext connection, RespListener listener)
    {
        connection.Features.Set(Feature);
        return listener.OnConnected(connection, isClusterClient: false);
    }

    internal static bool IsMemcached(ConnectionContext connection) => connection.Features.Get<MemcachedPort>() is not null;

    /// <summary>
    /// Converts an encoded RESP error, including its leading dash and CRLF, to the connection's protocol.
    /// </summary>
    internal static byte[] TranslateError(ConnectionContext connection, byte[] error) => IsMemcached(connection) ? ToServerError(error) : error;

    /// <summary>
    /// Answers each request that expects a reply with the given RESP error, converted for memcached. Returns false if
    /// the connection must be closed.
    /// </summary>
    internal static bool TryRefuseAll(MemcachedReader reader, ReadOnlySpan<byte> input, byte[] error, ByteWriter replies)
    {
        while (reader.TryRead(ref input, valueBytesMax: 0))
        {
            MemcachedRequest request = reader.Request;
            if (request.Verb == MemcachedVerb.Close)
                return false;
            if (request.Binary is { } call)
                call.Fail(replies, BinaryStatus.TemporaryFailure, error.AsSpan(1..^2));
            // A classic get is parsed as one request per key, so only its end-of-keys request is answered.
            else if (request.IsMeta || !(request.IsQuiet || request.Verb == MemcachedVerb.Get))
                replies.Write(ToServerError(error));
        }
        return true;
    }

    private static byte[] ToServerError(ReadOnlySpan<byte> error) => [.. Encoding.ASCII.GetBytes(ServerError), .. error[1..]];
}
