using System.Net;
using System.Text;

namespace Torc.Server.Platform.Settings;

/// <summary>The values of every setting at one start, checked one by one and against each other. Immutable.</summary>
public sealed class SettingValues
{
    private const string DefaultPlace = "default";
    private readonly Dictionary<string, WrittenValue> _values;

    private SettingValues(Dictionary<string, WrittenValue> values, string configFile, IReadOnlyList<string> warnings)
    {
        _values = values;
        ConfigFile = configFile;
        Warnings = warnings;
    }

    /// <summary>Clients at one time that the system allows.</summary>
    internal int ClientsPossible { get; private init; } = int.MaxValue;

    /// <summary>The configuration file that was read, or empty.</summary>
    public string ConfigFile { get; }

    /// <summary>What was wrong with what the user wrote, and not enough to refuse it; for the log.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>The address under which the other nodes reach this one.</summary>
    public HostAndPort PeerAddress => new(AdvertisedHost, AdvertisedPort(SettingTable.AdvertisePeerPort, Get(SettingTable.PeerPort)));

    /// <summary>The host that this node names to clients and peers; an IPv6 address without brackets.</summary>
    public string AdvertisedHost => HostAndPort.TryParse(Get(SettingTable.Advertise), out HostAndPort address) ? address.Host
        : Get(SettingTable.Advertise) is { Length: > 0 } host ? host.ToLowerInvariant().Trim('[', ']')
        : BindAddress.Preferred(BindAddresses).Host;

    internal IReadOnlyList<BindAddress> BindAddresses => field ??= BindAddress.ParseList(Get(SettingTable.Bind))!;

    /// <summary>The Sentinel port that is advertised to clients, or 0 if the node has none.</summary>
    public int AdvertisedSentinelPort =>
        Get(SentinelSettings.Port) is > 0 and int port ? AdvertisedPort(SentinelSettings.AdvertisedPort, port) : 0;

    /// <summary>The port that this node names to Redis clients.</summary>
    public int AdvertisedRespPort => HostAndPort.TryParse(Get(SettingTable.Advertise), out HostAndPort address) ? address.Port : Get(SettingTable.Port);

    /// <summary>The port that this node names for its HTTP port.</summary>
    public int AdvertisedHttpPort => AdvertisedPort(SettingTable.AdvertiseHttpPort, Get(SettingTable.HttpPort));

    /// <summary>The port that this node names to cluster clients; 0 when it listens on none.</summary>
    public int AdvertisedClusterPort(int listening) => listening == 0 ? 0 : AdvertisedPort(SettingTable.AdvertiseClusterPort, listening);

    /// <summary>The port for cluster clients that the node should listen on, or 0.</summary>
    public int ClusterPort => Get(SettingTable.ClusterPort) is not SettingTypes.AutoPort and int given ? given : AutomaticClusterPort(Get(SettingTable.Port));

    /// <summary>As far from the other port as Redis has its bus port, so that it is easy to remember.</summary>
    internal static int AutomaticClusterPort(int port)
    {
        const int distance = 10_000;
        return port + distance <= ushort.MaxValue ? port + distance : port - distance;
    }

