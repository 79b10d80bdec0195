using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Torc.Base;

namespace Torc.Platform.Sockets;

/// <summary>
/// A connected socket that belongs to an event loop, with its reader, writer and I/O state. The loop's thread does all
/// I/O, except that other threads can send directly. The loop closes the socket only after it has stopped the writer,
/// because a later send could reach a file descriptor that has been reused.
/// </summary>
internal sealed class LoopSocket : IConnectionSocketFeature
{
    private readonly EventLoop _loop;
    private readonly Socket _socket;
    private readonly Action _closed;

    internal LoopSocket(EventLoop loop, Socket socket, Action closed)
    {
        _loop = loop;
        _socket = socket;
        _closed = closed;
        Descriptor = (int)socket.Handle;
        if (PortableMode.IsOn)
            socket.Blocking = false; // The Linux code passes MSG_DONTWAIT with each call instead.
        Reader = new LoopReader(this);
        Writer = new LoopWriter(this);
    }

    internal int Descriptor { get; }

    internal EventLoop Loop => _loop;

    public Socket Socket => _socket;

    internal LoopReader Reader { get; }

    internal LoopWriter Writer { get; }

    /// <summary>Whether the socket is closed, so that its descriptor may have been reused. Loop thread only.</summary>
    internal bool IsClosed { get; private set; }

    /// <summary>Whether a receive is pending. Loop thread only.</summary>
    internal bool IsReceiving { get; private set; }

    /// <summary>
    /// The user data of this socket's events in <see cref="EpollQueue"/>, or 0 if it is not registered.
    /// </summary>
    internal ulong Registration { get; set; }

    /// <summary>The events for which <see cref="EpollQueue"/> has registered this socket.</summary>
    internal uint Interest { get; set; }

    /// <summary>Requests more input for the reader. Thread-safe.</summary>
    internal void Receive()
    {
        if (IsOnLoop)
            ReceiveNow();
        else
            _loop.Post(ReceiveNow);
    }

    /// <summary>Passes received data to <see cref="LoopReader.OnReceived"/>. Loop thread only.</summary>
    internal bool OnReceived(byte[] bytes, int start, int received)
    {
        IsReceiving = false;
        return Reader.OnReceived(bytes, start, received);
    }

    /// <summary>
    /// Calls <see cref="ISocketQueue.TrySend"/> on the loop's thread, and returns false on any other thread.
    /// </summary>
    internal bool TrySend(ReadOnlySpan<byte> bytes) => IsOnLoop && _loop.Queue.TrySend(this, bytes);

    /// <summary>Asks the loop to notify the writer when the socket becomes writable. Thread-safe.</summary>
    internal void AwaitWritable()
    {
        if (IsOnLoop)
            AwaitWritableNow();
        else
            _loop.Post(AwaitWritableNow);
    }

    /// <summary>Schedules an action on this socket's loop. Thread-safe.</summary>
    internal void Post(Action work) => _loop.Post(work);

    /// <summary>Shuts down both directions immediately, and discards unsent output. Thread-safe.</summary>
    internal void Abort(Exception error)
    {
        Reader.FailFutureReads(error);
        Shutdown();
        _loop.Post(() => Reader.Fail(error));
        Writer.End();
    }

    /// <summary>Shuts the socket down, and has the loop close its descriptor. Thread-safe.</summary>
    internal void Close()
    {
        Shutdown();
        _loop.Post(CloseNow);
    }

    /// <summary>
    /// Shuts down both directions, which notifies the other side and completes pending I/O. Thread-safe.
    /// </summary>
    internal void Shutdown() => Shutdown(SocketShutdown.Both);

    /// <summary>Shuts down the output. The other side can still send. Thread-safe.</summary>
    internal void EndOutput() => Shutdown(SocketShutdown.Send);

    private void Shutdown(SocketShutdown directions)
    {
        try
        {
            _socket.Shutdown(directions);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // The socket is already disconnected or closed.
        }
    }

    private bool IsOnLoop => EventLoop.Current == _loop;

    private void ReceiveNow()
    {
        if (IsClosed || IsReceiving)
            return;
        IsReceiving = true;
        _loop.Queue.Receive(this);
    }

    private void AwaitWritableNow()
    {
        if (!IsClosed)
            _loop.Queue.AwaitWritable(this);
    }

    private void CloseNow()
    {
        if (IsClosed)
            return;
        IsClosed = true;
        Writer.End();
        Reader.Fail(new IOException("the connection is closed"));
        _loop.Queue.Deregister(this);
        _socket.Dispose();
        _closed();
    }
}
