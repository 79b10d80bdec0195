namespace Torc.Services.Telemetry;

/// <summary>The log messages for OTLP export. Their event IDs must not change.</summary>
internal static partial class TelemetryMessages
{
    [LoggerMessage(800, LogLevel.Information, "exporting {Signal} to {Target} over OTLP")]
    internal static partial void Exports(this ILogger log, string signal, OtlpTarget target);

    [LoggerMessage(801, LogLevel.Warning, "OTLP: {Problem}")]
    internal static partial void TelemetryProblem(this ILogger log, string problem);

    [LoggerMessage(802, LogLevel.Warning,
        "OTLP: the collector did not accept the data, which was dropped ({Event}). Check that it is running, and check "
        + "otlp-endpoint, otlp-protocol and otlp-headers")]
    internal static partial void NotExported(this ILogger log, string @event);
}
