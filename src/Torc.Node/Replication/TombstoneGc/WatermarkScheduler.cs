using Torc.Core.Maps;
using Torc.Core.Repair;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Decides when this node starts a <see cref="WatermarkOperation"/> for one of its partitions. An agreement costs the
/// same for any number of tombstones, so a partition is due when it has enough of them to share that cost, when they
/// have waited long enough, or when space is short.
/// </summary>
/// <remarks>
/// A watermark lies a few seconds in the past, to stay clear of writes in progress. Safety does not depend on that.
/// The first replica goes first, and each further replica waits a little longer, so that attempts rarely collide.
/// <para>
/// A replica does not close a timestamp while it is still collecting, because its peers would list the remaining
/// tombstones. A replica that has missed a collection under a watermark that now lies in the future, because the clocks
/// were set back, proposes a timestamp just above the last one that it closed. A node accepts such a future timestamp
/// only up to a second beyond one that it has already closed, so the replica has to wait if a node has joined since.
/// </para>
/// </remarks>
internal sealed class WatermarkScheduler(ShardForTombstoneGc shard)
{
    /// <summary>How far in the past a watermark lies.</summary>
    private const int LagMs = 3_000, LagWhenShortMs = 1_000;

    /// <summary>A node whose clock is behind refuses a watermark in its future, so failures add to the lag.</summary>
    private const int ExtraLagStepMs = 250, ExtraLagMsMax = 7_000;

    /// <summary>The pause between a partition's attempts. A running attempt repeats its messages more often.</summary>
    private const int PauseMs = 1_000, PauseWhenEvictingMs = 250;

    /// <summary>How much longer each replica waits than the one before it.</summary>
    private const int StaggerMs = 2_000, StaggerWhenFullMs = 100;

    /// <summary>Stragglers get a watermark of their own when no tombstone has arrived for this long.</summary>
    private const int QuietMs = 5_000;

    /// <summary>
    /// Fewer tombstones than a round's are due after this long times the ratio of the two numbers. The cost of keeping
    /// tombstones grows with both their number and their wait, so a slow load levels off within minutes too.
    /// </summary>
    private const int RoundWaitMs = 15_000;

    /// <summary>The number of partitions for which <see cref="NodeOptions.TombstonesPerRound"/> is meant.</summary>
    private const int UsualPartitions = 1_024;

    /// <summary>How long one partition that cannot begin counts, which is longer than a pass over all takes.</summary>
    private const int HeldUpMs = 3_000;

    private const int PartitionsPerTick = 32;

    /// <summary>A shard takes up to this many ticks to examine its partitions, unless tombstones pile up.</summary>
    private const int TicksPerPass = 16;

    /// <summary>
    /// The concurrent attempts. More are needed between data centers, where each takes many slow round trips, and
    /// where space is short, because an attempt may wait for space that only another partition can free. On an
    /// overloaded node, each message waits behind the clients' commands, so a backlog needs far more.
    /// </summary>
    private const int AttemptsMax = 4, UrgentAttemptsMax = 16, BacklogAttemptsMax = 64;

    /// <summary>The shorter timeout for a shard that evicts keys, which cannot wait for a stuck attempt.</summary>
    private const int TimeoutWhenEvictingMs = 5_000;

    private readonly HashSet<ushort> _inProgress = [];
    private readonly long[] _notBeforeMicros = new long[shard.PartitionsMax];
    private readonly long?[] _dueSinceMicros = new long?[shard.PartitionsMax];
    private readonly long?[] _requestedMicros = new long?[shard.PartitionsMax];
    private long? _excessiveSinceMicros;
    private long _oldestDueMicros = long.MaxValue, _oldestDueInPassMicros = long.MaxValue;
    private long _heldUpUntilMicros;
    private int _next, _extraLagMs;
    private int _timelyAttemptsMax = int.MaxValue; // see OnHoldTimedOut

    /// <summary>
    /// How long the most overdue partition has waited for a watermark while the shard has had too many tombstones.
    /// </summary>
    public long OverdueMs { get; private set; }

    /// <summary>
    /// Whether collection is turned off, or a due partition has just had to wait for a node, a catch-up or a move.
    /// </summary>
    public bool IsHeldUp => shard.Now.MonotonicMicros < _heldUpUntilMicros;

    private TombstonePressure Pressure => shard.Tombstones.Pressure;

    public static long UsualLagMs(NodeOptions options) => Math.Min(LagMs, options.TombstoneAgeMs);

    public void OnEnded(ushort partition, bool wasRaised)
    {
        _inProgress.Remove(partition);
        if (wasRaised && _timelyAttemptsMax < int.MaxValue)
            _timelyAttemptsMax++;
        int stepMs = Shorten(ExtraLagStepMs);
        _extraLagMs = Math.Clamp(
            wasRaised ? _extraLagMs - Math.Max(stepMs, _extraLagMs / 8) : (2 * _extraLagMs) + stepMs,
            0, Math.Min(ExtraLagMsMax, 2 * shard.Options.ClockSkewMsMax));
        Pause(partition, Shorten(wasRaised && shard.Store.Cache.Evicts ? PauseWhenEvictingMs : PauseMs));
    }

