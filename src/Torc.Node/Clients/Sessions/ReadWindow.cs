namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Limits a session's reads in flight, so that their replies do not use too much memory together. Reply sizes are
/// unknown in advance, so the window starts small, doubles with each delivery (a batch of replies), and shrinks after a
/// large reply.
/// </summary>
internal struct ReadWindow()
{
    /// <summary>
    /// The expected size of the replies in flight. Replies that overtake an earlier one are buffered in pooled arrays,
    /// and the pool keeps only a few dozen of each size. With a larger window, the rest would become garbage.
    /// </summary>
    public const int RepliesBytesMax = 2 << 20;

    private const int InitialReads = 64;

    /// <summary><see cref="RecentBytes"/> decays by up to a quarter with every smaller reply.</summary>
    private const int DecayDivisor = 4;

    private bool _isProbing; // only one read may run until a reply size is known

    public int Reads { get; private set; } = InitialReads;

    /// <summary>The decaying maximum size of recent read replies, or null before the first.</summary>
    public int? RecentBytes { get; private set; }

    /// <summary>
    /// Whether the window limits all read-only commands, including those that run as transactions to keep their order
    /// in a pipeline. Otherwise it limits only the reads that are sent directly to a shard.
    /// </summary>
    public bool LimitsAllReads { get; private set; }

    /// <summary>
    /// Sets <see cref="LimitsAllReads"/>, and allows only one read until its reply shows how large replies are.
    /// </summary>
    public void LimitAllReads()
    {
        LimitsAllReads = true;
        _isProbing = true;
        Reads = 1;
    }

    public void OnDelivery()
    {
        if (!_isProbing)
            Reads = Math.Min(2 * Reads, Session.CommandsOutstandingMax);
    }

    /// <summary>Records the size of a read's reply. Call this before <see cref="OnReply"/>.</summary>
    public void OnReadReply(int bytes)
    {
        int recentBytes = RecentBytes.GetValueOrDefault();
        RecentBytes = Math.Max(bytes, recentBytes - (recentBytes / DecayDivisor));
        if (!_isProbing)
            return;
        _isProbing = false;
        Reads = InitialReads;
    }

    public void OnReply(int bytes)
    {
        if (bytes > RepliesBytesMax / Session.CommandsOutstandingMax)
            Reads = Math.Clamp(RepliesBytesMax / bytes, 1, Reads);
    }

    /// <summary>
    /// Shrinks the window when the session is idle, because the next reads may have much larger replies.
    /// </summary>
    public void OnIdle() => Reads = Math.Min(Reads, InitialReads);
}
