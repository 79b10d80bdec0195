using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Monitoring;

/// <summary>
/// A snapshot of a node's load counters, which only increase except on <c>CONFIG RESETSTAT</c>. The difference between
/// two snapshots is a <see cref="LoadPoint"/>.
/// </summary>
public sealed class LoadCounts
{
    /// <summary>The error codes that indicate a server-side failure rather than a client's mistake.</summary>
    public static readonly string[] ServerErrorCodes = ["DAMAGED", "DISKFULL", "OOM", "TIMEOUT", "UNAVAILABLE"];

    public long MonotonicMicros { get; set; }

    public long ProcessorMicros { get; set; }

    /// <summary>The resident memory. Unlike the other values, this is a gauge and not a counter.</summary>
    public long MemoryBytes { get; set; }

    public long Requests { get; set; }

    public long Failures { get; set; }

    public long SpaceRefusals { get; set; }

    /// <summary>The latency histogram, in the format of <see cref="CommandCounter.AddLatenciesTo"/>.</summary>
    public long[] Latencies { get; } = new long[CommandCounter.Bins];

    /// <summary>
    /// Reads the current counters. Administrative commands and commands that the session answers itself, such as PING,
    /// do not count as load. Blocking commands are excluded from the latencies.
    /// </summary>
    public void Read(CommandTable commands, NodeMetrics metrics)
    {
        Array.Clear(Latencies);
        Requests = 0;
        foreach (CommandSpec command in commands.Public)
        {
            Add(command, metrics);
            for (int i = 0; i < command.Subcommands.Count; i++)
                Add(command.Subcommands[i], metrics);
        }
        // An error's code is its first word.
        Failures = metrics.Errors.ByCode
            .Where(static errors => ServerErrorCodes.Contains(errors.Word))
            .Sum(static errors => errors.Count);
        SpaceRefusals = metrics.Errors.ByCode
            .Where(static errors => errors.Word is "DISKFULL" or "OOM")
            .Sum(static errors => errors.Count);
    }

    /// <summary>Returns the load between an earlier snapshot and this one.</summary>
    public LoadPoint Since(LoadCounts earlier, long wallMs)
    {
        Span<long> latencies = stackalloc long[CommandCounter.Bins];
        for (int bin = 0; bin < latencies.Length; bin++)
            latencies[bin] = Math.Max(Latencies[bin] - earlier.Latencies[bin], 0);
        double micros = Math.Max(MonotonicMicros - earlier.MonotonicMicros, 1);
        return new LoadPoint(
            wallMs, Rate(Requests - earlier.Requests), Rate(Failures - earlier.Failures),
            CommandCounter.Percentile(latencies, 0.5), CommandCounter.Percentile(latencies, 0.99),
            Math.Round((ProcessorMicros - earlier.ProcessorMicros) / micros, 3))
        {
            MemoryBytes = MemoryBytes,
            SpaceRefusals = Rate(SpaceRefusals - earlier.SpaceRefusals),
        };

        double Rate(long count) => Math.Round(Math.Max(count, 0) * 1e6 / micros, 1);
    }

    private void Add(CommandSpec command, NodeMetrics metrics)
    {
        CommandCounter counter = metrics.Commands[command.Number];
        if (command.Kind == CommandKind.Session || command.Has(CommandFlags.Admin) || counter.Calls == 0)
            return;
        Requests += counter.Calls;
        if (!command.Has(CommandFlags.Blocking))
            counter.AddLatenciesTo(Latencies);
    }
}
