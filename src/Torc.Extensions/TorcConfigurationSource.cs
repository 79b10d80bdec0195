using Microsoft.Extensions.Configuration;
using StackExchange.Redis;

namespace Torc.Extensions;

/// <summary>
/// Exposes the keys with a given prefix as configuration. The rest of a key is its configuration path: with the prefix
/// <c>shop:</c>, the key <c>shop:Page:Size</c> becomes <c>Page:Size</c>.
/// </summary>
/// <param name="connection">
/// The node addresses, password, TLS options and database. One reachable node is enough.
/// </param>
/// <param name="prefix">The prefix of the keys to load.</param>
public sealed class TorcConfigurationSource(ConfigurationOptions connection, string prefix) : IConfigurationSource
{
    public ConfigurationOptions Connection { get; } = connection;

    public string Prefix { get; } = prefix;

    /// <summary>The configuration section under which the values appear, or empty for the root.</summary>
    public string Section { get; set; } = "";

    /// <summary>How long application startup waits for the initial values.</summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Whether the application starts without the values if they do not arrive within <see cref="StartTimeout"/>, and
    /// receives them later. If false, startup fails.
    /// </summary>
    public bool Optional { get; set; }

    public IConfigurationProvider Build(IConfigurationBuilder builder) => new TorcConfigurationProvider(this);
}
