using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>
/// The configuration parameters of SET and SHOW. If other values of a parameter would change query results, only the
/// value that Torc implements is accepted.
/// </summary>
internal sealed class SessionSettings(string user)
{
    private const int CustomSettingsMax = 100, ValueLengthMax = 10_000;

    /// <param name="IsReported">Whether the client receives a ParameterStatus message when the value changes.</param>
    /// <param name="Allowed">
    /// The values that SET accepts for a fixed parameter. If null, any value is stored, and is either ignored or read
    /// by the code that implements the parameter.
    /// </param>
    private sealed record KnownSetting(string Name, string Default, bool IsReported = false, string[]? Allowed = null);

    private static readonly KnownSetting[] All =
    [
        new("application_name", "", true),
        new("client_encoding", "UTF8", true, ["utf8", "utf-8", "unicode", "sql_ascii", "auto"]),
        new("DateStyle", "ISO, MDY", true, ["iso", "iso, mdy", "iso,mdy", "iso, ymd", "iso, dmy"]),
        new("TimeZone", "UTC", true, ["utc", "etc/utc", "gmt", "+00:00", "0"]),
        new("IntervalStyle", "postgres", true, ["postgres"]),
        new("default_transaction_read_only", "off", true),
        new("standard_conforming_strings", "on", true, ["on", "true"]),
        new("server_version", "15.0", true, []), new("server_encoding", "UTF8", true, []), new("integer_datetimes", "on", true, []),
        new("is_superuser", "off", true, []), new("in_hot_standby", "off", true, []), new("session_authorization", "", true, []),
        new("server_version_num", "150000", Allowed: []), new("max_identifier_length", "63", Allowed: []), new("max_index_keys", "1", Allowed: []),
        new("lc_collate", "C", Allowed: []), new("lc_ctype", "C", Allowed: []),
        new("transaction_isolation", "read committed", Allowed: ["read committed", "read uncommitted"]),
        new("default_transaction_isolation", "read committed", Allowed: ["read committed", "read uncommitted"]),
        new("bytea_output", "hex", Allowed: ["hex"]), new("default_table_access_method", "heap", Allowed: ["heap"]),
        new("statement_timeout", "0"), new("search_path", "\"$user\", public"), new("extra_float_digits", "1"), new("client_min_messages", "notice"),
        new("lock_timeout", "0"), new("idle_in_transaction_session_timeout", "0"), new("work_mem", "4MB"), new("jit", "off"), new("synchronous_commit", "on"),
        new("torc.read_consistency", ""), new("torc.write_consistency", ""),
    ];

    private readonly Dictionary<string, string> _startupValues = new(StringComparer.OrdinalIgnoreCase) { ["session_authorization"] = user };
    private readonly Dictionary<string, string> _transactionValues = new(StringComparer.OrdinalIgnoreCase), _sessionValues = new(StringComparer.OrdinalIgnoreCase);

    public IEnumerable<(string Name, string Value)> Values => All.Select(known => (known.Name, Find(known.Name)!));

    public IEnumerable<(string Name, string Value)> ReportedSettings => All.Where(static known => known.IsReported).Select(known => (known.Name, Find(known.Name)!));

    /// <summary>The session's statement timeout, or 0 if only the server's limit applies.</summary>
    public long TimeoutMs => MillisecondsOf(Find("statement_timeout")!);

    public bool IsReadOnly => TextForm.ParseBoolean(Find("default_transaction_read_only")!) == true;

    public static string NameOf(string name) => FindKnown(name)?.Name ?? name;

    public static SqlException UnknownSettingError(string name, int at = -1) =>
        new(SqlState.NoObject, $"unrecognized configuration parameter {SqlException.Quote(name)}", at);

    public string? Find(string name) => _transactionValues.GetValueOrDefault(name) ?? _sessionValues.GetValueOrDefault(name)
        ?? _startupValues.GetValueOrDefault(name) ?? FindKnown(name)?.Default;

    /// <summary>
    /// Applies a parameter from the startup message. Fixed parameters are ignored instead of rejected, because drivers
    /// send their local time zone there. The server then reports the value that is in effect.
    /// </summary>
    public void ApplyStartupSetting(string name, string value)
    {
        if (FindKnown(name) is { Allowed: null } && !name.StartsWith("torc.", StringComparison.OrdinalIgnoreCase))
            _startupValues[name] = Checked(name, value);
    }

    /// <param name="value">The new value, or null to restore the value from the start of the session.</param>
    public void Set(string name, string? value, bool isLocal)
    {
        KnownSetting? known = FindKnown(name);
        if (known is null && (!name.Contains('.', StringComparison.Ordinal) || _sessionValues.Count + _transactionValues.Count > CustomSettingsMax))
            throw UnknownSettingError(name);
        if (value is not null && known?.Allowed is { } allowed)
        {
            if (!allowed.Contains(value, StringComparer.OrdinalIgnoreCase))
                throw new SqlException(allowed.Length == 0 ? "55P02" : SqlState.NotSupported,
                    $"parameter {SqlException.Quote(known.Name)} is always {Find(name)} here")
                {
                    Hint = known.Name == "TimeZone" ? "Use AT TIME ZONE." : null
                };
            return;
        }
        string? validated = value is null ? null : Checked(name, value);
        _transactionValues.Remove(name);
        if (validated is not null)
            (isLocal ? _transactionValues : _sessionValues)[name] = validated;
        else
            _sessionValues.Remove(name);
    }

    public void EndTransaction() => _transactionValues.Clear();

    public void Reset() => _sessionValues.Clear();

    private static KnownSetting? FindKnown(string name) => Array.Find(All, known => known.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static long MillisecondsOf(string value) => long.TryParse(value, out long milliseconds)
        ? milliseconds
        : (long)(IntervalText.Parse(value).TotalMicros / 1_000);

    private static string Checked(string name, string value) => name.ToLowerInvariant() switch
    {
        _ when value.Length > ValueLengthMax => null,
        "statement_timeout" => MillisecondsOf(value) >= 0 ? value : null,
        "default_transaction_read_only" => TextForm.ParseBoolean(value) switch { true => "on", false => "off", _ => null },
        _ => value,
    } ?? throw new SqlException(SqlState.BadParameter, $"invalid value for parameter {SqlException.Quote(name)}: {SqlException.Quote(value)}");
}
