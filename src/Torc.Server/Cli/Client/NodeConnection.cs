using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Server.Platform.Settings;
using Torc.Server.Platform.Tls;

namespace Torc.Server.Cli.Client;

/// <summary>
/// One connection to a node's door for Redis clients, for the commands of the command line that change something: those take the password
/// that every client needs. It waits for each reply, and not for long.
/// </summary>
internal sealed class NodeConnection : IDisposable
{
    private readonly RespSocket _socket;

    private NodeConnection(RespSocket socket, HostAndPort address)
    {
        _socket = socket;
        Address = address;
    }

    /// <summary>For pipelines.</summary>
    internal RespSocket Socket => _socket;

    /// <summary>The node's Redis address, also when it was opened by its HTTP address.</summary>
    internal HostAndPort Address { get; }

    /// <summary>Takes either address of a node. Throws <see cref="IOException"/> with one line that says what is wrong.</summary>
    internal static NodeConnection Open(string address, NodeAccess access)
    {
        HostAndPort given = ConnectionOptions.ParseNode(address);
        try
        {
            return OpenExactly(given, access);
        }
        catch (IOException error) when (error is OtherProtocolException or TlsRejectedException)
        {
            if (NodePorts.ForClients(given, access) is not { } clients)
                throw;
            return NodePorts.Follow(given, clients, "Redis", () => OpenExactly(clients, access));
        }
    }

    /// <summary>The same with the port for Redis clients only.</summary>
    internal static NodeConnection OpenExactly(HostAndPort address, NodeAccess access, RespReplyLimits? limits = null)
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
            connection.Greet(address, access);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Gives the password, and finds out whether that is a port for Redis clients at all.</summary>
    private void Greet(HostAndPort address, NodeAccess access)
    {
        try
        {
            Call(access.Login ?? ["PING"]);
        }
        catch (RefusedException error) when (error.Message.StartsWith(TlsRejectedException.Word, StringComparison.Ordinal))
        {
            throw new TlsRejectedException($"the node at {address} says: {error.Message}", error);
        }
        catch (RefusedException) when (access.Login is null)
        {
            // It speaks the protocol. What it refuses it says again.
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

    /// <summary>For commands that take long. It never shortens the wait that <c>--timeout</c> allows.</summary>
    internal void WaitAtLeast(int replyLimitMs)
    {
        if (_socket.ReplyLimitMs != 0)
            _socket.ReplyLimitMs = Math.Max(_socket.ReplyLimitMs, replyLimitMs);
    }

    /// <summary>The reply. Throws <see cref="RefusedException"/> for an error, and <see cref="IOException"/> when the node does not answer.</summary>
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

/// <summary>Something answers there, and not as a server for Redis clients does.</summary>
internal sealed class OtherProtocolException(string message, Exception inner) : IOException(message, inner);

/// <summary>A node answered with an error; the message is what it said.</summary>
internal sealed class RefusedException(string message) : Exception(message)
{
    /// <summary>The message without a first word that is for programs.</summary>
    internal string Words => Message.StartsWith("ERR ", StringComparison.Ordinal) || Message.StartsWith("UNAVAILABLE ", StringComparison.Ordinal)
        ? Message[(Message.IndexOf(' ', StringComparison.Ordinal) + 1)..]
        : Message;
}
