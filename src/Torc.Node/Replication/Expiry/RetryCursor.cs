using Torc.Storage.Deadlines;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// Passes over one lane of the deadline queue again and again. The pause between passes grows with their length, so
/// that millions of keys that cannot be removed do not keep the CPU and the disk busy.
/// </summary>
internal sealed class RetryCursor(ShardForExpiry shard, DeadlineLane lane)
{
    /// <summary>An entry is left alone for this long after its deadline, which is usually enough.</summary>
    private const int OverdueMsMin = 250;

    private const int PauseMsMin = 250, PauseMsMax = 30_000, PausePerPassLength = 4;

    private QueuedDeadline? _last; // null between passes
    private long _beganMicros, _nextPassMicros;
    private bool _skipsPause;

    /// <summary>Starts the next pass without a pause, because the obstacle may be gone.</summary>
    public void Hurry()
    {
        _nextPassMicros = 0;
        _skipsPause = _last is not null;
    }

    public bool TryTake(out QueuedDeadline entry)
    {
        DeadlineQueue queue = shard.Store.Deadlines;
        long nowMicros = shard.Now.MonotonicMicros;
        entry = default;
        if (_last is null && nowMicros < _nextPassMicros)
            return false;
        bool isFound = _last is { } last ? queue.TryFindNext(last, out entry) : queue.TryPeek(lane, out entry);
        if (isFound && entry.Lane == lane && entry.DeadlineMs + OverdueMsMin <= shard.Now.EarliestMs)
        {
            if (_last is null)
                _beganMicros = nowMicros;
            _last = entry;
            return true;
        }
        if (_last is not null && !_skipsPause)
        {
            long pauseMs = (nowMicros - _beganMicros) / Instant.MicrosPerMs * PausePerPassLength;
            _nextPassMicros = shard.Deadline((int)Math.Clamp(pauseMs, PauseMsMin, PauseMsMax));
        }
        _last = null;
        _skipsPause = false;
        return false;
    }
}
