using System.Buffers;
using System.Net.Security;
using System.Threading.Tasks.Sources;
using Torc.Platform.Sockets;

namespace Torc.Platform.Tls;

/// <summary>
/// Exposes TLS as non-blocking encrypt and decrypt calls, so that an event loop can run it inline without switching
/// threads. An <see cref="SslStream"/> does the work, on top of a stream that is purely in-memory once the handshake is
/// complete.
/// </summary>
/// <remarks>
/// Between calls of <see cref="Decrypt"/>, a zero-byte read is pending. It holds no buffer, and resumes inline in the
/// call that supplies input. Its completion is polled, never awaited. The class is thread-safe, with one lock for both
/// directions.
/// </remarks>
internal sealed class TlsChannel : IDisposable
{
    private const int BufferBytesMin = 512;
    private readonly Lock _gate = new();
    private readonly Wire _wire;
    private ValueTask<int> _pendingRead;
    private bool _isWaiting;
    private bool _isClosed;
    private bool _isDisposed;

    /// <param name="from">The stream from which the handshake reads.</param>
    /// <param name="to">The stream to which the handshake writes.</param>
    internal TlsChannel(Stream from, Stream to)
    {
        _wire = new Wire(from, to);
        Ssl = new SslStream(_wire);
    }

    /// <summary>Use this only for the handshake, which must complete before any other member is called.</summary>
    internal SslStream Ssl { get; }

    /// <summary>
    /// Consumes all of the input, including partial records, and writes the plaintext. The first call, whose input may
    /// be empty, also decrypts any data that the handshake read ahead.
    /// </summary>
    /// <returns>False if the other side has closed the TLS session.</returns>
    /// <exception cref="IOException">The input is not valid TLS data for this connection.</exception>
    internal bool Decrypt(ReadOnlyMemory<byte> input, IBufferWriter<byte> plain)
    {
        lock (_gate)
        {
            if (_isClosed || _isDisposed)
                return false;
            _isClosed = true; // stays set if the code below throws
            _wire.Feed(input);
            try
            {
                while (HasRecord())
                {
                    int count = ResultOf(Ssl.ReadAsync(plain.GetMemory(Math.Max(input.Length, BufferBytesMin))));
                    if (count == 0)
                        return false;
                    plain.Advance(count);
                }
            }
            finally
            {
                _wire.ReleaseInput();
            }
            _isClosed = false;
            return true;
        }
    }

    /// <summary>Encrypts data into the output. Returns false if the connection is closed.</summary>
    internal bool TryEncrypt(ReadOnlyMemory<byte> plain, IBufferWriter<byte> output) =>
        TrySend(output, plain, static (ssl, bytes) => ssl.WriteAsync(bytes).AsTask());

    /// <summary>Writes the close_notify alert. Returns false if the connection is closed.</summary>
    internal bool TryEnd(IBufferWriter<byte> output) => TrySend(output, default, static (ssl, _) => ssl.ShutdownAsync());

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Ssl.Dispose();
        }
    }

    private bool TrySend(IBufferWriter<byte> output, ReadOnlyMemory<byte> plain, Func<SslStream, ReadOnlyMemory<byte>, Task> send)
    {
        lock (_gate)
        {
            if (_isDisposed)
                return false;
            _wire.SendTo(output);
            try
            {
                return send(Ssl, plain).IsCompletedSuccessfully;
            }
            catch (Exception)
            {
                return false; // OpenSSL errors have an exception type that is internal to the runtime.
            }
            finally
            {
                _wire.SendTo(null);
            }
        }
    }

    /// <summary>
    /// Returns true if a complete record or the end of the stream is available, and false if more input is needed.
    /// </summary>
    private bool HasRecord()
    {
#pragma warning disable CA2012 // The ValueTask is stored for polling, and its result is read only once.
        if (!_isWaiting)
            _pendingRead = Ssl.ReadAsync(Memory<byte>.Empty);
#pragma warning restore CA2012
        _isWaiting = !_pendingRead.IsCompleted;
        if (!_isWaiting)
            ResultOf(_pendingRead);
        return !_isWaiting;
    }

    private static int ResultOf(ValueTask<int> read) => read.IsCompleted
        ? read.Result
        : throw new IOException("TLS needs more input after a complete record");

    /// <summary>
    /// The inner stream of the <see cref="SslStream"/>. It uses the network during the handshake, and the caller's
    /// buffers afterward.
    /// </summary>
    private sealed class Wire(Stream from, Stream to) : Stream, IValueTaskSource<int>
    {
        private ManualResetValueTaskSourceCore<int> _source;
        private ReadOnlyMemory<byte> _input;
        private Memory<byte> _readBuffer;
        private IBufferWriter<byte>? _output;
        private bool _isHandshake = true;
        private bool _isReading;

        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        /// <summary>Supplies input. A pending read completes inline, within this call.</summary>
        internal void Feed(ReadOnlyMemory<byte> input)
        {
            _isHandshake = false;
            _input = input;
            if (!_isReading || input.IsEmpty)
                return;
            _isReading = false;
            Memory<byte> buffer = _readBuffer;
            _readBuffer = default;
            _source.SetResult(Take(buffer));
        }

        /// <summary>Drops the reference to the input, so that the caller can reuse its buffer.</summary>
        internal void ReleaseInput() => _input = default;

        internal void SendTo(IBufferWriter<byte>? output)
        {
            _isHandshake = false;
            _output = output;
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_isHandshake)
                return ReadInHandshake(buffer, cancellationToken);
            if (!_input.IsEmpty)
                return ValueTask.FromResult(Take(buffer));
            _source.Reset();
            _readBuffer = buffer;
            _isReading = true;
            return new ValueTask<int>(this, _source.Version);
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_isHandshake)
                return WriteInHandshake(buffer, cancellationToken);
            (_output ?? throw new IOException(
                "the other side requested a renegotiation, which is not supported")).Write(buffer.Span);
            return ValueTask.CompletedTask;
        }

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public override void Flush()
        {
        }

        /// <summary>Used only by a synchronous handshake.</summary>
        public override int Read(byte[] buffer, int offset, int count) => from.Read(buffer, offset, count);

        /// <summary>Used only by a synchronous handshake.</summary>
        public override void Write(byte[] buffer, int offset, int count) => to.Write(buffer, offset, count);

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        int IValueTaskSource<int>.GetResult(short token) => _source.GetResult(token);

        ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _source.GetStatus(token);

        void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _source.OnCompleted(continuation, state, token, flags);

        private int Take(Memory<byte> buffer)
        {
            int count = Math.Min(buffer.Length, _input.Length);
            _input.Span[..count].CopyTo(buffer.Span);
            _input = _input[count..];
            return count;
        }

        /// <summary>
        /// Reads handshake data, and then leaves the event loop, because the next handshake step may compute signatures
        /// and read files.
        /// </summary>
        private async ValueTask<int> ReadInHandshake(Memory<byte> buffer, CancellationToken cancelled)
        {
            int count = await from.ReadAsync(buffer, cancelled);
            if (EventLoop.Current is not null)
                await Task.Yield();
            return count;
        }

        private async ValueTask WriteInHandshake(ReadOnlyMemory<byte> buffer, CancellationToken cancelled)
        {
            await to.WriteAsync(buffer, cancelled);
            if (EventLoop.Current is not null)
                await Task.Yield();
        }
    }
}
