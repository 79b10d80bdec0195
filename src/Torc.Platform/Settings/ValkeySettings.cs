using Torc.Protocols.Resp;
using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

public enum CompatibilityChoice { Redis, Valkey }

/// <summary>The settings for applications that were written for Valkey.</summary>
public static class ValkeySettings
{
    private const string Group = "Valkey clients";

    public static readonly Setting<CompatibilityChoice> Compatibility = Choice(Group, "compatibility",
        CompatibilityChoice.Redis,
        "Server to follow where Redis and Valkey disagree: in some error texts, accepted arguments, keyspace "
        + "notifications and statistics. It applies to the clients of this node, so use the same value on all nodes.",
        ("redis", CompatibilityChoice.Redis), ("valkey", CompatibilityChoice.Valkey))
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<string> AvailabilityZone = TextSetting(Group, "availability-zone", "",
        "up to 64 letters, digits, '-', '_', '.'",
        "Zone that HELLO and INFO report, for clients that prefer a node in their own zone. It does not affect where "
        + "replicas are placed; data-center and rack do that.",
        static text => text.Length == 0 || SettingTable.IsLabel(text))
        with
    { IsRuntimeMutable = true };

    internal static IEnumerable<Setting> All => [Compatibility, AvailabilityZone];

    internal static Dialect DialectOf(SettingValues settings) =>
        settings.Get(Compatibility) == CompatibilityChoice.Valkey ? Dialect.Valkey : Dialect.Redis;
}
