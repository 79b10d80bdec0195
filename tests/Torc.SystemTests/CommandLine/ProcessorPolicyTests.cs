using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests that <c>--processor-policy</c> sets the Linux scheduling policy of a node's threads.</summary>
public sealed class ProcessorPolicyTests
{
    private const int Other = 0;
    private const int Batch = 3;

    [SystemTheory]
    [InlineData(Batch)]
    [InlineData(Batch, "--processor-policy=batch")]
    [InlineData(Other, "--processor-policy=normal")]
    public void Threads_that_serve_run_under_it(int policy, params string[] options)
    {
        using TorcCluster cluster = TorcCluster.Start(1, options);

        foreach (string thread in (string[])["event loop 0", "maintain 0", "cold read 0", "ticks"])
            ProcessThreads.PoliciesOf(cluster[0].Process.Id, thread).ShouldBe([policy], thread);
    }
}
