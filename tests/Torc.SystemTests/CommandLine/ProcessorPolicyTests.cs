using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests that <c>--processor-policy</c> sets the Linux scheduling policy of a node's threads.</summary>
public sealed class ProcessorPolicyTests
{
    private const int SchedOther = 0;
    private const int SchedBatch = 3;

    [SystemTheory]
    [InlineData(SchedBatch)]
    [InlineData(SchedBatch, "--processor-policy=batch")]
    [InlineData(SchedOther, "--processor-policy=normal")]
    public void Server_threads_use_the_configured_scheduling_policy(int policy, params string[] options)
    {
        using TorcCluster cluster = TorcCluster.Start(1, options);

        foreach (string thread in (string[])["event loop 0", "maintain 0", "cold read 0", "ticks"])
            ProcessThreads.PoliciesOf(cluster[0].Process.Id, thread).ShouldBe([policy], thread);
    }
}
