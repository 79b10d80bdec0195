using System.Diagnostics;
using System.Text.Json.Serialization;
using Torc.Base;
using Torc.Cli.Bench.Driving;
using Torc.Cli.Bench.Workloads;
using Torc.Platform.Runtime;

namespace Torc.Cli.Bench;

/// <summary>Latency statistics in milliseconds, with a relative error of at most 1/256.</summary>
internal sealed record BenchLatency(long Count, double Mean, double P50, double P90, double P99, double P999, double P9999, double Max)
{
    private const double NanosecondsPerMs = 1e6;

    internal static BenchLatency Of(LogLinearHistogram nanoseconds) => new(
        nanoseconds.Count, nanoseconds.Mean / NanosecondsPerMs, At(nanoseconds, 0.5), At(nanoseconds, 0.9), At(nanoseconds, 0.99),
        At(nanoseconds, 0.999), At(nanoseconds, 0.9999), nanoseconds.Max / NanosecondsPerMs);

    private static double At(LogLinearHistogram nanoseconds, double quantile) => nanoseconds.Percentile(quantile) / NanosecondsPerMs;
}

/// <summary>
/// The output of <c>torc bench --json</c>. Other programs parse it, so properties may be added but never changed.
/// </summary>
internal sealed record BenchResult
{
    public required string Version { get; init; }

    public required string Workload { get; init; }

    public required string Distribution { get; init; }

    public required string Protocol { get; init; }

    public required IReadOnlyList<string> Targets { get; init; }

    public required int Connections { get; init; }

    public required int Threads { get; init; }

    public required int Pipeline { get; init; }

    public required long Keys { get; init; }

    public required int ValueBytes { get; init; }

    /// <summary>The requested operations per second, or 0 for no rate limit.</summary>
    public required double Rate { get; init; }

    public required ulong Seed { get; init; }

    /// <summary>The number of operations sent after the warm-up, including failed ones.</summary>
    public required long Operations { get; init; }

    public required long WarmUpOperations { get; init; }

    /// <summary>Reads that found no key.</summary>
    public required long Misses { get; init; }

    /// <summary>The time from the start of the first measured operation to the last reply.</summary>
    public required double ElapsedSeconds { get; init; }

    /// <summary>The throughput of successful operations.</summary>
    public required double OperationsPerSecond { get; init; }

    /// <summary>
    /// Failure counts by error code. CONNECTION means a lost connection, and WAIT means that too few replicas
    /// acknowledged.
    /// </summary>
    public required IReadOnlyDictionary<string, long> Errors { get; init; }

    /// <summary>Latencies by operation type, plus the combined entry <c>all</c>.</summary>
    public required IReadOnlyDictionary<string, BenchLatency> LatencyMs { get; init; }

    internal static BenchResult Of(BenchOptions options, Tally tally)
    {
        double elapsed = tally.LastAnsweredAt > tally.FirstBeganAt ? (tally.LastAnsweredAt - tally.FirstBeganAt) / (double)Stopwatch.Frequency : 0;
        return new BenchResult
        {
            Version = BuildInfo.Version,
            Workload = options.Workload.Name,
            Distribution = options.Distribution.ToString().ToLowerInvariant(),
            Protocol = options.Protocol.ToString().ToLowerInvariant(),
            Targets = [.. options.Targets.Select(static target => target.ToString())],
            Connections = options.Connections,
            Threads = options.Threads,
            Pipeline = options.Pipeline,
            Keys = options.Keys,
            ValueBytes = options.ValueBytes,
            Rate = options.Rate,
            Seed = options.Seed,
            Operations = tally.Done + tally.Failed,
            WarmUpOperations = tally.WarmUpOperations,
            Misses = tally.Misses,
            ElapsedSeconds = elapsed,
            OperationsPerSecond = elapsed > 0 ? tally.Done / elapsed : 0,
            Errors = tally.Errors,
            LatencyMs = Latencies(tally),
        };
    }

    private static SortedDictionary<string, BenchLatency> Latencies(Tally tally)
    {
        var all = new LogLinearHistogram();
        var latencies = new SortedDictionary<string, BenchLatency>(StringComparer.Ordinal);
        foreach (Operation operation in Enum.GetValues<Operation>())
        {
            LogLinearHistogram histogram = tally.Latencies[(int)operation];
            all.Add(histogram);
            if (histogram.Count > 0)
                latencies[System.Text.Json.JsonNamingPolicy.CamelCase.ConvertName(operation.ToString())] = BenchLatency.Of(histogram);
        }
        latencies["all"] = BenchLatency.Of(all);
        return latencies;
    }
}

/// <summary>Source-generated JSON serializers for the benchmark result.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(BenchResult))]
internal sealed partial class BenchJson : JsonSerializerContext;
