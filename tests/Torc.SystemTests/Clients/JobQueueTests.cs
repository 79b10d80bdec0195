using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Runs BullMQ on three nodes, with its queues and workers connected to different nodes. The checks are in
/// <c>node/bullmq.js</c>.
/// </summary>
[Collection(SharedClusterTests.Name)]
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class JobQueueTests(SharedCluster shared)
{
    [SystemTheory]
    [InlineData("jobs")]
    [InlineData("order")]
    [InlineData("later")]
    [InlineData("flows")]
    [InlineData("limits")]
    [InlineData("stalled")]
    public void BullMQ_processes_jobs_according_to_their_options(string check)
    {
        string script = Path.Combine(Tool.Scripts, "node", "bullmq.js");

        ToolResult result = Tool.Run("node", [script, check, .. shared.Cluster.Nodes.Select(static node => $"{node.Port}")]);

        result.ShouldSucceed().Output.Trim().ShouldBe("ok");
    }
}
