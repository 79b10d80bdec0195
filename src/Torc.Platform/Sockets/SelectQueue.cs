using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace Torc.Platform.Sockets;

/// <summary>
/// Socket I/O for portable mode, with <c>Socket.Select</c> on nonblocking sockets. Every wait passes all sockets to the
/// system, so it gets slower with each connection.
/// </summary>
internal sealed class SelectQueue(EventLoop loop, Socket wakeUp) : ISocketQueue
{
    private const int ReadBytesMax = 64 * 1024;
    private readonly Dictionary<Socket, LoopSocket> _readers = [];
    private readonly Dictionary<Socket, LoopSocket> _writers = [];
    private readonly List<Socket> _readable = [];
    private readonly List<Socket> _writable = [];
    private byte[] _input = new byte[ReadBytesMax];

    public void Wait()
    {
        _readable.Add(wakeUp);
        _readable.AddRange(_readers.Keys);
        _writable.AddRange(_writers.Keys);
        SocketSelect.Wait(_readable, _writable, null, Timeout.InfiniteTimeSpan);
        loop.BeginRound();
        foreach (Socket socket in _readable)
        {
            if (socket == wakeUp)
                loop.OnWakeUp();
            else if (_readers.Remove(socket, out LoopSocket? reader))
                Read(reader);
            loop.RunIfBatchFull();
        }
        foreach (Socket socket in _writable)
        {
            if (_writers.Remove(socket, out LoopSocket? writer))
                writer.Writer.OnWritable();
            loop.RunIfBatchFull();
        }
        _readable.Clear();
        _writable.Clear();
    }

    public void Receive(LoopSocket socket) => _readers[socket.Socket] = socket;

    public bool TrySend(LoopSocket socket, ReadOnlySpan<byte> bytes) => false;

    public void Submit()
    {
        // Sends are never queued.
    }

    public void AwaitWritable(LoopSocket socket) => _writers[socket.Socket] = socket;

    public void Deregister(LoopSocket socket)
    {
        _readers.Remove(socket.Socket);
        _writers.Remove(socket.Socket);
    }

    public void Dispose()
    {
        // The sockets belong to their connections.
    }

    private void Read(LoopSocket socket)
    {
        int received = socket.Socket.Receive(_input, SocketFlags.None, out SocketError error);
        if (error == SocketError.WouldBlock)
        {
            Receive(socket);
        }
        else if (error != SocketError.Success)
        {
            string cause = new SocketException((int)error).Message;
            socket.Reader.Fail(new ConnectionResetException($"the connection failed: {cause}"));
        }
        else if (socket.OnReceived(_input, 0, received))
        {
            _input = new byte[ReadBytesMax]; // The reader has kept the old buffer.
        }
    }
}
