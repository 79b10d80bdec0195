using System.Text.Json;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Monitoring;

/// <summary>Tests the dashboard in Chromium. The steps are in <c>node/dashboard*.js</c>.</summary>
[Trait(Nightly.Trait, Nightly.Browser)]
public sealed class BrowserTests
{
    [SystemFact]
    public void An_operator_logs_in_and_runs_a_join_a_repair_and_a_leave_and_then_sees_a_node_fail()
    {
        using var directory = new TemporaryDirectory();
        File.WriteAllLines(directory.Sub("users"), ["user default off", "user root on >pässword ~* &* +@all", "user viewer on >looking +info"]);
        using var backups = new TemporaryDirectory();
        string[] options =
            ["--partitions=8", $"--backup-place={backups.Path}", $"--aclfile={directory.Sub("users")}",
            "--slowlog-log-slower-than=0", "--slowlog-max-len=10000"];
        using TorcCluster cluster = TorcCluster.Start(3, id => [$"--audit-log={directory.Sub($"audit-{id}")}"], options);
        using TorcNode joiner = cluster.AddJoiner(options);
        joiner.Start();

        Tool.RunWithin(
            TimeSpan.FromMinutes(6), "", "node",
            [Path.Combine(Tool.Scripts, "node", "dashboard.js"), Tool.Find("chromium"), $"{cluster[0].HttpPort}",
            $"{cluster[1].Port}", $"{cluster[2].Process.Id}", $"{cluster[0].Process.Id}"])
            .ShouldSucceed().Output.Trim().ShouldBe("ok");

        string[] audit = [.. File.ReadLines(directory.Sub("audit-0"))
            .Select(static line => JsonElement.Parse(line))
            .Select(static line =>
            $"{line.GetProperty("user")} {line.GetProperty("outcome")} {line.GetProperty("command")}")];
        audit.Where(static line => line.EndsWith("join", StringComparison.Ordinal)
            || line.EndsWith("start", StringComparison.Ordinal)
            || line.EndsWith("leave", StringComparison.Ordinal))
            .ShouldBe(["root allowed torc.cluster|join", "root allowed torc.repair|start", "root allowed torc.cluster|leave"]);
        audit.ShouldContain("viewer denied hello");
    }

    [SystemTheory]
    [InlineData(1440, "light")]
    [InlineData(1440, "dark")]
    [InlineData(390, "light")]
    [InlineData(390, "dark")]
    public void A_developer_edits_keys_runs_commands_and_manages_indexes_and_clients(int width, string theme)
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--storage=memory", "--partitions=8");
        string script = Path.Combine(Tool.Scripts, "node", "dashboard_data.js");
        string[] arguments = [$"{cluster[0].HttpPort}", $"{cluster[1].Port}", $"{width}", theme];

        Tool.RunWithin(TimeSpan.FromMinutes(6), "", "node", [script, Tool.Find("chromium"), .. arguments])
            .ShouldSucceed().Output.Trim().ShouldBe("ok");
    }
}
