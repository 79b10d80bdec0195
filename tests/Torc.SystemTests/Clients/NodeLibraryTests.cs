using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Runs unmodified Node.js libraries for rate limits, locks, sessions and messaging on three nodes. The checks are in
/// <c>node/libraries.js</c>.
/// </summary>
[Collection(SharedClusterTests.Name)]
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class NodeLibraryTests(SharedCluster shared)
{
    [SystemTheory]
    [InlineData("rateLimiter")]
    [InlineData("redlock")]
    [InlineData("session")]
    [InlineData("socketsByChannels")]
    [InlineData("socketsByShards")]
    [InlineData("socketsByStream")]
    public void A_library_works_through_all_nodes(string check)
    {
        string script = Path.Combine(Tool.Scripts, "node", "libraries.js");

        ToolResult result = Tool.Run("node", [script, check, .. shared.Cluster.Nodes.Select(static node => $"{node.Port}")]);

        result.ShouldSucceed().Output.Trim().ShouldBe("ok");
    }
}
