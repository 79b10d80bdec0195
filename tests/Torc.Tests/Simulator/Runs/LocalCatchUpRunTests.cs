using Torc.Core.Replication;
using Torc.Node;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;
using Torc.Simulator.Topology;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// While two data centers are partitioned from each other, one of them loses a node's disk and then stops another node,
/// so the wiped node must catch up from its local peers.
/// </summary>
public sealed class LocalCatchUpRunTests
{
    private const long Second = 1_000_000;

    [Theory]
    [Trait("Category", "Nightly")]
    [InlineData(1, 6, ConsistencyLevel.LocalQuorum)]
    [InlineData(2, 4, ConsistencyLevel.LocalQuorum)]
    [InlineData(3, 6, ConsistencyLevel.Quorum)]
    [InlineData(4, 6, ConsistencyLevel.LocalQuorum)]
    [InlineData(5, 4, ConsistencyLevel.EachQuorum)]
    public void No_invariant_is_broken(ulong seed, int nodes, ConsistencyLevel writeLevel)
    {
        Assert.SkipUnless(Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1", "runs with TORC_NIGHTLY=1");
        RunSettings settings = RunPlan.Draw(seed, 15 * Second, paging: false).Settings with
        {
            Nodes = nodes,
            Replicas = nodes,
            DataCenters = 2,
            IsUpgraded = false,
            Changes = ChangeOptions.None,
            ReadLevel = writeLevel == ConsistencyLevel.Quorum ? writeLevel : ConsistencyLevel.LocalQuorum,
            WriteLevel = writeLevel,
        };
        List<Fault> faults = [];
        for (int near = 0; near < nodes; near += 2)
        {
            for (int far = 1; far < nodes; far += 2)
                faults.Add(new Fault(faults.Count, FaultKind.CutBothWays, 2 * Second, 11 * Second, near, far, seed));
        }
        faults.Add(new Fault(faults.Count, FaultKind.Wipe, 3 * Second, Second / 2, 0, 2, seed));
        faults.Add(new Fault(faults.Count, FaultKind.Stop, 9 * Second, 2 * Second, 2, 0, seed));

        RunResult result = SimulationRun.Run(RunPlan.Of(seed, settings, 15 * Second) with { Faults = [.. faults] });

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.NodeEvents.GetValueOrDefault(nameof(NodeEventKind.LocalSyncChanged)).ShouldBePositive();
    }
}
