using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Runs unmodified Python libraries for jobs, caches, sessions and vector search on three nodes. The checks are in
/// <c>python/libraries.py</c> and <c>python/vector_library.py</c>.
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

    [SystemFact]
    public void RedisVL_creates_its_indexes_and_runs_hybrid_queries()
    {
        string python = Path.Combine(
            Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache/torc-redisvl/bin/python");
        string script = Path.Combine(Tool.Scripts, "python", "vector_library.py");

        ToolResult result = Tool.Run(python, ["-B", script, $"{shared.Cluster[0].Port}"]);

        result.ShouldSucceed().Output.Trim().ShouldBe("ok");
    }

    /// <summary>Debian's redis-py is too old to have a client-side cache.</summary>
    [SystemFact]
    public void The_client_side_cache_of_redis_py_serves_reads_until_another_node_changes_the_key()
    {
        string script = Path.Combine(Tool.Scripts, "python", "caching.py");
        string[] ports = [.. shared.Cluster.Nodes.Select(static node => $"{node.Port}")];

        ToolResult result = Tool.Run($"{ClientExample.Installed}/bin/python", ["-B", script, .. ports]);

        result.ShouldSucceed().Output.Trim().ShouldBe("ok");
    }
}
