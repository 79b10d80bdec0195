using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Platform.Runtime;

namespace Torc.Platform.Sockets;

/// <summary>
/// Sends bytes in order over one connection, from any thread and without blocking. While the connection keeps up, the
/// bytes go straight to its pipe. Otherwise they are buffered here, and the connection is closed if the buffer exceeds
/// a limit. A peer that does not read therefore costs bounded memory and blocks no thread. On an event loop, the output
/// of one round (loop iteration) is sent in one write at the end of the round.
/// </summary>
/// <param name="pipe">The output of the connection.</param>
/// <param name="waitingBytesMax">The maximum number of buffered bytes.</param>
/// <param name="end">Closes the connection with the given reason.</param>
/// <param name="caughtUp">
/// Called when <see cref="HasBackpressure"/> becomes false. It can run on any thread, and while that thread holds its own
/// locks.
/// </param>
internal sealed class PipeSender(PipeWriter pipe, long waitingBytesMax, Action<string> end, Action? caughtUp = null) : IRoundWork, IDisposable
{
    internal const long BackpressureBytesDefault = 1 << 20;

    /// <summary>If a round sends more than this to one connection, the flush starts before the round ends.</summary>
    private const int FlushAtBytes = 1 << 20;

    /// <summary>
    /// Buffered bytes are flushed in parts of this size, so that each completed flush shows that the other side is
    /// still reading.
    /// </summary>
    private const int PartBytes = 256 * 1024;

    /// <summary>
    /// A fast reader never fills the socket, so without this limit it would monopolize the event loop.
    /// </summary>
    private const int PartsPerRoundMax = 4;

    private readonly Lock _gate = new();
    private readonly ByteBlocks _waiting = new();
    private TaskCompletionSource? _whenEmpty;
    private ConfiguredValueTaskAwaitable<FlushResult>.ConfiguredValueTaskAwaiter _flush;
    private Action? _resumeFlush;
    private long _bytesInPipe;
    private long _flushingSinceMicros;
    private bool _flushing;
    private volatile bool _hasBackpressure;
    private long _backpressureBytes = BackpressureBytesDefault;
    private bool _flushesInRound;
    private bool _ended;

    /// <summary>The connection is closed if more bytes than this are buffered. It can change at any time.</summary>
    internal long WaitingBytesMax { get; set; } = waitingBytesMax;

    /// <summary>The number of bytes that the socket has not accepted yet.</summary>
    internal long WaitingBytes
    {
        get
        {
            lock (_gate)
                return _flushing ? _waiting.Length + _bytesInPipe : 0;
        }
    }

    /// <summary>About how much output is in memory. It takes no lock, so it may be slightly out of date.</summary>
    internal long UnsentBytes => _waiting.Length + Volatile.Read(ref _bytesInPipe);

    /// <summary>
    /// The backpressure signal, on which producers should pause. It is set when more than <see cref="BackpressureBytes"/> are
    /// buffered, and cleared when at most half of that remains.
    /// </summary>
    internal bool HasBackpressure => _hasBackpressure;

    /// <summary>Nothing more can be sent, for example because the other side has disconnected.</summary>
    internal bool HasEnded => Volatile.Read(ref _ended);

    internal long BackpressureBytes
    {
        get => Interlocked.Read(ref _backpressureBytes);
        set
        {
            if (Interlocked.Exchange(ref _backpressureBytes, value) != value)
                CheckCaughtUp(value);
        }
    }

    /// <summary>The monotonic time since which the pending flush has been waiting, or 0 if none is pending.</summary>
    internal long StalledSinceMicros
    {
        get
        {
            lock (_gate)
                return _flushing ? _flushingSinceMicros : 0;
        }
    }

    internal void Send(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
            return;
        lock (_gate)
        {
            if (_ended)
                return;
            if (_flushing)
            {
                if (_waiting.Length + _bytesInPipe + bytes.Length > WaitingBytesMax)
                    EndLocked("it stopped reading, and too many bytes are waiting to be sent to it");
                else
                    Enqueue(bytes);
                return;
            }
            int directBytes = (int)Math.Min(bytes.Length, FlushAtBytes - _bytesInPipe);
            System.Buffers.BuffersExtensions.Write(pipe, bytes[..directBytes]);
            _bytesInPipe += directBytes;
            if (directBytes < bytes.Length)
                Enqueue(bytes[directBytes..]);
            if (_flushesInRound && _bytesInPipe < FlushAtBytes)
                return;
            if (!_flushesInRound && EventLoop.Current is { } loop)
            {
                _flushesInRound = true;
                loop.FlushInRound(this);
                return;
            }
            BeginFlush();
        }
        Flush();
    }

