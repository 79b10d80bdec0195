using Torc.Base;
using Torc.Storage;

namespace Torc.Services.Health;

/// <summary>
/// Decides whether a node's background work is falling behind. A backlog counts only after it has exceeded its limit
/// for a minute, because a restart or a bulk delete creates a large one that is soon gone. The limits are those of
/// <c>deploy/prometheus/alerts.yml</c>. One thread samples, and any thread may read.
/// </summary>
internal sealed class BacklogWatch
{
    private const long PatienceMs = 60_000;
    private const long ExpiryLagMsMax = 10_000;
    private const long CollectionLagMsMax = 60_000;

    /// <summary>A shard may have this backlog plus 1/8 of its live data, at which its writers are throttled.</summary>
    private const long CompactionBytesMax = 128 << 20;
    private const int LiveDivisor = 8;

    private Instant? _expirySince, _collectionSince, _compactionSince;
    private volatile Backlogs _current = new(0, 0, 0);

    internal Backlogs Current => _current;

    internal void Sample(long expiryLagMs, long collectionLagMs, IEnumerable<StoreStatistics> shards, Instant now)
    {
        long compactionBytes = shards
            .Where(static shard => shard.CompactionBacklogBytes > CompactionBytesMax + (shard.LiveBytes / LiveDivisor))
            .Sum(static shard => shard.CompactionBacklogBytes);
        _current = new Backlogs(
            Persists(expiryLagMs > ExpiryLagMsMax, ref _expirySince, now) ? expiryLagMs / 1000 : 0,
            Persists(collectionLagMs > CollectionLagMsMax, ref _collectionSince, now) ? collectionLagMs / 1000 : 0,
            Persists(compactionBytes > 0, ref _compactionSince, now) ? compactionBytes : 0);
    }

    private static bool Persists(bool isOverLimit, ref Instant? since, Instant now)
    {
        since = isOverLimit ? since ?? now : null;
        return since is { } start && now.MsSince(start) >= PatienceMs;
    }
}
