using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>The settings of the port for Redis Sentinel clients.</summary>
public static class SentinelSettings
{
    private const string Group = "Sentinel clients";

    public static readonly Setting<int> Port = Number(Group, "sentinel-port", 0, 0, 65535, "; 0: off",
        "Port on which the node acts as a Redis Sentinel and directs clients to a live node. The usual port is 26379.");

    public static readonly Setting<int> AdvertisedPort = Number(Group, "advertise-sentinel-port", 0, 0, 65535,
        "; 0: same as sentinel-port", "Port at which clients reach the Sentinel port, if ports are mapped.");

    public static readonly Setting<int> ReplicaPort = Number(Group, "sentinel-replica-port", 0, 0, 65535, "; 0: off",
        "Client port on which the node reports the role of a replica. Sentinel clients that read from replicas are "
        + "directed to this port. It needs sentinel-port.");

    public static readonly Setting<int> AdvertisedReplicaPort = Number(Group, "advertise-sentinel-replica-port", 0, 0,
        65535, "; 0: same as sentinel-replica-port",
        "Port at which clients reach sentinel-replica-port, if ports are mapped.");

    public static readonly Setting<string> MasterName = TextSetting(Group, "sentinel-master-name", "mymaster",
        "names of up to 64 letters, digits, '-', '_', '.', separated by spaces",
        "Master name that your Sentinel clients ask for. If you list several, they all lead to the same keys. Use the "
        + "same value on all nodes.",
        static text => SplitNames(text) is { Length: > 0 } names && names.All(SettingTable.IsLabel));

    public static readonly Setting<SwitchChoice> SpreadMasters = Choice(Group, "sentinel-spread-masters",
        SwitchChoice.Off,
        "Whether each master name has its own node, to which its clients return after an outage. With no, all names "
        + "lead to the node that has been running longest. Use the same value on all nodes.",
        ("yes", SwitchChoice.On), ("no", SwitchChoice.Off));

    public static readonly Setting<SwitchChoice> Auth = Choice(Group, "sentinel-auth", SwitchChoice.On,
        "Whether the Sentinel port requires the same login as the client port. With no, anyone who can connect can see "
        + "the addresses of the nodes, but no data.", ("yes", SwitchChoice.On), ("no", SwitchChoice.Off));

    public static IReadOnlyList<Setting> All { get; } =
        [Port, AdvertisedPort, ReplicaPort, AdvertisedReplicaPort, MasterName, SpreadMasters, Auth];

    internal static string[] SplitNames(string text) =>
        [.. text.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries).Distinct()];
}