    /// <summary>Flushes the output of the round that is ending.</summary>
    void IRoundWork.RunInRound()
    {
        lock (_gate)
        {
            _flushesInRound = false;
            if (_ended || _flushing || _bytesInPipe == 0)
                return;
            BeginFlush();
        }
        Flush();
    }

    /// <summary>Completes when all bytes so far have been flushed, or the connection has ended.</summary>
    internal Task WhenEmpty()
    {
        lock (_gate)
        {
            if (_bytesInPipe == 0 || _ended)
                return Task.CompletedTask;
            _whenEmpty ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _whenEmpty.Task;
        }
    }

    /// <summary>Discards the buffered bytes, and ignores further sends.</summary>
    public void Dispose()
    {
        lock (_gate)
            EndLocked(null);
        CheckCaughtUp(_backpressureBytes / 2);
    }

    private void Enqueue(ReadOnlySpan<byte> bytes)
    {
        _waiting.Write(bytes);
        if (_waiting.Length > _backpressureBytes)
            _hasBackpressure = true;
    }

    private void BeginFlush()
    {
        _flushing = true;
        _flushingSinceMicros = EventLoop.CachedNow.MonotonicMicros;
    }

    private void Flush()
    {
        for (int parts = 0; ; parts++)
        {
            if (parts == PartsPerRoundMax && EventLoop.Current is { } loop)
            {
                loop.Post(FlushUnlessEnded);
                return;
            }
            ValueTask<FlushResult> flush;
            try
            {
                flush = pipe.FlushAsync();
            }
            catch (InvalidOperationException)
            {
                // The pipe was completed because the connection closed.
                Dispose();
                return;
            }
            if (!flush.IsCompletedSuccessfully)
            {
                // An await would allocate an object for each flush.
                _flush = flush.ConfigureAwait(false).GetAwaiter();
                _flush.UnsafeOnCompleted(_resumeFlush ??= ResumeFlush);
                return;
            }
            if (!OnFlushed(flush.Result))
                return;
        }
    }

    private void FlushUnlessEnded()
    {
        if (!Volatile.Read(ref _ended))
            Flush();
    }

    /// <summary>Continues after an asynchronous flush has completed or failed.</summary>
    private void ResumeFlush()
    {
        try
        {
            if (OnFlushed(_flush.GetResult()))
                Flush();
        }
        catch (Exception error) when (error is IOException or InvalidOperationException or OperationCanceledException)
        {
            Dispose();
        }
    }

    /// <summary>Returns true if it moved more buffered bytes to the pipe, which then needs another flush.</summary>
    private bool OnFlushed(FlushResult result)
    {
        bool hasMore;
        lock (_gate)
            hasMore = TakeNextPart(result);
        if (_hasBackpressure)
            CheckCaughtUp(_backpressureBytes / 2);
        return hasMore;
    }

    /// <param name="thresholdBytes">
    /// The number of buffered bytes at which the connection counts as caught up. After <see cref="BackpressureBytes"/>
    /// changes, this is the full new limit instead of half, because the other side may not read until more of its input
    /// has been processed.
    /// </param>
    private void CheckCaughtUp(long thresholdBytes)
    {
        lock (_gate)
        {
            if (!_hasBackpressure || _waiting.Length > thresholdBytes)
                return;
            _hasBackpressure = false;
        }
        caughtUp?.Invoke();
    }

    /// <summary>
    /// Moves the next buffered part to the pipe, and returns false if there is none. The caller holds the lock.
    /// </summary>
    private bool TakeNextPart(FlushResult result)
    {
        if (_ended)
            return false;
        if (result.IsCompleted || result.IsCanceled)
        {
            EndLocked(null);
            return false;
        }
        if (_waiting.Length > 0)
        {
            _bytesInPipe = _waiting.MoveTo(pipe, PartBytes);
            _flushingSinceMicros = HostClock.MonotonicMicros;
            return true;
        }
        _flushing = false;
        _bytesInPipe = 0;
        _whenEmpty?.TrySetResult();
        _whenEmpty = null;
        return false;
    }

    private void EndLocked(string? why)
    {
        if (_ended)
            return;
        _ended = true;
        _whenEmpty?.TrySetResult();
        _waiting.Dispose();
        if (why is not null)
            end(why);
    }
}
