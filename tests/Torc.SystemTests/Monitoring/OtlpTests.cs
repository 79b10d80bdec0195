using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Monitoring;

public sealed class OtlpTests
{
    /// <summary>
    /// The first node is configured by settings and exports over HTTP. A second node, which joins and then leaves, is
    /// configured by environment variables and exports over gRPC.
    /// </summary>
    [SystemFact]
    public async Task A_collector_receives_all_metrics_and_traces_without_keys_values_or_passwords()
    {
        await using FakeOtlpCollector http = new(isGrpc: false), grpc = new(isGrpc: true);
        await Task.WhenAll(http.Start(), grpc.Start());
        using TorcCluster cluster = TorcCluster.Prepare(
            1, "--partitions=8", $"--otlp-endpoint={http.Address}", "--otlp-headers=x-key=secret-of-collector",
            "--otlp-interval-ms=500", "--otlp-sample-one-in=1");
        using TorcNode joiner = cluster.AddJoiner("--partitions=8", "--slowlog-log-slower-than=0");
        StartWith(cluster[0], ("OTEL_BSP_SCHEDULE_DELAY", "200"));
        StartWith(
            joiner, ("OTEL_EXPORTER_OTLP_ENDPOINT", grpc.Address), ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
            ("OTEL_EXPORTER_OTLP_HEADERS", "x-key=other"), ("OTEL_SERVICE_NAME", "sessions"),
            ("OTEL_TRACES_SAMPLER", "always_off"), ("OTEL_METRIC_EXPORT_INTERVAL", "1000"), ("OTEL_BSP_SCHEDULE_DELAY", "200"));
        cluster.WaitUntilReady();
        using RespClient client = cluster[0].Connect();
        client.Text("SET", "secret-key", "secret-value").ShouldBe("OK");
        RespClient.IsError(client.Call("AUTH", "nobody", "secret-password")).ShouldBeTrue();
        RespClient.IsError(client.Call("EVAL", "return {err = 'SECRET ' .. redis.call('GET', KEYS[1])}", "1", "secret-key")).ShouldBeTrue();
        Wait.Until("a join", () => !RespClient.IsError(client.Call("TORC.CLUSTER", "JOIN")));

        Wait.UntilHolds(() => http.Spans.Where(static span => span.Name == "torc.change")
            .ShouldHaveSingleItem().Attributes["torc.what"].ShouldBe("Join of node 1"));
        client.Text("TORC.REPAIR", "START").ShouldBe("OK");
        Wait.UntilHolds(() => http.Spans.Select(static span => span.Name).ShouldContain("torc.repair"));
        http.Spans.Single(static span => span.Name == "SET").Attributes.ShouldContainKeyAndValue("db.operation.name", "SET");
        http.Spans.Single(static span => span.Name == "AUTH").Attributes.ShouldContainKeyAndValue("error.type", "WRONGPASS");
        (http.Resource["service.name"], http.Resource["service.instance.id"]).ShouldBe(("torc", $"127.0.0.1:{cluster[0].HttpPort}"));
        Wait.UntilHolds(() => ShouldMatchMetricsPage(cluster[0], http));

        using (RespClient other = joiner.Connect())
            other.Call("GET", "secret-key");
        Wait.UntilHolds(() => grpc.Spans.Where(static span => span.Name == "GET").ShouldHaveSingleItem().Attributes.ShouldContainKeyAndValue("torc.slow", "1"));
        Wait.UntilHolds(() => grpc.Points.ShouldContain(static point => point.Name == "torc_peer_up" && point.Value == 1));
        grpc.Resource["service.name"].ShouldBe("sessions");

        RespClient.IsError(client.Call("TORC.CLUSTER", "LEAVE", "1")).ShouldBeFalse();
        Wait.UntilHolds(() => http.Points.ShouldNotContain(static point => point.Name == "torc_peer_up"));
        http.Requests.ShouldAllBe(static request => request.Key == "secret-of-collector");
        grpc.Requests.ShouldAllBe(static request => request.Key == "other");
        http.Requests.Concat(grpc.Requests).ShouldNotContain(static request => request.Body.Contains("secret", StringComparison.OrdinalIgnoreCase));
        client.Call("CONFIG", "GET", "otlp-headers").Items[1].Text.ShouldBe("(set)");
        File.ReadAllText($"/proc/{cluster[0].Process.Id}/maps").ShouldContain("OpenTelemetry");

        await http.DisposeAsync();
        Wait.Until(
            "the log to report that the collector is unreachable",
            () => cluster[0].Process.Errors.Contains("the collector did not accept", StringComparison.Ordinal));
        client.Text("GET", "secret-key").ShouldBe("secret-value");
        cluster[0].StopCleanly();
        cluster[0].Process.Errors.ShouldNotContain("secret");
    }

    private static void ShouldMatchMetricsPage(TorcNode node, FakeOtlpCollector collector)
    {
        CollectedPoint[] points = collector.Points;
        string page = node.Get("/metrics");
        points.Select(static point => Series(point.Name, point.Attributes.Select(static label => $"{label.Key}=\"{label.Value}\""))).Order()
            .ShouldBe(Regex.Matches(page, @"^(\w+)(?:\{(.*)\})? ", RegexOptions.Multiline)
                .Select(static line => Series(line.Groups[1].Value, line.Groups[2].Value.Split(','))).Order());
        (FindPoint("torc_commands_total", "ok"), FindPoint("torc_command_seconds_count", "set"), FindPoint("torc_keys", null)).ShouldBe((("counter", 1), ("sum", 1), ("gauge", 1)));

        (string, double) FindPoint(string name, string? label) => points
            .Where(point => point.Name == name
            && (label is null || (point.Attributes.ContainsValue(label) && point.Attributes["command"] == "set")))
            .Select(static point => (point.Type, point.Value)).ShouldHaveSingleItem();

        static string Series(string name, IEnumerable<string> labels) => $"{name} {string.Join(' ', labels.Order())}";
    }

    /// <summary>
    /// Starts the node with extra environment variables, which it inherits from this process. Setting them is safe
    /// because no other test runs concurrently.
    /// </summary>
    private static void StartWith(TorcNode node, params (string Name, string Value)[] variables)
    {
        Array.ForEach(variables, static variable => Environment.SetEnvironmentVariable(variable.Name, variable.Value));
        try
        {
            node.Start();
        }
        finally
        {
            Array.ForEach(variables, static variable => Environment.SetEnvironmentVariable(variable.Name, null));
        }
    }
}
