using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Records a session's answered commands in <see cref="NodeMetrics"/>. Pipelined commands usually have the same name
/// and latency, so a run of them updates the shared counters only once.
/// </summary>
internal sealed class CommandMeter(Session session)
{
    private readonly NodeMetrics _metrics = session.Node.Metrics;
    private CommandSpec? _spec;
    private long _micros;
    private int _calls;

    /// <param name="request">The finished command, whose arguments must still be valid.</param>
    /// <param name="reply">The reply, or only its beginning.</param>
    /// <param name="now">The current time.</param>
    public void Answered(Request request, ReadOnlySpan<byte> reply, Instant now)
    {
        CommandSpec spec = request.Spec;
        long micros = now.MonotonicMicros - request.StartedMicros;
        if (micros >= _metrics.ObserveThresholdMicros)
            _metrics.Observe(session, request, reply, micros, now);
        if (reply.Length > 0 && reply[0] == (byte)'-')
        {
            _metrics.Failed(spec, micros, reply[1..].StartsWith("TIMEOUT"u8));
            _metrics.Errors.Add(reply);
            session.Login.OnFailed(request, reply);
            return;
        }
        if (_spec != spec || _micros != micros)
            Flush();
        _spec = spec;
        _micros = micros;
        _calls++;
    }

    /// <summary>Records a command that was refused before it ran, which does not count as a call.</summary>
    public void Rejected(Request request, ReadOnlySpan<byte> reply)
    {
        _metrics.Rejected(request.Spec);
        _metrics.Errors.Add(reply);
        session.Login.OnFailed(request, reply);
    }

    /// <summary>Adds the accumulated calls to the shared counters.</summary>
    public void Flush()
    {
        if (_calls > 0)
            _metrics.Completed(_spec!, _micros, _calls);
        _calls = 0;
    }
}
