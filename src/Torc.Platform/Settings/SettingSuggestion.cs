namespace Torc.Platform.Settings;

/// <summary>
/// Suggests a setting for an unknown name. It tries synonyms from other software, then the smallest edit distance, and
/// then settings whose names are contained in the unknown name.
/// </summary>
internal static class SettingSuggestion
{
    private const string Prefix = "torc-";

    /// <summary>Common synonyms, including the names that Redis, other databases and container images use.</summary>
    private static readonly Dictionary<string, Setting> OtherNames = new(StringComparer.Ordinal)
    {
        ["password"] = SettingTable.RequirePass,
        ["pass"] = SettingTable.RequirePass,
        ["passwd"] = SettingTable.RequirePass,
        ["auth"] = SettingTable.RequirePass,
        ["masterauth"] = SettingTable.ClusterSecret,
        ["secret"] = SettingTable.ClusterSecret,
        ["cluster-password"] = SettingTable.ClusterSecret,
        ["dir"] = SettingTable.Data,
        ["datadir"] = SettingTable.Data,
        ["data-path"] = SettingTable.Data,
        ["address"] = SettingTable.Bind,
        ["listen"] = SettingTable.Bind,
        ["host"] = SettingTable.Bind,
        ["announce-ip"] = SettingTable.Advertise,
        ["cluster-announce-ip"] = SettingTable.Advertise,
        ["hostname"] = SettingTable.Advertise,
        ["nodes"] = SettingTable.FirstNodes,
        ["peers"] = SettingTable.FirstNodes,
        ["cluster-nodes"] = SettingTable.FirstNodes,
        ["join"] = SettingTable.Seeds,
        ["zone"] = SettingTable.Rack,
        ["copies"] = SettingTable.ReplicationFactor,
        ["max-memory"] = CacheSettings.MaxMemory,
        ["memory"] = CacheSettings.MaxMemory,
        ["appendfsync"] = SettingTable.Durability,
        ["fsync"] = SettingTable.Durability,
        ["max-clients"] = SettingTable.MaxClients,
        ["max-connections"] = SettingTable.MaxClients,
        ["loglevel"] = SettingTable.LogLevel,
        ["verbosity"] = SettingTable.LogLevel,
        ["threads"] = SettingTable.EventLoops,
        ["io-threads"] = SettingTable.EventLoops,
        ["tls"] = TlsSettings.Mode,
        ["ssl"] = TlsSettings.Mode,
        ["tls-port"] = TlsSettings.Clients,
        ["tls-cluster"] = TlsSettings.Peers,
        ["tls-replication"] = TlsSettings.Peers,
    };

    /// <summary>The setting that was probably meant, or null.</summary>
    internal static Setting? Of(string name)
    {
        string plain = SettingTable.Normalize(name);
        if (plain.StartsWith(Prefix, StringComparison.Ordinal))
            plain = plain[Prefix.Length..];
        return SettingTable.Find(plain) ?? OtherNames.GetValueOrDefault(plain) ?? NearestBySpelling(plain) ?? ContainedIn(plain);
    }

    /// <summary>Returns the setting whose name has the smallest edit distance, or null if none is close.</summary>
    internal static Setting? NearestBySpelling(string name) =>
        NearestName.Of(name, SettingTable.All.SelectMany(static setting => setting.ReportedNames)) is { } nearest
            ? SettingTable.Find(nearest)
            : null;

    /// <summary>
    /// Returns the setting with the longest name whose words all occur in the given name, such as <c>data</c> for
    /// <c>data-dir</c>.
    /// </summary>
    private static Setting? ContainedIn(string name)
    {
        string[] words = name.Split('-');
        return SettingTable.All
            .Where(setting => setting.ReportedNames.Any(known => known.Split('-').All(words.Contains)))
            .MaxBy(static setting => setting.Name.Length);
    }
}
