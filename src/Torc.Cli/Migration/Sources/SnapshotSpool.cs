using System.Runtime.ExceptionServices;
using Torc.Platform.Disks;

namespace Torc.Cli.Migration.Sources;

/// <summary>
/// Receives a snapshot at the speed of the network, while the import reads it at the speed of the cluster. Redis sends
/// a snapshot from a forked process. Until that process ends, it duplicates every memory page that a write changes, and
/// no other replica can synchronize.
/// </summary>
/// <remarks>
/// A thread appends to the store, and the reader follows it. If the store is full, the thread waits until the reader
/// has caught up and starts again at the beginning, so a lack of space only slows the transfer down.
/// </remarks>
internal sealed class SnapshotSpool : Stream
{
    private const int MemoryBytesMax = 4 << 20;

    private readonly object _gate = new();
    private readonly Stream _store;
    private Action? _onFull;
    private long _capacityBytes, _written, _read;
    private ExceptionDispatchInfo? _failure;
    private State _state;

    /// <param name="store">A seekable stream, which the spool disposes of.</param>
    /// <param name="capacityBytes">The store exceeds this size by at most one piece.</param>
    /// <param name="receive">Blocks until it can return the next piece, which is empty at the end.</param>
    /// <param name="onFull">Called the first time that the transfer has to wait for the reader.</param>
    internal SnapshotSpool(Stream store, long capacityBytes, Func<ReadOnlySpan<byte>> receive, Action onFull)
    {
        _store = store;
        _capacityBytes = capacityBytes;
        _onFull = onFull;
        new Thread(() => Receive(receive)) { IsBackground = true, Name = "snapshot spool" }.Start();
    }

    private enum State
    {
        Receiving,
        Received,
        Closed,
    }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    internal long CapacityBytes => Volatile.Read(ref _capacityBytes);

    /// <summary>
    /// Uses an unlinked file, which no crash leaves behind. The spools that exist at once share half of the free space.
    /// </summary>
    internal static SnapshotSpool CreateIn(string directory, int spoolsAtOnce, Func<ReadOnlySpan<byte>> receive)
    {
        try
        {
            long capacityBytes = FileSystem.DriveOf(directory).AvailableFreeSpace / 2 / spoolsAtOnce;
            if (capacityBytes > MemoryBytesMax)
                return new SnapshotSpool(ScratchFile.Create(directory), capacityBytes, receive, Warn);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // A container may have no writable directory, and the import works without one.
        }
        return new SnapshotSpool(new MemoryStream(), MemoryBytesMax, receive, Warn);

        void Warn() => Console.Error.WriteLine($"torc: warning: {directory} cannot hold the snapshot, so the source "
            + "has to keep its snapshot process running for longer. Use --work-dir with a larger, writable directory.");
    }

    public override int Read(Span<byte> buffer)
    {
        lock (_gate)
        {
            while (_read == _written && _state == State.Receiving)
                Monitor.Wait(_gate);
            _failure?.Throw();
            _store.Position = _read;
            int count = _store.Read(buffer[..(int)Math.Min(buffer.Length, _written - _read)]);
            _read += count;
            Monitor.PulseAll(_gate);
            return count;
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <summary>The thread may still wait for a piece. It ends when the caller closes the connection.</summary>
    protected override void Dispose(bool disposing)
    {
        lock (_gate)
        {
            _state = State.Closed;
            _store.Dispose();
            Monitor.PulseAll(_gate);
        }
        base.Dispose(disposing);
    }

    private void Receive(Func<ReadOnlySpan<byte>> receive)
    {
        ExceptionDispatchInfo? failure = null;
        try
        {
            for (ReadOnlySpan<byte> piece = receive(); !piece.IsEmpty; piece = receive())
                Append(piece);
        }
        catch (Exception error) when (error is IOException or ObjectDisposedException or OperationCanceledException)
        {
            failure = ExceptionDispatchInfo.Capture(error);
        }
        lock (_gate)
        {
            _failure = failure;
            _state = _state == State.Closed ? State.Closed : State.Received;
            Monitor.PulseAll(_gate);
        }
    }

    private void Append(ReadOnlySpan<byte> piece)
    {
        lock (_gate)
        {
            while (!TryWrite(piece))
            {
                _onFull?.Invoke();
                _onFull = null;
                while (_read < _written && _state == State.Receiving)
                    Monitor.Wait(_gate);
            }
            Monitor.PulseAll(_gate);
        }
    }

    private bool TryWrite(ReadOnlySpan<byte> piece)
    {
        ObjectDisposedException.ThrowIf(_state == State.Closed, this);
        if (_read == _written)
        {
            _read = 0;
            _written = 0;
        }
        if (_written >= _capacityBytes)
            return false;
        try
        {
            _store.Position = _written;
            _store.Write(piece);
            _written += piece.Length;
            return true;
        }
        catch (IOException) when (_written > 0)
        {
            _capacityBytes = _written; // Something else has filled the disk.
            return false;
        }
    }
}
