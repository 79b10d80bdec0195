using System.Net;
using System.Text;

namespace Torc.Platform.Settings;

/// <summary>An immutable snapshot of all settings, validated individually and against each other.</summary>
public sealed class SettingValues
{
    private const string DefaultSource = "default";
    private const long DefaultCommandBytesMin = 64 << 20;
    private readonly Dictionary<string, ConfiguredValue> _values;

    private SettingValues(Dictionary<string, ConfiguredValue> values, string configFile, IReadOnlyList<string> warnings)
    {
        _values = values;
        ConfigFile = configFile;
        Warnings = warnings;
        // The default leaves room for two arguments of the maximum size.
        if (IsDefault(SettingTable.QueryBufferLimit))
        {
            values[SettingTable.QueryBufferLimit.Name] =
                new ConfiguredValue(Math.Max(DefaultCommandBytesMin, 2 * BulkBytesMax), DefaultSource);
        }
    }

    /// <summary>The number of concurrent clients that the operating system's limits allow.</summary>
    internal int SystemClientLimit { get; private init; } = int.MaxValue;

    /// <summary>The configuration file that was read, or empty.</summary>
    public string ConfigFile { get; }

    /// <summary>Problems in the configuration that are logged, but are not serious enough to reject it.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>The address at which the other nodes reach this node.</summary>
    public HostAndPort PeerAddress => new(AdvertisedHost, AdvertisedPort(SettingTable.AdvertisePeerPort, Get(SettingTable.PeerPort)));

    /// <summary>The host that is advertised to clients and peers. An IPv6 address has no brackets.</summary>
    public string AdvertisedHost => HostAndPort.TryParse(Get(SettingTable.Advertise), out HostAndPort address) ? address.Host
        : Get(SettingTable.Advertise) is { Length: > 0 } host ? host.ToLowerInvariant().Trim('[', ']')
        : BindAddress.Preferred(BindAddresses).Host;

    internal IReadOnlyList<BindAddress> BindAddresses => field ??= BindAddress.ParseList(Get(SettingTable.Bind))!;

    /// <summary>The Sentinel port that is advertised to clients, or 0 if the node has none.</summary>
    public int AdvertisedSentinelPort =>
        Get(SentinelSettings.Port) is > 0 and int port ? AdvertisedPort(SentinelSettings.AdvertisedPort, port) : 0;

    /// <summary>The replica port that is advertised to Sentinel clients, or 0 if the node has none.</summary>
    public int AdvertisedReplicaPort => Get(SentinelSettings.ReplicaPort) is > 0 and int port
        ? AdvertisedPort(SentinelSettings.AdvertisedReplicaPort, port)
        : 0;

    /// <summary>The port that is advertised to Redis clients.</summary>
    public int AdvertisedRespPort => HostAndPort.TryParse(Get(SettingTable.Advertise), out HostAndPort address) ? address.Port : Get(SettingTable.Port);

    /// <summary>The HTTP port that is advertised to other nodes and browsers.</summary>
    public int AdvertisedHttpPort => AdvertisedPort(SettingTable.AdvertiseHttpPort, Get(SettingTable.HttpPort));

    /// <summary>The port that is advertised to cluster clients, or 0 if the node has no cluster port.</summary>
    public int AdvertisedClusterPort(int listening) => listening == 0 ? 0 : AdvertisedPort(SettingTable.AdvertiseClusterPort, listening);

    /// <summary>The port for cluster clients that the node should listen on, or 0.</summary>
    public int ClusterPort => Get(SettingTable.ClusterPort) is not SettingTypes.AutoPort and int given ? given : AutomaticClusterPort(Get(SettingTable.Port));

    /// <summary>
    /// Derives the cluster port from the client port. The offset is that of Redis's cluster bus port, so that it is
    /// easy to remember.
    /// </summary>
    internal static int AutomaticClusterPort(int port)
    {
        const int distance = 10_000;
        return port + distance <= ushort.MaxValue ? port + distance : port - distance;
    }

