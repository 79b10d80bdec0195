using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Decides when this node starts a <see cref="WatermarkOperation"/> for one of its partitions: when the partition has
/// enough tombstones, the GC watermark can rise by a sizable fraction of the tombstone age, and every node is either up
/// or gone (declared permanently lost).
/// </summary>
/// <remarks>
/// A shard makes one attempt at a time, unless space is short or it evicts keys (<see cref="CacheWatermarks"/>). The
/// first replica goes first, and each further replica waits one more such fraction, so that attempts rarely collide.
/// <para>
/// The GC watermark is the timestamp up to which tombstones may be collected, and the tombstone age is how far it stays
/// in the past. The age keeps watermarks from rising for a handful of tombstones, and away from writes in progress.
/// Safety does not depend on it.
/// </para>
/// </remarks>
internal sealed class WatermarkScheduler(ShardForTombstoneGc shard)
{
    /// <summary>A watermark rises by at least the tombstone age divided by this number.</summary>
    private const int StepsPerAge = 4;

    private const int PartitionsPerTickMax = 32;

    /// <summary>
    /// Finding tombstones reads every record of a partition, which is always worthwhile up to this many records. A
    /// larger partition is read when one in <see cref="RecordsPerTombstoneMax"/> records is a tombstone, or when the
    /// watermark is <see cref="StepsMax"/> steps behind.
    /// </summary>
    private const int RecordsAlwaysMax = 16_384;
    private const int RecordsPerTombstoneMax = 64;
    private const int StepsMax = 16;

    /// <summary>
    /// How long to defer after a message from another replica's attempt, because competing attempts would both fail. A
    /// running attempt repeats its messages much more often than this.
    /// </summary>
    private const int YieldMs = 1_000;

    /// <summary>While a node is out of memory or disk space, tombstones are collected at this age.</summary>
    private const long AgeWhenFullMs = 10_000;

    /// <summary>
    /// How long a shortage of space is assumed to last after a node was last seen full. Otherwise the space freed in
    /// the first partition would end the early collection for all others.
    /// </summary>
    private const int ShortageMs = 60_000;

    /// <summary>
    /// The concurrent attempts while space is short. One is not enough, because an attempt copies rows between
    /// replicas, and so may wait for space that only collection in other partitions can free.
    /// </summary>
    private const int AttemptsWhenFullMax = 8;

    /// <summary>
    /// The shorter timeout for a shard that evicts keys, so that a stuck attempt does not block other partitions.
    /// </summary>
    private const int CacheTimeoutMs = 5_000;

    private readonly HashSet<ushort> _inProgress = [];
    private readonly CacheWatermarks _cache = new(shard);
    private long[] _notBeforeMicros = [];
    private long[] _seenCleanMs = []; // by partition: when it was last found to have no tombstones
    private long _shortageEndsMicros;
    private int _next;

    public int InProgress => _inProgress.Count;

    /// <summary>Returns whether a node can take part in raising a partition's watermark.</summary>
    /// <remarks>
    /// The node needs the current map. With an older map, it could still accept writes from a removed node, which is
    /// not part of the agreement.
    /// </remarks>
    public static bool IsReady(ShardCore shard, ClusterMap map, ushort partition, ushort node) =>
        shard.View.PeerOf(node) is { IsUp: true } peer && peer.MapEpoch == map.Epoch
            && (!map.IsReplica(partition, node) || peer.IsInSync(partition));

    public bool MayBegin(ClusterMap map, ushort partition) =>
        shard.Now.MonotonicMicros >= _notBeforeMicros[partition] && shard.IsReplicaOf(partition)
            && shard.IsInSync(partition) && !map.IsMoving(partition) && !_inProgress.Contains(partition);

    /// <summary>
    /// Starts an attempt. The proposed watermark includes the replica's index, so attempts in the same millisecond have
    /// different timestamps.
    /// </summary>
    public void Begin(ushort partition, long ageMs, ushort[] leftOut, WatermarkAttemptKind kind)
    {
        long wallMs = HasMissedSweepInFuture(partition)
            ? (long)(shard.GcWatermarks.Of(partition).ClosedUpTo >> Version.CounterBits) + 1
            : shard.Now.WallMs - ageMs;
        // Leaving out gone nodes takes two attempts. The first only waits until all hints (writes kept for unreachable
        // replicas) are delivered, and OnHintsDrained then starts the second. A timestamp consists of milliseconds and
        // a counter, whose highest values are reserved to mark a watermark that leaves out gone nodes. The first
        // attempt uses the last unmarked value, and the second a marked one.
        ulong stamp = kind == WatermarkAttemptKind.DrainHints
            ? LeftOutRule.LastUnmarked(wallMs)
            : (ulong)wallMs << Version.CounterBits | (uint)OwnIndex(partition);
        Start(partition, stamp, leftOut, kind);
    }

