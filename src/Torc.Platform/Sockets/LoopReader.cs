using System.Buffers;
using System.IO.Pipelines;
using System.Threading.Tasks.Sources;
using Microsoft.AspNetCore.Connections;
using Torc.Platform.Disks;

namespace Torc.Platform.Sockets;

/// <summary>
/// The input side of a connection on an event loop. Data arrives in a buffer that the loop's sockets share, and the
/// pending read completes inline on the loop's thread. Unconsumed bytes are copied to a private buffer. The socket is
/// read only while a read is pending, so TCP flow control throttles a client that sends faster than it is served.
/// </summary>
internal sealed class LoopReader(LoopSocket socket) : PipeReader, IValueTaskSource<ReadResult>
{
    private const int FreeBytesMin = 4_096;
    private const int GrowBytesMin = 64 * 1024;
    private readonly Lock _gate = new();
    private ManualResetValueTaskSourceCore<ReadResult> _source;
    private byte[]? _bytes;
    private int _start;
    private int _end;
    private bool _isShared;
    private bool _isAllExamined = true;
    private bool _isWaiting;
    private bool _isCancelled;
    private bool _isEnded;
    private ArraySegment<byte> _stashed;
    private Exception? _error;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested)
            return ValueTask.FromCanceled<ReadResult>(cancellationToken);
        lock (_gate)
        {
            if (_error is not null)
                return ValueTask.FromException<ReadResult>(_error);
            TakeStashed();
            if (IsReady)
                return ValueTask.FromResult(TakeResult());
            _source.Reset();
            _isWaiting = true;
        }
        socket.Receive();
        var read = new ValueTask<ReadResult>(this, _source.Version);
        return cancellationToken.CanBeCanceled ? WithCancellation(read, cancellationToken) : read;
    }

    public override bool TryRead(out ReadResult result)
    {
        lock (_gate)
        {
            TakeStashed();
            bool ready = _error is null && IsReady;
            result = ready ? TakeResult() : default;
            return ready;
        }
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        lock (_gate)
        {
            if (_bytes is null)
                return;
            _isAllExamined = examined.GetObject() is null || examined.GetInteger() == _end;
            _start = consumed.GetObject() is null ? _start : consumed.GetInteger();
            if (_start == _end)
                ReleaseBuffer();
            else if (_isShared)
                MoveToOwnBuffer();
        }
    }

    public override void CancelPendingRead() => socket.Post(() =>
    {
        ReadResult result;
        lock (_gate)
        {
            _isCancelled = true;
            if (!_isWaiting)
                return;
            _isWaiting = false;
            result = TakeResult();
        }
        _source.SetResult(result);
    });

    public override void Complete(Exception? exception = null)
    {
        lock (_gate)
            ReleaseBuffer();
    }

    /// <summary>Makes all further reads fail with this exception, even if more data arrives. Thread-safe.</summary>
    internal void FailFutureReads(Exception error)
    {
        lock (_gate)
            _error ??= error;
    }

    /// <summary>Delivers received data, and completes the pending read. Loop thread only.</summary>
    /// <param name="bytes">The buffer that holds the data.</param>
    /// <param name="start">The offset of the data.</param>
    /// <param name="received">The length of the data, 0 at the end of the stream, or a negated errno.</param>
    /// <returns>True if the reader has taken ownership of the array.</returns>
    internal bool OnReceived(byte[] bytes, int start, int received)
    {
        if (received < 0 || Volatile.Read(ref _error) is not null)
        {
            Fail(Volatile.Read(ref _error)
                ?? new ConnectionResetException($"the connection failed: {Libc.Describe(-received)}"));
            return false;
        }
        ReadResult result;
        lock (_gate)
        {
            _isEnded = received == 0;
            if (!_isWaiting)
            {
                // The read was canceled, and its caller may still be using the buffer, so keep this data aside.
                _stashed = new ArraySegment<byte>(bytes, start, received);
                return received > 0;
            }
            Add(bytes, start, received);
            _isWaiting = false;
            result = TakeResult();
        }
        _source.SetResult(result);
        lock (_gate)
        {
            bool isInUse = _isShared && _bytes == bytes; // The consumer has not called AdvanceTo yet.
            if (isInUse)
                _isShared = false;
            return isInUse;
        }
    }

    /// <summary>
    /// Fails the pending read and all later reads, because the connection has ended. Loop thread only.
    /// </summary>
    internal void Fail(Exception error)
    {
        bool wasWaiting;
        lock (_gate)
        {
            error = _error ??= error;
            wasWaiting = _isWaiting;
            _isWaiting = false;
        }
        if (wasWaiting)
            _source.SetException(error);
    }

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<ReadResult>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    private bool IsReady => (_end > _start && !_isAllExamined) || _isEnded || _isCancelled;

    private static async ValueTask<ReadResult> WithCancellation(ValueTask<ReadResult> read, CancellationToken cancellationToken) =>
        await read.AsTask().WaitAsync(cancellationToken);

    private ReadResult TakeResult()
    {
        ReadOnlySequence<byte> unread = _end > _start ? new ReadOnlySequence<byte>(_bytes!, _start, _end - _start) : ReadOnlySequence<byte>.Empty;
        var result = new ReadResult(unread, _isCancelled, _isEnded);
        _isCancelled = false;
        return result;
    }

    private void TakeStashed()
    {
        if (_stashed.Count == 0)
            return;
        Add(_stashed.Array!, _stashed.Offset, _stashed.Count);
        _isShared = false;
        _stashed = default;
    }

    /// <summary>Appends received data. The consumer must not be using the buffer.</summary>
    private void Add(byte[] bytes, int start, int count)
    {
        _isAllExamined = false;
        if (count == 0)
            return;
        if (_bytes is null)
        {
            _bytes = bytes;
            _isShared = true;
            _start = start;
            _end = start + count;
            return;
        }
        if (_bytes.Length - _end < count)
        {
            int unread = _end - _start;
            byte[] larger = ArrayPool<byte>.Shared.Rent(unread + Math.Max(unread, GrowBytesMin));
            _bytes.AsSpan(_start, unread).CopyTo(larger);
            ReleaseBuffer();
            _bytes = larger;
            _end = unread;
        }
        bytes.AsSpan(start, count).CopyTo(_bytes.AsSpan(_end));
        _end += count;
    }

    private void ReleaseBuffer()
    {
        if (_bytes is not null && !_isShared)
            ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = null;
        _isShared = false;
        _start = _end = 0;
    }

    private void MoveToOwnBuffer()
    {
        int unread = _end - _start;
        byte[] own = ArrayPool<byte>.Shared.Rent(unread + FreeBytesMin);
        _bytes.AsSpan(_start, unread).CopyTo(own);
        _bytes = own;
        _isShared = false;
        _start = 0;
        _end = unread;
    }
}
