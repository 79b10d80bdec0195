using System.Globalization;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>Tests that applications and libraries keep working when a node is killed.</summary>
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class KilledNodeTests
{
    /// <param name="script">
    /// A script that prints the port of the node to kill halfway through, and "ok" at the end.
    /// </param>
    [SystemTheory]
    [InlineData("bullmq_killed.js")]
    [InlineData("session_killed.js")]
    public async Task An_application_loses_nothing(string script)
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using var application = new ScriptClient(["node", $"node/{script}"], cluster.Nodes.Select(static node => $"{node.Port}"));

        int port = int.Parse(await application.AskAsync("the port").WaitAsync(Wait.Timeout), CultureInfo.InvariantCulture);
        cluster.Nodes.Single(node => node.Port == port || node.ClusterPort == port).Kill();

        (await application.AskAsync("the end").WaitAsync(Wait.Timeout)).ShouldBe("ok");
    }

    /// <summary>
    /// The node is killed at an arbitrary point, and the check repeats until it has run once entirely without that
    /// node. The library is connected to the other two nodes.
    /// </summary>
    [SystemTheory]
    [InlineData("node/libraries.js", "rateLimiter")]
    [InlineData("node/libraries.js", "redlock")]
    [InlineData("node/libraries.js", "socketsByChannels")]
    [InlineData("python/libraries.py", "jobs")]
    [InlineData("python/libraries.py", "django")]
    public async Task A_library_keeps_working(string script, string check)
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        string interpreter = script.EndsWith(".js", StringComparison.Ordinal) ? "node" : Tool.Python;
        Task killed = Task.Delay(500).ContinueWith(_ => cluster[1].Kill(), TaskScheduler.Default);
        bool wasAlive;
        do
        {
            wasAlive = !killed.IsCompleted;
            Wait.Until("an empty cluster", () => Tool.Run("redis-cli", "-p", $"{cluster[0].Port}", "FLUSHALL").Output.Trim() == "OK");

            ToolResult result = await Task.Run(() => Tool.Run(
                interpreter, Path.Combine(Tool.Scripts, script), check, $"{cluster[0].Port}", $"{cluster[2].Port}"));

            result.ShouldSucceed().Output.Trim().ShouldBe("ok");
        }
        while (wasAlive);
        await killed;
    }
}