    /// <summary>
    /// An attempt has lost a participant, or has been superseded. That says nothing about the clocks, so the lag stays.
    /// </summary>
    public void OnInterrupted(ushort partition)
    {
        _inProgress.Remove(partition);
        Pause(partition, Shorten(PauseMs));
    }

    /// <summary>
    /// Halves a cache's concurrent attempts. They share a few pulls and have a short timeout, so if there are too many,
    /// none finishes, and the backlog that allows so many never ends. Each success allows one more again.
    /// </summary>
    public void OnHoldTimedOut()
    {
        int attempts = Math.Min(_timelyAttemptsMax, _inProgress.Count);
        if (shard.Store.Cache.Evicts)
            _timelyAttemptsMax = Math.Max(shard.Options.ExchangesMax, attempts / 2);
    }

    /// <inheritdoc cref="Tombstones.RequestWatermark"/>
    public void Request(ushort partition) => _requestedMicros[partition] ??= shard.Now.MonotonicMicros;

    public void OnRaised(ushort partition)
    {
        _dueSinceMicros[partition] = null;
        _requestedMicros[partition] = null;
    }

    /// <summary>Defers this node's next attempt, because it would compete with that of another replica.</summary>
    public void OnPeerAttempt(ushort partition) => Pause(partition, PauseMs);

    /// <summary>Called each tick.</summary>
    public void Run()
    {
        ClusterMap map = shard.View.Map!;
        if (map.Level < ClusterLevel.GcWatermarks || shard.Options.TombstoneAgeMs <= 0)
        {
            OverdueMs = 0;
            _heldUpUntilMicros = shard.Deadline(HeldUpMs);
            return;
        }
        int scale = map.PartitionLimitMultiplier; // above 1 on nodes with many partitions
        int attemptsMax = AttemptsMaxIn(map) * scale;
        int owned = (map.PartitionCount - shard.Index + shard.ShardCount - 1) / shard.ShardCount;
        bool hurries = attemptsMax > AttemptsMax * scale || Pressure.IsExcessive;
        attemptsMax = Math.Min(attemptsMax, _timelyAttemptsMax);
        int examinedMax = hurries ? PartitionsPerTick * scale
            : Math.Min(PartitionsPerTick * scale, Math.Max(PartitionsPerTick, owned / TicksPerPass));
        for (int left = Math.Min(examinedMax, owned); left > 0 && _inProgress.Count < attemptsMax; left--)
        {
            _next = (_next + 1) % owned;
            if (_next == 0)
                (_oldestDueMicros, _oldestDueInPassMicros) = (_oldestDueInPassMicros, long.MaxValue);
            Examine(map, (ushort)(shard.Index + (_next * shard.ShardCount)));
        }
        long nowMicros = shard.Now.MonotonicMicros;
        _excessiveSinceMicros = Pressure.IsExcessive ? _excessiveSinceMicros ?? nowMicros : null;
        // While all attempts are stuck, no partition is examined.
        long dueMicros = _inProgress.Count < attemptsMax
            ? _oldestDueMicros
            : Math.Min(_oldestDueMicros, _oldestDueInPassMicros);
        OverdueMs = Math.Max(0, nowMicros - Math.Max(dueMicros, _excessiveSinceMicros ?? nowMicros))
            / Instant.MicrosPerMs;
    }

    /// <summary>A shard has a backlog if its average partition is due.</summary>
    private int AttemptsMaxIn(ClusterMap map)
    {
        long partitions = Math.Max(1, map.PartitionsOf(shard.View.Self).Length / shard.ShardCount);
        if (shard.Tombstones.Lists.Count > partitions * TombstonesPerRound(map))
            return BacklogAttemptsMax;
        return Pressure.IsSpaceShort || shard.View.SiteRoundTripMs > 0 ? UrgentAttemptsMax : AttemptsMax;
    }

    private void Examine(ClusterMap map, ushort partition)
    {
        if (!shard.IsMemberOf(partition) && !shard.Rows.HasRowsIn(partition))
            shard.Tombstones.Lists.Clear(partition);
        shard.Tombstones.Lists.ReviewWrongTimes(partition);
        if (map.IsIncomingReplica(partition, shard.View.Self))
            _heldUpUntilMicros = shard.Deadline(HeldUpMs); // the copied tombstones wait for the end of the move
        long watermarkMs = NextWatermarkMs(partition);
        if (!shard.IsReplicaOf(partition) || !IsDue(map, partition, watermarkMs))
        {
            _dueSinceMicros[partition] = null;
            return;
        }
        long dueSinceMicros = _dueSinceMicros[partition] ??= shard.Now.MonotonicMicros;
        _oldestDueInPassMicros = Math.Min(_oldestDueInPassMicros, dueSinceMicros);
        int staggerMs = Shorten(Pressure.IsFull ? StaggerWhenFullMs : StaggerMs);
        if (!shard.View.MayAssignTimestamps || !shard.IsInSync(partition) || map.IsMoving(partition)
            || shard.Tombstones.Absent.Choose(map, partition) is not { } leftOut
            || shard.Tombstones.Rejoins.IsPausedFor(partition, leftOut))
            _heldUpUntilMicros = shard.Deadline(HeldUpMs);
        else if (MayBegin(partition, watermarkMs)
            && dueSinceMicros <= shard.Deadline(-Rank(map, partition, leftOut) * staggerMs))
            Begin(map, partition, watermarkMs, leftOut);
    }

