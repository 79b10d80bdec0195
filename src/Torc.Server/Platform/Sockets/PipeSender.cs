using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Server.Platform.Runtime;

namespace Torc.Server.Platform.Sockets;

/// <summary>
/// Sends bytes in order over one connection, from any thread, without ever waiting. While the connection takes bytes as they come, they go straight to its pipe.
/// Otherwise they gather here, and over a limit the connection is ended. So a peer that does not read costs a bounded amount of memory and nobody's time. On an event
/// loop everything that one round sends leaves in one write, at the round's end.
/// </summary>
/// <param name="pipe">The output of the connection.</param>
/// <param name="waitingBytesMax">What may gather.</param>
/// <param name="end">Ends the connection, and is told why.</param>
/// <param name="caughtUp">Is called when the connection is not behind any more (<see cref="IsBehind"/>), from any thread and under any lock of the caller's.</param>
internal sealed class PipeSender(PipeWriter pipe, long waitingBytesMax, Action<string> end, Action? caughtUp = null) : IRoundWork, IDisposable
{
    internal const long BehindBytesDefault = 1 << 20;

    /// <summary>A round that sends more than this to one connection begins to send before its end.</summary>
    private const int FlushAtBytes = 1 << 20;

    /// <summary>What gathered goes to the pipe in parts: as long as one leaves after the other, the other side reads.</summary>
    private const int PartBytes = 256 * 1024;

    /// <summary>A fast reader never fills the socket, so without this limit it would keep the loop to itself.</summary>
    private const int PartsPerRoundMax = 4;

    private readonly Lock _gate = new();
    private readonly ByteBlocks _waiting = new();
    private TaskCompletionSource? _whenEmpty;
    private ConfiguredValueTaskAwaitable<FlushResult>.ConfiguredValueTaskAwaiter _flush;
    private Action? _goOn;
    private long _bytesInPipe;
    private long _flushingSinceMicros;
    private bool _flushing;
    private volatile bool _isBehind;
    private long _behindBytes = BehindBytesDefault;
    private bool _flushesInRound;
    private bool _ended;

    /// <summary>Beyond it the connection is ended. It may change at any time.</summary>
    internal long WaitingBytesMax { get; set; } = waitingBytesMax;

    /// <summary>Bytes that the connection has not taken yet.</summary>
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

    /// <summary>More than <see cref="BehindBytes"/> waits for the other side to read it: who can makes no more until half of that has left.</summary>
    internal bool IsBehind => _isBehind;

    /// <summary>Nothing more can be sent, for example because the other side has disconnected.</summary>
    internal bool HasEnded => Volatile.Read(ref _ended);

    internal long BehindBytes
    {
        get => Interlocked.Read(ref _behindBytes);
        set
        {
            if (Interlocked.Exchange(ref _behindBytes, value) != value)
                LookIfCaughtUp(value);
        }
    }

    /// <summary>Since when the connection takes nothing, by the monotonic clock; 0 when it does.</summary>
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
                    Gather(bytes);
                return;
            }
            int atOnce = (int)Math.Min(bytes.Length, FlushAtBytes - _bytesInPipe);
            System.Buffers.BuffersExtensions.Write(pipe, bytes[..atOnce]);
            _bytesInPipe += atOnce;
            if (atOnce < bytes.Length)
                Gather(bytes[atOnce..]);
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

    /// <summary>The end of a round: what gathered in it is sent.</summary>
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

    /// <summary>Completes when everything sent so far was taken, or the connection ended.</summary>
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

    /// <summary>Takes nothing more and forgets what waits.</summary>
    public void Dispose()
    {
        lock (_gate)
            EndLocked(null);
        LookIfCaughtUp(_behindBytes / 2);
    }

    private void Gather(ReadOnlySpan<byte> bytes)
    {
        _waiting.Write(bytes);
        if (_waiting.Length > _behindBytes)
            _isBehind = true;
    }

    private void BeginFlush()
    {
        _flushing = true;
        _flushingSinceMicros = EventLoop.RoundNow.MonotonicMicros;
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
                // The connection's own end completed the pipe.
                Dispose();
                return;
            }
            if (!flush.IsCompletedSuccessfully)
            {
                // Not by await: that would cost an object for each flush.
                _flush = flush.ConfigureAwait(false).GetAwaiter();
                _flush.UnsafeOnCompleted(_goOn ??= GoOn);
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

    /// <summary>The connection took what was flushed, or broke.</summary>
    private void GoOn()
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

    /// <summary>True when more was waiting and is in the pipe now, to be flushed.</summary>
    private bool OnFlushed(FlushResult result)
    {
        bool goesOn;
        lock (_gate)
            goesOn = TakeNextPart(result);
        if (_isBehind)
            LookIfCaughtUp(_behindBytes / 2);
        return goesOn;
    }

    /// <param name="most">As much may wait; with another limit all up to that, since perhaps nothing leaves before more was taken.</param>
    private void LookIfCaughtUp(long most)
    {
        lock (_gate)
        {
            if (!_isBehind || _waiting.Length > most)
                return;
            _isBehind = false;
        }
        caughtUp?.Invoke();
    }

    /// <summary>Under the lock.</summary>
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
