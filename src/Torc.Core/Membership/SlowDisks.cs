namespace Torc.Core.Membership;

/// <summary>
/// Tracks which nodes have such slow disks that other replicas should coordinate requests and serve reads. Each node
/// compares its own sync latency with those of its peers, and sends its verdict in every heartbeat. All nodes therefore
/// agree within one heartbeat on which node to skip. Read-modify-writes need that agreement, which independent
/// assessments by each peer would not give.
/// </summary>
/// <remarks>
/// A disk is slow if it exceeds both an absolute threshold and a multiple of the peers' median, so equally slow disks
/// are never flagged. A new state must persist for a while, because each change moves coordinators. On a quiet
/// node, one slow sync keeps the average high for a long time, so flagging also takes a new slow sync.
/// </remarks>
public sealed class SlowDisks
{
    /// <summary>A disk that syncs faster is never slow.</summary>
    public const long SlowFromMicros = 30_000;

    /// <summary>
    /// The multiple of the peers' median above which a disk is slow. For hysteresis, this ratio and
    /// <see cref="SlowFromMicros"/> are halved while the disk is flagged.
    /// </summary>
    public const int SlowRatio = 4;

    // How long a disk must look slow, or fast again, before the verdict changes.
    public const long SlowAfterMicros = 1_500_000;
    public const long FastAfterMicros = 5_000_000;

    private readonly SortedDictionary<ushort, (long SyncMicros, bool IsSlow)> _reports = [];
    private long _steadySinceMicros;

    /// <summary>Whether this node considers its own disk slow.</summary>
    public bool IsOwnSlow { get; private set; }

    /// <summary>Whether a peer has reported that its disk is slow.</summary>
    public bool IsSlow(ushort node) => _reports.TryGetValue(node, out (long, bool IsSlow) report) && report.IsSlow;

    /// <summary>Records a peer's sync latency and its verdict on its own disk.</summary>
    public void OnReport(ushort node, long syncMicros, bool isSlow) => _reports[node] = (syncMicros, isSlow);

    /// <summary>Discards a peer's report.</summary>
    public void Forget(ushort node) => _reports.Remove(node);

    /// <summary>
    /// Restarts the observation after the process was paused. A sync that the pause interrupted looks very slow, and
    /// the pause itself would otherwise count as the time for which the disk has been slow.
    /// </summary>
    public void OnResumed(Instant now) => _steadySinceMicros = now.MonotonicMicros;

    /// <summary>
    /// Reevaluates this node's disk, and returns true if the verdict has changed. Call it periodically.
    /// </summary>
    /// <param name="ownMicros">This node's recent average sync latency.</param>
    /// <param name="latestMicros">The duration of a sync since the last call, or 0 if there was none.</param>
    /// <param name="now">The current time.</param>
    public bool Evaluate(long ownMicros, long latestMicros, Instant now)
    {
        bool looksSlow = _reports.Count > 0 && LooksSlow(ownMicros, MedianOfOthers(), IsOwnSlow ? 2 : 1);
        if (looksSlow == IsOwnSlow)
        {
            _steadySinceMicros = now.MonotonicMicros;
            return false;
        }
        if (now.MonotonicMicros - _steadySinceMicros < (IsOwnSlow ? FastAfterMicros : SlowAfterMicros))
            return false;
        if (looksSlow && latestMicros <= SlowFromMicros)
            return false;
        IsOwnSlow = looksSlow;
        _steadySinceMicros = now.MonotonicMicros;
        return true;
    }

    private static bool LooksSlow(long own, long median, int leniency) =>
        own > SlowFromMicros / leniency && own > median * (SlowRatio / leniency);

    /// <summary>Returns the upper median, so that no disk stands out when half of them are slow.</summary>
    private long MedianOfOthers()
    {
        long[] micros = [.. _reports.Values.Select(static report => report.SyncMicros)];
        Array.Sort(micros);
        return micros[micros.Length / 2];
    }
}
