using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Torc.Node.Clients.Monitoring;
using Torc.Platform.Metrics;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Services.Health;

namespace Torc.Services.Telemetry;

/// <summary>
/// Owns the OpenTelemetry trace and metric providers. They export on their own threads and drop data that the collector
/// does not accept, so clients never wait for the collector.
/// </summary>
internal sealed class OtlpExport : IDisposable
{
    private const string Name = "Torc";

    /// <summary>The timeout for flushing each signal (traces or metrics) at shutdown.</summary>
    private const int LastExportMs = 1_000;

    /// <summary>
    /// Raises the SDK's limit of 2,000 series per metric, because each command has a dozen latency buckets.
    /// </summary>
    private const int BucketSeriesMax = 10_000;

    private readonly ActivitySource _source = new(Name, BuildInfo.Version);
    private readonly Meter _meter = new(Name, BuildInfo.Version);
    private readonly ExportFailures _failures;
    private TracerProvider? _traces;
    private MeterProvider? _metrics;

    private OtlpExport(ILogger log) => _failures = new ExportFailures(log);

    [MethodImpl(MethodImplOptions.NoInlining)]
    internal static IDisposable Start(
        TelemetryPlan plan, SettingValues settings, NodeMetrics commands, WorkLog work,
        Action<PrometheusWriter> writeMetrics, ILogger log)
    {
        var export = new OtlpExport(log);
        try
        {
            if (plan.Traces is { } traces)
            {
                var tracer = new NodeTracer(export._source, plan.SampledShare);
                export._traces = OpenTelemetry.Sdk.CreateTracerProviderBuilder().SetResourceBuilder(Describe(settings))
                    .AddSource(Name).SetSampler(new AlwaysOnSampler())
                    .AddOtlpExporter("traces", options => Configure(options, traces)).Build();
                commands.SetTracer(tracer);
                work.Ended += tracer.Ended;
                log.Exports("traces", traces);
            }
            if (plan.Metrics is { } metrics)
            {
                _ = new MetricBridge(export._meter, writeMetrics);
                export._metrics = MakeMetrics(metrics, settings);
                log.Exports("metrics", metrics);
            }
            return export;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException
            or InvalidOperationException or ArgumentException or NotSupportedException)
        {
            export.Dispose();
            throw new SettingException(
                $"OTLP cannot be set up: {error.Message.TrimEnd('.')}. Check the OTEL_ environment variables, or set "
                + "OTEL_SDK_DISABLED=true.");
        }
    }

    public void Dispose()
    {
        _traces?.Shutdown(LastExportMs);
        _metrics?.Shutdown(LastExportMs);
        _failures.Dispose();
        _traces?.Dispose();
        _metrics?.Dispose();
        _meter.Dispose();
        _source.Dispose();
    }

    private static MeterProvider MakeMetrics(OtlpTarget target, SettingValues settings) =>
        OpenTelemetry.Sdk.CreateMeterProviderBuilder().SetResourceBuilder(Describe(settings)).AddMeter(Name)
        .AddView("*_bucket", new MetricStreamConfiguration { CardinalityLimit = BucketSeriesMax })
        .AddOtlpExporter("metrics", (options, reader) =>
        {
            Configure(options, target);
            if (settings.Get(TelemetrySettings.IntervalMs) is > 0 and int intervalMs)
                reader.PeriodicExportingMetricReaderOptions.ExportIntervalMilliseconds = intervalMs;
        })
        .Build();

    /// <summary>
    /// Builds the resource attributes. The instance ID matches Prometheus's instance label. OTEL_SERVICE_NAME and
    /// OTEL_RESOURCE_ATTRIBUTES override these values.
    /// </summary>
    private static ResourceBuilder Describe(SettingValues settings) => ResourceBuilder.CreateEmpty()
        .AddService("torc", serviceVersion: BuildInfo.Version,
            serviceInstanceId: new HostAndPort(settings.AdvertisedHost, settings.AdvertisedHttpPort).ToString())
        .AddTelemetrySdk()
        .AddEnvironmentVariableDetector();

    private static void Configure(OtlpExporterOptions options, OtlpTarget target)
    {
        options.Protocol = target.IsGrpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;
        options.Endpoint = target.Address;
        options.Headers = target.Headers;
        if (target.TimeoutMs > 0)
            options.TimeoutMilliseconds = target.TimeoutMs;
    }
}
