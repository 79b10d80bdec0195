using System.Collections.Immutable;

namespace Torc.Simulator.Runs;

/// <summary>
/// Shrinks a failing run plan while it still breaks the same invariant. It shortens the run and removes faults, clients
/// and operations, first in halves and then in smaller pieces (delta debugging: Zeller and Hildebrandt, 2002). Any
/// removal shifts the timing of later events, so a piece may be needed only by coincidence. The result is therefore
/// small, but not minimal.
/// </summary>
public sealed class Shrinker
{
    private const long DurationStepMicros = 250_000;
    private readonly Func<RunPlan, RunResult> _run;
    private readonly Func<bool> _hasTimeLeft;
    private RunResult _smallest;

    /// <param name="failed">A run that failed.</param>
    /// <param name="run">Runs a plan.</param>
    /// <param name="hasTimeLeft">Returns false once the time budget is used up.</param>
    private Shrinker(RunResult failed, Func<RunPlan, RunResult> run, Func<bool> hasTimeLeft)
    {
        _smallest = failed;
        _run = run;
        _hasTimeLeft = hasTimeLeft;
    }

    /// <summary>Returns the smallest failing run that can be found within the time budget.</summary>
    public static RunResult Shrink(RunResult failed, Func<RunPlan, RunResult> run, Func<bool> hasTimeLeft)
    {
        var shrinker = new Shrinker(failed, run, hasTimeLeft);
        shrinker.ShrinkDuration();
        shrinker.ShrinkFaults();
        shrinker.ShrinkChanges();
        shrinker.ShrinkClients();
        shrinker.ShrinkOperations();
        shrinker.ShrinkFaults();
        return shrinker._smallest;
    }

    private void ShrinkDuration()
    {
        for (long step = _smallest.Plan.DurationMicros / 2; step >= DurationStepMicros; step /= 2)
        {
            bool shorter = true;
            while (shorter && _smallest.Plan.DurationMicros > step)
            {
                long duration = _smallest.Plan.DurationMicros - step;
                shorter = Try(_smallest.Plan with
                {
                    DurationMicros = duration,
                    Faults = [.. _smallest.Plan.Faults.Where(fault => fault.AtMicros < duration)],
                    Changes = [.. _smallest.Plan.Changes.Where(change => change.AtMicros < duration)],
                });
            }
        }
    }

    private void ShrinkFaults() => ShrinkList(
        plan => plan.Faults, (plan, faults) => plan with { Faults = faults });

    private void ShrinkChanges() => ShrinkList(
        plan => plan.Changes, (plan, changes) => plan with { Changes = changes });

    private void ShrinkClients() => ShrinkList(
        plan => plan.Clients, (plan, clients) => plan with { Clients = clients });

    private void ShrinkOperations()
    {
        foreach (int client in _smallest.Plan.Clients)
        {
            int count = _smallest.OperationsPerClient.GetValueOrDefault(client) + DroppedOf(client);
            for (int piece = Math.Max(1, count / 2); ; piece /= 2)
            {
                for (int first = 0; first < count; first += piece)
                {
                    if (!_smallest.Plan.IsDropped(client, first))
                        Try(_smallest.Plan with { DroppedOperations = _smallest.Plan.DroppedOperations.Add((client, first, first + piece)) });
                }
                if (piece <= 1)
                    break;
            }
        }
    }

    private int DroppedOf(int client) =>
        _smallest.Plan.DroppedOperations.Where(dropped => dropped.Client == client).Sum(dropped => dropped.End - dropped.First);

    private void ShrinkList<T>(Func<RunPlan, ImmutableArray<T>> get, Func<RunPlan, ImmutableArray<T>, RunPlan> with)
    {
        for (int piece = Math.Max(1, get(_smallest.Plan).Length / 2); ; piece /= 2)
        {
            for (int first = 0; first < get(_smallest.Plan).Length;)
            {
                ImmutableArray<T> all = get(_smallest.Plan);
                ImmutableArray<T> fewer = all.RemoveRange(first, Math.Min(piece, all.Length - first));
                if (!Try(with(_smallest.Plan, fewer)))
                    first += piece;
            }
            if (piece <= 1)
                return;
        }
    }

    /// <summary>Runs a smaller plan, and adopts it if it breaks the same invariant as the original.</summary>
    private bool Try(RunPlan plan)
    {
        if (!_hasTimeLeft())
            return false;
        RunResult result = _run(plan);
        int wanted = _smallest.Violations[0].Invariant;
        if (!result.Violations.Any(violation => violation.Invariant == wanted))
            return false;
        _smallest = result with { Violations = [.. result.Violations.OrderBy(violation => violation.Invariant != wanted)] };
        return true;
    }
}
