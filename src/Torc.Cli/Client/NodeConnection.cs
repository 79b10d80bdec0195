using System.Text;
using Torc.Base;
using Torc.Platform.Settings;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;

namespace Torc.Cli.Client;

/// <summary>
/// A blocking connection to a node's Redis port. CLI commands that modify the cluster use it, and so authenticate like
/// any other client. Each call waits for its reply, subject to a timeout.
/// </summary>
internal sealed class NodeConnection : IDisposable
{
    private readonly RespSocket _socket;

    private NodeConnection(RespSocket socket, HostAndPort address)
    {
        _socket = socket;
        Address = address;
    }

    /// <summary>The underlying socket, for callers that pipeline commands.</summary>
    internal RespSocket Socket => _socket;

    /// <summary>The node's Redis address, even if the connection was opened with its HTTP address.</summary>
    internal HostAndPort Address { get; }

    /// <summary>
    /// Connects to a node, given its Redis or HTTP address. Throws an <see cref="IOException"/> with a one-line message
    /// on failure.
    /// </summary>
    internal static NodeConnection Open(string address, NodeAccess access)
    {
        HostAndPort given = ConnectionOptions.ParseNode(address);
        try
        {
            return OpenRedisPort(given, access);
        }
        catch (IOException error) when (error is OtherProtocolException or TlsRejectedException)
        {
            if (NodePorts.FindRedisAddress(given, access) is not { } clients)
                throw;
            return NodePorts.UseReportedPort(given, clients, "Redis", () => OpenRedisPort(clients, access));
        }
    }

    /// <summary>Connects to a Redis address, without falling back to port discovery over HTTP.</summary>
    internal static NodeConnection OpenRedisPort(HostAndPort address, NodeAccess access, RespReplyLimits? limits = null)
    {
        RespSocket socket;
        try
        {
            socket = RespSocket.Connect(address.Host, address.Port, access.ClientsTls,
                limits ?? RespReplyLimits.Default, access.TimeoutMs);
        }
        catch (TlsRejectedException error)
        {
            throw new TlsRejectedException($"no connection to {address}: {error.Message}", error);
        }
        catch (IOException error)
        {
            throw new ConnectFailedException($"no connection to {address}: {error.Message}", error);
        }
        var connection = new NodeConnection(socket, address);
        try
        {
            connection.Handshake(address, access);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Authenticates if there is a password, and verifies that the port speaks the Redis protocol.</summary>
    private void Handshake(HostAndPort address, NodeAccess access)
    {
        try
        {
            Call(access.AuthCommand ?? ["PING"]);
        }
        catch (RefusedException error) when (error.Message.StartsWith(TlsRejectedException.ErrorPrefix, StringComparison.Ordinal))
        {
            throw new TlsRejectedException($"the node at {address} says: {error.Message}", error);
        }
        catch (RefusedException) when (access.AuthCommand is null)
        {
            // Even an error reply proves that the server speaks RESP. The caller's first command reports the error if
            // it persists.
        }
        catch (NoResponseException error)
        {
            throw new NoResponseException($"no connection to {address}: {error.Message}", error);
        }
        catch (IOException error)
        {
            throw new OtherProtocolException(
                $"the server at {address} does not speak the Redis protocol ({error.Message}). "
                    + $"{ConnectionOptions.PortAdvice}", error);
        }
    }

    /// <summary>
    /// Raises the reply timeout for slow commands. It never shortens the wait that <c>--timeout</c> allows.
    /// </summary>
    internal void RaiseReplyTimeout(int replyLimitMs)
    {
        if (_socket.ReplyTimeoutMs != 0)
            _socket.ReplyTimeoutMs = Math.Max(_socket.ReplyTimeoutMs, replyLimitMs);
    }

    /// <summary>
    /// Sends a command and returns its reply. Throws <see cref="RefusedException"/> for an error reply, and
    /// <see cref="IOException"/> if the node does not respond.
    /// </summary>
    internal RespValue Call(params ReadOnlySpan<string> arguments)
    {
        using var command = new ByteWriter();
        command.Command(arguments);
        _socket.Send(command.Written);
        RespValue reply = _socket.Read();
        if (reply.IsError && reply.Bytes.Span.StartsWith("MOVED "u8))
        {
            throw new RefusedException($"{Address} is the port for cluster clients, which serves only some of the "
                + "keys. Use --node with the node's Redis port or its HTTP port");
        }
        return reply.IsError ? throw new RefusedException(TextOf(reply)) : reply;
    }

    internal static string TextOf(RespValue reply) => Encoding.UTF8.GetString(reply.Bytes.Span);

    public void Dispose() => _socket.Dispose();
}

/// <summary>A server responded at the address, but not in the expected protocol.</summary>
internal sealed class OtherProtocolException(string message, Exception inner) : IOException(message, inner);

/// <summary>A request was rejected. The message is the node's error reply, or the CLI's own explanation.</summary>
internal sealed class RefusedException(string message) : Exception(message)
{
    /// <summary>The message without a leading ERR or UNAVAILABLE error code.</summary>
    internal string Reason => Message.StartsWith("ERR ", StringComparison.Ordinal) || Message.StartsWith("UNAVAILABLE ", StringComparison.Ordinal)
        ? Message[(Message.IndexOf(' ', StringComparison.Ordinal) + 1)..]
        : Message;
}
