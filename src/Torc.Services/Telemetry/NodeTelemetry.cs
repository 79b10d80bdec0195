using Torc.Node.Clients.Monitoring;
using Torc.Platform.Metrics;
using Torc.Platform.Settings;
using Torc.Services.Health;

namespace Torc.Services.Telemetry;

/// <summary>
/// The entry point for OTLP export. It references no OpenTelemetry type, so that the SDK is loaded only if the node
/// exports something.
/// </summary>
internal static class NodeTelemetry
{
    /// <summary>
    /// Starts the export, or returns null if none is configured. Call it before the first client session.
    /// </summary>
    /// <exception cref="SettingException">
    /// The SDK rejects one of its environment variables, such as a certificate path.
    /// </exception>
    internal static IDisposable? Start(SettingValues settings, NodeMetrics commands, WorkLog work, Action<PrometheusWriter> writeMetrics, ILogger log)
    {
        var plan = TelemetryPlan.Of(settings, Environment.GetEnvironmentVariable);
        foreach (string problem in plan.Problems)
            log.TelemetryProblem(problem);
        return plan is { Traces: null, Metrics: null } ? null : OtlpExport.Start(plan, settings, commands, work, writeMetrics, log);
    }
}
