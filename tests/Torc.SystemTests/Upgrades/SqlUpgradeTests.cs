using Npgsql;
using Torc.Core.Maps;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.SqlDifferential;

namespace Torc.SystemTests.Upgrades;

/// <summary>
/// SQL gives exact answers or an error while one node still runs the second release (commit 5bbd9a3a), and after that
/// node's upgrade.
/// </summary>
public sealed class SqlUpgradeTests
{
    private const int Nodes = 3, Old = 0, New = 1;
    private const string Columns = "(id int PRIMARY KEY, amount numeric, name text, term interval, terms interval[])";
    private const string Rows = "SELECT n, (n * 7 % 300) || '.10', 'name ' || (1000 - n), n || ' hours'";

    private static readonly string[] Tables = ["by_old", "by_new"];

    private int _firstPort;

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.SqlValues)]
    public void Answers_are_exact_during_and_after_a_rolling_upgrade()
    {
        _firstPort = FreePorts.Take(Nodes);
        using TorcCluster cluster = TorcCluster.Prepare(Nodes, node => [$"--sql-port={_firstPort + node}"]);
        cluster[Old].Released = ReleasedBuild.Second;
        cluster.StartAll();
        Run(Old, $"CREATE TABLE by_old {Columns}; {Fill("by_old")}").ShouldBe("");
        Run(New, $"BEGIN; CREATE TABLE by_new {Columns}; {Fill("by_new")}; COMMIT").ShouldBe("");
        foreach (string table in Tables)
        {
            Wait.Until($"all nodes to know {table}", () =>
                cluster.Nodes.All(node => Run(node.Id, $"SELECT count(*) FROM {table}") == "300"));
            CheckDuringUpgrade(table);
            CheckAnswers(New, table);
        }

        cluster[Old].StopCleanly();
        cluster[Old].Released = null;
        cluster[Old].Restart();
        foreach (TorcNode node in cluster.Nodes)
            Wait.Until($"node {node.Id} to reach the newest level", () => node.Level == ClusterLevel.Newest);
        foreach (TorcNode node in cluster.Nodes)
            Array.ForEach(Tables, table => CheckAnswers(node.Id, table));
        Run(Old, "UPDATE by_new SET term = '1 year' WHERE id = 1").ShouldBe("");
        Run(New, "SELECT date '2023-01-01' + max(term) FROM by_new").ShouldBe("2024-01-01 00:00:00");
        Run(Old, "UPDATE by_old SET term = '1 year' WHERE id = 1").ShouldBe("0A000");
    }

    private static string Fill(string table) => $"INSERT INTO {table} SELECT a, b::numeric, c, d::interval "
        + $"FROM ({Rows} FROM generate_series(1, 300) n) AS s (a, b, c, d)";

    private void CheckDuringUpgrade(string table)
    {
        Run(New, $"UPDATE {table} SET term = '1 year' WHERE id = 1").ShouldBe("0A000");
        Run(New, $"UPDATE {table} SET terms = ARRAY[interval '1 year'] WHERE id = 1").ShouldBe("0A000");
        Run(New, $"UPDATE {table} SET amount = 7.10000000000000000001 WHERE id = 2").ShouldBe("");
        Run(Old, $"SELECT count(term), max(term) FROM {table}").ShouldBe("300|12 days 12:00:00");
        Run(Old, $"SELECT id FROM {table} WHERE term = '36 hours'").ShouldBe("36");
        Run(Old, $"SELECT id FROM {table} ORDER BY amount DESC LIMIT 2").ShouldBe("257;214");
    }

    private void CheckAnswers(int node, string table)
    {
        string Select(string list, string rest = "") => Run(node, $"SELECT {list} FROM {table} {rest}");

        Select("sum(amount)").ShouldBe("44873.00000000000000000001");
        Select("id", "WHERE amount > 7.1 AND amount < 8").ShouldBe("2");
        Select("id", "WHERE amount = 7.1").ShouldBe("1");
        Select("id", "WHERE amount >= 7 ORDER BY amount LIMIT 2").ShouldBe("1;2");
        Select("id", "ORDER BY amount DESC LIMIT 2").ShouldBe("257;214");
        Select("id", "ORDER BY name DESC LIMIT 2").ShouldBe("1;2");
        Select("id", "ORDER BY id DESC LIMIT 2").ShouldBe("300;299");
        Select("id", "WHERE term = '36 hours'").ShouldBe("36");
        Select("id, term", "ORDER BY term DESC LIMIT 1").ShouldBe("300|12 days 12:00:00");
    }

    /// <summary>Returns the rows as "1|a;2|b", or the SQLSTATE of the error.</summary>
    private string Run(int node, string statement)
    {
        using var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={_firstPort + node};Username=default;Database=torc;Pooling=false");
        connection.Open();
        SqlAnswer answer = SqlAnswer.Exact(connection, statement);
        return answer.Error is null
            ? string.Join(';', answer.Rows.Select(static row => string.Join('|', row)))
            : answer.Head;
    }
}
