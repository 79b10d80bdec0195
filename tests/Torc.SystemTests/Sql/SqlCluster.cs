using Npgsql;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Sql;

/// <summary>Three nodes with a port for PostgreSQL's clients each, started when the first test asks for one. They have the tables of <see cref="Shop"/>, which no test changes.</summary>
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

    /// <summary>All else is Npgsql's default, so it pools connections and loads the types.</summary>
    internal string ConnectionString(int node) => $"Host=127.0.0.1;Port={PortOf(node)};Username=default;Database=torc";

    internal NpgsqlConnection Open(int node)
    {
        var connection = new NpgsqlConnection(ConnectionString(node));
        connection.Open();
        return connection;
    }

    /// <summary>What psql prints for a script that has no error.</summary>
    internal string Psql(int node, string script, params string[] options) => TryPsql(node, script, options).ShouldSucceed().Output;

    internal ToolResult TryPsql(int node, string script, params string[] options) =>
        Tool.RunWithInput(script + "\n", "psql", ["-X", "-v", "ON_ERROR_STOP=1", .. options, $"host=127.0.0.1 port={PortOf(node)} user=default dbname=torc client_encoding=UTF8"]);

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