    /// <summary>False when <see cref="AdvertisedHost"/> stands for every interface and so for no host.</summary>
    public bool IsReachable => !IPAddress.TryParse(AdvertisedHost, out IPAddress? address) || !(address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));

    /// <summary>The nodes that make the cluster: the list of --first-nodes, or this node alone; none when the node joins one by its --seeds.</summary>
    public AddressList FirstNodes => Get(SettingTable.FirstNodes) is { IsEmpty: false } list ? list
        : Get(SettingTable.Seeds).IsEmpty ? new AddressList([PeerAddress])
        : Get(SettingTable.FirstNodes);

    /// <summary>Its place among the first nodes, which is its id when it is one of them; -1 when it is none.</summary>
    public int PlaceAmongFirstNodes => FirstNodes.IndexOf(PeerAddress);

    internal int EventLoops => ThreadCounts.EventLoops(Get(SettingTable.EventLoops), Environment.ProcessorCount);

    /// <summary>The greatest argument.</summary>
    public long BulkBytesMax => Get(SettingTable.BulkLengthMax) is > 0 and long given ? given : Torc.Protocols.Resp.RespLimits.RefusedBulkBytesMax;

    /// <summary>All arguments of one command. What nobody gave leaves room for two of the greatest.</summary>
    public long CommandBytesMax => IsDefault(SettingTable.QueryBufferLimit)
        ? Math.Max(Get(SettingTable.QueryBufferLimit), 2 * BulkBytesMax)
        : Get(SettingTable.QueryBufferLimit);

    public T Get<T>(Setting<T> setting)
        where T : notnull
        => (T)_values[setting.Name].Value;

    internal WrittenValue Written(Setting setting) => _values[setting.Name];

    /// <summary>The user gave it where it counts before the file.</summary>
    internal bool IsAboveFile(Setting setting) => !IsDefault(setting) && !IsFromFile(setting);

    /// <summary>Some setting is as the file says.</summary>
    internal bool UsesFile => SettingTable.All.Any(IsFromFile);

    private bool IsFromFile(Setting setting) => ConfigFile.Length > 0 && PlaceOf(setting).StartsWith(ConfigFile + ",", StringComparison.Ordinal);

    /// <summary>The passwords that clients may give, as bytes; none when none is asked for.</summary>
    public IReadOnlyList<byte[]> Passwords => field ??= [.. Secrets(SettingTable.RequirePass, SettingTable.PreviousRequirePass).Select(Encoding.UTF8.GetBytes)];

    /// <summary>What nodes may prove that they know, the one to prove first in front; none when they need not.</summary>
    public IReadOnlyList<string> ClusterSecrets => field ??= Secrets(SettingTable.ClusterSecret, SettingTable.PreviousClusterSecret);

    /// <summary>Both, and what the first version took for the value: clients and nodes that go by that still get in.</summary>
    private string[] Secrets(Setting<string> setting, Setting<string> previous)
    {
        string?[] all = [Get(setting), Get(previous), Get(setting).Length == 0 ? null : Written(setting).Earlier];
        return [.. all.OfType<string>().Where(static secret => secret.Length > 0).Distinct()];
    }

    /// <summary>The same with some values changed, checked together as at the start.</summary>
    internal SettingValues With(IReadOnlyDictionary<string, WrittenValue> changes)
    {
        var values = new Dictionary<string, WrittenValue>(_values, StringComparer.Ordinal);
        foreach ((string name, WrittenValue value) in changes)
            values[name] = value;
        var result = new SettingValues(values, ConfigFile, Warnings) { ClientsPossible = ClientsPossible };
        SettingException.ThrowIfAny([.. SettingConflicts.Find(result).Select(result.Describe)]);
        return result;
    }

    /// <summary>The same where the system allows so many clients: <c>maxclients</c> is lowered to that, and is not to be raised above it.</summary>
    internal SettingValues Lowered(int clientsPossible)
    {
        var lowered = new WrittenValue(Math.Min(Get(SettingTable.MaxClients), clientsPossible), PlaceOf(SettingTable.MaxClients));
        return new SettingValues(new Dictionary<string, WrittenValue>(_values, StringComparer.Ordinal) { [SettingTable.MaxClients.Name] = lowered }, ConfigFile, Warnings) { ClientsPossible = clientsPossible };
    }

    /// <summary>True when the user did not choose a value.</summary>
    public bool IsDefault(Setting setting) => PlaceOf(setting) == DefaultPlace;

    /// <summary>Where a setting's value comes from, for messages: an option, a variable, a line, or "default".</summary>
    public string PlaceOf(Setting setting) => _values[setting.Name].Place;

    /// <exception cref="SettingException">Lists every mistake in the draft, and every conflict.</exception>
    internal static SettingValues From(SettingDraft draft, string configFile)
    {
        var values = new Dictionary<string, WrittenValue>(draft.Written, StringComparer.Ordinal);
        foreach (Setting setting in SettingTable.All)
            values.TryAdd(setting.Name, new WrittenValue(setting.Parse(setting.Default)!, DefaultPlace));
        var result = new SettingValues(values, configFile, draft.Warnings);

        // An invalid value was replaced by its default, and a conflict with that default is not the user's mistake.
        IEnumerable<SettingConflict> conflicts = SettingConflicts.Find(result)
            .Where(conflict => !draft.Invalid.Overlaps([conflict.Setting, .. conflict.Related]));
        SettingException.ThrowIfAny([.. draft.Mistakes, .. conflicts.Select(result.Describe)]);
        return result;
    }

    /// <summary>For a node that is to make a cluster: its place among the first nodes is its id. A member has its id, and may be anywhere.</summary>
    internal void CheckPlaceAmongFirstNodes()
    {
        if (!Get(SettingTable.FirstNodes).IsEmpty && PlaceAmongFirstNodes < 0)
            throw new SettingException(Describe(new SettingConflict(SettingTable.FirstNodes,
                $"this node's peer address {PeerAddress} is not in {FirstNodes}. Add it, or set --advertise and "
                + "--peer-port to match this node's entry")));
    }

    private int AdvertisedPort(Setting<int> setting, int listening) => Get(setting) is > 0 and int told ? told : listening;

    private string Describe(SettingConflict conflict) =>
        $"{conflict.Setting.Name} ({PlaceOf(conflict.Setting)}): {conflict.Problem}.";
}
