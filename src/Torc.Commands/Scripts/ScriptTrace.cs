using Torc.Node.Clients.Monitoring;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Scripts;

/// <summary>
/// Times the commands of one run of a script for the slow log. A script may run several times before it commits, so
/// the entries wait here, and only those of the last run are logged.
/// </summary>
internal sealed class ScriptTrace(Session session)
{
    /// <summary>
    /// Reading the clock costs about as much as a command, so scripts are traced only if the slow log's threshold is
    /// below this.
    /// </summary>
    private const int TracedBelowMicros = 1_000;

    private const int NanosPerMicro = 1_000;

    private readonly Queue<(byte[][] Arguments, long Micros)> _entries = [];
    private long _startedNanos;

    private CommandLog SlowLog => session.Node.Metrics.SlowLog;

    public static ScriptTrace? CreateIfEnabled(Session session) =>
        session.Node.Metrics.SlowLog.Threshold is >= 0 and < TracedBelowMicros ? new(session) : null;

    public void BeginCommand() => _startedNanos = session.Host.ThreadCpuNanos;

    public void EndCommand(Request command)
    {
        long micros = (session.Host.ThreadCpuNanos - _startedNanos) / NanosPerMicro;
        if (!SlowLog.Accepts(micros))
            return;
        _entries.Enqueue((CommandLog.TruncateArguments(command), micros));
        if (_entries.Count > session.Node.Options.SlowLogLengthMax)
            _entries.Dequeue();
    }

    public void Log()
    {
        foreach ((byte[][] arguments, long micros) in _entries)
            SlowLog.Add(session, arguments, micros, session.Now);
    }
}
