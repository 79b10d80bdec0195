namespace Torc.Core.Membership;

/// <summary>
/// Tracks which nodes are much slower than their peers by one measure, such as the time of a sync. Each node compares
/// its own time with those of its peers, and sends its verdict in every heartbeat. All nodes therefore agree within one
/// heartbeat on which node to skip. Read-modify-writes need that agreement, which independent assessments by each peer
/// would not give.
/// </summary>
/// <remarks>
/// A node is slow if it exceeds both an absolute threshold and a multiple of the peers' median, so equally slow nodes
/// are never flagged. A new state must persist for a while, because each change moves coordinators. On a quiet
/// node, one slow sample keeps an average high for a long time, so flagging also takes a new slow sample.
/// </remarks>
public sealed class SlowNodes
{
    /// <summary>A node whose time is shorter is never slow.</summary>
    public const long SlowFromMicros = 30_000;

    /// <summary>
    /// The multiple of the peers' median above which a node is slow. For hysteresis, this ratio and
    /// <see cref="SlowFromMicros"/> are halved while the node is flagged.
    /// </summary>
    public const int SlowRatio = 4;

    /// <summary>
    /// How long a node must look slow before the verdict changes. Half of its own time is added, because the reports of
    /// peers that have become just as slow may be that late.
    /// </summary>
    public const long SlowAfterMicros = 750_000;

    /// <summary>
    /// How long a node must look fast again before the verdict changes. Slowness that lasts less than
    /// <see cref="SlowAfterMicros"/> is subtracted instead of restarting this time, because on a network with jitter
    /// even a healthy node stands out every few seconds, and would never recover.
    /// </summary>
    public const long FastAfterMicros = 5_000_000;

    private readonly SortedDictionary<ushort, (long? Micros, bool IsSlow)> _reports = [];
    private long _evaluatedMicros, _slowSinceMicros;
    private long _recoveryMicros; // the progress toward FastAfterMicros

    /// <summary>Whether this node considers itself slow.</summary>
    public bool IsOwnSlow { get; private set; }

    /// <summary>Whether a peer has reported that it is slow.</summary>
    public bool IsSlow(ushort node) => _reports.TryGetValue(node, out (long?, bool IsSlow) report) && report.IsSlow;

    /// <summary>Records a peer's verdict on itself, and its time if that is comparable with this node's.</summary>
    public void OnReport(ushort node, long? micros, bool isSlow) => _reports[node] = (micros, isSlow);

    /// <summary>Discards a peer's report.</summary>
    public void Forget(ushort node) => _reports.Remove(node);

    /// <summary>
    /// Restarts the observation, because the time so far says nothing about the node. For example, a sync that a pause
    /// of the process interrupted looks very slow, and the pause would count as the time for which it has been slow.
    /// </summary>
    public void Restart(Instant now)
    {
        _evaluatedMicros = now.MonotonicMicros;
        _slowSinceMicros = now.MonotonicMicros;
        _recoveryMicros = 0;
    }

    /// <summary>Reevaluates this node, and returns true if the verdict has changed. Call it periodically.</summary>
    /// <param name="ownMicros">This node's recent time.</param>
    /// <param name="latestMicros">A sample since the last call, or 0 if there was none.</param>
    /// <param name="now">The current time.</param>
    public bool Evaluate(long ownMicros, long latestMicros, Instant now)
    {
        long elapsedMicros = now.MonotonicMicros - _evaluatedMicros;
        _evaluatedMicros = now.MonotonicMicros;
        bool looksSlow = StandsOut(ownMicros, IsOwnSlow ? 2 : 1);
        if (!looksSlow)
            _slowSinceMicros = now.MonotonicMicros;
        bool hasLasted = now.MonotonicMicros - _slowSinceMicros >= SlowAfterMicros + (ownMicros / 2);
        _recoveryMicros = hasLasted ? 0 : Math.Max(0, _recoveryMicros + (looksSlow ? -elapsedMicros : elapsedMicros));
        bool wasSlow = IsOwnSlow;
        IsOwnSlow = wasSlow ? _recoveryMicros < FastAfterMicros : hasLasted && latestMicros > SlowFromMicros;
        return IsOwnSlow != wasSlow;
    }

    /// <summary>Whether a time exceeds the threshold and the multiple of the peers' median.</summary>
    public bool StandsOut(long micros, int leniency = 1) =>
        micros > SlowFromMicros / leniency && micros > MedianOfOthers() * (SlowRatio / leniency);

    /// <summary>
    /// Returns the upper median, so that no node stands out when half of them are slow, or null without any time.
    /// </summary>
    private long? MedianOfOthers()
    {
        long[] micros = [.. _reports.Values.Select(static report => report.Micros).OfType<long>()];
        Array.Sort(micros);
        return micros.Length == 0 ? null : micros[micros.Length / 2];
    }
}
