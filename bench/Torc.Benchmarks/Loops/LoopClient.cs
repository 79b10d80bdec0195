using System.Buffers;
using System.IO.Pipelines;
using Torc.Platform.Sockets;

namespace Torc.Benchmarks.Loops;

/// <summary>
/// An in-process client that runs on an event loop, without a socket. It sends each batch of commands when the previous
/// batch has been answered, and checks only the length of the replies.
/// </summary>
internal sealed class LoopClient(EventLoop loop, byte[][] batches, int replyBytes, CountdownEvent done) : PipeWriter, IDuplexPipe, IRoundWork
{
    private readonly Pipe _commands = new(new PipeOptions(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));
    private readonly byte[] _replies = new byte[1 << 16];
    private int _sent, _received;

    public PipeReader Input => _commands.Reader;

    public PipeWriter Output => this;

    public void RunInRound()
    {
        if (_sent == batches.Length)
        {
            _commands.Writer.Complete();
            done.Signal();
            return;
        }
        _commands.Writer.Write(batches[_sent++]);
        ValueTask<FlushResult> flush = _commands.Writer.FlushAsync();
        if (!flush.IsCompletedSuccessfully)
            throw new InvalidOperationException("a pipe without a limit is full");
    }

    public override void Advance(int bytes)
    {
        _received += bytes;
        if (_received != replyBytes)
            return;
        _received = 0;
        loop.Post(this);
    }

    public override Memory<byte> GetMemory(int sizeHint = 0) => _replies;

    public override Span<byte> GetSpan(int sizeHint = 0) => _replies;

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) => default;

    public override void CancelPendingFlush()
    {
    }

    public override void Complete(Exception? exception = null)
    {
    }
}
