using System.Text.Json;
using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>Tests when a node that was killed counts toward quorums again, and what its status says.</summary>
public sealed class RestartTests
{
    private const string RepairRate = "repair-bytes-per-second-max";

    [SystemFact]
    public void The_status_is_not_well_until_a_restarted_node_has_the_writes_that_it_missed()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16");
        var keys = new KnownKeys("user", 1_000, 20_000);
        cluster[0].Kill();
        keys.Write(cluster[1]);

        cluster[0].RestartWith($"--{RepairRate}=1mb");
        Wait.Until("the node to be up", () => Headline(cluster[1]) is "All is well" or "Catching up");
        Headline(cluster[1]).ShouldBe("Catching up");

        cluster[0].Set(RepairRate, "1gb");
        Wait.Until("the node to catch up", () => Headline(cluster[1]) == "All is well");
        cluster[1].Kill();
        cluster[2].Kill();
        using RespClient client = cluster[0].Connect();
        client.Text("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("OK");
        Wait.UntilHolds(() => client.Call("DBSIZE").Integer.ShouldBe(keys.Count));
    }

    [SystemTheory]
    [InlineData("everysec")]
    [InlineData("os")]
    public void Two_killed_processes_form_a_quorum_without_the_third(string durability)
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16", "--shards=2", $"--durability={durability}");
        var keys = new KnownKeys("user", 500, 100);
        keys.Write(cluster[0]);

        cluster.KillAll();
        cluster[0].Start();
        cluster[1].Start();

        Wait.Until("a quorum", () => cluster[0].TryGet("/readyz") is (System.Net.HttpStatusCode.OK, _));
        keys.Check(cluster[0]);
    }

    private static string? Headline(TorcNode node) =>
        JsonElement.Parse(node.Get("/v1/status")).GetProperty("verdict").GetProperty("headline").GetString();
}
