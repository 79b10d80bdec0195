using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace Torc.Platform.Sockets;

/// <summary>
/// Accepts the connections of one port, for any protocol. It stops only when it is closed, because accept errors (no
/// file descriptor, no memory, a client that has already disconnected) are transient.
/// </summary>
/// <param name="listening">The listening socket.</param>
/// <param name="limit">Limits the number of open connections.</param>
/// <param name="adopt">
/// Wraps a socket in a connection, which must call the given action when the socket is closed.
/// </param>
internal sealed class AcceptLoop(Socket listening, ConnectionLimit limit, Func<Socket, Action, ConnectionContext> adopt) : IConnectionListener
{
    private const int PauseMs = 10;
    private readonly Action _leave = limit.Leave;
    private volatile bool _isClosed;

    public EndPoint EndPoint { get; } = listening.LocalEndPoint!;

    /// <summary>Returns the next connection, or null if the listener is closed or the call is canceled.</summary>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            try
            {
                Socket socket = await listening.AcceptAsync(cancellationToken);
                limit.SetAcceptError("");
                if (!limit.TryEnter())
                    limit.Reject(socket);
                else if (TryAdopt(socket) is { } connection)
                    return connection;
            }
            catch (Exception) when (_isClosed || cancellationToken.IsCancellationRequested)
            {
                return null;
            }
            catch (SocketException error) when (error.SocketErrorCode is SocketError.ConnectionAborted or SocketError.ConnectionReset)
            {
                // The client disconnected before it was accepted.
            }
            catch (Exception error)
            {
                limit.SetAcceptError(error.Message);
                await Task.Delay(PauseMs, CancellationToken.None);
            }
        }
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        _isClosed = true;
        listening.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Wraps an accepted socket in a connection. Returns null if the client has already disconnected.
    /// </summary>
    private ConnectionContext? TryAdopt(Socket socket)
    {
        try
        {
            return adopt(socket, _leave);
        }
        catch (Exception error)
        {
            socket.Dispose();
            limit.Leave();
            if (error is SocketException) // a disconnected socket throws when its addresses are read
                return null;
            throw;
        }
    }
}
