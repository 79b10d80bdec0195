using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Torc.Base;

namespace Torc.Platform.Sockets;

/// <summary>An address that is served by event loops, not by the transport that HTTP uses.</summary>
/// <param name="address">The local address.</param>
/// <param name="port">The port, or 0 for any free port.</param>
/// <param name="listening">A socket that is already listening on this endpoint, or null.</param>
/// <param name="limit">The connection limit, or null for no limit.</param>
internal sealed class LoopEndPoint(IPAddress address, int port, Socket? listening = null, ConnectionLimit? limit = null) : IPEndPoint(address, port)
{
    internal Socket? Listening => listening;

    internal ConnectionLimit Limit => limit ?? ConnectionLimit.Unlimited;
}

/// <summary>
/// The Kestrel transport for clients and peers, which assigns connections to the event loops round-robin. HTTP uses
/// Kestrel's default transport, so that HTTP requests never run on a loop. TLS is middleware between this transport and
/// the connection handler.
/// </summary>
internal sealed class LoopTransport : IConnectionListenerFactory, IConnectionListenerFactorySelector, IDisposable
{
    private readonly EventLoop[] _loops;
    private int _next;

    internal LoopTransport(int loops, Func<Instant> clock, int ioUringBuffers, Action<Exception> fail)
    {
        _loops = new EventLoop[loops];
        for (int i = 0; i < loops; i++)
        {
            _loops[i] = new EventLoop(i, clock, ioUringBuffers, fail);
            _loops[i].Start();
        }
    }

    /// <summary>Whether the loops use io_uring instead of epoll.</summary>
    internal bool UsesIoUring => _loops[0].UsesIoUring;

    /// <summary>Returns the loop to which a shard is assigned.</summary>
    internal EventLoop LoopFor(int shard) => _loops[shard % _loops.Length];

    public bool CanBind(EndPoint endpoint) => endpoint is LoopEndPoint;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        const int backlog = 4_096;
        ConnectionLimit limit = ((LoopEndPoint)endpoint).Limit;
        if (endpoint is LoopEndPoint { Listening: { } listening })
            return ValueTask.FromResult<IConnectionListener>(new AcceptLoop(listening, limit, Adopt));
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(endpoint);
            socket.Listen(backlog);
        }
        catch (SocketException error)
        {
            socket.Dispose();
            if (error.SocketErrorCode == SocketError.AddressAlreadyInUse)
                throw new AddressInUseException(error.Message, error);
            throw;
        }
        return ValueTask.FromResult<IConnectionListener>(new AcceptLoop(socket, limit, Adopt));
    }

    /// <summary>Takes over a connected socket.</summary>
    internal ConnectionContext Adopt(Socket socket) => Adopt(socket, static () => { });

    /// <param name="socket">A connected socket.</param>
    /// <param name="closed">Called after the socket's descriptor has been closed.</param>
    private LoopConnection Adopt(Socket socket, Action closed)
    {
        uint next = (uint)Interlocked.Increment(ref _next);
        if (socket.AddressFamily != AddressFamily.Unix)
            socket.NoDelay = true;
        EndPoint? local = socket.LocalEndPoint, remote = socket.RemoteEndPoint;
        return new LoopConnection(new LoopSocket(_loops[next % (uint)_loops.Length], socket, closed), local, remote);
    }

    public void Dispose()
    {
        foreach (EventLoop loop in _loops)
            loop.Dispose();
    }

    private sealed class LoopConnection : DefaultConnectionContext
    {
        private readonly LoopSocket _socket;

        internal LoopConnection(LoopSocket socket, EndPoint? local, EndPoint? remote)
            : base(Guid.NewGuid().ToString("N"))
        {
            _socket = socket;
            LocalEndPoint = local;
            RemoteEndPoint = remote;
            Transport = new Pipes(socket.Reader, socket.Writer);
            Features.Set<IConnectionSocketFeature>(socket);
        }

        public override void Abort(ConnectionAbortedException abortReason) => _socket.Abort(abortReason);

        public override ValueTask DisposeAsync()
        {
            _socket.Close();
            return base.DisposeAsync();
        }

        private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
    }
}
