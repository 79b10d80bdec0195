using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;

namespace Torc.Tests.Platform.Tls;

/// <summary>
/// An echo server that runs on an event loop behind a <see cref="TlsListener"/>. It echoes complete lines, and leaves a
/// partial line in the input buffer.
/// </summary>
internal sealed class EchoingPort : IAsyncDisposable
{
    private readonly TaskCompletionSource<Exception> _failed = new();
    private readonly IConnectionListener _listener;
    private int _readsOnLoop;

    internal EchoingPort(TlsPort port, TestCertificates files, params string[] settings)
    {
        TlsPolicy policy = TlsPolicy.Load(files.Settings(settings));
        Listener = new TlsListener(port, () => policy, files.Log);
        Transport = new LoopTransport(
            1, static () => new Instant(1, 1), RingQueue.InputBuffers, error => _failed.TrySetResult(error));
        _listener = Transport.BindAsync(new LoopEndPoint(IPAddress.Loopback, 0)).AsTask().GetAwaiter().GetResult();
        _ = Task.Run(Accept);
    }

    internal LoopTransport Transport { get; }

    internal TlsListener Listener { get; }

    internal HostAndPort Address => new("127.0.0.1", ((IPEndPoint)_listener.EndPoint).Port);

    /// <summary>The most recent connection that the TLS listener admitted.</summary>
    internal ConnectionContext? LastConnection { get; private set; }

    /// <summary>The number of reads whose continuation ran on the event loop's thread.</summary>
    internal int ReadsOnLoop => Volatile.Read(ref _readsOnLoop);

    internal TaskCompletionSource Cancelled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal NetworkStream Connect()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = 30_000 };
        socket.Connect(_listener.EndPoint);
        return new NetworkStream(socket, ownsSocket: true);
    }

    public async ValueTask DisposeAsync()
    {
        await _listener.DisposeAsync();
        await Task.Yield(); // Leave the event loop first, because it cannot join its own thread.
        Transport.Dispose();
        _failed.Task.IsCompleted.ShouldBeFalse();
    }

    private async Task Accept()
    {
        while (await _listener.AcceptAsync() is { } connection)
            _ = Serve(connection);
    }

    private async Task Serve(ConnectionContext connection)
    {
        await using (connection)
            await Listener.Serve(connection, Echo);
    }

    private async Task Echo(ConnectionContext connection)
    {
        LastConnection = connection;
        (PipeReader input, PipeWriter output) = (connection.Transport.Input, connection.Transport.Output);
        for (bool isDone = false; !isDone;)
        {
            ReadResult read = await input.ReadAsync();
            if (EventLoop.Current is not null)
                Interlocked.Increment(ref _readsOnLoop);
            if (read.IsCanceled)
                Cancelled.TrySetResult();
            byte[] bytes = read.Buffer.ToArray();
            int completeBytes = Array.LastIndexOf(bytes, (byte)'\n') + 1;
            input.AdvanceTo(read.Buffer.GetPosition(completeBytes), read.Buffer.End);
            isDone = (await output.WriteAsync(bytes.AsMemory(0, completeBytes))).IsCompleted || read.IsCompleted;
        }
        await output.CompleteAsync();
    }
}
