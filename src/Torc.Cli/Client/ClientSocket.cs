using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;

namespace Torc.Cli.Client;

/// <summary>Nothing accepted the connection, or the host name is unknown.</summary>
internal sealed class ConnectFailedException(string message, Exception? inner = null) : IOException(message, inner);

/// <summary>The server stayed silent for the whole timeout.</summary>
internal sealed class NoResponseException(string message, Exception? inner = null) : IOException(message, inner)
{
    internal static NoResponseException After(int timeoutMs, Exception? inner = null) =>
        new($"no response within {timeoutMs / 1000.0} s; use --timeout to wait longer", inner);
}

/// <summary>
/// Opens blocking connections for the client commands. The timeout applies to each wait for the server and is enforced
/// by the socket. A timer around the whole request would also count the time that this process needs to load and
/// compile its code, which on an overloaded machine is longer than the time that the node needs to answer.
/// </summary>
internal static class ClientSocket
{
    /// <param name="timeoutMs">The limit for connecting and for each later read or write; 0 means no limit.</param>
    internal static Socket Connect(string host, int port, int timeoutMs)
    {
        IOException? failure = null;
        foreach (IPAddress address in Resolve(host))
        {
            try
            {
                return Connect(new IPEndPoint(address, port), timeoutMs);
            }
            catch (SocketException error)
            {
                failure = error.SocketErrorCode == SocketError.TimedOut
                    ? NoResponseException.After(timeoutMs, error)
                    : new ConnectFailedException(new SocketException((int)error.SocketErrorCode).Message, error);
            }
        }
        throw failure ?? new ConnectFailedException($"{host} has no address");
    }

    /// <summary>Performs the TLS handshake. The stream owns the socket, also when the handshake fails.</summary>
    internal static SslStream Secure(Socket socket, TlsClient tls, string host)
    {
        int timeoutMs = socket.ReceiveTimeout;
        var ssl = new SslStream(new NetworkStream(socket, ownsSocket: true));
        try
        {
            tls.Handshake(ssl, host);
            return ssl;
        }
        catch (TlsRejectedException error)
        {
            ssl.Dispose();
            if (IsTimeout(error))
                throw NoResponseException.After(timeoutMs, error);
            throw;
        }
    }

    /// <summary>
    /// Whether the root cause is a socket timeout, which streams, TLS and HTTP each wrap in their own exception.
    /// </summary>
    internal static bool IsTimeout(Exception error) =>
        error.GetBaseException() is SocketException { SocketErrorCode: SocketError.TimedOut };

    /// <summary>Whether the host was reached, and nothing listens on the port.</summary>
    internal static bool IsRefusal(Exception error) =>
        error.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };

    private static IPAddress[] Resolve(string host)
    {
        try
        {
            return IPAddress.TryParse(host, out IPAddress? address) ? [address] : Dns.GetHostAddresses(host);
        }
        catch (Exception error) when (error is SocketException or ArgumentException)
        {
            throw new ConnectFailedException(error.Message, error);
        }
    }

    private static Socket Connect(IPEndPoint server, int timeoutMs)
    {
        var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Blocking = false;
            BeginConnect(socket, server);
            TimeSpan limit = timeoutMs == 0 ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(timeoutMs);
            // On Windows, a socket that failed to connect does not become writable.
            List<Socket> writable = [socket], failed = [socket];
            SocketSelect.Wait(null, writable, failed, limit);
            int result = writable.Count + failed.Count > 0
                ? (int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!
                : (int)SocketError.TimedOut;
            if (result != (int)SocketError.Success)
                throw new SocketException(result);
            socket.Blocking = true;
            socket.NoDelay = true;
            socket.SendTimeout = timeoutMs;
            socket.ReceiveTimeout = timeoutMs;
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static void BeginConnect(Socket socket, IPEndPoint server)
    {
        try
        {
            socket.Connect(server);
        }
        catch (SocketException error) when (error.SocketErrorCode == SocketError.WouldBlock)
        {
            // The connection is being established.
        }
    }
}
