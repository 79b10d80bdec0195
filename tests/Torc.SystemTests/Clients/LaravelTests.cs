using System.Globalization;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Runs Laravel's caches, sessions, queues and rate limits unmodified on three nodes, with both of its Redis clients.
/// The checks are in <c>php/laravel.php</c>.
/// </summary>
[Collection(SharedClusterTests.Name)]
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class LaravelTests(SharedCluster shared)
{
    [SystemTheory]
    [InlineData("cache")]
    [InlineData("locks")]
    [InlineData("sessions")]
    [InlineData("queue")]
    [InlineData("redis")]
    [InlineData("broadcast")]
    public void Laravel_works_on_every_node(string check)
    {
        foreach (string client in new[] { "phpredis", "predis" })
        {
            ToolResult result = Tool.Run("php",
                [Path.Combine(Tool.Scripts, "php", "laravel.php"), client, check,
                .. shared.Cluster.Nodes.Select(static node => $"{node.Port}")]);

            result.ShouldSucceed().Output.Trim().ShouldBe("ok", client);
        }
    }

    [SystemFact]
    public async Task Jobs_and_counters_keep_working_when_a_node_is_killed()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using var application = new ScriptClient(["php", "php/laravel.php", "phpredis", "killed"], cluster.Nodes.Select(static node => $"{node.Port}"));

        int port = int.Parse(await application.AskAsync("the port").WaitAsync(Wait.Timeout), CultureInfo.InvariantCulture);
        cluster.Nodes.Single(node => node.Port == port).Kill();

        (await application.AskAsync("the end").WaitAsync(Wait.Timeout)).ShouldBe("ok");
    }
}
