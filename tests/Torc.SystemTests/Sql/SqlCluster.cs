using Npgsql;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Sql;

/// <summary>
/// A fixture of three nodes with PostgreSQL ports, which start on first use. They contain the <see cref="Shop"/>
/// tables, which tests must not modify.
/// </summary>
public sealed class SqlCluster : IDisposable
{
    private const int Count = 3;

    private readonly int _firstPort = FreePorts.Take(Count);
    private TorcCluster? _cluster;

    internal TorcCluster Cluster
    {
        get
        {
            if (_cluster is null)
            {
                _cluster = TorcCluster.Start(Count, node => [$"--sql-port={_firstPort + node}"], "--durability=os");
                Psql(0, Shop.Script);
            }
            return _cluster;
        }
    }

    internal IEnumerable<string> Ports => Cluster.Nodes.Select(node => $"{PortOf(node.Id)}");

    /// <summary>Returns a connection string that keeps Npgsql's defaults, including pooling and type loading.</summary>
    internal string ConnectionString(int node) => $"Host=127.0.0.1;Port={PortOf(node)};Username=default;Database=torc";

    internal NpgsqlConnection Open(int node)
    {
        var connection = new NpgsqlConnection(ConnectionString(node));
        connection.Open();
        return connection;
    }

    /// <summary>Runs a script with psql, asserts that it succeeds, and returns its output.</summary>
    internal string Psql(int node, string script, params string[] options) =>
        TryPsql(node, script, options).ShouldSucceed().Output;

    internal ToolResult TryPsql(int node, string script, params string[] options) =>
        Tool.RunWithInput(script + "\n", "psql", ["-X", "-v", "ON_ERROR_STOP=1", .. options,
            $"host=127.0.0.1 port={PortOf(node)} user=default dbname=torc client_encoding=UTF8"]);

    public void Dispose()
    {
        NpgsqlConnection.ClearAllPools();
        _cluster?.Dispose();
    }

    private int PortOf(int node) => _firstPort + Cluster[node].Id;
}

[CollectionDefinition(Name)]
public sealed class SqlClusterTests : ICollectionFixture<SqlCluster>
{
    public const string Name = "cluster for SQL";
}
