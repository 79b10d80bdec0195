using System.Diagnostics;
using Torc.Simulator;
using Torc.Simulator.ActiveActive;
using Torc.Simulator.Autoscaling;
using Torc.Simulator.Capacity;
using Torc.Simulator.Failovers;
using Torc.Simulator.Feeds;
using Torc.Simulator.LargeClusters;
using Torc.Simulator.Paging;
using Torc.Simulator.Recovery;
using Torc.Simulator.Runs;

if (args.Contains("--help"))
{
    Console.WriteLine(CommandLine.Help);
    return 0;
}
if (CommandLine.TryParse(args, out string problem) is not { } line)
{
    Console.Error.WriteLine(problem);
    Console.Error.WriteLine(CommandLine.Help);
    return 2;
}

var all = Stopwatch.StartNew();
int failures = 0;
double simulatedSeconds = 0;
var paging = new PagingCoverage();
var feeds = new FeedCoverage();
IEnumerable<ulong> seeds = Enumerable.Range(0, (int)(line.LastSeed - line.FirstSeed + 1)).Select(index => line.FirstSeed + (ulong)index);

if (line.LargeClusterNodes is { } size)
{
    foreach (LargeClusterResult result in seeds.Select(seed => LargeClusterRun.Run(size, seed)))
    {
        Console.WriteLine(result.Report());
        failures += result.HasPassed ? 0 : 1;
    }
    return failures == 0 ? 0 : 1;
}

if (line.Failover || FailoverRun.Exercises(line.Provoked))
{
    foreach ((bool hasPassed, string report) in seeds.AsParallel().AsOrdered().WithDegreeOfParallelism(line.Jobs)
        .WithMergeOptions(ParallelMergeOptions.NotBuffered).Select(seed => FailoverRun.Run(seed, line.Defect)))
    {
        Console.WriteLine(report);
        failures += hasPassed ? 0 : 1;
    }
    Console.WriteLine($"{line.LastSeed - line.FirstSeed + 1} seeds, {failures} failed");
    return failures == 0 ? 0 : 1;
}

if (line.Day)
{
    foreach (DayResult day in seeds.AsParallel().AsOrdered().WithDegreeOfParallelism(line.Jobs)
        .Select(static seed => SimulatedDay.Run(DayPlan.FullDay with { Seed = seed })))
    {
        Console.Write(day.Report(withNotes: line.Verbose || day.Failures.Any()));
        failures += day.Failures.Any() ? 1 : 0;
    }
    return failures == 0 ? 0 : 1;
}

if (line.IsActiveActive)
{
    foreach (ActiveActiveResult result in seeds.AsParallel().AsOrdered().WithDegreeOfParallelism(line.Jobs)
        .WithMergeOptions(ParallelMergeOptions.NotBuffered).Select(seed => ActiveActiveRun.Run(seed, line.Defect)))
    {
        Console.WriteLine(result.Report());
        failures += result.Violations.Count == 0 ? 0 : 1;
    }
    Console.WriteLine($"{line.LastSeed - line.FirstSeed + 1} seeds, {failures} failed");
    return failures == 0 ? 0 : 1;
}

if (line.CapacitySizes.Count > 0)
{
    Console.WriteLine(CapacityResult.Heading);
    CapacityResult? first = null;
    IEnumerable<CapacityPlan> plans =
        seeds.SelectMany(_ => line.CapacitySizes, (seed, nodes) => line.Capacity with { Seed = seed, Nodes = nodes });
    foreach (CapacityResult result in plans.AsParallel().AsOrdered().WithDegreeOfParallelism(line.Jobs)
        .WithMergeOptions(ParallelMergeOptions.NotBuffered).Select(CapacityRun.Measure))
    {
        first = first?.Plan.Seed == result.Plan.Seed ? first : result;
        Console.Write(result.Report(first));
        failures += result.WrongReads.Count;
    }
    return failures == 0 ? 0 : 1;
}

if (line.RecoverySizes.Count > 0)
{
    Console.WriteLine(RecoveryResult.Heading);
    foreach (RecoveryResult result in
        seeds.SelectMany(_ => line.RecoverySizes, static (seed, nodes) => RecoveryRun.Measure(nodes, seed)))
    {
        Console.Write(result.Report());
        failures += result.WrongReads.Count;
    }
    return failures == 0 ? 0 : 1;
}

// Runs share no state, so they can run in parallel. Results are printed in seed order.
foreach ((RunResult result, double seconds) in seeds.AsParallel().AsOrdered().WithDegreeOfParallelism(line.Jobs)
    .WithMergeOptions(ParallelMergeOptions.NotBuffered).Select(Run))
{
    Console.WriteLine(RunReport.Summary(result, seconds));
    simulatedSeconds += result.SimulatedMicros / 1e6;
    paging = paging.Plus(result.Paging);
    if (result.Feeds is { } coverage)
        feeds.Add(coverage);
    if (line.Verbose)
        Console.WriteLine(RunReport.Details(result));
    if (!result.Failed)
        continue;
    failures++;
    Console.WriteLine(RunReport.Violations(result));
    if (line.ShrinkSeconds <= 0)
        continue;
    var shrinking = Stopwatch.StartNew();
    RunResult smallest = Shrinker.Shrink(result, SimulationRun.Run, () => shrinking.Elapsed.TotalSeconds < line.ShrinkSeconds);
    Console.WriteLine($"shrunk in {shrinking.Elapsed.TotalSeconds:F0} s to:");
    Console.WriteLine(RunReport.Schedule(smallest.Plan) + RunReport.Violations(smallest));
}
if (line.LastSeed > line.FirstSeed)
{
    Console.WriteLine($"{line.LastSeed - line.FirstSeed + 1} seeds, {failures} failed; "
        + $"{simulatedSeconds / 3600:F1} simulated hours in {all.Elapsed.TotalSeconds:F0} s, {simulatedSeconds / all.Elapsed.TotalSeconds:F0}x");
    Console.WriteLine(paging);
}
if (line.Feeds)
    Console.WriteLine($"feed coverage:\n{feeds}");
return failures == 0 ? 0 : 1;

(RunResult Result, double Seconds) Run(ulong seed)
{
    var watch = Stopwatch.StartNew();
    RunResult result = SimulationRun.Run(line.PlanOf(seed));
    return (result, watch.Elapsed.TotalSeconds);
}
