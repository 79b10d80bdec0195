using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Torc.Platform.Sockets;

/// <summary>An endpoint of the HTTP port, with the socket that is already listening on it.</summary>
internal sealed class HttpEndPoint(IPEndPoint at, Socket listening) : IPEndPoint(at.Address, at.Port)
{
    internal Socket Listening => listening;
}

/// <summary>
/// The connections of the HTTP port, which use Kestrel's own transport. At the limit, a new connection evicts the
/// oldest, so that a health probe is always served. Requests take milliseconds, so the oldest connection is either idle
/// or a watch stream whose client will reconnect.
/// </summary>
internal sealed class HttpConnections(int connectionsMax, ILogger log) : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    private static readonly byte[] Busy = "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray();
    private readonly SocketConnectionContextFactory _sockets = new(new SocketConnectionFactoryOptions(), log);
    private readonly LinkedList<ConnectionContext> _open = [];

    /// <summary>
    /// The hard limit. It is twice the nominal limit, because evicted connections take time to close.
    /// </summary>
    internal ConnectionLimit Limit { get; } = new(2 * connectionsMax, Busy);

    internal int ConnectionsMax => connectionsMax;

    public bool CanBind(EndPoint endpoint) => endpoint is HttpEndPoint;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult<IConnectionListener>(new AcceptLoop(
            ((HttpEndPoint)endpoint).Listening, Limit,
            (socket, closed) => new Connection(_sockets.Create(socket), closed)));

    /// <summary>
    /// Connection middleware that tracks a connection while it is served, and evicts the oldest at the limit.
    /// </summary>
    internal async Task Serve(ConnectionContext connection, ConnectionDelegate next)
    {
        LinkedListNode<ConnectionContext> entry;
        ConnectionContext? oldest = null;
        lock (_open)
        {
            entry = _open.AddLast(connection);
            if (_open.Count > connectionsMax)
            {
                oldest = _open.First!.Value;
                _open.RemoveFirst();
            }
        }
        oldest?.Abort(new ConnectionAbortedException("the connection limit was reached"));
        try
        {
            await next(connection);
        }
        finally
        {
            lock (_open)
            {
                if (entry.List is not null)
                    _open.Remove(entry);
            }
        }
    }

    /// <summary>Wraps a connection to invoke a callback after its socket is closed.</summary>
    private sealed class Connection(ConnectionContext inner, Action closed) : ConnectionContext
    {
        public override string ConnectionId { get => inner.ConnectionId; set => inner.ConnectionId = value; }

        public override Microsoft.AspNetCore.Http.Features.IFeatureCollection Features => inner.Features;

        public override IDictionary<object, object?> Items { get => inner.Items; set => inner.Items = value; }

        public override System.IO.Pipelines.IDuplexPipe Transport { get => inner.Transport; set => inner.Transport = value; }

        public override CancellationToken ConnectionClosed { get => inner.ConnectionClosed; set => inner.ConnectionClosed = value; }

        public override EndPoint? LocalEndPoint { get => inner.LocalEndPoint; set => inner.LocalEndPoint = value; }

        public override EndPoint? RemoteEndPoint { get => inner.RemoteEndPoint; set => inner.RemoteEndPoint = value; }

        public override void Abort(ConnectionAbortedException abortReason) => inner.Abort(abortReason);

        public override async ValueTask DisposeAsync()
        {
            await inner.DisposeAsync();
            await base.DisposeAsync();
            closed();
        }
    }
}
