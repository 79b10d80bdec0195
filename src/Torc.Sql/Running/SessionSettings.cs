using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>
/// The configuration parameters of SET and SHOW. If other values of a parameter would change query results, only the
/// value that Torc implements is accepted.
/// </summary>
internal sealed class SessionSettings(string user)
{
    private const int OwnMax = 100, ValueLengthMax = 10_000;

    /// <param name="IsReported">Whether the client receives a ParameterStatus message when the value changes.</param>
    /// <param name="Takes">
    /// The values that SET accepts for a fixed parameter. If null, any value is stored, and is either ignored or read
    /// by the code that implements the parameter.
    /// </param>
    private sealed record Known(string Name, string Default, bool IsReported = false, string[]? Takes = null);

    private static readonly Known[] All =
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
        new("server_version_num", "150000", Takes: []), new("max_identifier_length", "63", Takes: []), new("max_index_keys", "1", Takes: []),
        new("lc_collate", "C", Takes: []), new("lc_ctype", "C", Takes: []),
        new("transaction_isolation", "read committed", Takes: ["read committed", "read uncommitted"]),
        new("default_transaction_isolation", "read committed", Takes: ["read committed", "read uncommitted"]),
        new("bytea_output", "hex", Takes: ["hex"]), new("default_table_access_method", "heap", Takes: ["heap"]),
        new("statement_timeout", "0"), new("search_path", "\"$user\", public"), new("extra_float_digits", "1"), new("client_min_messages", "notice"),
        new("lock_timeout", "0"), new("idle_in_transaction_session_timeout", "0"), new("work_mem", "4MB"), new("jit", "off"), new("synchronous_commit", "on"),
        new("torc.read_consistency", ""), new("torc.write_consistency", ""),
    ];

    private readonly Dictionary<string, string> _start = new(StringComparer.OrdinalIgnoreCase) { ["session_authorization"] = user };
    private readonly Dictionary<string, string> _local = new(StringComparer.OrdinalIgnoreCase), _set = new(StringComparer.OrdinalIgnoreCase);

    public IEnumerable<(string Name, string Value)> Values => All.Select(known => (known.Name, Find(known.Name)!));

    public IEnumerable<(string Name, string Value)> Reported => All.Where(static known => known.IsReported).Select(known => (known.Name, Find(known.Name)!));

    /// <summary>The session's statement timeout, or 0 if only the server's limit applies.</summary>
    public long TimeoutMs => MillisecondsOf(Find("statement_timeout")!);

    public bool IsReadOnly => TextForm.Truth(Find("default_transaction_read_only")!) == true;

    public static string NameOf(string name) => KnownOf(name)?.Name ?? name;

    public static SqlException Unknown(string name, int at = -1) =>
        new(SqlState.NoObject, $"unrecognized configuration parameter {SqlException.Quote(name)}", at);

    public string? Find(string name) => _local.GetValueOrDefault(name) ?? _set.GetValueOrDefault(name)
        ?? _start.GetValueOrDefault(name) ?? KnownOf(name)?.Default;

    /// <summary>
    /// Applies a parameter from the startup message. Fixed parameters are ignored instead of rejected, because drivers
    /// send their local time zone there. The server then reports the value that is in effect.
    /// </summary>
    public void Start(string name, string value)
    {
        if (KnownOf(name) is { Takes: null } && !name.StartsWith("torc.", StringComparison.OrdinalIgnoreCase))
            _start[name] = Checked(name, value);
    }

    /// <param name="value">The new value, or null to restore the value from the start of the session.</param>
    public void Set(string name, string? value, bool isLocal)
    {
        Known? known = KnownOf(name);
        if (known is null && (!name.Contains('.', StringComparison.Ordinal) || _set.Count + _local.Count > OwnMax))
            throw Unknown(name);
        if (value is not null && known?.Takes is { } takes)
        {
            if (!takes.Contains(value, StringComparer.OrdinalIgnoreCase))
                throw new SqlException(takes.Length == 0 ? "55P02" : SqlState.NotSupported,
                    $"parameter {SqlException.Quote(known.Name)} is always {Find(name)} here")
                {
                    Hint = known.Name == "TimeZone" ? "Use AT TIME ZONE." : null
                };
            return;
        }
        string? kept = value is null ? null : Checked(name, value);
        _local.Remove(name);
        if (kept is not null)
            (isLocal ? _local : _set)[name] = kept;
        else
            _set.Remove(name);
    }

    public void EndTransaction() => _local.Clear();

    public void Reset() => _set.Clear();

    private static Known? KnownOf(string name) => Array.Find(All, known => known.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static long MillisecondsOf(string value) => long.TryParse(value, out long milliseconds)
        ? milliseconds
        : (long)(IntervalText.Parse(value).Length / 1_000);

    private static string Checked(string name, string value) => name.ToLowerInvariant() switch
    {
        _ when value.Length > ValueLengthMax => null,
        "statement_timeout" => MillisecondsOf(value) >= 0 ? value : null,
        "default_transaction_read_only" => TextForm.Truth(value) switch { true => "on", false => "off", _ => null },
        _ => value,
    } ?? throw new SqlException(SqlState.BadParameter, $"invalid value for parameter {SqlException.Quote(name)}: {SqlException.Quote(value)}");
}
