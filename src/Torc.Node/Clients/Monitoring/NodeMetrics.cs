using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Monitoring;

/// <summary>
/// The statistics of each command. Sessions update them from any thread through <see cref="CommandMeter"/>, and INFO
/// and the metrics page read them. Latency bucket i counts the calls that took less than 2^i microseconds and fit no
/// lower bucket.
/// </summary>
public sealed class NodeMetrics
{
    public const int LatencyBuckets = 26;

    private readonly CommandCounter[] _byNumber;
    private long _observeThresholdMicros = long.MaxValue;
    private ICommandTracer? _tracer;

    public NodeMetrics(CommandTable commands)
    {
        _byNumber = new CommandCounter[commands.Count];
        foreach (CommandSpec spec in commands.All)
        {
            _byNumber[spec.Number] = new CommandCounter(spec.Name);
            foreach (CommandSpec subcommand in spec.Subcommands)
                _byNumber[subcommand.Number] = new CommandCounter(subcommand.Name);
        }
    }

    /// <summary>The counters of all commands, ordered by name.</summary>
    public IReadOnlyList<CommandCounter> Commands => _byNumber;

    public ErrorCounts Errors { get; } = new();

    public CommandLog SlowLog { get; } = new();

    public CommandLog LargeRequests { get; } = new();

    public CommandLog LargeReplies { get; } = new();

    public LatencyMonitor Latency { get; } = new();

    /// <summary>A command that takes at least this long must be passed to <see cref="Observe"/>.</summary>
    internal long ObserveThresholdMicros => Volatile.Read(ref _observeThresholdMicros);

    /// <summary>
    /// Installs a tracer, before the first session. Without a tracer, tracing adds no cost to commands.
    /// </summary>
    public void SetTracer(ICommandTracer tracer) => (_tracer, _observeThresholdMicros) = (tracer, long.MinValue);

    internal void Configure(NodeOptions options)
    {
        SlowLog.Configure(options.SlowLogFromMicros, options.SlowLogLengthMax);
        LargeRequests.Configure(options.LargeRequestFromBytes, options.LargeRequestLogLengthMax);
        LargeReplies.Configure(options.LargeReplyFromBytes, options.LargeReplyLogLengthMax);
        Latency.ThresholdMs = options.LatencyMonitorFromMs;
        long slow = options.SlowLogFromMicros < 0 ? long.MaxValue : options.SlowLogFromMicros;
        bool observesAll = _tracer is not null || LargeRequests.Threshold >= 0 || LargeReplies.Threshold >= 0;
        Volatile.Write(ref _observeThresholdMicros,
            observesAll ? long.MinValue : Latency.IsOn ? Math.Min(slow, Latency.ThresholdMs * Instant.MicrosPerMs) : slow);
    }

    /// <summary>
    /// Passes a finished command to the tracer, and to the command logs and the latency monitor, which apply their own
    /// thresholds.
    /// </summary>
    internal void Observe(Session session, Request request, ReadOnlySpan<byte> reply, long micros, Instant now)
    {
        CommandSpec spec = request.Spec;
        Latency.Observe(spec.Has(CommandFlags.Fast) ? LatencyEvent.FastCommand : LatencyEvent.Command, micros, now.WallMs);
        bool isSlow = SlowLog.Accepts(micros);
        if (isSlow && !spec.Has(CommandTraits.LongPoll))
            SlowLog.Observe(session, request, micros, now);
        LargeRequests.Observe(session, request, request.Arguments.ArgumentBytes, now);
        long streamedBytes = request.Plan?.StreamedBytes ?? 0;
        LargeReplies.Observe(session, request, streamedBytes + reply.Length, now);
        _tracer?.Answered(new AnsweredCommand(
            spec, micros, now, isSlow && !spec.Has(CommandFlags.Blocking), session.Keyspace, session.Address), reply);
    }

    /// <summary>Counts successful calls of one command that all had the same latency.</summary>
    public void Completed(CommandSpec spec, long micros, int calls) => _byNumber[spec.Number].Count(micros, calls);

    public void Failed(CommandSpec spec, long micros, bool timedOut) => _byNumber[spec.Number].CountFailed(micros, timedOut);

    public void Rejected(CommandSpec? spec)
    {
        if (spec is not null)
            _byNumber[spec.Number].CountRejected();
    }

    internal void Reset()
    {
        foreach (CommandCounter command in _byNumber)
            command.Reset();
        Errors.Reset();
    }
}
