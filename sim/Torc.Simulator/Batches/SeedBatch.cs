using System.Collections.Concurrent;
using System.Diagnostics;
using Torc.Base;
using Torc.Simulator.ActiveActive;
using Torc.Simulator.Failovers;
using Torc.Simulator.Feeds;
using Torc.Simulator.Paging;
using Torc.Simulator.Runs;
using Torc.Simulator.SickNodes;

namespace Torc.Simulator.Batches;

/// <summary>
/// Runs the seeds of a command line, and reports each run and what they exercised together. Runs share no state, so
/// they run in parallel. Results are printed in seed order.
/// </summary>
public sealed class SeedBatch(CommandLine line, TextWriter output)
{
    private readonly RunKind[] _kinds = line.Mix is { } group ? RunKinds.Of(group) : [];
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly RouteCounts _routes = new();
    private long _localReads;
    private readonly FeedCoverage _feeds = new();
    private PagingCoverage _paging = new();
    private double _simulatedSeconds;
    private int _seeds;
    private int _failures;
    private int _finishedUpgrades;

    /// <summary>Returns whether all runs passed and, if that is required, took every route.</summary>
    public bool Run()
    {
        // Without buffering, a worker takes one seed at a time, so that all workers finish at about the same time.
        foreach (SeedOutcome outcome in Partitioner.Create(Seeds(), EnumerablePartitionerOptions.NoBuffering)
            .AsParallel().AsOrdered().WithDegreeOfParallelism(line.Jobs)
            .WithMergeOptions(ParallelMergeOptions.NotBuffered).Select(RunSeed))
            Report(outcome);
        if (line.LastSeed > line.FirstSeed)
            ReportTotals();
        if (line.Feeds)
            output.WriteLine($"feed coverage:\n{_feeds}");
        string[] missed = line.NeedsEveryRoute ? [.. _routes.NeverTaken] : [];
        if (missed.Length > 0)
            output.WriteLine($"FAILED: no run took these write routes: {string.Join(", ", missed)}");
        return _failures == 0 && missed.Length == 0;
    }

    /// <summary>The time limit applies only after each kind has had a seed.</summary>
    private IEnumerable<ulong> Seeds()
    {
        for (ulong index = 0; index <= line.LastSeed - line.FirstSeed; index++)
        {
            if (index >= (ulong)Math.Max(1, _kinds.Length) && _clock.Elapsed.TotalSeconds >= line.SecondsMax)
                yield break;
            yield return line.FirstSeed + index;
        }
    }

    private SeedOutcome RunSeed(ulong seed)
    {
        if (_kinds.Length == 0)
            return RunSeed(line, seed);
        string options = _kinds[seed % (ulong)_kinds.Length].Options;
        CommandLine kind = CommandLine.TryParse(options.Split(' '), out string problem)
            ?? throw new InvariantException(problem);
        SeedOutcome outcome = RunSeed(kind, seed);
        return outcome with { Report = $"[--seed {seed} {options}] {outcome.Report}" };
    }

    private static SeedOutcome RunSeed(CommandLine options, ulong seed)
    {
        if (options.Failover || FailoverRun.Exercises(options.Provoked))
        {
            (bool hasPassed, string report) = FailoverRun.Run(seed, options.Defect);
            return new SeedOutcome(hasPassed, report);
        }
        if (options.HasSickNode || SickNodeRun.Exercises(options.Provoked))
        {
            SickNodeResult sick = SickNodeRun.Run(SickNodePlan.Draw(seed) with { Defect = options.Defect });
            return new SeedOutcome(sick.Violations.Count == 0, sick.Report());
        }
        if (options.IsActiveActive)
        {
            ActiveActiveResult sites = ActiveActiveRun.Run(seed, options.Defect);
            return new SeedOutcome(sites.Violations.Count == 0, sites.Report());
        }
        var watch = Stopwatch.StartNew();
        RunResult result = SimulationRun.Run(options.PlanOf(seed));
        return new SeedOutcome(!result.Failed, RunReport.Summary(result, watch.Elapsed.TotalSeconds), result);
    }

    private void Report(SeedOutcome outcome)
    {
        output.WriteLine(outcome.Report);
        _seeds++;
        _failures += outcome.HasPassed ? 0 : 1;
        if (outcome.Result is not { } result)
            return;
        _simulatedSeconds += result.SimulatedMicros / 1e6;
        _paging = _paging.Plus(result.Paging);
        _routes.Add(result.Routes);
        _localReads += result.LocalReads;
        _finishedUpgrades += result.HasFinishedUpgrade ? 1 : 0;
        if (result.Feeds is { } coverage)
            _feeds.Add(coverage);
        if (line.Verbose)
            output.WriteLine(RunReport.Details(result));
        if (result.Failed)
            Explain(result);
    }

    private void Explain(RunResult failed)
    {
        output.WriteLine(RunReport.Violations(failed));
        if (line.ShrinkSeconds <= 0)
            return;
        var shrinking = Stopwatch.StartNew();
        RunResult smallest =
            Shrinker.Shrink(failed, SimulationRun.Run, () => shrinking.Elapsed.TotalSeconds < line.ShrinkSeconds);
        output.WriteLine($"shrunk in {shrinking.Elapsed.TotalSeconds:F0} s to:");
        output.WriteLine(RunReport.Schedule(smallest.Plan) + RunReport.Violations(smallest));
    }

    private void ReportTotals()
    {
        if (_simulatedSeconds > 0)
        {
            double seconds = _clock.Elapsed.TotalSeconds;
            output.WriteLine($"write routes:\n{_routes}");
            output.WriteLine(_paging);
            output.WriteLine($"{_localReads} quorum reads were local");
            output.WriteLine($"{_finishedUpgrades} rolling upgrades raised the cluster level under load");
            output.WriteLine($"{_simulatedSeconds / 3600:F1} simulated hours in {seconds:F0} s, "
                + $"{_simulatedSeconds / seconds:F0}x");
        }
        output.WriteLine($"{_seeds} seeds, {_failures} failed");
    }

    /// <param name="Result">Null for the kinds of run that are not a <see cref="SimulationRun"/>.</param>
    private sealed record SeedOutcome(bool HasPassed, string Report, RunResult? Result = null);
}