    public void OnHintsDrained(ushort partition, ulong stamp, ushort[] gone) =>
        Start(partition, LeftOutRule.MarkedAfter(stamp, OwnIndex(partition)), gone, WatermarkAttemptKind.Ordinary);

    public void OnEnded(ushort partition, bool isCacheAttempt, bool wasRaised)
    {
        _inProgress.Remove(partition);
        Wait(partition, isCacheAttempt ? _cache.OnEnded(wasRaised) : shard.Store.Cache.Evicts ? YieldMs : StepMs(partition));
    }

    /// <summary>Defers this node's next attempt, because another replica is running one.</summary>
    public void OnPeerAttempt(ushort partition) => Wait(partition, YieldMs);

    /// <summary>Called each tick.</summary>
    public void Run()
    {
        ClusterMap map = shard.View.Map!;
        if (map.Level < ClusterLevel.GcWatermarks || shard.Options.TombstoneAgeMs <= 0
            || !shard.View.MayAssignTimestamps)
            return;
        if (_notBeforeMicros.Length == 0)
            (_notBeforeMicros, _seenCleanMs) = (new long[map.PartitionCount], new long[map.PartitionCount]);
        NoteShortage();
        _cache.Run(this, map);
        int startsLeft = map.PartitionLimitMultiplier;
        int attemptsMax = (IsSpaceShort ? AttemptsWhenFullMax : 1) * map.PartitionLimitMultiplier;
        int examinedMax = Math.Min(PartitionsPerTickMax, map.PartitionCount);
        for (int examined = 0; _inProgress.Count < attemptsMax && examined < examinedMax; examined++)
        {
            _next = (_next + 1) % map.PartitionCount;
            var partition = (ushort)_next;
            if (HasMissedEarlySweep(partition))
                ShortenPause(partition);
            if (!IsDue(map, partition) || !TryLeaveOutGone(map, partition, out ushort[] gone))
                continue;
            WatermarkAttemptKind kind = gone is [] ? WatermarkAttemptKind.Ordinary : WatermarkAttemptKind.DrainHints;
            Begin(partition, AgeMs(partition), gone, kind);
            if (--startsLeft == 0)
                return;
        }
    }

    private int OwnIndex(ushort partition) => shard.View.Map!.ReplicasOf(partition).IndexOf(shard.View.Self);

    private void Start(ushort partition, ulong stamp, ushort[] leftOut, WatermarkAttemptKind kind)
    {
        var operation = new WatermarkOperation(shard, partition, stamp, shard.View.Map!, leftOut, kind);
        int timeoutMs = shard.Options.WatermarkTimeoutMs;
        if (kind == WatermarkAttemptKind.Cache)
            timeoutMs = Math.Min(CacheTimeoutMs, timeoutMs);
        _inProgress.Add(partition);
        shard.Operations.Add(operation, shard.Deadline(timeoutMs));
        operation.Begin();
    }

    /// <summary>
    /// Detects a shortage of space. A full peer counts too, because this node's tombstones may prevent a partition from
    /// moving there.
    /// </summary>
    private void NoteShortage()
    {
        if (!shard.View.HasFullPeer && !shard.HasFullDisk)
            return;
        // The pauses between attempts were based on the normal tombstone age, which is much longer.
        if (!IsSpaceShort)
            Array.Clear(_notBeforeMicros);
        _shortageEndsMicros = shard.Deadline(ShortageMs);
    }

    private bool IsSpaceShort => shard.Now.MonotonicMicros < _shortageEndsMicros;

    private void Wait(ushort partition, long milliseconds)
    {
        if (partition < _notBeforeMicros.Length)
            _notBeforeMicros[partition] = Math.Max(
                _notBeforeMicros[partition], shard.Now.MonotonicMicros + milliseconds * Instant.MicrosPerMs);
    }

    /// <summary>
    /// Brings the next attempt forward to match the shorter tombstone age that applies after a missed sweep. The pause
    /// was set from the normal age when the last attempt ended, before its sweep (the scan that removes tombstones)
    /// turned out to be incomplete.
    /// </summary>
    private void ShortenPause(ushort partition)
    {
        long latestMicros = shard.Now.MonotonicMicros + Math.Max(StepMs(partition), YieldMs) * Instant.MicrosPerMs;
        _notBeforeMicros[partition] = Math.Min(_notBeforeMicros[partition], latestMicros);
    }

