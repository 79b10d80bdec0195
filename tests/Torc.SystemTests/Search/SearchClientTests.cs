using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Search;

/// <summary>
/// Tests JSON documents and search on three nodes, with Python and Node.js clients and with the README's example.
/// </summary>
[Collection(SharedClusterTests.Name)]
public sealed class SearchClientTests(SharedCluster shared)
{
    private IEnumerable<string> Ports => shared.Cluster.Nodes.Select(static node => $"{node.Port}");

    [SystemTheory]
    [InlineData("documents")]
    [InlineData("queries")]
    [InlineData("hashes")]
    public void Redis_py_works(string check) =>
        Tool.Run(Tool.Python, ["-B", Path.Combine(Tool.Scripts, "python", "search.py"), check, .. Ports]).ShouldSucceed().Output.Trim().ShouldBe("ok");

    [SystemTheory]
    [InlineData("resp2")]
    [InlineData("resp3")]
    [InlineData("objectsAsDocuments")]
    [InlineData("objectsAsHashes")]
    public void Node_redis_and_redis_om_work(string check) =>
        Tool.Run("node", [Path.Combine(Tool.Scripts, "node", "search.js"), check, .. Ports]).ShouldSucceed().Output.Trim().ShouldBe("ok");

    [SystemFact]
    public void The_README_search_example_finds_the_sessions_of_a_user()
    {
        string page = File.ReadAllText(Path.Combine(Tool.Scripts, "..", "..", "..", "README.md"));
        string[] lines = Regex.Match(page, "```\n(FT.CREATE sessions .*?)\n```", RegexOptions.Singleline).Groups[1].Value.Split('\n');
        lines.Length.ShouldBe(5);

        string[] replies = [.. lines.Select((line, index) => RunInCli(line, index))];

        replies[..4].ShouldAllBe(static reply => reply == "OK");
        replies[4].Split('\n').ShouldBe(["2", "sess:a1", "sess:c3"], ignoreOrder: true);
        RunInCli("FT.DROPINDEX sessions DD", 0).ShouldBe("OK");
    }

    private string RunInCli(string line, int node) =>
        Tool.RunWithInput(line + "\n", "redis-cli", "-p", $"{shared.Cluster[node % 3].Port}")
        .ShouldSucceed().Output.Trim();
}
