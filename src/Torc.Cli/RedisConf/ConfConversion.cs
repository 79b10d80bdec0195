// Converts a redis.conf to Torc settings. Every active line gets an outcome, and a line that is not understood is
// unresolved instead of ignored. The result must not be less protected than the Redis server was, so the conversion
// also adds the defaults that are stricter in Redis, and secures the ports that Redis does not have. Where Torc's
// default is the safer one, as for durability, only an explicit line changes it, and that line is listed for review.

using System.Security.Cryptography;
using Torc.Core.Maps;
using Torc.Platform.Settings;

namespace Torc.Cli.RedisConf;

/// <summary>One entry of the report.</summary>
/// <param name="Subject">A line of the file without its secrets, or the topic of an added setting.</param>
/// <param name="Outcome">The result.</param>
internal sealed record Finding(string Subject, Outcome Outcome);

internal sealed class ConfConversion
{
    private static readonly string[] Repeatable =
        ["include", "user", "rename-command", "loadmodule", "save", "client-output-buffer-limit", "sentinel"];

    private static readonly string[] BuiltInModules = ["rejson", "redisearch", "redistimeseries", "redisbloom"];

    /// <summary>The options of loadmodule lines, which were used before Redis 8 had directives for them.</summary>
    private static readonly Dictionary<string, Setting> ModuleOptions = new(StringComparer.OrdinalIgnoreCase)
    {
        ["DEFAULT_DIALECT"] = SearchSettings.DefaultDialect,
        ["DUPLICATE_POLICY"] = DataTypeSettings.SeriesDuplicatePolicy,
    };

    private readonly RedisConfFile _file;
    private readonly AclConversion _acl = new();
    private readonly Dictionary<string, string> _settings = [];
    private readonly List<Finding> _findings = [];

    /// <param name="file">The Redis configuration.</param>
    /// <param name="aclPath">Where the caller will save <see cref="AclText"/>.</param>
    /// <param name="overrides">Settings from the command line, which replace the converted ones.</param>
    internal ConfConversion(RedisConfFile file, string aclPath, IReadOnlyDictionary<string, string> overrides)
    {
        _file = file;
        Outcome[] outcomes = [.. file.Lines.Select(ConvertLine)]; // users may be defined after requirepass
        foreach ((ConfLine line, Outcome outcome) in file.Lines.Zip(outcomes))
            Report($"{line.Location}: {line.Redacted}", ReviewPassword(line, outcome));
        foreach ((string name, string value) in overrides)
            Report($"option --{name}", Set(SettingTable.Find(name)!, value));
        if (_acl.IsNeeded && overrides.ContainsKey(UserSettings.File.Name))
            Report("users", Outcome.Unresolved($"--aclfile replaces {aclPath}. Copy the rules from that file."));
        else if (_acl.IsNeeded)
            Report("users", Set(UserSettings.File, aclPath));
        AddRedisDefaults();
        SecureOtherPorts();
        CheckConflicts();
    }

    internal IReadOnlyList<Finding> Findings => _findings;

    internal IReadOnlyDictionary<string, string> Settings => _settings;

    /// <summary>Null if no ACL file is needed.</summary>
    internal string? AclText => _acl.IsNeeded ? _acl.Render() : null;

    private bool HasTlsPort => _file.ValueOf("tls-port") is not (null or "0");

    private bool HasPlainPort => _file.ValueOf("port") != "0";

