using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Platform.Disks;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;

namespace Torc.Hosting.Clients;

/// <summary>Creates the session and connection object for a new client of a running node.</summary>
internal delegate ClientConnection ClientOpener(ConnectionContext connection, long id, string address, string localAddress, bool isClusterClient);

/// <summary>
/// Handles new connections on all client ports. It sends an error to clients that exceed the connection limit or that
/// protected mode rejects, answers with LOADING until the node is ready, and serves all others.
/// </summary>
internal sealed class RespListener(ClientRegistry clients, Func<int> clientsMax, Exposure exposure, DescriptorBudget descriptors, ILogger log)
{
    private static readonly byte[] TooMany = "-ERR max number of clients reached\r\n"u8.ToArray();
    private static readonly byte[] Stopping =
        "-LOADING this node is shutting down; connect to another node, or try again after it has restarted\r\n"u8.ToArray();
    private static readonly byte[] Denied = Encoding.UTF8.GetBytes(TlsPort.Clients.Refusal(Exposure.ProtectedModeError));
    private readonly ConcurrentDictionary<long, ConnectionContext> _loadingClients = new();
    private volatile ClientOpener? _open;
    private PauseBarrier? _barrier;
    private volatile bool _isStopping;

    /// <summary>
    /// The connection limit that the client ports share, with a few extra slots for sending errors to rejected clients.
    /// </summary>
    internal ConnectionLimit Limit { get; } = new(descriptors.Clients + DescriptorBudget.RejectionSlots, TooMany);

    internal bool IsStarted => _open is not null;

    internal bool IsStopping => _isStopping;

    /// <summary>Starts serving clients, including those that connected during loading.</summary>
    internal void Start(ClientOpener open, PauseBarrier barrier)
    {
        _barrier = barrier;
        _open = open;
        foreach ((_, ConnectionContext connection) in _loadingClients)
            connection.Transport.Input.CancelPendingRead();
    }

    /// <summary>Rejects new clients from now on.</summary>
    internal void Stop() => _isStopping = true;

    /// <summary>The reason why new clients cannot be accepted, or null if they can.</summary>
    internal string? Problem => clients.Count >= ClientsMax
        ? $"no more clients are accepted: {clients.Count} are connected, which is the most that maxclients and the "
        + "open file limit allow"
        : Limit.AcceptError.Length > 0 ? $"cannot accept client connections: {Limit.AcceptError}"
        : null;

    /// <param name="connection">The new connection.</param>
    /// <param name="isClusterClient">Whether it arrived on the port for Redis Cluster clients.</param>
    internal async Task OnConnected(ConnectionContext connection, bool isClusterClient)
    {
        long id = clients.NextId();
        if (_open is null && !await ServeWhileLoading(connection, id, isClusterClient))
            return;
        // After the process was suspended, wait until it has caught up with the cluster, because the current ACL users
        // decide whether a new connection has to log in.
        await _barrier!.WhenOpen();
        if (_isStopping)
        {
            await LingeringClose.Close(connection.Transport, MemcachedPort.TranslateError(connection, Stopping));
            return;
        }
        if (Denies(connection))
        {
            await LingeringClose.Close(connection.Transport, MemcachedPort.TranslateError(connection, Denied));
            return;
        }
        if (RejectIfFull())
        {
            await LingeringClose.Close(connection.Transport, MemcachedPort.IsMemcached(connection) ? MemcachedPort.TooMany : TooMany);
            return;
        }
        (string remote, string local) = AddressesOf(connection);
        ClientConnection client = _open!(connection, id, remote, local, isClusterClient);
        clients.Add(client);
        try
        {
            await client.Run();
        }
        finally
        {
            clients.Remove(client);
            log.ClientClosed(id, client.Address, client.EndReason.Length > 0 ? client.EndReason : "it disconnected");
        }
    }

    /// <summary>Returns whether protected mode rejects a new client, and counts the rejection.</summary>
    internal bool Denies(ConnectionContext connection) => CountIfRejected(exposure.Denies(connection));

    /// <summary>Returns whether a new client would exceed the connection limit, and counts the rejection.</summary>
    internal bool RejectIfFull() => CountIfRejected(clients.Count >= ClientsMax);

    private bool CountIfRejected(bool isRejected)
    {
        if (isRejected)
            clients.CountRejected();
        return isRejected;
    }

    private int ClientsMax => Math.Min(clientsMax(), descriptors.ClientsMaxWith(LibcFile.OpenCount));

    /// <summary>
    /// Serves a client during loading. Returns true once the node is ready, or false if the connection has ended.
    /// </summary>
    private async Task<bool> ServeWhileLoading(ConnectionContext connection, long id, bool isClusterClient)
    {
        _loadingClients[id] = connection;
        try
        {
            return await new LoadingClient(connection.Transport, () => _open is not null, isClusterClient, MemcachedPort.IsMemcached(connection)).Run();
        }
        finally
        {
            _loadingClients.TryRemove(id, out _);
        }
    }

    /// <summary>As in Redis, both ends of a Unix socket are shown as its path with port 0.</summary>
    private static (string Remote, string Local) AddressesOf(ConnectionContext connection)
    {
        if (connection.LocalEndPoint is not UnixDomainSocketEndPoint socket)
            return ($"{connection.RemoteEndPoint}", $"{connection.LocalEndPoint}");
        string address = $"{Path.GetFullPath(socket.ToString())}:0";
        return (address, address);
    }
}
