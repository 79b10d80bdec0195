using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Stores a session's replies that have arrived before those of earlier commands. With several shards, that is about
/// half of a pipeline's replies, so they share one buffer, which stays in the CPU cache.
/// </summary>
/// <remarks>
/// The shared buffer is reused only when all of its replies have left. A reply that does not fit gets a buffer of its
/// own, so the shared one empties even if the client never pauses.
/// </remarks>
internal sealed class ReplyBuffer : IDisposable
{
    private const int SharedBytesMax = 32 * 1024;
    private const int RetainedBytesMax = 4 * 1024;

    private ByteWriter? _shared;
    private int _sharedCount;

    /// <summary>The size of the stored replies.</summary>
    public long Bytes { get; private set; }

    public void Add(Request request, ReadOnlySpan<byte> reply)
    {
        Check.That(!request.IsAnswered);
        request.IsAnswered = true;
        Bytes += reply.Length;
        _shared ??= new ByteWriter();
        if (reply.Length > SharedBytesMax - _shared.Length)
        {
            request.OwnReply = new ByteWriter(reply.Length);
            request.OwnReply.Write(reply);
            return;
        }
        request.SharedReply = (_shared.Length, reply.Length);
        _shared.Write(reply);
        _sharedCount++;
    }

    /// <summary>Writes a stored reply to the output. The request must be reset next.</summary>
    public void MoveTo(Request request, ByteWriter output)
    {
        if (request.OwnReply is { } own)
        {
            Bytes -= own.Length;
            output.Write(own.Written);
            return;
        }
        (int start, int length) = request.SharedReply;
        Bytes -= length;
        output.Write(_shared!.Written.Slice(start, length));
        if (--_sharedCount == 0)
            _shared.ClearAndTrim(RetainedBytesMax);
    }

    public void Dispose() => _shared?.Dispose();
}
