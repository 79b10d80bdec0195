namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Limits a session's reads in flight, so that their replies do not use too much memory together. Reply sizes are
/// unknown in advance, so the window starts small, doubles with each delivery, and shrinks after a large reply.
/// </summary>
internal struct ReadWindow()
{
    /// <summary>
    /// The expected size of the replies in flight. Replies that overtake an earlier one are buffered in pooled arrays,
    /// and the pool keeps only a few dozen of each size. With a larger window, the rest would become garbage.
    /// </summary>
    public const int RepliesBytesMax = 2 << 20;

    private const int First = 64;

    public int Reads { get; private set; } = First;

    public void OnDelivery() => Reads = Math.Min(2 * Reads, Session.CommandsOutstandingMax);

    public void OnReply(int bytes)
    {
        if (bytes > RepliesBytesMax / Session.CommandsOutstandingMax)
            Reads = Math.Clamp(RepliesBytesMax / bytes, 1, Reads);
    }

    /// <summary>Nothing is under way; what comes next may be of another kind.</summary>
    public void OnIdle() => Reads = Math.Min(Reads, First);
}
