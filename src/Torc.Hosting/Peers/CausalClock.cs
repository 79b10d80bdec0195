// The logical clock that lets a restore cut all logs at a consistent point (docs/internals/formats/backup.md).
//
// Its value is the latest wall-clock millisecond that this node has read or has received from a peer. All shards share
// it, and a link sends it ahead of other frames. An effect therefore never has an earlier time than its cause, and the
// log records below any one value form a state that the cluster could have been in. Row versions cannot serve as this
// clock, because votes and ballots carry none.
//
// Only a node that is archiving or taking a backup reads it. Otherwise the value does not advance and nothing is sent.

using Torc.Core.Maps;
using Torc.Node;
using Torc.Platform.Runtime;

namespace Torc.Hosting.Peers;

/// <summary>Thread-safe.</summary>
/// <param name="wallMs">Reads the wall clock.</param>
/// <param name="skewMsMax">How far a trusted clock can be from the cluster's.</param>
/// <param name="isShared">Whether all nodes are new enough to receive the time.</param>
internal sealed class CausalClock(Func<long> wallMs, Func<long> skewMsMax, Func<bool> isShared)
{
    /// <summary>Allows for the error with which nodes measure each other's clocks.</summary>
    private const long MarginMs = 1_000;

    private long _timeMs;
    private long _breaks;

    /// <summary>The time to send to peers, or 0 for none.</summary>
    internal long SharedMs => Volatile.Read(ref _timeMs) is > 0 and long timeMs && isShared() ? timeMs : 0;

    /// <summary>
    /// How often the clock has ignored a peer's time or has gone back, either of which breaks the order of cause and
    /// effect. The alternative is worse: one wrong clock would date the archives of all nodes in the future.
    /// </summary>
    internal long OrderViolations => Volatile.Read(ref _breaks);

    /// <summary>How far the time may be ahead of the wall clock. Two clocks can be off in opposite ways.</summary>
    internal long LeadMsMax => (2 * skewMsMax()) + MarginMs;

    internal static CausalClock Of(TorcNode node) => new(
        () => node.View.Clock.Correct(HostClock.Now).WallMs,
        () => node.Options.ClockSkewMsMax,
        () => node.View.Map?.Level >= ClusterLevel.CausalCuts);

    /// <summary>Advances the time to the wall clock, and returns it.</summary>
    internal long Read() => Observe(wallMs());

    /// <summary>Advances the time to at least the given one, and returns it.</summary>
    internal long Observe(long timeMs)
    {
        while (true)
        {
            long current = Volatile.Read(ref _timeMs);
            if (timeMs == current)
                return current;
            // Read after _timeMs, so that a paused thread does not mistake that value for a future time.
            long nowMs = wallMs();
            long next = Math.Max(IfPlausible(current, nowMs), IfPlausible(timeMs, nowMs));
            if (next == current || Interlocked.CompareExchange(ref _timeMs, next, current) == current)
                return next;
        }
    }

    private long IfPlausible(long timeMs, long nowMs)
    {
        if (timeMs <= nowMs + LeadMsMax)
            return timeMs;
        Interlocked.Increment(ref _breaks);
        return nowMs;
    }
}
