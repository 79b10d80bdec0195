using Microsoft.Extensions.Configuration;
using StackExchange.Redis;

namespace Torc.Extensions;

/// <summary>The keys of one prefix as configuration. What follows the prefix is the path: with <c>shop:</c> the key <c>shop:Page:Size</c> is <c>Page:Size</c>.</summary>
/// <param name="connection">The nodes, of which any will do, with password, TLS and database.</param>
/// <param name="prefix">Of the keys.</param>
public sealed class TorcConfigurationSource(ConfigurationOptions connection, string prefix) : IConfigurationSource
{
    public ConfigurationOptions Connection { get; } = connection;

    public string Prefix { get; } = prefix;

    /// <summary>Put in front of each path. Empty: none.</summary>
    public string Section { get; set; } = "";

    /// <summary>How long the program's start waits for the first values.</summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>When they do not come in that time, the program starts without them and gets them later. Otherwise the start fails.</summary>
    public bool Optional { get; set; }

    public IConfigurationProvider Build(IConfigurationBuilder builder) => new TorcConfigurationProvider(this);
}
