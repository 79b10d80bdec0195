using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Loggers;
using BenchmarkDotNet.Toolchains.InProcess.Emit;
using Perfolizer.Horology;

namespace Torc.Benchmarks;

/// <summary>
/// The BenchmarkDotNet configurations. Benchmarks run in this process, so that no extra build is needed. The warm-up is
/// long enough for the JIT compiler to reach its final tier before the first measured iteration.
/// </summary>
public static class BenchmarkSettings
{
    private const int IterationMs = 100;
    private const int WarmUpIterations = 8;

    /// <summary>Many iterations, for measuring a single benchmark precisely.</summary>
    public static IConfig Long() => Make(DefaultConfig.Instance, iterations: 20);

    /// <summary>About two seconds per benchmark, with no console output or log file. Used for the baseline.</summary>
    public static IConfig Short() => Make(
        ManualConfig.CreateEmpty().AddColumnProvider([.. DefaultConfig.Instance.GetColumnProviders()]).AddLogger(NullLogger.Instance)
            .WithOptions(ConfigOptions.DisableLogFile | ConfigOptions.DisableOptimizationsValidator),
        iterations: 9);

    private static IConfig Make(IConfig from, int iterations) => ManualConfig.Union(
        from,
        ManualConfig.CreateEmpty()
            .AddDiagnoser(MemoryDiagnoser.Default)
            .AddJob(Job.Default
                .WithToolchain(InProcessEmitToolchain.Instance)
                .WithIterationTime(TimeInterval.FromMilliseconds(IterationMs))
                .WithWarmupCount(WarmUpIterations)
                .WithIterationCount(iterations)));
}
