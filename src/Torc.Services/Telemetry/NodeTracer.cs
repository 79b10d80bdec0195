using System.Buffers;
using System.Diagnostics;
using System.Text;
using Torc.Node.Clients.Monitoring;
using Torc.Services.Health;

namespace Torc.Services.Telemetry;

/// <summary>
/// Creates spans for commands, topology changes and repairs after they finish, because only then is it known which
/// commands were slow. Spans contain no keys, values or error messages.
/// </summary>
/// <param name="sampledShare">The fraction of commands to trace among those that are not slow.</param>
internal sealed class NodeTracer(ActivitySource source, double sampledShare) : ICommandTracer
{
    /// <summary>
    /// The rate limit, which applies separately to slow and to sampled commands. On an overloaded node every command is
    /// slow, and tracing must not add to the load.
    /// </summary>
    internal const int SpansPerSecondMax = 500;

    private static readonly SearchValues<byte> Capitals = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    /// <summary>
    /// The only error codes that are reported by name, because a script can put arbitrary data into an error code.
    /// </summary>
    private static readonly HashSet<string> ErrorCodes =
    [
        .. LoadCounts.ServerErrorCodes, "BUSY", "CLUSTERDOWN", "CROSSSLOT", "EXECABORT", "LOADING", "MOVED", "NOPERM", "NOSCRIPT",
        "THROTTLED", "WRONGPASS", "WRONGTYPE",
    ];

    private SpanBudget _slow, _sampled;

    public void Answered(in AnsweredCommand command, ReadOnlySpan<byte> reply)
    {
        if (command.IsSlow
            ? !_slow.TryTake(command.Now.MonotonicMicros)
            : Random.Shared.NextDouble() >= sampledShare || !_sampled.TryTake(command.Now.MonotonicMicros))
            return;
        string name = command.Spec.Name.Replace('|', ' ').ToUpperInvariant();
        DateTimeOffset ended = DateTimeOffset.FromUnixTimeMilliseconds(command.Now.WallMs);
        using Activity? span = Begin(name, ActivityKind.Server, ended - TimeSpan.FromMicroseconds(command.Micros), ended);
        span?.SetTag("db.system.name", "torc").SetTag("db.operation.name", name).SetTag("db.namespace", $"{command.Keyspace}")
            .SetTag("torc.client", command.Address).SetTag("torc.slow", command.IsSlow);
        if (reply is [(byte)'-', .. var error])
        {
            string code = Encoding.ASCII.GetString(error[..Math.Max(error.IndexOfAnyExcept(Capitals), 0)]);
            span?.SetTag("error.type", ErrorCodes.Contains(code) ? code : "ERR").SetStatus(ActivityStatusCode.Error);
        }
    }

    internal void Ended(Work work)
    {
        using Activity? span = Begin($"torc.{work.Kind}", ActivityKind.Internal,
            DateTimeOffset.FromUnixTimeMilliseconds(work.BeganMs),
            DateTimeOffset.FromUnixTimeMilliseconds(work.EndedMs));
        span?.SetTag("torc.what", work.What).SetTag("torc.total", work.Total).SetTag("torc.skipped", work.Skipped).SetTag("torc.rows_fetched", work.Rows);
    }

    /// <summary>
    /// Creates a span that lasts at least one tick, because a span with no duration would be timed until it is
    /// disposed.
    /// </summary>
    private Activity? Begin(string name, ActivityKind kind, DateTimeOffset began, DateTimeOffset ended) =>
        source.StartActivity(name, kind, parentContext: default, startTime: began)?.SetEndTime((ended > began ? ended : began.AddTicks(1)).UtcDateTime);

    /// <summary>A per-second span budget. Threads that race at the start of a second may exceed it slightly.</summary>
    private struct SpanBudget
    {
        private long _second;
        private int _taken;

        internal bool TryTake(long nowMicros)
        {
            if (nowMicros / 1_000_000 > _second)
                (_second, _taken) = (nowMicros / 1_000_000, 0);
            return _taken < SpansPerSecondMax && Interlocked.Increment(ref _taken) <= SpansPerSecondMax;
        }
    }
}
