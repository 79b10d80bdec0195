using Torc.Simulator.Recovery;

namespace Torc.Tests.Simulator.Loads;

public sealed class DeadNodeRecoveryTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void A_larger_cluster_recovers_the_same_data_faster_and_from_all_four_neighbors()
    {
        RecoveryResult small = RecoveryRun.Measure(nodes: 6, seed: 1, rowsPerNode: 2_000);
        RecoveryResult large = RecoveryRun.Measure(nodes: 12, seed: 1, rowsPerNode: 2_000);

        large.Seconds.ShouldBeLessThan(small.Seconds * 0.6);
        foreach (RecoveryResult result in new[] { small, large })
        {
            result.Receivers.ShouldBe(result.Nodes - 1);
            result.BusiestSourceShare.ShouldBeLessThan(0.35);
            result.WrongReads.ShouldBeEmpty();
        }
    }
}
