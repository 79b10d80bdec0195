using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.TombstoneGc;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Makes a connection's input wait in its socket after a command that may set a TTL while expiry is behind
/// (<see cref="ExpiryBackpressure"/>), and after any write while tombstone collection is behind
/// (<see cref="CollectionBackpressure"/>). The command itself runs, so every connection makes progress.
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
        long ttlMicros = session.Node.TtlPause.UntilMicros, writeMicros = session.Node.WritePause.UntilMicros;
        if (Math.Max(ttlMicros, writeMicros) <= nowMicros || !_hostSetsTimers)
            return;
        if (ttlMicros > nowMicros && Starts(session, request, MaySetTtl))
            _untilMicros = Math.Max(ttlMicros, writeMicros);
        else if (writeMicros > nowMicros && Starts(session, request, MayWrite))
            _untilMicros = writeMicros;
    }

    private static bool Starts(Session session, Request request, Func<Session, Request, bool> isPaused) =>
        session.MultiQueue is { } transaction
            ? request.Spec.Has(CommandTraits.RunsTransaction)
                && transaction.Commands.Any(command => isPaused(session, command))
            : isPaused(session, request);

    private static bool MaySetTtl(Session session, Request request) =>
        request.Spec.Script?.MayWrite(session, request) ?? request.Arguments.Count >= request.Spec.TtlArgumentsMin;

    private static bool MayWrite(Session session, Request request) =>
        request.Spec.Script?.MayWrite(session, request) ?? (request.Spec.Flags & CommandFlags.Write) != 0;
}
