using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>Libraries of Python that keep jobs, caches and sessions in Redis, unchanged on three nodes; the checks are in <c>python/libraries.py</c>.</summary>
[Collection(SharedClusterTests.Name)]
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class PythonLibraryTests(SharedCluster shared)
{
    [SystemTheory]
    [InlineData("jobs")]
    [InlineData("django")]
    public void A_library_works_through_all_nodes(string check)
    {
        string script = Path.Combine(Tool.Scripts, "python", "libraries.py");

        ToolResult result = Tool.Run(Tool.Python, ["-B", script, check, .. shared.Cluster.Nodes.Select(static node => $"{node.Port}")]);

        result.ShouldSucceed().Output.Trim().ShouldBe("ok");
    }
}
