using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Threading.Tasks.Sources;
using Torc.Base;
using Torc.Platform.Disks;

namespace Torc.Platform.Sockets;

/// <summary>
/// The output side of a connection on an event loop. A flush completes when the kernel has accepted all of its bytes.
/// With io_uring, a small flush on the loop's thread is batched with the others of that loop iteration, and completes
/// at the start of the next. Any other flush sends immediately on the caller's thread, and the loop sends the remainder
/// when the socket becomes writable.
/// </summary>
internal sealed class LoopWriter(LoopSocket socket) : PipeWriter, IValueTaskSource<FlushResult>
{
    private const int InitialBytes = 4_096;
    private static readonly FlushResult Sent = new(isCanceled: false, isCompleted: false);
    private static readonly FlushResult Closed = new(isCanceled: false, isCompleted: true);
    private readonly Lock _gate = new();
    private ManualResetValueTaskSourceCore<FlushResult> _source;
    private byte[]? _bytes;
    private int _sent;
    private int _length;
    private bool _isFlushing;
    private bool _isEnded;

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        MakeRoom(sizeHint);
        return _bytes.AsMemory(_length);
    }

    public override Span<byte> GetSpan(int sizeHint = 0)
    {
        MakeRoom(sizeHint);
        return _bytes.AsSpan(_length);
    }

    public override void Advance(int bytes) => _length += bytes;

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        bool isQueued;
        lock (_gate)
        {
            if (_isEnded)
            {
                Release();
                return ValueTask.FromResult(Closed);
            }
            if (_length == _sent)
                return ValueTask.FromResult(Sent);
            isQueued = socket.TrySend(_bytes.AsSpan(_sent, _length - _sent));
            if (isQueued)
                Release();
            else if (SendAll() || _isEnded)
                return ValueTask.FromResult(_isEnded ? Closed : Sent);
            _source.Reset();
            _isFlushing = true;
        }
        if (!isQueued)
            socket.AwaitWritable();
        return new ValueTask<FlushResult>(this, _source.Version);
    }

    public override void CancelPendingFlush()
    {
        // Cancellation is not needed, because aborting the connection completes a pending flush.
    }

    /// <summary>
    /// Shuts down the output, so the other side sees the end of the stream after the flushed data. The socket stays
    /// open until the connection is disposed.
    /// </summary>
    public override void Complete(Exception? exception = null) => socket.EndOutput();

    /// <summary>Whether a flush is pending.</summary>
    internal bool IsFlushing => Volatile.Read(ref _isFlushing);

    /// <summary>Continues the pending flush when the socket becomes writable. Loop thread only.</summary>
    internal void OnWritable()
    {
        bool hasMore;
        lock (_gate)
        {
            if (!_isFlushing)
                return;
            _isFlushing = hasMore = !SendAll() && !_isEnded;
        }
        if (hasMore)
            socket.AwaitWritable();
        else
            _source.SetResult(_isEnded ? Closed : Sent);
    }

    /// <summary>
    /// Completes a send that <see cref="LoopSocket.TrySend"/> queued. If the send failed, the socket is shut down, so
    /// that the reader notices. Loop thread only.
    /// </summary>
    internal void OnSent(bool succeeded)
    {
        if (!succeeded)
            socket.Shutdown();
        lock (_gate)
        {
            _isEnded |= !succeeded;
            if (!_isFlushing)
                return;
            _isFlushing = false;
        }
        _source.SetResult(_isEnded ? Closed : Sent);
    }

    /// <summary>Stops all sending, and completes the pending flush. Thread-safe.</summary>
    internal void End()
    {
        bool wasFlushing;
        lock (_gate)
        {
            _isEnded = true;
            wasFlushing = _isFlushing;
            _isFlushing = false;
            if (wasFlushing)
                Release(); // Without a pending flush, another thread may still be writing to the buffer.
        }
        if (wasFlushing)
            _source.SetResult(Closed);
    }

    FlushResult IValueTaskSource<FlushResult>.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<FlushResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<FlushResult>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    private void MakeRoom(int sizeHint)
    {
        int needed = Math.Max(sizeHint, 1);
        if (_bytes is null)
        {
            _bytes = ArrayPool<byte>.Shared.Rent(Math.Max(needed, InitialBytes));
            _sent = _length = 0;
        }
        else if (_bytes.Length - _length < needed)
        {
            int unsent = _length - _sent;
            byte[] larger = ArrayPool<byte>.Shared.Rent(unsent + Math.Max(needed, unsent));
            _bytes.AsSpan(_sent, unsent).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_bytes);
            _bytes = larger;
            _sent = 0;
            _length = unsent;
        }
    }

    /// <summary>Sends as much as possible without blocking. Returns true if everything was sent.</summary>
    private unsafe bool SendAll()
    {
        if (PortableMode.IsOn)
            return SendAllPortably();
        while (_sent < _length)
        {
            nint sent;
            fixed (byte* first = &_bytes![_sent])
                sent = Epoll.Send(socket.Descriptor, first, _length - _sent, Epoll.DontWait | Epoll.NoSignal);
            if (sent > 0)
            {
                _sent += (int)sent;
                continue;
            }
            switch (Libc.LastError)
            {
                case Libc.Interrupted:
                    continue;
                case Libc.WouldBlock:
                    return false;
                default:
                    // The connection is broken, which the reader will report.
                    _isEnded = true;
                    Release();
                    return false;
            }
        }
        Release();
        return true;
    }

    private bool SendAllPortably()
    {
        SocketError error = SocketError.Success;
        while (_sent < _length && error == SocketError.Success)
            _sent += socket.Socket.Send(_bytes.AsSpan(_sent, _length - _sent), SocketFlags.None, out error);
        if (error == SocketError.WouldBlock)
            return false;
        _isEnded |= error != SocketError.Success;
        Release();
        return error == SocketError.Success;
    }

    private void Release()
    {
        if (_bytes is not null)
            ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = null;
        _sent = _length = 0;
    }
}
