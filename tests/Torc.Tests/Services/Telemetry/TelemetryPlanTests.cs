using Torc.Platform.Settings;
using Torc.Services.Telemetry;
using Torc.Tests.Services.Http;

namespace Torc.Tests.Services.Telemetry;

public sealed class TelemetryPlanTests
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT=http://c.example:4318";

    [Theory]
    [InlineData("", "", "")]
    [InlineData("OTEL_SERVICE_NAME=x OTEL_TRACES_EXPORTER=otlp OTEL_EXPORTER_OTLP_ENDPOINT=", "", "")]
    [InlineData(Endpoint, "http://c.example:4318/v1/traces", "http://c.example:4318/v1/metrics")]
    [InlineData($"{Endpoint} OTEL_SDK_DISABLED=TRUE", "", "")]
    [InlineData($"{Endpoint} OTEL_METRICS_EXPORTER=none", "http://c.example:4318/v1/traces", "")]
    [InlineData($"{Endpoint} OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=grpc", "grpc http://c.example:4318/", "http://c.example:4318/v1/metrics")]
    [InlineData("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT=https://m.example/in", "", "https://m.example/in")]
    [InlineData($"{Endpoint} otlp-endpoint=https://own.example/otlp/", "https://own.example/otlp/v1/traces", "https://own.example/otlp/v1/metrics")]
    [InlineData("otlp-endpoint=http://c.example:4317", "grpc http://c.example:4317/", "grpc http://c.example:4317/")]
    [InlineData(
        "otlp-endpoint=http://c.example:4317 otlp-protocol=http/protobuf OTEL_EXPORTER_OTLP_PROTOCOL=grpc",
        "http://c.example:4317/v1/traces", "http://c.example:4317/v1/metrics")]
    public void Traces_and_metrics_are_exported_only_to_configured_endpoints(string given, string traces, string metrics)
    {
        TelemetryPlan plan = Plan(given);
        (Shown(plan.Traces), Shown(plan.Metrics), plan.Problems.Count).ShouldBe((traces, metrics, 0));

        static string Shown(OtlpTarget? target) => target is { IsGrpc: true } ? $"grpc {target}" : $"{target}";
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=c.example:4317", "OTEL_EXPORTER_OTLP_ENDPOINT")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://me:secret@c.example", "OTEL_EXPORTER_OTLP_ENDPOINT")]
    [InlineData($"{Endpoint} OTEL_EXPORTER_OTLP_PROTOCOL=http/json", "OTEL_EXPORTER_OTLP_PROTOCOL")]
    [InlineData($"{Endpoint} OTEL_EXPORTER_OTLP_HEADERS=secret", "OTEL_EXPORTER_OTLP_HEADERS")]
    public void An_invalid_variable_is_reported_by_name_without_its_value(string given, string name)
    {
        TelemetryPlan plan = Plan(given);
        (plan.Traces, plan.Metrics).ShouldBe((null, null));
        plan.Problems.ShouldHaveSingleItem().ShouldContain(name);
        plan.Problems[0].ShouldNotContain("secret");
    }

    [Theory]
    [InlineData("otlp-endpoint=collector")]
    [InlineData("otlp-endpoint=http://me:secret@collector:4318")]
    [InlineData("otlp-headers=secret")]
    [InlineData("otlp-headers=key=secret%0Aother")]
    public void An_invalid_setting_is_refused_without_showing_secrets(string given) => Should.Throw<SettingException>(() => Plan(given)).Message.ShouldNotContain("secret");

    [Theory]
    [InlineData("", 0.0001, 0)]
    [InlineData("OTEL_TRACES_SAMPLER=parentbased_traceidratio OTEL_TRACES_SAMPLER_ARG=0.25", 0.25, 0)]
    [InlineData("OTEL_TRACES_SAMPLER=always_off", 0, 0)]
    [InlineData("OTEL_TRACES_SAMPLER=always_on otlp-sample-one-in=50", 0.02, 0)]
    [InlineData("otlp-sample-one-in=0", 0, 0)]
    [InlineData("OTEL_TRACES_SAMPLER=traceidratio OTEL_TRACES_SAMPLER_ARG=2", 0.0001, 1)]
    public void The_sampling_rate_comes_from_the_setting_or_else_from_the_sampler_variables(string given, double share, int problems)
    {
        TelemetryPlan plan = Plan($"{Endpoint} {given}");
        (plan.SampledShare, plan.Problems.Count).ShouldBe((share, problems));
    }

    /// <param name="given">Environment variables and settings as name=value, separated by spaces.</param>
    private static TelemetryPlan Plan(string given)
    {
        ILookup<bool, string> isVariable = given.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .ToLookup(static word => word.StartsWith("OTEL_", StringComparison.Ordinal));
        return TelemetryPlan.Of(
            HttpCommandGuardTests.Settings([.. isVariable[false]]),
            name => isVariable[true].FirstOrDefault(
            word => word.StartsWith($"{name}=", StringComparison.Ordinal))?[(name.Length + 1)..]);
    }
}
