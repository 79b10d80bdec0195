using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Torc.Extensions;

/// <summary>Tells what the providers know. It asks no node, so it answers at once.</summary>
internal sealed class TorcHealthCheck(IConfiguration configuration) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        TorcConfigurationProvider[] all = [.. ProvidersOf(configuration)];
        return Task.FromResult(
            all.Length == 0 ? new HealthCheckResult(context.Registration.FailureStatus, "no configuration comes from Torc: call AddTorc on the configuration")
            : Array.Find(all, static provider => !provider.HasValues) is { } empty ? new HealthCheckResult(context.Registration.FailureStatus, $"{empty} has had no values yet", empty.LastError)
            : Array.Find(all, static provider => !provider.IsCurrent) is { } old ? HealthCheckResult.Degraded($"{old} keeps its last values: no node answers", old.LastError)
            : HealthCheckResult.Healthy());
    }

    private static IEnumerable<TorcConfigurationProvider> ProvidersOf(IConfiguration configuration) => ((configuration as IConfigurationRoot)?.Providers ?? [])
        .SelectMany(static provider => provider switch { TorcConfigurationProvider own => [own], ChainedConfigurationProvider chained => ProvidersOf(chained.Configuration), _ => [] });
}
