using Torc.Platform.Disks;

namespace Torc.Platform.Sockets;

/// <summary>
/// Reads sockets with plain recv calls into one shared buffer. A socket that does not consume all of its input either
/// copies the rest or takes ownership of the buffer.
/// </summary>
internal sealed unsafe class DirectInput
{
    private const int ReadBytesMax = 64 * 1024;
    private byte[] _bytes = NewBytes();

    /// <summary>
    /// Delivers the available input, an error or the end of the stream to the socket. Returns false if there is nothing
    /// to read yet.
    /// </summary>
    internal bool TryRead(LoopSocket socket)
    {
        nint received;
        fixed (byte* first = _bytes)
            received = Epoll.Receive(socket.Descriptor, first, ReadBytesMax, Epoll.DontWait);
        int error = received < 0 ? Libc.LastError : 0;
        if (error is Libc.WouldBlock or Libc.Interrupted)
            return false;
        // True means that the socket has taken ownership of the buffer.
        if (socket.OnReceived(_bytes, 0, error == 0 ? (int)received : -error))
            _bytes = NewBytes();
        return true;
    }

    private static byte[] NewBytes() => GC.AllocateUninitializedArray<byte>(ReadBytesMax, pinned: true);
}
