using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Torc.Platform.Sockets;

/// <summary>
/// TCP keepalive for client connections. The probes keep load balancers from dropping a quiet connection, and reveal a
/// blocked client or subscriber whose machine has vanished.
/// </summary>
internal static class TcpKeepAlive
{
    private const int Probes = 3;

    /// <summary>
    /// As in Redis, probing starts after the given idle time, and gives up after the same time again. 0 turns it off.
    /// </summary>
    internal static void Apply(ConnectionContext connection, int seconds)
    {
        Socket? socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        if (seconds == 0 || socket is null || socket.AddressFamily == AddressFamily.Unix)
            return;
        try
        {
            int intervalSeconds = Math.Max(1, seconds / Probes);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, seconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, intervalSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // The client has already disconnected, or the system lacks an option and uses its own timing.
        }
    }
}
