using System.Buffers;
using System.Net.Sockets;

namespace Torc.DelayProxy;

/// <summary>One direction of a proxied connection, with the data that has been read but not yet forwarded.</summary>
/// <remarks>The end of the stream is queued as an empty chunk, so that it is delayed like the data.</remarks>
internal sealed class Flow(Socket source, Socket destination, Link link, Sites sites)
{
    /// <summary>Above this, the proxy stops reading, so that a slow receiver holds back the sender.</summary>
    private const int HeldBytesMax = 4 << 20;

    private readonly Queue<Chunk> _chunks = new();
    private int _heldBytes;
    private int _sentBytesOfFirst;
    private bool _hasReadEnd;

    public Socket Source => source;

    /// <summary>Whether the source is registered with epoll.</summary>
    public bool IsWatched { get; set; }

    public bool WantsInput => !_hasReadEnd && _heldBytes < HeldBytesMax;

    public bool IsCut => sites.IsCut(link);

    public bool IsEmpty => _chunks.Count == 0;

    public bool HasEnded => _hasReadEnd && IsEmpty;

    public long FirstDueMicros => _chunks.Peek().DueMicros;

    public void Read(Span<byte> buffer, long nowMicros, long delayMicros)
    {
        int length = source.Receive(buffer, SocketFlags.None, out SocketError error);
        if (error == SocketError.WouldBlock)
            return;
        _hasReadEnd = length == 0; // A reset also ends the stream.
        byte[] bytes = ArrayPool<byte>.Shared.Rent(length);
        buffer[..length].CopyTo(bytes);
        link.Observe(buffer[..length]);
        _chunks.Enqueue(new Chunk(bytes, length, nowMicros, nowMicros + (sites.IsLocal(link) ? 0 : delayMicros)));
        _heldBytes += length;
    }

    /// <summary>Forwards the first chunk, or returns false if the destination has no room for all of it.</summary>
    public bool TryForwardFirst(out long readMicros)
    {
        Chunk chunk = _chunks.Peek();
        readMicros = chunk.ReadMicros;
        if (chunk.Length == 0)
        {
            ShutDownDestination();
        }
        else
        {
            ReadOnlySpan<byte> unsent = chunk.Bytes.AsSpan(_sentBytesOfFirst..chunk.Length);
            _sentBytesOfFirst += destination.Send(unsent, SocketFlags.None, out SocketError error);
            if (error is not (SocketError.Success or SocketError.WouldBlock))
                _hasReadEnd = true; // The receiver is gone, so the remaining chunks are dropped.
            else if (_sentBytesOfFirst < chunk.Length)
                return false;
        }
        ArrayPool<byte>.Shared.Return(_chunks.Dequeue().Bytes);
        _heldBytes -= chunk.Length;
        _sentBytesOfFirst = 0;
        return true;
    }

    private void ShutDownDestination()
    {
        try
        {
            destination.Shutdown(SocketShutdown.Send);
        }
        catch (SocketException)
        {
            // The receiver has already reset the connection.
        }
    }

    private readonly record struct Chunk(byte[] Bytes, int Length, long ReadMicros, long DueMicros);
}
