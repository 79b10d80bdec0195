namespace Torc.Platform.Settings;

/// <summary>
/// Emulates Redis configuration parameters that Torc does not have, because applications read and set them at startup.
/// Each is either an alias of a Torc setting, or has a fixed value that describes Torc's behavior. Any other value
/// would have no effect, so it is rejected with an explanation.
/// </summary>
internal static class RedisSettings
{
    /// <summary>Redis's name for <see cref="SettingTable.LogLevel"/>.</summary>
    private const string LogLevel = "loglevel";

    private const string LoggedWritesReason = "every write is in the log before it is acknowledged";
    private const string ConsistencyReason =
        "the write consistency level decides how many replicas must have a write before it is acknowledged; see torc "
        + "database and TORC.CONSISTENCY";
    private const string NoMasterReason = "every node accepts writes";

    private static readonly (string Name, string Value, string Why)[] Table =
    [
        ("save", "", LoggedWritesReason),
        ("stop-writes-on-bgsave-error", "no", LoggedWritesReason),
        ("databases", "16", "the number of databases is fixed"),
        ("cluster-enabled", "yes", "every node serves cluster clients on its cluster-port"),
        ("maxmemory-samples", "5", "eviction examines every key in turn instead of sampling"),
        ("maxmemory-clients", "0", "clients are never evicted"),
        ("min-replicas-to-write", "0", ConsistencyReason),
        ("min-slaves-to-write", "0", ConsistencyReason),
        ("replicaof", "", NoMasterReason),
        ("slaveof", "", NoMasterReason),
        ("daemonize", "no", "a node always runs in the foreground"),
    ];

    private static readonly (string OfRedis, string Own)[] LogLevels =
        [("debug", "debug"), ("verbose", "debug"), ("notice", "info"), ("warning", "warning"), ("nothing", "error")];

    /// <summary>Other names under which Redis or Valkey show a setting.</summary>
    private static readonly Dictionary<string, Setting<int>> Aliases = new(StringComparer.OrdinalIgnoreCase)
    {
        ["commandlog-execution-slower-than"] = SettingTable.SlowLogSlowerThan,
        ["commandlog-slow-execution-max-len"] = SettingTable.SlowLogMaxLength,
        ["lua-time-limit"] = SettingTable.BusyReplyThreshold,
    };

    /// <summary>Returns the names and values of these parameters for CONFIG GET.</summary>
    internal static IEnumerable<KeyValuePair<string, string>> ConfigValues(SettingValues settings) =>
        Table.Select(static row => KeyValuePair.Create(row.Name, row.Value))
            .Concat(Aliases.Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Show(settings.Get(pair.Value)))))
            .Append(KeyValuePair.Create(LogLevel, Array.FindLast(
                LogLevels,
                level => level.Own == SettingTable.LogLevel.Show(settings.Get(SettingTable.LogLevel))).OfRedis));

    /// <summary>Returns the error message for an attempt to change a fixed parameter.</summary>
    internal static string WhyFixed(string name, string value)
    {
        string why = Array.Find(Table, row => row.Name == name).Why ?? "it is derived from Torc's own settings";
        return $"can't set immutable config: in Torc it is '{value}', because {why}";
    }

    /// <summary>
    /// Translates a CONFIG SET name and value to the equivalent Torc setting. Pairs without an equivalent are returned
    /// unchanged.
    /// </summary>
    internal static KeyValuePair<string, string> Translate(KeyValuePair<string, string> pair) =>
        pair.Key.Equals(LogLevel, StringComparison.OrdinalIgnoreCase)
            ? KeyValuePair.Create(
                SettingTable.LogLevel.Name,
                Array.Find(LogLevels, level => level.OfRedis.Equals(pair.Value, StringComparison.OrdinalIgnoreCase)).Own
                    ?? pair.Value)
            : KeyValuePair.Create(Aliases.GetValueOrDefault(pair.Key)?.Name ?? pair.Key, pair.Value);
}
