using Torc.Simulator;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>Simulator runs that reach a rare situation.</summary>
public sealed class RegressionSeedTests
{
    [Theory]
    // A cache with a backlog of tombstones starts more agreements than can finish before their timeout.
    [InlineData(1, "--provoke ScanNotFenced --minutes 0.15")]
    // A node passes a hold on, because its partition has moved away.
    [InlineData(130_531, "--healthy --minutes 0.3")]
    // After a restart, a scan finds a tombstone while a watermark is being agreed.
    [InlineData(130_759, "--only-transactions --nodes 5 --shards 3 --no-paging --minutes 0.5")]
    // A replica closes a watermark that leaves out a node before it has seen that node go down.
    [InlineData(179_955_690_000_086, "--absence --minutes 0.6")]
    // A flapping site leaves little time to deliver its hints and agree on a watermark without it.
    [InlineData(179_955_866_600_041, "--absence --minutes 0.6")]
    // A hold gets the same timestamp as the last commit of its key, which would repeat a feed version.
    [InlineData(179_955_690_000_193, "--feeds --minutes 0.1")]
    // An update is forwarded to an only replica without a request ID, and the key moves away during its write.
    [InlineData(179_956_876_500_264, "--rebalance --no-paging --minutes 0.5")]
    // After a move, a key's only replica restarts without its peer, and expires nothing until it learns the time.
    [InlineData(179_956_961_800_465, "--transactions --nodes 1 --shards 1 --no-paging --minutes 0.25")]
    // All replicas of a commit record are catching up, and their retries interrupt the recovery that they wait for.
    [InlineData(179_957_048_400_352, "--sites 2,2,1 --transactions --minutes 0.7")]
    // A node is judged distant during a fault, and jitter then keeps interrupting its recovery.
    [InlineData(179_957_729_200_142, "--only-transactions --nodes 3 --shards 3 --minutes 0.25")]
    // A restarted replica keeps tombstones that the others have collected, behind one with a client's request ID.
    [InlineData(179_957_842_600_118, "--feeds --minutes 0.1")]
    // Only a rewrite can spread a row past an expired promise, and the timeout leaves no time to retry before that.
    [InlineData(179_958_002_000_127, "--indexes --minutes 0.5")]
    // A hint waits for the read of a tombstone that two replicas have collected, and the next watermark for the hint.
    [InlineData(179_958_074_700_374, "--paging --minutes 0.25")]
    // A new replica of a cache replaces one of the two that have evicted a key below the watermark.
    [InlineData(179_958_255_800_035, "--cache --minutes 0.5")]
    [Trait("Category", "Long")]
    public void The_run_breaks_no_invariant(ulong seed, string options)
    {
        RunResult result = SimulationRun.Run(CommandLine.TryParse(options.Split(' '), out _)!.PlanOf(seed));

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
    }
}