    private Outcome ConvertLine(ConfLine line)
    {
        if (line.Problem is { } problem)
            return Outcome.Unresolved(problem);
        if (!Repeatable.Contains(line.Name) && _file.Last(line.Name) is { } last && last != line)
            return new Outcome(DirectiveStatus.Unneeded, $"{last.Location} overrides it.");
        string value = line.Value.ToLowerInvariant();
        return line.Name switch
        {
            "include" => new Outcome(DirectiveStatus.Converted, "The included lines are converted too."),
            "user" => _acl.AddUser(line.Arguments),
            "rename-command" => _acl.Rename(line.Arguments),
            "aclfile" when value.Length > 0 => _acl.AddFile(_file.Resolve(line.Value)),
            "bind" => Set(SettingTable.Bind, value.Replace("localhost", "127.0.0.1", StringComparison.Ordinal)),
            "port" when !HasPlainPort => HasTlsPort
                ? Set(TlsSettings.Clients, "required")
                : Outcome.Unresolved("Torc always listens on TCP ports. Keep bind on loopback, and set requirepass."),
            "tls-port" when HasTlsPort => HasPlainPort
                ? Set(TlsSettings.Clients, "optional").WithCaveat("TLS clients must connect to the ordinary port.")
                : Set(SettingTable.Port, value),
            "tls-cluster" or "tls-replication" when value == "yes" => Set(TlsSettings.Peers, "required")
                .WithCaveat("Each node needs a node certificate; see 'torc certificates'."),
            "cluster-port" when value == "0" => new Outcome(DirectiveStatus.Unneeded, "Nodes use peer-port."),
            "cluster-port" => Set(SettingTable.PeerPort, value),
            "cluster-announce-ip" or "cluster-announce-hostname" or "replica-announce-ip" when value.Length > 0 =>
                Set(SettingTable.Advertise, value),
            "dir" => Set(SettingTable.Data, Path.Combine(line.Value, "torc-data"))
                .WithCaveat("Torc must be able to write there. Load your data with 'torc import'."),
            "appendonly" when value is not ("yes" or "no") => Outcome.Unresolved("Expected yes or no."),
            "appendonly" or "save" => Set(
                SettingTable.Storage,
                _file.ValueOf("save") == "" && _file.ValueOf("appendonly") is null or "no" ? "memory" : "log"),
            "appendfsync" when _file.ValueOf("appendonly") != "yes" => new Outcome(
                DirectiveStatus.Unneeded, "Redis ignores it without appendonly yes, so durability is not changed."),
            "appendfsync" => Set(SettingTable.Durability, value == "no" ? "os" : value),
            "loglevel" => Set(SettingTable.LogLevel, RedisSettings.Translate(new(line.Name, value)).Value),
            "commandlog-execution-slower-than" => Set(SettingTable.SlowLogSlowerThan, value),
            "commandlog-slow-execution-max-len" => Set(SettingTable.SlowLogMaxLength, value),
            "lua-time-limit" or "busy-reply-threshold" => Copy(SettingTable.BusyReplyThreshold, line)
                .WithCaveat("Torc also aborts a script after script-time-max-ms."),
            "client-output-buffer-limit" => AddOutputLimit(value),
            "loadmodule" when BuiltInModules.Contains(Path.GetFileNameWithoutExtension(line.Arguments[0])) =>
                ConvertModule(line),
            _ => SettingTable.Find(line.Name) is { } setting ? Copy(setting, line) : LookUp(line.Name, value),
        };
    }

    private Outcome ReviewPassword(ConfLine line, Outcome outcome) =>
        line is { Name: "requirepass", Value.Length: > 0 } && outcome.Status == DirectiveStatus.Converted
        && _acl.DefaultUserNeedsNoPassword
            ? outcome.WithCaveat("Redis ignores this password, because its ACL rules let the default user in without "
                + "one. Torc requires it, so give it to your clients or remove the setting.")
            : outcome;

    private Outcome ConvertModule(ConfLine line)
    {
        string explanation = "Torc has its own implementation. Check the command reference.";
        foreach ((string option, string value) in line.Arguments.Zip(line.Arguments.Skip(1)))
        {
            if (!ModuleOptions.TryGetValue(option, out Setting? setting))
                continue;
            Outcome outcome = Set(setting, value);
            if (outcome.Status == DirectiveStatus.Unresolved)
                return outcome;
            explanation = $"{outcome.Explanation}. {explanation}";
        }
        return new Outcome(DirectiveStatus.Review, explanation);
    }

    private Outcome Copy(Setting setting, ConfLine line) => line.Arguments.Length > 1
        ? Outcome.Unresolved("Expected one value. In redis.conf, a comment needs a line of its own.")
        : Set(setting, setting.IsPath ? _file.Resolve(line.Value) : line.Value);

    private static Outcome LookUp(string name, string value)
    {
        if (RedisDirectives.Find(name) is not { } directive)
            return Outcome.Unresolved("Torc does not know this directive. Check whether you need it.");
        if (directive.Status != DirectiveStatus.Unneeded && value is "" or "no" or "0")
            return new Outcome(DirectiveStatus.Unneeded, "It is turned off.");
        bool isSatisfied = name switch
        {
            "databases" => int.TryParse(value, out int count) && count <= 16,
            "tls-protocols" => value.Split(' ').Contains("tlsv1.2"),
            _ => false,
        };
        return isSatisfied ? new Outcome(DirectiveStatus.Unneeded, directive.Advice)
            : directive.Status == DirectiveStatus.Converted ? Outcome.Unresolved($"Invalid value. {directive.Advice}")
            : new Outcome(directive.Status, directive.Advice);
    }

