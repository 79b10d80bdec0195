using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Tls;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Monitoring;

/// <summary>Tests the alert rules in <c>deploy/prometheus</c> and the dashboard in <c>deploy/grafana</c>.</summary>
public sealed class DeployedRulesTests
{
    private static readonly string Deploy = Checkout.Sub("deploy");

    private static string Alerts => File.ReadAllText($"{Deploy}/prometheus/alerts.yml");

    private static string Dashboard => File.ReadAllText($"{Deploy}/grafana/torc.json");

    [SystemFact]
    public void Prometheus_accepts_the_rules_and_each_alert_fires_when_expected()
    {
        Tool.Run("promtool", "check", "config", $"{Deploy}/prometheus/prometheus.yml").ShouldSucceed();
        Tool.Run("promtool", "test", "rules", $"{Deploy}/prometheus/alerts.test.yml").ShouldSucceed();
        Captures(File.ReadAllText($"{Deploy}/prometheus/alerts.test.yml"), "alertname=\"(\\w+)\"").ShouldBe(Captures(Alerts, @"alert: (\w+)"));
    }

    [SystemFact]
    public void Prometheus_can_parse_every_Grafana_query()
    {
        var rules = JsonElement.Parse(Dashboard).GetProperty("panels").EnumerateArray().Where(static panel => panel.GetProperty("type").GetString() != "row")
            .SelectMany(static panel => panel.GetProperty("targets").EnumerateArray())
            .Select(static (target, index) => new
            {
                record = $"query{index}",
                expr = target.GetProperty("expr").GetString()!
                    .Replace("$__rate_interval", "1m", StringComparison.Ordinal)
            }).ToArray();
        using var directory = new TemporaryDirectory();
        File.WriteAllText(directory.Sub("queries.json"), JsonSerializer.Serialize(new { groups = new[] { new { name = "grafana", rules } } }));
        Tool.Run("promtool", "check", "rules", directory.Sub("queries.json")).ShouldSucceed().Output.ShouldMatch(@"SUCCESS: [1-9]\d rules");
    }

    [SystemFact]
    public void A_node_exports_every_metric_that_the_alerts_and_the_dashboard_use()
    {
        using var certificates = new CertificateSet();
        using var backups = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(1, [$"--backup-place={backups.Path}", "--tls-clients=optional", .. certificates.NodeOptions(0)]);
        using (RespClient client = cluster[0].Connect())
            client.Text("SET", "a", "b").ShouldBe("OK");
        string page = "";
        Wait.Until("the node to have measured its load", () => (page = cluster[0].Get("/metrics")).Contains("torc_load_share{", StringComparison.Ordinal));

        // Metrics per peer or per data center have no samples on a single node, so read the TYPE lines too.
        string[] known = [.. Captures(page, @"(?m)^# TYPE (\w+) (?:gauge|counter)"), .. Captures(page, @"(?m)^(\w+)")];
        string[] named = Captures(Alerts + Dashboard, @"\b((?:torc|process|dotnet)_\w+)");
        named.Length.ShouldBeGreaterThan(20);
        named.Except(known).ShouldBeEmpty();
        Captures(Alerts, "(torc_\\w+\\{\\w+=\"\\w+\")").ShouldAllBe(series => page.Contains(series));
        Tool.RunWithInput(page, "promtool", "check", "metrics").Errors.ShouldNotContain("error");
    }

    private static string[] Captures(string text, string pattern) =>
        [.. Regex.Matches(text, pattern).Select(static match => match.Groups[1].Value).Distinct().Order()];
}
