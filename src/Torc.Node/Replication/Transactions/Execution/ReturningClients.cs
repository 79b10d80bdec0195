using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// Delays the next group commit on contended keys until the clients of the previous group have sent their next
/// commands, for at most half the duration of a commit.
/// </summary>
/// <remarks>
/// Clients such as job queue workers send their next command as soon as they have a reply. Without the delay, that
/// command arrives just after the next commit has begun, and has to wait for that commit as well as its own. Clients
/// that send at their own pace do not benefit, so if too few return in time, the delay is only tried occasionally.
/// </remarks>
internal sealed class ReturningClients(ShardCore shard)
{
    private const int DelayMsMax = 8, CommitsBetweenTrials = 16;

    private long _untilMicros;
    private int _expected, _returned, _undelayedCommits; // clients awaited, clients back, commits until the next trial

    public bool AreAwaited => _expected > 0;

    /// <summary>
    /// Starts a delay, if worthwhile, after a group has committed. <paramref name="clients"/> is the number of clients
    /// of contended keys that now get their replies.
    /// </summary>
    public void OnCommitted(int clients, long commitMicros)
    {
        int delayMs = (int)Math.Min(commitMicros / 2 / Instant.MicrosPerMs, DelayMsMax);
        if (AreAwaited || clients < 2 || delayMs == 0 || _undelayedCommits-- > 0)
            return;
        _undelayedCommits = _returned = 0;
        _expected = clients;
        _untilMicros = shard.Deadline(delayMs);
        shard.Outbox.WakeMicros = _untilMicros;
    }

    public void OnArrived(int clients) => _returned += AreAwaited ? clients : 0;

    /// <summary>Returns true if the delay has ended just now.</summary>
    public bool TryEndDelay()
    {
        bool areBack = _returned >= _expected - (_expected / 8); // seven eighths are enough
        if (!AreAwaited || !(areBack || shard.Now.MonotonicMicros >= _untilMicros))
            return false;
        _undelayedCommits = 2 * _returned >= _expected ? 0 : CommitsBetweenTrials;
        _expected = 0;
        return true;
    }
}
