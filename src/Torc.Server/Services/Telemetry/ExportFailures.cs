using System.Diagnostics.Tracing;

namespace Torc.Server.Services.Telemetry;

/// <summary>
/// Logs failed OTLP exports, at most once a minute. The OpenTelemetry SDK reports them only through its event source.
/// </summary>
internal sealed class ExportFailures(ILogger log) : EventListener
{
    private const long PauseMs = 60_000;
    private long _toldMs = -PauseMs;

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
        long told = Volatile.Read(ref _toldMs), now = Environment.TickCount64;
        if (now - told >= PauseMs && Interlocked.CompareExchange(ref _toldMs, now, told) == told)
            log.NotExported(eventData.EventName ?? "");
    }
}
