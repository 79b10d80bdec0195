using Npgsql;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.SqlDifferential;

/// <summary>
/// Compares generated statements on three Torc nodes and on PostgreSQL: column names, types, values (numbers to 13
/// digits) and error codes.
/// </summary>
public sealed class SqlTwinTests
{
    private const int Rounds = 8, QueriesWithRowsMin = 300, DifferencesShownMax = 100;

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Slow)]
    public void Random_statements_match_PostgreSQL()
    {
        int seed = int.TryParse(Environment.GetEnvironmentVariable("TORC_SQL_SEED"), out int given) ? given : 1;
        int first = FreePorts.Take(3);
        using TorcCluster cluster = TorcCluster.Start(3, id => [$"--sql-port={first + id}"], "--durability=os");
        using var postgres = new PostgresServer();
        using NpgsqlConnection reference = Connect(postgres.Port, PostgresServer.User), one = Connect(first), two = Connect(first + 1), three = Connect(first + 2);
        NpgsqlConnection[] nodes = [one, two, three];
        foreach ((string own, string other) in RandomSql.Definitions(isTorc: true).Zip(RandomSql.Definitions(isTorc: false)))
        {
            SqlAnswer.Of(one, own, isText: true).Error.ShouldBeNull();
            SqlAnswer.Of(reference, other, isText: true).Error.ShouldBeNull();
        }
        Wait.Until("all nodes to know the tables",
            () => nodes.All(static node =>
            SqlAnswer.Of(node, "SELECT 1 FROM sales, docs, shops", isText: true).Error is null));
        List<string> differences = [];
        int withRows = 0;

        foreach ((int number, string statement) in new RandomSql(seed, SqlGrammar.Rules).Statements(Rounds).Index())
        {
            bool isText = number % 2 == 0;
            SqlAnswer expected = SqlAnswer.Of(reference, statement, isText);
            withRows += expected.Rows.Count > 0 && expected.Head.EndsWith("-1 changed", StringComparison.Ordinal) ? 1 : 0;
            if (SqlAnswer.Of(nodes[number % nodes.Length], statement, isText).DifferenceTo(
                expected, statement.EndsWith(SqlGrammar.Ordered, StringComparison.Ordinal)) is { } difference)
                differences.Add($"{number}: {statement}\n    gave {difference}");
        }

        Assert.True(differences.Count == 0,
            $"TORC_SQL_SEED={seed}: {differences.Count} differences\n{string.Join('\n', differences.Take(DifferencesShownMax))}");
        withRows.ShouldBeGreaterThanOrEqualTo(QueriesWithRowsMin);
    }

    internal static NpgsqlConnection Connect(int port, string user = "default")
    {
        var connection = new NpgsqlConnection($"Host=127.0.0.1;Port={port};Username={user};Database=postgres;Pooling=false");
        connection.Open();
        return connection;
    }
}
