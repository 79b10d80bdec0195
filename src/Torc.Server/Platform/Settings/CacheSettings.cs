using System.Diagnostics.CodeAnalysis;
using Torc.Node;
using static Torc.Server.Platform.Settings.SettingTypes;

namespace Torc.Server.Platform.Settings;

/// <summary>The settings of a node as a cache.</summary>
public static class CacheSettings
{
    private const string Group = "Cache";

    public static readonly Setting<long> MaxMemory = Size(Group, "maxmemory", "0", "0", "64tb",
        "Memory limit for the whole process, including records, keys, client buffers and about 100 MB for the runtime. "
        + "At the limit, keys are evicted according to maxmemory-policy. Keys that cannot be evicted stay on disk; "
        + "with storage = memory, writes that do not fit are refused with OOM. With 0, only resident-bytes-max "
        + "applies.")
        with
    { IsLive = true };

    public static readonly Setting<EvictionPolicy> Policy = new(
        "maxmemory-policy", EvictionPolicy.None.Name,
        "Which keys are evicted when memory is full: none, any key (allkeys), or only keys with a TTL (volatile). The "
            + "suffix chooses the order: least recently used (lru), least frequently used (lfu), random, or soonest to "
            + "expire (ttl). With storage = log, eviction requires maxmemory. Use the same value on all nodes.",
        string.Join(" | ", EvictionPolicy.All.Select(static policy => policy.Name)), Group, TryParse, static policy => policy.Name)
    { IsLive = true };

    private static bool TryParse(string text, [NotNullWhen(true)] out EvictionPolicy? policy)
    {
        policy = EvictionPolicy.All.FirstOrDefault(known => known.Name.Equals(text.Trim(), StringComparison.OrdinalIgnoreCase));
        return policy is not null;
    }
}
