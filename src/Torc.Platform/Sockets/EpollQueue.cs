using Torc.Platform.Disks;

namespace Torc.Platform.Sockets;

/// <summary>
/// Socket I/O with level-triggered epoll, which needs a separate system call for each read and write. This is the
/// fallback for systems that do not allow io_uring; see <see cref="RingQueue"/>.
/// </summary>
internal sealed unsafe class EpollQueue : ISocketQueue
{
    private const int EventsMax = 512;
    private const ulong WakeUpData = ulong.MaxValue;

    private readonly EventLoop _loop;
    private readonly int _epoll;
    private readonly byte[] _events = GC.AllocateUninitializedArray<byte>(EventsMax * Epoll.EventBytes, pinned: true);
    private readonly SocketSlots _sockets = new();
    private readonly DirectInput _input = new();
    private uint _generation;

    internal EpollQueue(EventLoop loop, int wakeUpDescriptor)
    {
        _loop = loop;
        _epoll = Checked(Epoll.Create(Epoll.CloseOnExecute), "epoll_create1");
        Control(Epoll.Add, wakeUpDescriptor, Epoll.Readable, WakeUpData);
    }

    public void Wait()
    {
        fixed (byte* events = _events)
        {
            int ready = Epoll.Wait(_epoll, events, EventsMax, -1);
            if (ready < 0 && Libc.LastError != Libc.Interrupted)
                Checked(ready, "epoll_wait");
            _loop.BeginRound();
            for (int i = 0; i < ready; i++)
            {
                byte* entry = events + (i * Epoll.EventBytes);
                ulong data = Epoll.DataOf(entry);
                if (data == WakeUpData)
                    _loop.OnWakeUp();
                else if (_sockets[(int)(uint)data] is { } socket && socket.Registration == data) // skips stale events
                    OnEvents(socket, Epoll.EventsOf(entry));
                _loop.RunIfBatchFull();
            }
        }
    }

    /// <summary>Registers interest in input. The registration persists across consecutive reads.</summary>
    public void Receive(LoopSocket socket) => AddInterest(socket, Epoll.Readable);

    /// <summary>Always returns false, because deferring a send saves no system call with epoll.</summary>
    public bool TrySend(LoopSocket socket, ReadOnlySpan<byte> bytes) => false;

    public void Submit()
    {
    }

    public void AwaitWritable(LoopSocket socket) => AddInterest(socket, Epoll.Writable);

    public void Deregister(LoopSocket socket)
    {
        if (socket.Registration == 0)
            return;
        Control(Epoll.Remove, socket.Descriptor, 0, socket.Registration);
        _sockets.Remove((int)(uint)socket.Registration);
        socket.Registration = 0;
        socket.Interest = 0;
    }

    public void Dispose() => Libc.Close(_epoll);

    private void OnEvents(LoopSocket socket, uint events)
    {
        const uint ended = Epoll.HangUp | Epoll.Error;
        if ((events & (Epoll.Readable | ended)) != 0)
        {
            if (socket.IsReceiving)
                _input.TryRead(socket);
            else if ((events & ended) != 0)
                Deregister(socket); // epoll always reports hangups, so deregister until the next read or write.
            else
                SetInterest(socket, socket.Interest & ~Epoll.Readable);
        }
        if ((events & (Epoll.Writable | ended)) == 0)
            return;
        socket.Writer.OnWritable();
        if (!socket.Writer.IsFlushing && socket.Registration != 0)
            SetInterest(socket, socket.Interest & ~Epoll.Writable);
    }

    private void AddInterest(LoopSocket socket, uint direction)
    {
        if ((socket.Interest & direction) != 0)
            return;
        if (socket.Registration != 0)
        {
            SetInterest(socket, socket.Interest | direction);
            return;
        }
        // The low half is the socket's slot. The generation in the high half distinguishes reuses of a slot.
        socket.Registration = (ulong)++_generation << 32 | (uint)_sockets.Add(socket);
        socket.Interest = direction;
        Control(Epoll.Add, socket.Descriptor, direction, socket.Registration);
    }

    private void SetInterest(LoopSocket socket, uint interest)
    {
        if (socket.Interest == interest)
            return;
        socket.Interest = interest;
        Control(Epoll.Modify, socket.Descriptor, interest, socket.Registration);
    }

    private void Control(int operation, int file, uint events, ulong data)
    {
        byte* entry = stackalloc byte[16];
        Epoll.WriteEvent(entry, events, data);
        _ = Checked(Epoll.Control(_epoll, operation, file, entry), "epoll_ctl");
    }

    private static int Checked(int result, string call) =>
        result >= 0 ? result : throw new IOException($"{call} failed: {Libc.Describe(Libc.LastError)}");
}
