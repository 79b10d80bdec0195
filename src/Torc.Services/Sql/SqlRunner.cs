using System.Collections.Concurrent;
using Torc.Commands.Sql;
using Torc.Hosting.Clients;
using Torc.Platform.Settings;
using Torc.Platform.Tls;
using Torc.Sql;
using Torc.Sql.Sqlite;
using Torc.Sql.Wire;

namespace Torc.Services.Sql;

/// <summary>
/// Tracks a node's SQL connections by client ID, and owns their shared threads and limits. Thread-safe.
/// </summary>
internal sealed class SqlRunner : ISqlRunner
{
    private readonly LiveSettings _settings;
    private readonly ClientRegistry _registry;
    private readonly ClientOpener _open;
    private readonly ConcurrentDictionary<long, SqlClient> _clients = new();
    private readonly Lock _gate = new();
    private volatile bool _isSqliteLoaded;

    internal SqlRunner(LiveSettings settings, ClientRegistry registry, ClientOpener open)
    {
        (_settings, _registry, _open) = (settings, registry, open);
        Limits = LimitsOf(settings.Current);
        settings.Changed += (_, now) =>
        {
            Limits = LimitsOf(now);
            if (_isSqliteLoaded)
                SqliteMemory.Limit(Limits.MemoryBytesMax);
        };
        registry.Disconnected += id => _ = (Find(id) as RespSqlClient)?.Close();
        registry.IsBusy = id => _isSqliteLoaded && _clients.Any(client => client.Value.IsBusy && client.Value.Inner?.Client.Id == id);
    }

    internal SqlLimits Limits { get; private set; }

    internal SqlThreads Threads { get; } = new();

    internal SettingValues Settings => _settings.Current;

    internal string LimitMessage =>
        $"{Settings.Get(SqlSettings.ConnectionsMax)} connections are already using SQL (sql-connections-max)";

    public string? Begin(SqlCall call)
    {
        // The session's pub/sub state (Broker) holds the reference to its connection.
        if (Find(call.Session.Id) is not RespSqlClient client && !TryAdd(client = new RespSqlClient(this, (ClientConnection)call.Session.Broker.Client!)))
            return $"BUSY {LimitMessage}; try again when one has closed";
        client.Begin(call);
        return null;
    }

    public bool TryCancel(long client) => Find(client)?.TryCancel() ?? false;

    public IReadOnlyList<RunningStatement> RunningOf(string user) =>
        [.. _clients.Values.Where(client => client.User == user).Select(static client => client.Running)
            .OfType<RunningStatement>().OrderBy(static running => running.Client)];

    internal SqlClient? Find(long id) => _clients.GetValueOrDefault(id);

    /// <summary>
    /// Cancels the statement of the connection with this cancel key. Only PostgreSQL protocol connections have one.
    /// </summary>
    internal void Cancel(CancelRequest key) => _clients.Values.OfType<PostgresClient>().FirstOrDefault(client => client.CancelKey == key)?.TryCancel();

    /// <summary>Registers a client. Returns false if <c>sql-connections-max</c> has been reached.</summary>
    internal bool TryAdd(SqlClient client)
    {
        lock (_gate)
            return _clients.Count < Settings.Get(SqlSettings.ConnectionsMax) && _clients.TryAdd(client.Id, client);
    }

    internal void Remove(SqlClient client) => _clients.TryRemove(client.Id, out _);

    /// <summary>
    /// Applies SQLite's memory limit. It is called on a SQL thread when a session opens, so that a node that runs no
    /// SQL never loads SQLite.
    /// </summary>
    internal void LimitMemory()
    {
        _isSqliteLoaded = true;
        SqliteMemory.Limit(Limits.MemoryBytesMax);
    }

    internal InnerConnection Connect(string address, string localAddress, CertificateIdentity? certificate) =>
        new(_open, _registry, address, localAddress, certificate);

    private static SqlLimits LimitsOf(SettingValues now) =>
        new() { TimeoutMs = now.Get(SqlSettings.TimeoutMs), RowsReadMax = now.Get(SqlSettings.RowsReadMax), MemoryBytesMax = now.Get(SqlSettings.MemoryMax) };
}
