using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.TombstoneGc;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Makes a connection's input wait in its socket after a command that may set a TTL or delete a key, while the removal
/// of such keys is behind (<see cref="ExpiryBackpressure"/>, <see cref="CollectionBackpressure"/>). The command itself
/// runs, so every connection makes progress.
/// </summary>
internal struct BackpressurePause
{
    private long _untilMicros;
    private bool _hostSetsTimers; // internal connections have no host that would end a pause

    /// <summary>Remains true until a call of <see cref="Update"/> finds that the pause is over.</summary>
    public readonly bool IsPaused => _untilMicros != 0;

    /// <summary>Returns the remaining length of the pause in microseconds.</summary>
    public long Update(Instant now)
    {
        _hostSetsTimers = true;
        if (_untilMicros <= now.MonotonicMicros)
            _untilMicros = 0;
        return IsPaused ? _untilMicros - now.MonotonicMicros : 0;
    }

    /// <summary>Call this before an admitted command proceeds. A transaction pauses once, at its EXEC.</summary>
    public void OnAdmitted(Session session, Request request)
    {
        long nowMicros = session.Now.MonotonicMicros;
        long ttlMicros = session.Node.TtlPause.UntilMicros, deleteMicros = session.Node.DeletePause.UntilMicros;
        if (Math.Max(ttlMicros, deleteMicros) <= nowMicros || !_hostSetsTimers)
            return;
        if (ttlMicros > nowMicros && Starts(session, request, MaySetTtl))
            _untilMicros = ttlMicros;
        else if (deleteMicros > nowMicros && Starts(session, request, MayDelete))
            _untilMicros = deleteMicros;
    }

    private static bool Starts(Session session, Request request, Func<Session, Request, bool> isPaused) =>
        session.MultiQueue is { } transaction
            ? request.Spec.Has(CommandTraits.RunsTransaction)
                && transaction.Commands.Any(command => isPaused(session, command))
            : isPaused(session, request);

    private static bool MaySetTtl(Session session, Request request) =>
        request.Spec.Script?.MayWrite(session, request) ?? request.Arguments.Count >= request.Spec.TtlArgumentsMin;

    /// <summary>Pops are not paused, because a queue would grow if only its consumers were slowed down.</summary>
    private static bool MayDelete(Session session, Request request) =>
        request.Spec.Script?.MayWrite(session, request) ?? request.Spec.Has(CommandTraits.DeletesKeys);
}
