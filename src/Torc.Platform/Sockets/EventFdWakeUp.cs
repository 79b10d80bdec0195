using Microsoft.Win32.SafeHandles;
using Torc.Platform.Disks;

namespace Torc.Platform.Sockets;

/// <summary>
/// The <see cref="WakeUp"/> for Linux. Setting an eventfd takes one system call and waiting takes two, whereas the
/// runtime's events take several more.
/// </summary>
internal sealed unsafe class EventFdWakeUp : WakeUp
{
    // Closed only by its finalizer, so that a late call cannot reach a reused descriptor.
    private readonly SafeFileHandle _counter;

    internal EventFdWakeUp()
    {
        int counter = Epoll.CreateCounter(0, Epoll.CloseOnExecute | Epoll.NonBlocking);
        _counter = counter >= 0
            ? new SafeFileHandle(counter, ownsHandle: true)
            : throw new IOException($"eventfd failed: {Libc.Describe(Libc.LastError)}");
    }

    internal int Descriptor => (int)_counter.DangerousGetHandle();

    internal override void Set()
    {
        ulong one = 1;
        Epoll.Write(Descriptor, (byte*)&one, sizeof(ulong));
        GC.KeepAlive(this);
    }

    internal override void Clear()
    {
        ulong count;
        Epoll.Read(Descriptor, (byte*)&count, sizeof(ulong));
        GC.KeepAlive(this);
    }

    internal override void Wait(int timeoutMs)
    {
        ulong interest = (uint)Descriptor | (ulong)Epoll.Readable << 32; // struct pollfd; POLLIN is EPOLLIN
        if (Epoll.Poll((byte*)&interest, 1, timeoutMs) > 0)
            Clear();
        GC.KeepAlive(this);
    }
}