    private long AgeMs(ushort partition) => IsSpaceShort || HasMissedEarlySweep(partition)
        ? Math.Min(shard.Options.TombstoneAgeMs, AgeWhenFullMs)
        : shard.Options.TombstoneAgeMs;

    private long StepMs(ushort partition) => Math.Max(1, AgeMs(partition) / StepsPerAge);

    /// <summary>
    /// Returns whether a shortage of space raised the watermark early, and this replica did not remove all tombstones
    /// below it, for example because it restarted. Without another early attempt, it would keep tombstones that its
    /// peers have removed for a whole tombstone age.
    /// </summary>
    private bool HasMissedEarlySweep(ushort partition) =>
        WatermarkAgeMs(partition) is >= 0 and long ageMs && ageMs < shard.Options.TombstoneAgeMs / 2
        && HasMissedSweep(partition);

    /// <summary>
    /// Returns whether this replica missed the sweep of a watermark that was agreed before the clocks were set back.
    /// The next attempt then raises the watermark slightly, instead of waiting for the clocks to pass it.
    /// </summary>
    private bool HasMissedSweepInFuture(ushort partition) => WatermarkAgeMs(partition) < 0 && HasMissedSweep(partition);

    /// <summary>A shard that lists all its tombstones in memory (ListsAll) collects them without a sweep.</summary>
    private bool HasMissedSweep(ushort partition) => !shard.Tombstones.YoungTombstones.ListsAll
        && !shard.Tombstones.Sweep.Covers(partition, shard.GcWatermarks.Of(partition).GcWatermark);

    private long WatermarkAgeMs(ushort partition) =>
        shard.Now.WallMs - (long)(shard.GcWatermarks.Of(partition).GcWatermark >> Version.CounterBits);

    private bool IsDue(ClusterMap map, ushort partition)
    {
        if (!MayBegin(map, partition))
            return false;
        int rank = OwnIndex(partition);
        long risesByMs = WatermarkAgeMs(partition) - AgeMs(partition), stepMs = StepMs(partition);
        return (risesByMs >= stepMs * (rank + 1) || HasMissedSweepInFuture(partition))
            && MayHaveOldTombstones(partition) && IsWorthReading(partition, risesByMs >= stepMs * StepsMax);
    }

    /// <summary>
    /// Returns whether any tombstone can be old enough to collect. Otherwise, after a partition's first deletes,
    /// attempts would compare its replicas for a whole tombstone age and collect nothing. A cache does not wait,
    /// because the tombstone of an evicted key is as old as its value.
    /// </summary>
    private bool MayHaveOldTombstones(ushort partition)
    {
        if (!IsWorthReading(partition, isOverdue: true))
        {
            _seenCleanMs[partition] = shard.Now.WallMs;
            return false;
        }
        long elapsedMs = shard.Now.WallMs - _seenCleanMs[partition];
        return elapsedMs < 0 || elapsedMs >= AgeMs(partition) || shard.Store.Cache.Evicts || IsSpaceShort
            || HasMissedEarlySweep(partition) || HasMissedSweepInFuture(partition);
    }

    private bool IsWorthReading(ushort partition, bool isOverdue)
    {
        for (int keyspace = 0; keyspace < KeyspaceSettings.DataKeyspacesMax; keyspace++)
        {
            PartitionCounts counts = shard.Store.Counts((byte)keyspace, partition);
            long tombstones = counts.Records - counts.Live;
            if (tombstones > 0
                && (isOverdue || counts.Records <= RecordsAlwaysMax
                || counts.Records / tombstones <= RecordsPerTombstoneMax))
                return true;
        }
        return false;
    }

    /// <summary>
    /// Finds the gone nodes, which cannot take part. Returns false if the attempt has to wait for some node.
    /// </summary>
    private bool TryLeaveOutGone(ClusterMap map, ushort partition, out ushort[] gone)
    {
        gone = [];
        foreach (NodeInfo node in map.Nodes)
        {
            if (node.Id == shard.View.Self || IsReady(shard, map, partition, node.Id))
                continue;
            if (node.State != NodeState.Gone || map.Level < ClusterLevel.WatermarksWithoutGoneNodes)
                return false;
            gone = [.. gone, node.Id];
        }
        return gone.Length == 0 || LeftOutRule.LeavesMajority(map, partition, gone);
    }
}