    /// <summary>
    /// A watermark that was agreed before the clocks were set back lies in the future. The next one then rises
    /// slightly, instead of waiting for the clocks to pass it.
    /// </summary>
    private long NextWatermarkMs(ushort partition)
    {
        ReplicaWatermark own = shard.GcWatermarks.Of(partition);
        if (MsOf(own.GcWatermark) > shard.Now.WallMs)
            return MsOf(own.ClosedUpTo) + 1;
        bool hurries = Pressure.IsCritical || (Pressure.IsSpaceShort && shard.Store.Cache.Evicts);
        long lagMs = Math.Min(hurries ? LagWhenShortMs : LagMs, UsualLagMs(shard.Options));
        return shard.Now.WallMs - Math.Max(lagMs, shard.Tombstones.SlowTransactions.LagMs) - _extraLagMs;
    }

    private bool IsDue(ClusterMap map, ushort partition, long watermarkMs)
    {
        long oldMicros = shard.Now.MonotonicMicros - (shard.Options.TombstoneAgeMs * Instant.MicrosPerMs);
        if (_requestedMicros[partition] <= oldMicros)
            return true;
        if (shard.Tombstones.Lists.Find(partition) is not { Count: > 0 } list)
            return false;
        int collectable = list.CountCollectableAt(watermarkMs);
        long waitedMs = (shard.Now.MonotonicMicros - list.WaitingSinceMicros) / Instant.MicrosPerMs;
        if (Pressure.IsSpaceShort
            || collectable * Math.Max(waitedMs, RoundWaitMs) >= TombstonesPerRound(map) * RoundWaitMs)
            return true;
        return (collectable > 0 && list.WaitingSinceMicros <= oldMicros)
            || (list.CanClearStragglersAt(watermarkMs) && list.LastArrivalMicros <= shard.Deadline(-Shorten(QuietMs)));
    }

    /// <summary>
    /// Scales the amount so that a node holds as many tombstones in any cluster. Every node takes part in each
    /// agreement, so their cost per tombstone stays the same too.
    /// </summary>
    private long TombstonesPerRound(ClusterMap map) => Math.Clamp(
        (long)shard.Options.TombstonesPerRound * Math.Max(1, map.Nodes.Count / map.ReplicasPerPartition)
            * UsualPartitions / Math.Max(UsualPartitions, map.PartitionCount),
        1, shard.Tombstones.Lists.IsHalfFull ? TombstoneLists.EntriesPerPartitionMin / 2 : long.MaxValue);

    private bool MayBegin(ushort partition, long watermarkMs)
    {
        ReplicaWatermark own = shard.GcWatermarks.Of(partition);
        // An unfinished attempt from before this node's clock was set back gives way to the next attempt.
        long highestMs = MsOf(MsOf(own.ClosedUpTo) > shard.Now.WallMs ? own.GcWatermark : own.ClosedUpTo);
        return watermarkMs > highestMs && shard.Now.MonotonicMicros >= _notBeforeMicros[partition]
            && !_inProgress.Contains(partition) && !shard.Tombstones.Collector.IsCollecting(partition);
    }

    /// <summary>Counts the replicas that take part and precede this one.</summary>
    private int Rank(ClusterMap map, ushort partition, ushort[] leftOut)
    {
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        int rank = 0;
        foreach (ushort node in replicas[..replicas.IndexOf(shard.View.Self)])
            rank += leftOut.Contains(node) ? 0 : 1;
        return rank;
    }

    /// <summary>The timestamp includes the replica's index, so attempts in the same millisecond differ.</summary>
    private void Begin(ClusterMap map, ushort partition, long watermarkMs, ushort[] leftOut)
    {
        ulong stamp = ((ulong)watermarkMs << Version.CounterBits)
            | (uint)map.ReplicasOf(partition).IndexOf(shard.View.Self);
        var operation = new WatermarkOperation(
            shard, partition, leftOut is [] ? stamp : LeftOutRule.Mark(stamp), map, leftOut);
        int timeoutMs = Math.Min(
            shard.Options.WatermarkTimeoutMs, shard.Store.Cache.Evicts ? TimeoutWhenEvictingMs : int.MaxValue);
        _inProgress.Add(partition);
        shard.Operations.Add(operation, shard.Deadline(timeoutMs));
        operation.Begin();
    }

    private void Pause(ushort partition, int milliseconds) =>
        _notBeforeMicros[partition] = Math.Max(_notBeforeMicros[partition], shard.Deadline(milliseconds));

    /// <summary>Keeps a delay well below the tombstone age.</summary>
    private int Shorten(int milliseconds) => (int)Math.Min(milliseconds, shard.Options.TombstoneAgeMs / 4);

    private static long MsOf(ulong stamp) => (long)(stamp >> Version.CounterBits);
}
