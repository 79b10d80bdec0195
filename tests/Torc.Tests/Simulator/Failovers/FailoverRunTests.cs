using Torc.Simulator.Failovers;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Failovers;

public sealed class FailoverRunTests
{
    private const int SeedsMax = 30;

    [Theory]
    [InlineData(3UL)]
    [InlineData(4UL)]
    public void Declaring_a_live_data_center_lost_breaks_no_invariant(ulong seed)
    {
        (bool hasPassed, string report) = FailoverRun.Run(seed);

        hasPassed.ShouldBeTrue(report);
    }

    [Theory]
    [InlineData(Defect.MergeSkipped, 2, "after the failover, ")]
    [InlineData(Defect.LossNotSaved, 2, "a lost node answered")]
    [InlineData(Defect.FailbackKeepsData, 4, "a write of the lost side")]
    public void A_deliberate_defect_is_caught(Defect defect, int firstSeed, string finding) =>
        Enumerable.Range(firstSeed, SeedsMax)
            .Any(seed => FailoverRun.Run((ulong)seed, defect).Report.Contains(finding, StringComparison.Ordinal))
            .ShouldBeTrue();
}
