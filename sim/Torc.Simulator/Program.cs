using Torc.Simulator;
using Torc.Simulator.Autoscaling;
using Torc.Simulator.Batches;
using Torc.Simulator.Capacity;
using Torc.Simulator.LargeClusters;
using Torc.Simulator.Recovery;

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

int failures = 0;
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

return new SeedBatch(line, Console.Out).Run() ? 0 : 1;
