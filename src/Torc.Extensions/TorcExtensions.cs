using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using StackExchange.Redis;

namespace Torc.Extensions;

public static class TorcExtensions
{
    /// <summary>
    /// Adds the keys with a prefix as configuration, and reloads it when a key changes. While no node responds, the
    /// last known values remain in effect.
    /// </summary>
    /// <param name="builder">The application's configuration builder.</param>
    /// <param name="connection">
    /// A StackExchange.Redis connection string, such as <c>db1:6379,db2:6379,db3:6379,password=…</c>.
    /// </param>
    /// <param name="prefix">
    /// The key prefix. With <c>shop:</c>, the key <c>shop:Page:Size</c> becomes the configuration path
    /// <c>Page:Size</c>.
    /// </param>
    /// <param name="configure">An optional callback that sets further options.</param>
    /// <exception cref="InvalidOperationException">
    /// Thrown when the configuration is built, if no node responds in time and the source is not optional.
    /// </exception>
    public static IConfigurationBuilder AddTorc(
        this IConfigurationBuilder builder, string connection, string prefix,
        Action<TorcConfigurationSource>? configure = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connection);
        ArgumentNullException.ThrowIfNull(prefix);
        var source = new TorcConfigurationSource(ConfigurationOptions.Parse(connection), prefix);
        configure?.Invoke(source);
        return source.Connection.EndPoints.Count > 0
            ? builder.Add(source)
            : throw new ArgumentException("The connection string contains no node address. Add one as host:port.",
                nameof(connection));
    }

    /// <summary>
    /// Adds the keys with a prefix as feature flags for Microsoft.FeatureManagement. Each key is one flag, whose value
    /// is <c>true</c>, <c>false</c> or JSON with <c>EnabledFor</c>.
    /// </summary>
    public static IConfigurationBuilder AddTorcFeatureFlags(
        this IConfigurationBuilder builder, string connection, string prefix,
        Action<TorcConfigurationSource>? configure = null) =>
        builder.AddTorc(connection, prefix, source =>
        {
            source.Section = "FeatureManagement";
            configure?.Invoke(source);
        });

    /// <summary>
    /// Adds a health check for the Torc configuration sources. It is healthy while all are current, degraded while any
    /// uses its last known values, and unhealthy while any has never loaded.
    /// </summary>
    public static IHealthChecksBuilder AddTorc(this IHealthChecksBuilder builder, string name = "torc", IEnumerable<string>? tags = null) =>
        builder.Add(new HealthCheckRegistration(
            name, static services => new TorcHealthCheck(services.GetRequiredService<IConfiguration>()),
            failureStatus: null, tags));
}
