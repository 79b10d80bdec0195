using System.Net.Sockets;

namespace Torc.Platform.Sockets;

/// <summary>
/// Limits the open connections of one kind (clients, peers or HTTP) across all ports that accept them. Each connection
/// needs a file descriptor, so separate limits keep one kind from starving the others. Thread-safe.
/// </summary>
/// <param name="connectionsMax">The maximum number of open connections.</param>
/// <param name="rejection">The bytes sent to a connection over the limit before it is closed. May be empty.</param>
internal sealed class ConnectionLimit(int connectionsMax, byte[] rejection)
{
    private const int UnreadBytesMax = 4_096;
    private int _open;
    private string _acceptError = "";

    /// <summary>A limit that admits every connection.</summary>
    internal static ConnectionLimit Unlimited { get; } = new(int.MaxValue, []);

    internal int ConnectionsMax => connectionsMax;

    internal int OpenCount => Volatile.Read(ref _open);

    /// <summary>The reason why accepting connections currently fails, or empty.</summary>
    internal string AcceptError => Volatile.Read(ref _acceptError);

    /// <summary>Counts a new connection. Returns false if the limit has been reached.</summary>
    internal bool TryEnter()
    {
        if (Interlocked.Increment(ref _open) <= connectionsMax)
            return true;
        Leave();
        return false;
    }

    /// <summary>Stops counting a connection, after its file descriptor has been closed.</summary>
    internal void Leave() => Interlocked.Decrement(ref _open);

    /// <summary>Records the error of the latest accept call, or an empty string if it succeeded.</summary>
    internal void SetAcceptError(string problem)
    {
        if (_acceptError != problem)
            Volatile.Write(ref _acceptError, problem);
    }

    /// <summary>Sends the rejection message and closes the socket, without blocking.</summary>
    internal void Reject(Socket socket)
    {
        try
        {
            // Closing with unread input would send a TCP reset, and the client could lose the message.
            if (socket.Available > 0)
                socket.Receive(new byte[Math.Min(socket.Available, UnreadBytesMax)]);
            if (rejection.Length > 0)
                socket.Send(rejection);
            socket.Shutdown(SocketShutdown.Send);
        }
        catch (SocketException)
        {
            // The client has already disconnected.
        }
        socket.Dispose();
    }
}
