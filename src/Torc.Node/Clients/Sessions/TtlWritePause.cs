using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Expiry;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Makes a connection's input wait in its socket after a command that may set a TTL, while expiry is behind
/// (<see cref="ExpiryBackpressure"/>). The command itself runs, so every connection makes progress.
/// </summary>
internal struct TtlWritePause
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
        long untilMicros = session.Node.TtlPause.UntilMicros;
        if (untilMicros > session.Now.MonotonicMicros && _hostSetsTimers && StartsTtlWrite(session, request))
            _untilMicros = untilMicros;
    }

    private static bool StartsTtlWrite(Session session, Request request) => session.MultiQueue is { } transaction
        ? request.Spec.Has(CommandTraits.RunsTransaction)
            && transaction.Commands.Any(command => MaySetTtl(session, command))
        : MaySetTtl(session, request);

    private static bool MaySetTtl(Session session, Request request) =>
        request.Spec.Script?.MayWrite(session, request) ?? request.Arguments.Count >= request.Spec.TtlArgumentsMin;
}
