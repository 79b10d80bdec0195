using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Torc.Base;

namespace Torc.Server.Platform.Sockets;

/// <summary>An address that is served by event loops, not by the transport that HTTP uses.</summary>
/// <param name="address">Of this machine.</param>
/// <param name="port">0 for any.</param>
/// <param name="listening">A socket that listens there already, or null.</param>
/// <param name="door">Whom it takes; null: everybody.</param>
internal sealed class LoopEndPoint(IPAddress address, int port, Socket? listening = null, ConnectionLimit? door = null) : IPEndPoint(address, port)
{
    internal Socket? Listening => listening;

    internal ConnectionLimit Door => door ?? ConnectionLimit.Wide;
}

/// <summary>
/// Kestrel's transport for clients and peers: connections are spread over the event loops in turn. HTTP keeps Kestrel's own
/// transport, so that no request of it runs on a loop; TLS is a layer of Kestrel's between this and the handler.
/// </summary>
internal sealed class LoopTransport : IConnectionListenerFactory, IConnectionListenerFactorySelector, IDisposable
{
    private readonly EventLoop[] _loops;
    private int _next;

    internal LoopTransport(int loops, Func<Instant> clock, int ringBuffers, Action<Exception> fail)
    {
        _loops = new EventLoop[loops];
        for (int i = 0; i < loops; i++)
        {
            _loops[i] = new EventLoop(i, clock, ringBuffers, fail);
            _loops[i].Start();
        }
    }

    /// <summary>Sockets are served by io_uring, not by epoll.</summary>
    internal bool UsesRing => _loops[0].UsesRing;

    /// <summary>The loop that is home to the shard of this index.</summary>
    internal EventLoop LoopFor(int shard) => _loops[shard % _loops.Length];

    public bool CanBind(EndPoint endpoint) => endpoint is LoopEndPoint;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        const int backlog = 4_096;
        ConnectionLimit door = ((LoopEndPoint)endpoint).Door;
        if (endpoint is LoopEndPoint { Listening: { } listening })
            return ValueTask.FromResult<IConnectionListener>(new AcceptLoop(listening, door, Adopt));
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
        return ValueTask.FromResult<IConnectionListener>(new AcceptLoop(socket, door, Adopt));
    }

    /// <summary>Takes over a connected socket.</summary>
    internal ConnectionContext Adopt(Socket socket) => Adopt(socket, static () => { });

    /// <param name="socket">Connected.</param>
    /// <param name="closed">Is called when its descriptor has been given back.</param>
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
