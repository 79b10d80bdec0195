using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Runs unmodified Python libraries for jobs, caches and sessions on three nodes. The checks are in
/// <c>python/libraries.py</c>.
/// </summary>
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
