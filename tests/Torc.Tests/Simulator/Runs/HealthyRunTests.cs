using Torc.Simulator.Ledgers;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Simulates runs without faults, in which "ledger" clients transfer money between a few accounts. The comment on each
/// seed describes the cluster that it generates.
/// </summary>
public sealed class HealthyRunTests
{
    private const long RunMicros = 14_000_000;

    [Theory]
    [InlineData(3)] // a linearizable database, and one shard on every node
    [InlineData(4)] // one replica, and different numbers of shards
    [InlineData(5)] // a linearizable database, and different numbers of shards
    [InlineData(8)] // one replica
    [Trait("Category", "Long")]
    public void No_transaction_fails_or_stalls_while_nodes_join_and_leave(ulong seed)
    {
        RunResult result = SimulationRun.Run(RunPlan.Of(seed, HealthyRuns.Draw(seed), RunMicros));

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.ChangesEnded.ShouldBeGreaterThan(0);
        result.LedgerCalls.ShouldBeGreaterThan(1_000);
    }
}
