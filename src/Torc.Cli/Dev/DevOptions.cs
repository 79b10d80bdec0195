using Torc.Cli.Client;
using Torc.Platform.Settings;

namespace Torc.Cli.Dev;

/// <summary>The options of <c>torc dev</c>.</summary>
/// <param name="Nodes">The number of nodes, or null if it was not specified.</param>
/// <param name="DataCenters">The number of data centers to spread the nodes over.</param>
/// <param name="Settings">The settings of node 0, including defaults.</param>
/// <param name="ExplicitSettings">The explicitly specified settings by name, which are passed to every node.</param>
/// <param name="ConfigFile">An optional settings file, which is also passed to every node.</param>
internal sealed record DevOptions(int? Nodes, int DataCenters, SettingValues Settings, IReadOnlyDictionary<string, string> ExplicitSettings, string? ConfigFile)
{
    internal const int NodesDefault = 3;
    internal const int NodesMax = 32;

    /// <summary>
    /// The host at which the nodes reach each other, which is loopback if they listen on all interfaces.
    /// </summary>
    internal string Host => Settings.AdvertisedHost is "0.0.0.0" or "::" ? "127.0.0.1" : Settings.AdvertisedHost;

    /// <summary>The parent of the nodes' data directories.</summary>
    internal string Root { get; init; } = Path.GetFullPath(Settings.Get(SettingTable.Data));

    /// <summary>The CPUs that the nodes share.</summary>
    internal int Cpus { get; init; } = Environment.ProcessorCount;

    /// <summary>The settings with which this process connects to the nodes, excluding the password.</summary>
    internal NodeAccess Access { get; init; } = NodeAccess.Plaintext;

    /// <summary>
    /// <see cref="Access"/> plus the nodes' configured password, or else the password from the environment, as in
    /// <c>torc cli</c>.
    /// </summary>
    internal NodeAccess AccessWithPassword =>
        Access with
        {
            Password = Settings.Get(SettingTable.RequirePass) is { Length: > 0 } given
                ? given
                : EnvironmentPassword.Read(Environment.GetEnvironmentVariable) ?? ""
        };

    /// <summary>The TLS options that a user needs to connect to the nodes.</summary>
    internal ClientTlsOptions Tls { get; init; } = new();

    internal HostAndPort Address(int port) => new(Host, port);

    /// <summary>Returns a copy with additional settings, as if the user had specified them.</summary>
    internal DevOptions With(params (Setting Setting, string Text)[] overrides) => this with
    {
        Settings = Settings.With(overrides.ToDictionary(
            static given => given.Setting.Name,
            static given => new ConfiguredValue(given.Setting.Parse(given.Text)!, "torc dev"))),
        ExplicitSettings = ExplicitSettings.Where(given => overrides.All(other => other.Setting.Name != given.Key))
            .Concat(overrides.Select(static given => KeyValuePair.Create(given.Setting.Name, given.Text)))
            .ToDictionary(),
    };
}
