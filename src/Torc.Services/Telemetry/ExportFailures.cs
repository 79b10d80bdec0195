using System.Diagnostics.Tracing;

namespace Torc.Services.Telemetry;

/// <summary>
/// Logs failed OTLP exports, at most once a minute. The OpenTelemetry SDK reports them only through its event source.
/// </summary>
internal sealed class ExportFailures(ILogger log) : EventListener
{
    private const long LogIntervalMs = 60_000;
    private long _loggedMs = -LogIntervalMs;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "OpenTelemetry-Exporter-OpenTelemetryProtocol")
            EnableEvents(eventSource, EventLevel.Warning);
    }

    /// <summary>
    /// Logs only the event's name, because its text may repeat sensitive data that was sent to the collector.
    /// </summary>
    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        long logged = Volatile.Read(ref _loggedMs), now = Environment.TickCount64;
        if (now - logged >= LogIntervalMs && Interlocked.CompareExchange(ref _loggedMs, now, logged) == logged)
            log.NotExported(eventData.EventName ?? "");
    }
}
