using System.Globalization;
using System.Text;

namespace Torc.Commands.Memcached;

/// <summary>
/// Builds the reply to <c>stats</c> from the INFO fields that mean the same in memcached. The figures cover all clients
/// of this node.
/// </summary>
internal static class MemcachedStats
{
    /// <summary>
    /// The memcached version that Torc reports. Clients use it to detect which commands exist, and some accept only the
    /// form major.minor.patch.
    /// </summary>
    public const string Version = "1.6.18";

    private static readonly (string Stat, string Info)[] General =
    [
        ("pid", "process_id"), ("uptime", "uptime_in_seconds"), ("pointer_size", "arch_bits"),
        ("rusage_user", "used_cpu_user"), ("rusage_system", "used_cpu_sys"),
        ("max_connections", "maxclients"), ("curr_connections", "connected_clients"),
        ("total_connections", "total_connections_received"), ("rejected_connections", "rejected_connections"),
        ("get_hits", "keyspace_hits"), ("get_misses", "keyspace_misses"), ("bytes_read", "total_net_input_bytes"), ("bytes_written", "total_net_output_bytes"),
        ("limit_maxbytes", "maxmemory"), ("threads", "torc_cores"), ("bytes", "used_memory_dataset"),
        ("curr_items", "torc_live_keys_here"), ("reclaimed", "expired_keys"), ("evictions", "evicted_keys"),
        ("torc_version", "torc_version"),
    ];

    private static readonly (string Stat, string Info)[] Settings = [("maxbytes", "maxmemory"), ("maxconns", "maxclients")];

    /// <summary>Builds the command for a group of statistics. Returns null if the group needs no command.</summary>
    public static ReplyForm? Draft(ReadOnlySpan<byte> group, CommandDraft draft)
    {
        if (group.IsEmpty || group.SequenceEqual("settings"u8))
        {
            draft.Begin("info"u8).Add("all"u8);
            return ReplyForm.Stats;
        }
        if (!group.SequenceEqual("reset"u8))
            return null;
        draft.Begin("config"u8).Add("resetstat"u8);
        return ReplyForm.LiteralUnlessError;
    }

    /// <summary>Torc has no slabs and no classes of items, so the groups that list them are empty.</summary>
    public static bool IsEmptyGroup(ReadOnlySpan<byte> group) =>
        Encoding.ASCII.GetString(group) is "items" or "slabs" or "sizes" or "conns" or "cachedump";

    public static List<(string Name, string Value)> From(
        ReadOnlySpan<byte> info, bool wantsSettings, int itemBytesMax, Instant now)
    {
        List<(string, string)> stats = [];
        var infoFields = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string line in Encoding.UTF8.GetString(info).Split("\r\n"))
        {
            if (line.Split(':', 2) is [string name, string value])
                infoFields[name] = value;
        }
        foreach ((string stat, string name) in wantsSettings ? Settings : General)
            Add(stat, infoFields.GetValueOrDefault(name, "0"));
        if (wantsSettings)
        {
            Add("item_size_max", itemBytesMax);
            Add("cas_enabled", "yes");
            Add("evictions", infoFields.GetValueOrDefault("maxmemory_policy") == "noeviction" ? "off" : "on");
        }
        else
        {
            Add("time", now.WallMs / 1000);
            Add("version", Version);
            Add("cmd_get", Number("keyspace_hits") + Number("keyspace_misses"));
            Add("cmd_set", Number("cmdstat_torc.mcset"));
            Add("cmd_touch", Number("cmdstat_torc.mctouch"));
            Add("cmd_flush", Number("cmdstat_flushdb"));
        }
        return stats;

        void Add(string stat, object value) =>
            stats.Add((stat, Convert.ToString(value, CultureInfo.InvariantCulture)!));

        // For a cmdstat line such as "calls=3,usec=10", this returns the number of calls.
        long Number(string name) => long.Parse(infoFields.GetValueOrDefault(name, "0").Split(',')[0].Split('=')[^1], CultureInfo.InvariantCulture);
    }
}
