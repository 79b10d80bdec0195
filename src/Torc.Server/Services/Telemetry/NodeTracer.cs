using System.Buffers;
using System.Diagnostics;
using System.Text;
using Torc.Node.Clients.Monitoring;
using Torc.Server.Services.Health;

namespace Torc.Server.Services.Telemetry;

/// <summary>
/// Makes spans of commands, changes and repairs when they have ended: only then is it known which were slow. A span has no key, no value and no text of an error.
/// </summary>
/// <param name="sampledShare">Of the commands that are not slow.</param>
internal sealed class NodeTracer(ActivitySource source, double sampledShare) : ICommandTracer
{
    /// <summary>Of slow commands, and as many of others. On a node that has too much to do all are slow, and their spans are not to add to it.</summary>
    internal const int SpansPerSecondMax = 500;

    private static readonly SearchValues<byte> Capitals = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    /// <summary>A script chooses its error, first word and all. So only these are told by name.</summary>
    private static readonly HashSet<string> ErrorWords =
    [
        .. LoadCounts.Faults, "BUSY", "CLUSTERDOWN", "CROSSSLOT", "EXECABORT", "LOADING", "MOVED", "NOPERM", "NOSCRIPT",
        "THROTTLED", "WRONGPASS", "WRONGTYPE",
    ];

    private Allowance _slow, _sampled;

    public void Answered(in AnsweredCommand command, ReadOnlySpan<byte> reply)
    {
        if (command.IsSlow ? !_slow.TryTake(command.Now.MonotonicMicros) : Random.Shared.NextDouble() >= sampledShare || !_sampled.TryTake(command.Now.MonotonicMicros))
            return;
        string name = command.Spec.Name.Replace('|', ' ').ToUpperInvariant();
        DateTimeOffset ended = DateTimeOffset.FromUnixTimeMilliseconds(command.Now.WallMs);
        using Activity? span = Begin(name, ActivityKind.Server, ended - TimeSpan.FromMicroseconds(command.Micros), ended);
        span?.SetTag("db.system.name", "torc").SetTag("db.operation.name", name).SetTag("db.namespace", $"{command.Keyspace}")
            .SetTag("torc.client", command.Address).SetTag("torc.slow", command.IsSlow);
        if (reply is [(byte)'-', .. var error])
        {
            string word = Encoding.ASCII.GetString(error[..Math.Max(error.IndexOfAnyExcept(Capitals), 0)]);
            span?.SetTag("error.type", ErrorWords.Contains(word) ? word : "ERR").SetStatus(ActivityStatusCode.Error);
        }
    }

    internal void Ended(Work work)
    {
        using Activity? span = Begin($"torc.{work.Kind}", ActivityKind.Internal, DateTimeOffset.FromUnixTimeMilliseconds(work.BeganMs), DateTimeOffset.FromUnixTimeMilliseconds(work.EndedMs));
        span?.SetTag("torc.what", work.What).SetTag("torc.total", work.Total).SetTag("torc.skipped", work.Skipped).SetTag("torc.rows_fetched", work.Rows);
    }

    /// <summary>A span without a length would be taken to last until it is disposed.</summary>
    private Activity? Begin(string name, ActivityKind kind, DateTimeOffset began, DateTimeOffset ended) =>
        source.StartActivity(name, kind, parentContext: default, startTime: began)?.SetEndTime((ended > began ? ended : began.AddTicks(1)).UtcDateTime);

    /// <summary>Threads that meet at the turn of a second may take a few more.</summary>
    private struct Allowance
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
