using Torc.Simulator.Checkers;
using Torc.Simulator.Policies;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Simulates two databases with different conflict policies. One is linearizable, and the other keeps concurrent writes
/// side by side as siblings, as Riak does.
/// </summary>
public sealed class PolicyTests
{
    private const long DurationMicros = 12_000_000;

    [Fact]
    [Trait("Category", "Nightly")]
    [Trait("Nightly", "slow")]
    public void Linearizable_and_siblings_databases_keep_their_guarantees_under_every_pair_of_faults()
    {
        RunResult[] results = [.. Enumerable.Range(0, PolicyRuns.Pairs)
            .Select(static seed => SimulationRun.Run(RunPlan.Draw((ulong)seed, DurationMicros, policies: true)))];

        results.Where(static result => result.Failed).Select(RunReport.Violations).ShouldBeEmpty();
        results.Sum(static result => result.Operations.GetValueOrDefault(OperationOutcome.Done)).ShouldBeGreaterThan(5_000);
        results.Sum(static result => result.Conflicts).ShouldBeGreaterThan(100);
    }
}
