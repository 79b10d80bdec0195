using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

/// <summary>Tests renamed settings and commands against a release that knows only their old names.</summary>
[Trait(Nightly.Trait, Nightly.Upgrades)]
public sealed class OldNamesTests
{
    [SystemFact]
    public void Changes_made_under_new_names_reach_an_older_node_and_survive_a_rollback()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.Sub("torc.conf");
        File.WriteAllText(file, $"level-max = {ReleasedBuild.Third.Level}\n");
        using TorcCluster cluster = TorcCluster.Prepare(2, "--partitions=4", $"--config={file}");
        cluster[1].Released = ReleasedBuild.Third;
        cluster.StartAll();
        cluster.WaitUntilReady();

        using (RespClient newer = cluster[0].Connect(), older = cluster[1].Connect())
        {
            newer.Text("ACL", "SETUSER", "ada", "on", "nopass", "+@all", "-torc.cluster|replicas").ShouldBe("OK");
            older.Text("AUTH", "ada", "any").ShouldBe("OK");
            older.Text("TORC.CLUSTER", "COPIES", "1").ShouldStartWith("NOPERM");
            newer.Text("CONFIG", "SET", "hot-key-coalescing", "off").ShouldBe("OK");
            newer.Call("CONFIG", "GET", "hot-key-*").Items.Select(static item => item.Text)
                .ShouldBe(["hot-key-coalescing", "off", "hot-key-taming", "off"]);
            newer.Text("CONFIG", "REWRITE").ShouldBe("OK");
        }
        Run(cluster[1], "replicas 1 --plan").ShouldContain("Plan:");
        Run(cluster[1], "database --db 1 READ ONE --plan").ShouldContain("Plan:");
        Run(cluster[1], "autoscale latency-target 21").ShouldContain("p99 within 21 ms");
        Run(cluster[1], "autoscale cpu-target 61").ShouldContain("CPU up to 61 %");
        Run(cluster[0], "autoscale goal 22").ShouldContain("p99 within 22 ms");

        cluster[0].StopCleanly();
        cluster[0].Released = ReleasedBuild.Third;
        cluster[0].Start();
        cluster[0].WaitUntilReady();
        using RespClient rolledBack = cluster[0].Connect();
        rolledBack.Call("CONFIG", "GET", "hot-key-taming").Items[1].Text.ShouldBe("off");
    }

    private static string Run(TorcNode node, string command) =>
        Tool.Run("dotnet", [TorcProcess.Executable, .. command.Split(' '), $"--node=127.0.0.1:{node.Port}"])
            .ShouldSucceed().Output;
}
