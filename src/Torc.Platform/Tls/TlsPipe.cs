using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Torc.Base;

namespace Torc.Platform.Tls;

/// <summary>
/// Adds TLS to a duplex pipe, without an extra thread or queue: reads and flushes complete with those of the inner
/// pipe. Backpressure, cancellation and closing therefore work as they do without TLS. An idle connection holds no
/// buffer here.
/// </summary>
internal sealed class TlsPipe : IDuplexPipe, IDisposable
{
    /// <summary>The time limit from the first byte to the end of the handshake.</summary>
    internal static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    internal TlsPipe(IDuplexPipe inner)
    {
        Channel = new TlsChannel(inner.Input.AsStream(leaveOpen: true), inner.Output.AsStream(leaveOpen: true));
        Input = new Reader(Channel, inner.Input);
        Output = new Writer(Channel, inner.Output);
    }

    /// <summary>The TLS session, whose handshake must complete before the pipe is used.</summary>
    internal TlsChannel Channel { get; }

    public PipeReader Input { get; }

    public PipeWriter Output { get; }

    public void Dispose() => Channel.Dispose();

    private sealed class Reader(TlsChannel channel, PipeReader inner) : PipeReader
    {
        private readonly ByteWriter _plain = new();
        private int _start;
        private bool _isAllExamined = true;
        private bool _hasBegun;
        private bool _isEnded;

        private bool IsReady => (_plain.Length > _start && !_isAllExamined) || _isEnded;

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            Begin();
            return IsReady ? ValueTask.FromResult(Result(isCancelled: false)) : ReadInner(cancellationToken);
        }

        public override bool TryRead(out ReadResult result)
        {
            Begin();
            bool isCancelled = false;
            if (!IsReady && inner.TryRead(out ReadResult read))
            {
                Consume(read);
                isCancelled = read.IsCanceled;
            }
            result = Result(isCancelled);
            return IsReady || isCancelled;
        }

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            if (_plain.Length > 0)
            {
                _isAllExamined = examined.GetObject() is null || examined.GetInteger() == _plain.Length;
                _start = consumed.GetObject() is null ? _start : consumed.GetInteger();
            }
            if (_start == _plain.Length)
                Release();
        }

        public override void CancelPendingRead() => inner.CancelPendingRead();

        public override void Complete(Exception? exception = null) => inner.Complete(exception);

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        private async ValueTask<ReadResult> ReadInner(CancellationToken cancelled)
        {
            while (true)
            {
                ReadResult read = await inner.ReadAsync(cancelled);
                Consume(read);
                if (IsReady || read.IsCanceled)
                    return Result(read.IsCanceled);
            }
        }

        /// <summary>
        /// On the first read, decrypts any commands that arrived together with the end of the handshake.
        /// </summary>
        private void Begin()
        {
            if (_hasBegun)
                return;
            _hasBegun = true;
            Decrypt(default);
        }

        private void Consume(in ReadResult read)
        {
            _plain.DropFirst(_start);
            _start = 0;
            try
            {
                foreach (ReadOnlyMemory<byte> piece in read.Buffer)
                    Decrypt(piece);
            }
            finally
            {
                inner.AdvanceTo(read.Buffer.End);
            }
            _isEnded |= read.IsCompleted;
        }

        private void Decrypt(ReadOnlyMemory<byte> input)
        {
            int before = _plain.Length;
            _isEnded |= !channel.Decrypt(input, _plain);
            _isAllExamined &= _plain.Length == before;
            if (_plain.Length == 0)
                Release();
        }

        private ReadResult Result(bool isCancelled) =>
            new(_plain.Length == 0 ? ReadOnlySequence<byte>.Empty : new ReadOnlySequence<byte>(_plain.WrittenMemory[_start..]), isCancelled, _isEnded);

        private void Release()
        {
            _plain.Dispose(); // Releases the buffer, which is allocated again on demand.
            _start = 0;
        }
    }

    /// <summary>Encrypts all data between two flushes together, in as few TLS records as possible.</summary>
    private sealed class Writer(TlsChannel channel, PipeWriter inner) : PipeWriter
    {
        private const int BufferBytesMin = 4_096;
        private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);
        private readonly ByteWriter _plain = new();
        private bool _isCompleted;

        public override bool CanGetUnflushedBytes => true;

        public override long UnflushedBytes => _plain.Length;

        public override Memory<byte> GetMemory(int sizeHint = 0) => _plain.GetMemory(BufferSize(sizeHint));

        public override Span<byte> GetSpan(int sizeHint = 0) => _plain.GetSpan(BufferSize(sizeHint));

        public override void Advance(int bytes) => _plain.Advance(bytes);

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            bool isOpen = _plain.Length == 0 || channel.TryEncrypt(_plain.WrittenMemory, inner);
            _plain.Dispose(); // Releases the buffer, which is allocated again on demand.
            return isOpen ? inner.FlushAsync(cancellationToken) : ValueTask.FromResult(new FlushResult(isCanceled: false, isCompleted: true));
        }

        public override void CancelPendingFlush() => inner.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => inner.Complete(exception);

        /// <summary>
        /// Sends close_notify before it completes the pipe, because TLS libraries treat a close without it as an error.
        /// No flush may be in progress.
        /// </summary>
        public override async ValueTask CompleteAsync(Exception? exception = null)
        {
            if (_isCompleted)
                return;
            _isCompleted = true;
            if (exception is null && channel.TryEnd(inner))
            {
                Task flush = inner.FlushAsync().AsTask();
                await flush.WaitAsync(CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            await inner.CompleteAsync(exception);
        }

        private int BufferSize(int sizeHint) => _plain.Length == 0 ? Math.Max(sizeHint, BufferBytesMin) : Math.Max(sizeHint, 1);
    }
}
