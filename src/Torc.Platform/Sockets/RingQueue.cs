using System.Runtime.InteropServices;
using Torc.Platform.Disks;

namespace Torc.Platform.Sockets;

/// <summary>
/// Socket I/O with io_uring. One system call submits all sends and receives of an event loop iteration. Receives use
/// buffers that all sockets share, so an idle socket needs no buffer. Each receive is submitted separately, because
/// multishot receives would prevent backpressure on a client.
/// </summary>
internal sealed unsafe class RingQueue : ISocketQueue
{
    /// <summary>
    /// The default number of input buffers, small enough that a buffer is still in the CPU cache when it is reused.
    /// </summary>
    internal const int InputBuffers = 64;

    private const int CompletionsPerRoundMax = 512;
    private const int InputBytes = 64 * 1024;

    /// <summary>Larger output is sent with a direct system call, which avoids a copy.</summary>
    private const int OutputBytesMax = 16 * 1024;

    /// <summary>
    /// Limits the output buffers that clients can tie up by not reading. When none is free, output is sent with direct
    /// system calls.
    /// </summary>
    private const int OutputBuffersMax = 1_024;

    private enum Kind : byte
    {
        WakeUp,
        Input,
        Output,
        Writable,
    }

    private readonly EventLoop _loop;
    private readonly Ring _ring;
    private readonly int _wakeUpDescriptor;
    private readonly DirectInput _direct = new();
    private readonly byte[][] _inputs;
    private readonly List<Output> _outputs = [];
    private readonly Stack<int> _freeOutputs = new();
    private readonly SocketSlots _waiting = new();

    private RingQueue(EventLoop loop, Ring ring, int inputBuffers, int wakeUpDescriptor)
    {
        _loop = loop;
        _ring = ring;
        _wakeUpDescriptor = wakeUpDescriptor;
        _inputs = new byte[inputBuffers][];
        for (int i = 0; i < inputBuffers; i++)
            RenewInput(i);
        AwaitWakeUp();
    }

    /// <summary>Returns null if io_uring is unavailable. Call it on the loop's thread.</summary>
    internal static RingQueue? TryOpen(EventLoop loop, int inputBuffers, int wakeUpDescriptor) =>
        Ring.TryOpen(inputBuffers) is { } ring ? new RingQueue(loop, ring, inputBuffers, wakeUpDescriptor) : null;

    public void Wait()
    {
        _ring.SubmitAndWait(1);
        _loop.BeginRound();
        for (int i = 0; i < CompletionsPerRoundMax && _ring.TryTakeCompletion(out Completion completion); i++)
        {
            Dispatch(completion);
            if (_loop.RunIfBatchFull())
                _ring.Submit();
        }
    }

    public void Receive(LoopSocket socket) => _ring.Receive(socket.Descriptor, DataOf(Kind.Input, _waiting.Add(socket)));

    public bool TrySend(LoopSocket socket, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > OutputBytesMax || (_freeOutputs.Count == 0 && _outputs.Count == OutputBuffersMax))
            return false;
        if (!_freeOutputs.TryPop(out int index))
        {
            index = _outputs.Count;
            _outputs.Add(new Output());
        }
        Output output = _outputs[index];
        bytes.CopyTo(output.Bytes);
        output.Socket = socket;
        output.Length = bytes.Length;
        _ring.Send(socket.Descriptor, output.Address, bytes.Length, DataOf(Kind.Output, index));
        return true;
    }

    public void Submit() => _ring.Submit();

    public void AwaitWritable(LoopSocket socket) => _ring.Poll(socket.Descriptor, Epoll.Writable, DataOf(Kind.Writable, _waiting.Add(socket)));

    /// <summary>
    /// Submits the socket's queued operations before its descriptor can be reused. Operations in flight need no
    /// cancellation, because the socket has been shut down in both directions.
    /// </summary>
    public void Deregister(LoopSocket socket) => _ring.Submit();

    public void Dispose() => _ring.Dispose();

    private void Dispatch(in Completion completion)
    {
        int index = (int)(uint)completion.Data;
        switch ((Kind)(completion.Data >> 32))
        {
            case Kind.WakeUp:
                _loop.OnWakeUp();
                AwaitWakeUp();
                break;
            case Kind.Input when completion.Result is -Libc.NoBuffers or -Libc.Interrupted or -Libc.WouldBlock:
                ReadDirectly(_waiting.Remove(index));
                break;
            case Kind.Input:
                DeliverInput(_waiting.Remove(index), completion);
                break;
            case Kind.Output:
                _freeOutputs.Push(index);
                _outputs[index].Complete(completion.Result);
                break;
            case Kind.Writable:
                _waiting.Remove(index).Writer.OnWritable();
                break;
        }
    }

    /// <summary>Returns the buffer to the kernel afterward, or replaces it if the socket has kept it.</summary>
    private void DeliverInput(LoopSocket socket, in Completion completion)
    {
        if (completion.Buffer == Completion.NoBuffer)
            socket.OnReceived([], 0, completion.Result);
        else if (socket.OnReceived(_inputs[completion.Buffer], InputStart(completion.Buffer), completion.Result))
            RenewInput(completion.Buffer);
        else
            ProvideInput(completion.Buffer);
    }

    /// <summary>
    /// Reads with a plain recv when the ring has run out of input buffers. Resubmitting the receive would fail again,
    /// because later completions in the queue still hold the buffers.
    /// </summary>
    private void ReadDirectly(LoopSocket socket)
    {
        if (!socket.IsClosed && !_direct.TryRead(socket))
            Receive(socket);
    }

    private void AwaitWakeUp() => _ring.Poll(_wakeUpDescriptor, Epoll.Readable, DataOf(Kind.WakeUp, 0));

    private static ulong DataOf(Kind kind, int index) => (ulong)kind << 32 | (uint)index;

    private void RenewInput(int index)
    {
        _inputs[index] = GC.AllocateUninitializedArray<byte>(2 * InputBytes, pinned: true);
        ProvideInput(index);
    }

    private void ProvideInput(int index) =>
        _ring.ProvideBuffer(index, (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(_inputs[index], InputStart(index)), InputBytes);

    /// <summary>
    /// Staggers the start offsets of the buffers, so that their first bytes do not compete for the same CPU cache sets.
    /// </summary>
    private int InputStart(int index) => index * (InputBytes / _inputs.Length);

    /// <summary>
    /// The buffer of a send in flight. It must live until the send completes, even if the socket closes first.
    /// </summary>
    private sealed class Output
    {
        internal byte[] Bytes { get; } = GC.AllocateUninitializedArray<byte>(OutputBytesMax, pinned: true);

        internal byte* Address => (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(Bytes, 0);

        internal LoopSocket? Socket { get; set; }

        internal int Length { get; set; }

        internal void Complete(int sent)
        {
            LoopSocket socket = Socket!;
            Socket = null;
            socket.Writer.OnSent(succeeded: sent == Length);
        }
    }
}
