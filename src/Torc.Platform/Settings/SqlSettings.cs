using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>The port for PostgreSQL clients, and the limits for statements on that port and in TORC.SQL.</summary>
public static class SqlSettings
{
    /// <summary>The SQL port of the first node of <c>torc dev</c>, one above PostgreSQL's default port.</summary>
    public const int DevPort = 5433;

    private const string Group = "SQL";

    public static readonly Setting<int> Port = Number("Network", "sql-port", 0, 0, 65535, "; 0: off",
        "Port for PostgreSQL clients such as psql. The usual PostgreSQL port is 5432; torc dev uses 5433 and up.");

    public static readonly Setting<int> TimeoutMs = Number(Group, "sql-timeout-ms", 60_000, 10, 86_400_000, " ms",
        "Time after which a statement is canceled. SET statement_timeout can only lower this limit.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> RowsReadMax = Number(Group, "sql-rows-read-max", 1_000_000_000, 1, int.MaxValue,
        "", "Maximum number of rows that one statement can read.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<long> MemoryMax = Size(Group, "sql-memory-max", "512mb", "8mb", "64gb",
        "Memory that all statements on a node share for sorting, joining and grouping. Each statement can use the same "
        + "amount again for the rows that it has read or will write.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> ConnectionsMax = Number(Group, "sql-connections-max", 256, 1, 10_000, "",
        "Maximum number of connections that use SQL, on sql-port or through TORC.SQL. Each one uses a thread while its "
        + "statement runs.")
        with
    { IsRuntimeMutable = true };

    public static IReadOnlyList<Setting> Limits { get; } = [TimeoutMs, RowsReadMax, MemoryMax, ConnectionsMax];
}
