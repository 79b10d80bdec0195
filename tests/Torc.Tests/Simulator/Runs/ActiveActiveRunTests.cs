using Torc.Simulator.ActiveActive;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

public sealed class ActiveActiveRunTests
{
    private const int SeedsMax = 100;

    [Theory]
    [InlineData(3UL)]
    [InlineData(202612310707UL)] // a read finds another data center's chunked row before its chunks have arrived
    [InlineData(202612310960UL)] // a retried GETDEL loses a conflict while its first attempt is still running
    [InlineData(130_117UL)] // the smaller data center is cut off for longer than tombstone collection waits for a node
    [InlineData(179_956_055_700_013UL)] // a shard reads from disk in its first turn, to release a large row
    public void Data_centers_keep_their_guarantees_under_network_partitions_and_node_faults(ulong seed)
    {
        ActiveActiveResult result = ActiveActiveRun.Run(seed);

        result.Violations.ShouldBeEmpty(result.Report());
    }

    [Theory]
    [Trait("Category", "Nightly")]
    [InlineData(Defect.PromiseNotGiven, SiteChecker.AtomicityInvariant)]
    [InlineData(Defect.RetryGetsNewRequestId, SiteChecker.AtomicityInvariant)]
    [InlineData(Defect.BaseUnchecked, SiteChecker.AtomicityInvariant)]
    [InlineData(Defect.PolicyIgnored, SiteChecker.AvailabilityInvariant)]
    // A row's history of writes is stored among its request IDs. Without that history, a node cannot report which
    // writes were lost in a conflict between data centers.
    [InlineData(Defect.RequestIdsNotReplicated, SiteChecker.ReportInvariant)]
    [InlineData(Defect.RootsAlwaysMatch, ActiveActiveRun.ConvergenceInvariant)]
    public void A_deliberate_defect_is_caught(Defect defect, int invariant)
    {
        Enumerable.Range(3, SeedsMax).SelectMany(seed => ActiveActiveRun.Run((ulong)seed, defect).Violations)
            .Any(violation => violation.Invariant == invariant).ShouldBeTrue();
    }
}
