using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Torc.Extensions;

/// <summary>
/// Reports the state of the Torc configuration providers. It contacts no node, so it returns immediately.
/// </summary>
internal sealed class TorcHealthCheck(IConfiguration configuration) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        TorcConfigurationProvider[] all = [.. ProvidersOf(configuration)];
        return Task.FromResult(
            all.Length == 0
                ? new HealthCheckResult(context.Registration.FailureStatus,
                    "no Torc configuration source is registered: call AddTorc on the configuration builder")
            : Array.Find(all, static provider => !provider.HasValues) is { } empty
                ? new HealthCheckResult(context.Registration.FailureStatus, $"{empty} has not loaded any values yet",
                    empty.LastError)
            : Array.Find(all, static provider => !provider.IsCurrent) is { } old
                ? HealthCheckResult.Degraded($"{old} is using its last known values because no node responds",
                    old.LastError)
            : HealthCheckResult.Healthy());
    }

    private static IEnumerable<TorcConfigurationProvider> ProvidersOf(IConfiguration configuration) => ((configuration as IConfigurationRoot)?.Providers ?? [])
        .SelectMany(static provider => provider switch
        {
            TorcConfigurationProvider own => [own],
            ChainedConfigurationProvider chained => ProvidersOf(chained.Configuration),
            _ => []
        });
}
