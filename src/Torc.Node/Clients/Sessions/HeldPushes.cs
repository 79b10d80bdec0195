namespace Torc.Node.Clients.Sessions;

/// <summary>
/// RESP3 pushes that wait for the replies to the connection's own writes, because one of those writes may have caused
/// them. A push does not say who caused it, so it waits for the last write that was pending when it arrived. Later
/// writes do not delay it, or a busy pipeline would hold it indefinitely.
/// </summary>
internal sealed class HeldPushes
{
    /// <summary>
    /// The held pushes, grouped by the ticket (sequence number) of the command that they wait for, in ascending order.
    /// </summary>
    private readonly Queue<(long Ticket, ByteWriter Bytes)> _groups = new();

    private (long Ticket, ByteWriter? Bytes) _last;
    private int _bytesBeforeLast;

    public int Length => _bytesBeforeLast + (_last.Bytes?.Length ?? 0);

    /// <summary>
    /// Returns the buffer for a push that must follow both the reply to the given command and all pushes that are
    /// already held.
    /// </summary>
    public ByteWriter After(long ticket)
    {
        if (_last.Bytes is { } bytes && ticket <= _last.Ticket)
            return bytes;
        _bytesBeforeLast = Length;
        bytes = new ByteWriter();
        _last = (ticket, bytes);
        _groups.Enqueue((ticket, bytes));
        return bytes;
    }

    /// <summary>
    /// Writes the pushes that wait for a ticket below the given one. Returns true if none are left, and this object
    /// must not be used again then.
    /// </summary>
    public bool Release(long ticket, ByteWriter output)
    {
        while (_groups.TryPeek(out (long Ticket, ByteWriter Bytes) first) && first.Ticket < ticket)
        {
            using ByteWriter bytes = _groups.Dequeue().Bytes;
            output.Write(bytes.Written);
            _bytesBeforeLast -= bytes.Length;
        }
        return _groups.Count == 0;
    }
}
