using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Scaling;

[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class SelfHealingTests
{
    private const int Keys = 1_000;

    [SystemFact]
    public void A_killed_node_is_replaced_by_a_spare_once_its_machine_is_reported_gone()
    {
        using var inventory = new TemporaryDirectory();
        string[] options =
        [
            "--partitions=16", "--self-heal-after-seconds=2",
            $"--self-heal-command=f() {{ cat {inventory.Path}/$2; }}; f",
        ];
        using TorcCluster cluster = TorcCluster.Start(3, options);
        using RespClient client = cluster[1].Connect();
        for (int key = 0; key < Keys; key++)
            client.Text("SET", $"key:{key}", $"{key}").ShouldBe("OK");

        cluster[0].Kill();
        using var terminal = new PageTerminal(cluster[1]);
        terminal.Verify("self-healing.md", "torc status", until: "too few nodes");
        using TorcNode spare = cluster.AddJoiner(options);
        spare.Start();
        AwaitStatus(cluster[1], "has not confirmed that the machine is gone");
        File.WriteAllText(Path.Combine(inventory.Path, $"{cluster[0].PeerPort}"), "gone\n");
        AwaitStatus(cluster[1], "All 3 nodes are up");

        terminal.VerifyLog("self-healing.md", () => cluster[1].Process.Errors, "node 0 is gone");
        cluster[1].Kill();
        cluster[2].Kill();
        using RespClient alone = spare.Connect();
        alone.Text("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("OK");
        for (int key = 0; key < Keys; key++)
            alone.Text("GET", $"key:{key}").ShouldBe($"{key}");
    }

    private static void AwaitStatus(TorcNode node, string text) => Wait.Until(
        $"the status to say '{text}'",
        () => node.Get("/v1/status").Contains(text, StringComparison.Ordinal),
        TimeSpan.FromMinutes(2),
        () => node.Get("/v1/status"));
}
