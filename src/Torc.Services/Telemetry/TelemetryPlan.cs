using System.Globalization;
using Torc.Platform.Settings;

namespace Torc.Services.Telemetry;

/// <summary>The collector endpoint for one signal, traces or metrics.</summary>
/// <param name="Address">The full URL, including the path.</param>
/// <param name="TimeoutMs">The export timeout, or 0 for the SDK's default.</param>
internal sealed record OtlpTarget(Uri Address, bool IsGrpc, string Headers, int TimeoutMs)
{
    /// <summary>
    /// Omits the headers and the query string, which may contain an API key, so the result is safe to log.
    /// </summary>
    public override string ToString() => Address.GetLeftPart(UriPartial.Path);
}

/// <summary>
/// The OTLP export configuration, derived from the node's settings and the standard OpenTelemetry environment
/// variables. The SDK does not decide this itself, because it would send to localhost if no endpoint is set, and a node
/// that exports nothing should not load it.
/// </summary>
/// <param name="Traces">The target for traces, or null if they are not exported.</param>
/// <param name="SampledShare">The fraction of commands to trace, from 0 to 1.</param>
/// <param name="Problems">
/// Warnings about invalid variables. These may be meant for other programs on the machine, so the node starts anyway.
/// </param>
internal sealed record TelemetryPlan(OtlpTarget? Traces, OtlpTarget? Metrics, double SampledShare, IReadOnlyList<string> Problems)
{
    private const double ShareByDefault = 1e-4;
    private const int GrpcPort = 4317;
    private const string Prefix = "OTEL_EXPORTER_OTLP_";

    /// <param name="variable">Looks up an environment variable by name.</param>
    internal static TelemetryPlan Of(SettingValues settings, Func<string, string?> variable)
    {
        var problems = new List<string>();
        if (string.Equals(Env("OTEL_SDK_DISABLED"), "true", StringComparison.OrdinalIgnoreCase))
            return new TelemetryPlan(null, null, 0, []);
        OtlpTarget? traces = Target("TRACES", settings, Env, problems), metrics = Target("METRICS", settings, Env, problems);
        return new TelemetryPlan(traces, metrics, traces is null ? 0 : SampleRatio(settings, Env, problems), [.. problems.Distinct()]);

        string? Env(string name) => variable(name)?.Trim() is { Length: > 0 } value ? value : null;
    }

    private static OtlpTarget? Target(string signal, SettingValues settings, Func<string, string?> env, List<string> problems)
    {
        string configured = settings.Get(TelemetrySettings.Endpoint);
        if (env($"OTEL_{signal}_EXPORTER")?.Split(',', StringSplitOptions.TrimEntries).Contains("otlp", StringComparer.OrdinalIgnoreCase) == false)
            return null;
        if ((configured.Length > 0 ? configured : env(NameOf("ENDPOINT"))) is not { } endpoint)
            return null;
        if (TelemetrySettings.AddressOf(endpoint) is not { } address)
            return Refused("ENDPOINT", "an address such as http://collector:4318, without a password");
        bool? isGrpc = settings.Get(TelemetrySettings.Protocol) is not OtlpProtocol.Auto and var chosen
            ? chosen == OtlpProtocol.Grpc
            : env(NameOf("PROTOCOL"))?.ToLowerInvariant() switch
            {
                null => address.Port == GrpcPort,
                "grpc" => true,
                "http/protobuf" => false,
                _ => null,
            };
        if (isGrpc is null)
            return Refused("PROTOCOL", "grpc or http/protobuf");
        string headers = settings.Get(TelemetrySettings.Headers) is { Length: > 0 } ownHeaders ? ownHeaders : env(NameOf("HEADERS")) ?? "";
        if (!TelemetrySettings.AreHeaders(headers))
            return Refused("HEADERS", TelemetrySettings.Headers.Range);

        // A signal-specific endpoint is used unchanged, but a shared endpoint gets the signal's path appended.
        if (isGrpc == false && (configured.Length > 0 || NameOf("ENDPOINT") == $"{Prefix}ENDPOINT"))
            address = new UriBuilder(address) { Path = $"{address.AbsolutePath.TrimEnd('/')}/v1/{signal.ToLowerInvariant()}" }.Uri;
        return new OtlpTarget(address, isGrpc.Value, headers,
            int.TryParse(env(NameOf("TIMEOUT")), NumberStyles.None, CultureInfo.InvariantCulture, out int timeoutMs)
            ? timeoutMs : 0);

        string NameOf(string suffix) => env($"{Prefix}{signal}_{suffix}") is null ? $"{Prefix}{suffix}" : $"{Prefix}{signal}_{suffix}";

        OtlpTarget? Refused(string suffix, string expected)
        {
            problems.Add($"nothing is exported, because {NameOf(suffix)} must be {expected}");
            return null;
        }
    }

    /// <summary>
    /// Returns the sampling ratio. Command spans have no parent, so each parent-based sampler is equivalent to its root
    /// sampler.
    /// </summary>
    private static double SampleRatio(SettingValues settings, Func<string, string?> env, List<string> problems)
    {
        if (settings.Get(TelemetrySettings.SampleOneIn) is >= 0 and int oneIn)
            return oneIn == 0 ? 0 : 1.0 / oneIn;
        double? share = env("OTEL_TRACES_SAMPLER")?.ToLowerInvariant().Replace("parentbased_", "", StringComparison.Ordinal) switch
        {
            null => ShareByDefault,
            "always_on" => 1,
            "always_off" => 0,
            "traceidratio" when double.TryParse(env("OTEL_TRACES_SAMPLER_ARG") ?? "1",
                CultureInfo.InvariantCulture, out double ratio) && ratio is >= 0 and <= 1 => ratio,
            _ => null,
        };
        if (share is null)
            problems.Add(
                "OTEL_TRACES_SAMPLER is ignored: it must be always_on, always_off, or traceidratio with an "
                + "OTEL_TRACES_SAMPLER_ARG from 0 to 1");
        return share ?? ShareByDefault;
    }
}
