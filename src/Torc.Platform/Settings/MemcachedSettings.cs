using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>The port for memcached clients. All other client settings also apply to it.</summary>
public static class MemcachedSettings
{
    public static readonly Setting<int> Port = Number("Network", "memcached-port", 0, 0, 65535, "; 0: off",
        "Port for memcached clients, which see the strings in database 0. The usual memcached port is 11211.");
}