    /// <summary>
    /// False if <see cref="AdvertisedHost"/> is a wildcard such as 0.0.0.0, which identifies no host.
    /// </summary>
    public bool AdvertisesSpecificHost => !IPAddress.TryParse(AdvertisedHost, out IPAddress? address)
        || !(address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));

    /// <summary>
    /// The nodes that create the cluster: those in --first-nodes, or this node alone. Empty if the node joins an
    /// existing cluster through --seeds.
    /// </summary>
    public AddressList FirstNodes => Get(SettingTable.FirstNodes) is { IsEmpty: false } list ? list
        : Get(SettingTable.Seeds).IsEmpty ? new AddressList([PeerAddress])
        : Get(SettingTable.FirstNodes);

    /// <summary>
    /// This node's index in <see cref="FirstNodes"/>, which becomes its node ID, or -1 if it is not listed.
    /// </summary>
    public int FirstNodeIndex => FirstNodes.IndexOf(PeerAddress);

    internal int EventLoops => ThreadCounts.EventLoops(Get(SettingTable.EventLoops), Environment.ProcessorCount);

    /// <summary>The maximum size of one command argument.</summary>
    public long BulkBytesMax => Get(SettingTable.BulkLengthMax) is > 0 and long given ? given : Torc.Protocols.Resp.RespLimits.BulkBytesHardMax;

    /// <summary>The maximum total size of a command's arguments.</summary>
    public long CommandBytesMax => Get(SettingTable.QueryBufferLimit);

    public T Get<T>(Setting<T> setting)
        where T : notnull
        => (T)_values[setting.Name].Value;

    internal ConfiguredValue EntryOf(Setting setting) => _values[setting.Name];

    /// <summary>
    /// Whether the value comes from a source that overrides the configuration file, such as the command line.
    /// </summary>
    internal bool OverridesFile(Setting setting) => !IsDefault(setting) && !IsFromFile(setting);

    /// <summary>Whether any setting takes its value from the configuration file.</summary>
    internal bool UsesFile => SettingTable.All.Any(IsFromFile);

    private bool IsFromFile(Setting setting) => ConfigFile.Length > 0 && SourceOf(setting).StartsWith(ConfigFile + ",", StringComparison.Ordinal);

    /// <summary>The accepted client passwords in UTF-8. Empty if no password is required.</summary>
    public IReadOnlyList<byte[]> Passwords => field ??= [.. Secrets(SettingTable.RequirePass, SettingTable.PreviousRequirePass).Select(Encoding.UTF8.GetBytes)];

    /// <summary>
    /// The secrets with which nodes authenticate, starting with the preferred one. Empty if no secret is required.
    /// </summary>
    public IReadOnlyList<string> ClusterSecrets => field ??= Secrets(SettingTable.ClusterSecret, SettingTable.PreviousClusterSecret);

    /// <summary>
    /// Returns the current and the previous secret. Torc's first release read quotes and a trailing comment as part of
    /// the value, so that raw text is included too, for the clients and nodes that still use it.
    /// </summary>
    private string[] Secrets(Setting<string> setting, Setting<string> previous)
    {
        string?[] all = [Get(setting), Get(previous), Get(setting).Length == 0 ? null : EntryOf(setting).LegacyText];
        return [.. all.OfType<string>().Where(static secret => secret.Length > 0).Distinct()];
    }

    /// <summary>Returns a copy with some values changed, after the same conflict checks as at startup.</summary>
    internal SettingValues With(IReadOnlyDictionary<string, ConfiguredValue> changes)
    {
        var values = new Dictionary<string, ConfiguredValue>(_values, StringComparer.Ordinal);
        foreach ((string name, ConfiguredValue value) in changes)
            values[name] = value;
        var result = new SettingValues(values, ConfigFile, Warnings) { SystemClientLimit = SystemClientLimit };
        SettingException.ThrowIfAny([.. SettingConflicts.Find(result).Select(result.Describe)]);
        return result;
    }

    /// <summary>
    /// Returns a copy in which <c>maxclients</c> is capped at the operating system's limit, and cannot be raised above
    /// it later.
    /// </summary>
    internal SettingValues WithClientLimit(int clientLimit)
    {
        var lowered = new ConfiguredValue(Math.Min(Get(SettingTable.MaxClients), clientLimit), SourceOf(SettingTable.MaxClients));
        return new SettingValues(
            new Dictionary<string, ConfiguredValue>(_values, StringComparer.Ordinal)
            {
                [SettingTable.MaxClients.Name] = lowered
            },
            ConfigFile, Warnings)
        {
            SystemClientLimit = clientLimit
        };
    }

    /// <summary>True when the user did not choose a value.</summary>
    public bool IsDefault(Setting setting) => SourceOf(setting) == DefaultSource;

    /// <summary>Where a setting's value comes from, for messages: an option, a variable, a line, or "default".</summary>
    public string SourceOf(Setting setting) => _values[setting.Name].Source;

    /// <exception cref="SettingException">Lists every mistake in the draft, and every conflict.</exception>
    internal static SettingValues From(SettingDraft draft, string configFile)
    {
        var values = new Dictionary<string, ConfiguredValue>(draft.Written, StringComparer.Ordinal);
        foreach (Setting setting in SettingTable.All)
            values.TryAdd(setting.Name, new ConfiguredValue(setting.Parse(setting.Default)!, DefaultSource));
        var result = new SettingValues(values, configFile, draft.Warnings);

        // An invalid value was replaced by its default, and a conflict with that default is not the user's mistake.
        IEnumerable<SettingConflict> conflicts = SettingConflicts.Find(result)
            .Where(conflict => !draft.Invalid.Overlaps([conflict.Setting, .. conflict.Related]));
        SettingException.ThrowIfAny([.. draft.Mistakes, .. conflicts.Select(result.Describe)]);
        return result;
    }

    /// <summary>
    /// Checks that a node that creates a cluster is listed in --first-nodes, because its index becomes its ID. An
    /// existing member already has an ID, so it may use any address.
    /// </summary>
    internal void CheckListedInFirstNodes()
    {
        if (!Get(SettingTable.FirstNodes).IsEmpty && FirstNodeIndex < 0)
            throw new SettingException(Describe(new SettingConflict(SettingTable.FirstNodes,
                $"this node's peer address {PeerAddress} is not in {FirstNodes}. Add it, or set --advertise and "
                + "--peer-port to match this node's entry")));
    }

    private int AdvertisedPort(Setting<int> setting, int listening) => Get(setting) is > 0 and int advertised ? advertised : listening;

    private string Describe(SettingConflict conflict) =>
        $"{conflict.Setting.Name} ({SourceOf(conflict.Setting)}): {conflict.Problem}.";
}
