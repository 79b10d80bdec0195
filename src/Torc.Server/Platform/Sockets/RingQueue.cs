using System.Runtime.InteropServices;
using Torc.Server.Platform.Disks;

namespace Torc.Server.Platform.Sockets;

/// <summary>
/// Sockets served by io_uring: what one round sends to all of them, and what it waits for, goes to the kernel in one call. Receives fill buffers that all sockets
/// share, so that an idle socket costs none. Each receive is asked for by itself: with receives that stay armed, the input of a client that is not served could not be
/// held back.
/// </summary>
internal sealed unsafe class RingQueue : ISocketQueue
{
    /// <summary>Input buffers that serve a loop well: one that is filled is still in the processor's caches when its turn comes again.</summary>
    internal const int InputBuffers = 64;

    private const int CompletionsPerRoundMax = 512;
    private const int InputBytes = 64 * 1024;

    /// <summary>More than this is sent by a call of its own, without a copy.</summary>
    private const int OutputBytesMax = 16 * 1024;

    /// <summary>Buffers that clients hold which do not read. With none left each client is sent to by calls of its own.</summary>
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
    private readonly int _wakeUp;
    private readonly DirectInput _direct = new();
    private readonly byte[][] _inputs;
    private readonly List<Output> _outputs = [];
    private readonly Stack<int> _freeOutputs = new();
    private readonly SocketSlots _waiting = new();

    private RingQueue(EventLoop loop, Ring ring, int inputBuffers, int wakeUp)
    {
        _loop = loop;
        _ring = ring;
        _wakeUp = wakeUp;
        _inputs = new byte[inputBuffers][];
        for (int i = 0; i < inputBuffers; i++)
            RenewInput(i);
        AwaitWakeUp();
    }

    /// <summary>Null where the system does not allow it. On the loop's thread.</summary>
    internal static RingQueue? TryOpen(EventLoop loop, int inputBuffers, int wakeUp) =>
        Ring.TryOpen(inputBuffers) is { } ring ? new RingQueue(loop, ring, inputBuffers, wakeUp) : null;

    public void Wait()
    {
        _ring.Enter(1);
        _loop.BeginRound();
        for (int i = 0; i < CompletionsPerRoundMax && _ring.TryComplete(out Completion completion); i++)
        {
            Take(completion);
            if (_loop.CutRound())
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
        _ring.Send(socket.Descriptor, output.First, bytes.Length, DataOf(Kind.Output, index));
        return true;
    }

    public void Submit() => _ring.Submit();

    public void AwaitWritable(LoopSocket socket) => _ring.Poll(socket.Descriptor, Epoll.Writable, DataOf(Kind.Writable, _waiting.Add(socket)));

    /// <summary>
    /// What was prepared for it must be submitted while the descriptor is its own. Under way it ends by itself: both directions were shut down.
    /// </summary>
    public void Forget(LoopSocket socket) => _ring.Submit();

    public void Dispose() => _ring.Dispose();

    private void Take(in Completion completion)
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
                TakeInput(_waiting.Remove(index), completion);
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

    private void TakeInput(LoopSocket socket, in Completion completion)
    {
        if (completion.Buffer == Completion.NoBuffer)
            socket.OnReceived([], 0, completion.Result);
        else if (socket.OnReceived(_inputs[completion.Buffer], InputStart(completion.Buffer), completion.Result))
            RenewInput(completion.Buffer);
        else
            ProvideInput(completion.Buffer);
    }

    /// <summary>
    /// More sockets had input at once than there are buffers. To ask again would fail again while completions with those buffers wait behind this one.
    /// </summary>
    private void ReadDirectly(LoopSocket socket)
    {
        if (!socket.IsClosed && !_direct.TryRead(socket))
            Receive(socket);
    }

    private void AwaitWakeUp() => _ring.Poll(_wakeUp, Epoll.Readable, DataOf(Kind.WakeUp, 0));

    private static ulong DataOf(Kind kind, int index) => (ulong)kind << 32 | (uint)index;

    private void RenewInput(int index)
    {
        _inputs[index] = GC.AllocateUninitializedArray<byte>(2 * InputBytes, pinned: true);
        ProvideInput(index);
    }

    private void ProvideInput(int index) =>
        _ring.ProvideBuffer(index, (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(_inputs[index], InputStart(index)), InputBytes);

    /// <summary>Buffers are filled from different places on: the first bytes of all would compete for the same few sets of the processor's caches.</summary>
    private int InputStart(int index) => index * (InputBytes / _inputs.Length);

    /// <summary>Memory that is being sent, for as long as that takes: its socket may be closed before.</summary>
    private sealed class Output
    {
        internal byte[] Bytes { get; } = GC.AllocateUninitializedArray<byte>(OutputBytesMax, pinned: true);

        internal byte* First => (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(Bytes, 0);

        internal LoopSocket? Socket { get; set; }

        internal int Length { get; set; }

        internal void Complete(int sent)
        {
            LoopSocket socket = Socket!;
            Socket = null;
            socket.Writer.OnSent(isWhole: sent == Length);
        }
    }
}
