using Torc.Protocols.Resp;
using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Restores;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Policies;

/// <summary>
/// Tests two conflict policies end to end: linearizable, and siblings, which keeps all concurrently written values of a
/// key for the client to merge. Covers the command line, the documented recipes, contention, a node failure and a
/// restore.
/// </summary>
public sealed class PolicyTests(ITestOutputHelper output)
{
    private const int Clients = 50, Increments = 10_000;

    [SystemFact]
    public void Linearizable_and_siblings_databases_handle_contention_a_node_failure_and_a_restore()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16", "--durability=os", $"--backup-place={destination.Path}");
        RunKeyspaceCommand(cluster[0], "1", "--policy",
            "linearizable").ShouldSucceed().Output.ShouldBe("Database 1 has the conflict policy linearizable.\n");
        RunKeyspaceCommand(cluster[1], "2", "--policy", "siblings").ShouldSucceed();

        Tool.Run(Tool.Python, "-B", Checkout.Sub("samples/Recipes/recipes.py"), $"redis://127.0.0.1:{cluster[2].Port}")
            .ShouldSucceed().Output.ShouldBe(File.ReadAllText(Checkout.Sub("docs/guides/recipes.md"))
                .Split("redis://127.0.0.1:6379\n")[1].Split("```")[0]);
        IncrementConcurrently(cluster);
        RunKeyspaceCommand(cluster[2], "1", "--policy", "lww").Errors
            .ShouldContain("only an empty database can change its policy");

        using RespClient client = Connect(cluster[0], "2");
        (client.Text("TORC.PUT", "cart", "milk"), client.Text("TORC.PUT", "cart", "eggs"), client.Text("TORC.PUT", "single", "tea")).ShouldBe(("1", "2", "1"));
        cluster[0].Await(cluster[0].Backup("TAKE").Text);
        Restore(destination.Path);

        cluster[2].Kill();
        client.Text("SELECT", "1").ShouldBe("OK");
        for (int key = 0; key < 50; key++)
            (client.Text("SET", $"lock{key}", "mine", "NX"), client.Text("GET", $"lock{key}")).ShouldBe(("OK", "mine"));
        client.Text("GET", "counter").ShouldBe($"{Increments + Clients}");
    }

    private static ToolResult RunKeyspaceCommand(TorcNode node, params string[] words) =>
        Tool.Run("dotnet", [TorcProcess.Executable, "keyspace", .. words, $"--at=127.0.0.1:{node.Port}"]);

    private static RespClient Connect(TorcNode node, string keyspace)
    {
        RespClient client = node.Connect();
        client.Text("SELECT", keyspace).ShouldBe("OK");
        return client;
    }

    private static void Restore(string destination)
    {
        using TorcCluster single = TorcCluster.Start(1, "--partitions=8", "--durability=os");
        new RestoreProgram(destination).RunVerified(single[0]);

        using RespClient client = Connect(single[0], "2");
        client.Text("TORC.CLUSTER", "POLICY", "1").ShouldBe("linearizable");
        RespValue cart = client.Call("TORC.GET", "cart");
        cart.Items[1].Items.Select(static value => value.Text).ShouldBe(["milk", "eggs"]);
        (client.Text("GET", "cart"), client.Text("TORC.PUT", "cart", "both", "CONTEXT", cart.Items[3].Text),
            client.Text("GET", "single")).ShouldBe(("eggs", "1", "tea"));
    }

    /// <summary>
    /// All clients increment one counter until it reaches the target. No client may starve, whichever node it uses.
    /// </summary>
    private void IncrementConcurrently(TorcCluster cluster)
    {
        using var start = new Barrier(Clients);
        int[] increments = [.. Enumerable.Range(0, Clients)
            .Select(number => Task.Factory.StartNew(
            () => Count(cluster[number % 3], start), TaskCreationOptions.LongRunning))
            .ToArray().Select(static task => task.Result)];
        Figures.Report(output, $"{Clients} clients on one key: each made {increments.Min()} to {increments.Max()} increments");
        increments.Sum().ShouldBe(Increments);
        increments.Min().ShouldBeGreaterThan(Increments / Clients / 10);
    }

    private static int Count(TorcNode node, Barrier start)
    {
        using RespClient client = Connect(node, "1");
        start.SignalAndWait(Wait.Timeout).ShouldBeTrue();
        int increments = 0;
        while (client.Call("INCR", "counter") is { Kind: RespKind.Integer, Integer: <= Increments })
            increments++;
        return increments;
    }
}