    /// <summary>Redis has a line for each class of clients, and Torc has all classes on one line.</summary>
    private Outcome AddOutputLimit(string value)
    {
        string[] words = value.Split(' ');
        if (words is ["replica" or "slave", _, _, _])
            return new Outcome(DirectiveStatus.Unneeded, "Nodes do not connect to each other as clients.");
        Setting limit = SettingTable.OutputBufferLimit;
        Outcome outcome = Set(limit, $"{_settings.GetValueOrDefault(limit.Name)} {value}".Trim());
        return words is ["normal", _, not "0", ..] ? outcome.WithCaveat("Normal clients have no soft limit.") : outcome;
    }

    private void AddRedisDefaults()
    {
        const string subject = "Redis default";
        AddIfUnset(subject, TlsSettings.ProtectedMode, "yes");
        AddIfUnset(subject, SearchSettings.DefaultDialect, "1");
        AddIfUnset(subject, SearchSettings.FlushDropsIndexes, "yes");
        AddIfUnset(subject, DataTypeSettings.SeriesDuplicatePolicy, "block");
        if (!"yes".Equals(_file.ValueOf("cluster-enabled"), StringComparison.OrdinalIgnoreCase))
            AddIfUnset("standalone server", SettingTable.InfoClusterEnabled, "off");
        AddIfUnset("no bind line", SettingTable.Bind, "127.0.0.1",
            "Redis listens on all interfaces. For remote clients, convert with --bind.");
        if (HasTlsPort)
            AddIfUnset(subject, TlsSettings.ClientCertificates, "yes");
        if (_settings.GetValueOrDefault(CacheSettings.MaxMemory.Name, "0") != "0")
        {
            AddIfUnset("maxmemory", CacheSettings.Scope, "data", "The process needs about 100 MB in addition. The same "
                + "keys can need more memory than in Redis, so rehearse the import and raise maxmemory if necessary.");
        }
    }

    private void SecureOtherPorts()
    {
        AddIfUnset("peer port", SettingTable.ClusterSecret, RandomNumberGenerator.GetHexString(64, lowercase: true),
            "It was generated, because the peer port gives access to all data. Use the same value on every node.");
        if (_settings.GetValueOrDefault(SettingTable.RequirePass.Name, "").Length > 0)
            AddIfUnset("HTTP port", UserSettings.HttpAuth, "yes");
        if (HasTlsPort && !HasPlainPort)
        {
            AddIfUnset("HTTP port", TlsSettings.Http, "required");
            AddIfUnset("HTTP port", TlsSettings.HttpCertificates, _settings[TlsSettings.ClientCertificates.Name]);
        }
    }

    private void CheckConflicts()
    {
        var draft = new SettingDraft();
        foreach ((string name, string value) in _settings)
            draft.Add(name, ValueText.Plain(value), "converted");
        try
        {
            SettingValues.From(draft, "");
        }
        catch (SettingException error)
        {
            Report("conflict", Outcome.Unresolved(error.Message));
        }
    }

    private void AddIfUnset(string subject, Setting setting, string value, string? caveat = null)
    {
        if (_settings.ContainsKey(setting.Name))
            return;
        Outcome outcome = Set(setting, value);
        Report(subject, caveat is null ? outcome : outcome.WithCaveat(caveat));
    }

    private Outcome Set(Setting setting, string value)
    {
        if (setting.Parse(value) is not { } parsed)
            return Outcome.Unresolved($"Torc's {setting.Name} does not accept this value. Expected {setting.Range}.");
        _settings[setting.Name] = value;
        string shown = setting.IsSecret && value.Length > 0 ? "(hidden)" : ValueText.Write(value);
        var outcome = new Outcome(DirectiveStatus.Converted, $"{setting.Name} = {shown}");
        return RiskOfDataLoss(setting, parsed) is { } risk ? outcome.WithCaveat(risk) : outcome;
    }

    /// <summary>The consequence of a value that protects acknowledged writes less than Torc's default does.</summary>
    private static string? RiskOfDataLoss(Setting setting, object value) => value switch
    {
        DurabilityChoice and not DurabilityChoice.Always =>
            "A power failure can lose acknowledged writes and split transactions. The default is always.",
        StorageChoice.Memory =>
            "A node loses its data when it stops, and backups are not possible. The default is log.",
        ConsistencyChoice.One or ConsistencyChoice.LocalOne when setting == SettingTable.WriteConsistency =>
            "The loss of one node can lose an acknowledged write. The default is quorum.",
        ReplicationFactor { Total: 1 } => "The loss of one node loses its keys. The default is 3.",
        _ => null,
    };

    private void Report(string subject, Outcome outcome) => _findings.Add(new Finding(subject, outcome));
}
