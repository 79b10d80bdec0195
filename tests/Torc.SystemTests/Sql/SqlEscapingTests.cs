using Npgsql;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Sql;

/// <summary>
/// Tests against injection. User text passes through PostgreSQL syntax, SQLite syntax, JSON paths, key patterns and
/// index queries, and none of them may interpret it as syntax.
/// </summary>
[Collection(SqlClusterTests.Name)]
public sealed class SqlEscapingTests(SqlCluster shared)
{
    private const string Payload = "x'); DROP TABLE customers; -- \"; /* \\' $1 $$ ?1 `[ */ @city:{Oslo|*} -(a) => %_ $..a\\";

    private static readonly string[] Texts =
    [
        Payload, "'", "''", "\"", "\\", "\\N", "\\.", "' OR '1'='1", "; SELECT 1", "--", "/*", "a\nb\r\tc", "*", "%",
        "_", "a*", "a,b", "a", "A", " a ", "", "} | @body:{*", "$.a[0]", "NULL", "é🙂",
    ];

    [SystemTheory]
    [InlineData("port")]
    [InlineData("command")]
    public void Special_characters_are_preserved_in_parameters_literals_keys_and_patterns(string entryPoint)
    {
        string table = $"texts_{entryPoint}";
        Run(entryPoint, $"CREATE TABLE {table} (id text PRIMARY KEY, body text, literal text)");
        foreach (string text in Texts)
            Run(entryPoint, $"INSERT INTO {table} VALUES ($1, $1, {Literal(text)})", text);

        foreach (string text in Texts)
        {
            string pattern = text.Replace("\\", "\\\\").Replace("%", "\\%").Replace("_", "\\_");
            Run(entryPoint, $"SELECT * FROM {table} WHERE id = $1", text).ShouldBe([text, text, text]);
            Run(entryPoint, $"SELECT id FROM {table} WHERE body = {Literal(text)}").ShouldBe([text]);
            Run(entryPoint, $"SELECT id FROM {table} WHERE literal IN ($1, 'none') "
                + $"AND body = E{Literal(text.Replace("\\", "\\\\"))} AND id = $q${text}$q$", text).ShouldBe([text]);
            Run(entryPoint, $"SELECT id FROM {table} WHERE body LIKE $1", pattern + "%")
                .ShouldBe(Texts.Where(other => other.StartsWith(text, StringComparison.Ordinal)), ignoreOrder: true);
            Run(entryPoint, $"SELECT id FROM {table} WHERE id LIKE {Literal($"%{pattern}%")}")
                .ShouldBe(Texts.Where(other => other.Contains(text, StringComparison.Ordinal)), ignoreOrder: true);
        }

        Run(entryPoint, $"UPDATE {table} SET body = body || $1 WHERE literal = $1 RETURNING body", Payload).ShouldBe([Payload + Payload]);
        Run(entryPoint, $"DELETE FROM {table} WHERE body = $1 RETURNING id", "*").ShouldBe(["*"]);
        Run(entryPoint, $"SELECT id FROM {table}").ShouldBe(Texts.Except(["*"]), ignoreOrder: true);
        using RespClient client = shared.Cluster[2].Connect();
        client.Text("EXISTS", $"{table}:{Payload}").ShouldBe("1");
    }

    [SystemTheory]
    [InlineData("port")]
    [InlineData("command")]
    public void Special_characters_are_preserved_in_identifiers_prefixes_and_defaults(string entryPoint)
    {
        (string name, string column, string prefix) = (entryPoint + Payload, Identifier(Payload), Payload + entryPoint);
        string table = Identifier(name);
        using RespClient client = shared.Cluster[2].Connect();
        Run(entryPoint, $"CREATE TABLE {table} (id text PRIMARY KEY, {column} text DEFAULT {Literal(Payload)}) WITH (prefix = {Literal(prefix)})");

        Run(entryPoint, $"INSERT INTO {table} (id) VALUES ('one')");
        Run(entryPoint, $"INSERT INTO {table} (id, {column}) VALUES ('two', 'other')");

        Run(entryPoint,
            $"WITH {column} AS (SELECT {column}, id AS {table} FROM {table} WHERE {table}.{column} = $1) "
            + $"SELECT {table}, {column} FROM {column} ORDER BY {table}", Payload).ShouldBe(["one", Payload]);
        client.Text("HGET", prefix + "one", Payload).ShouldBe(Payload);
        Run(entryPoint, $"SELECT {column} FROM {Identifier(prefix + "*")} GROUP BY {column} ORDER BY 1").ShouldBe(["other", Payload]);
        Run(entryPoint, "SELECT column_name, column_default FROM information_schema.columns "
            + "WHERE table_name = $1 AND ordinal_position = 2", name).ShouldBe([Payload, Literal(Payload)]);
        Run(entryPoint, "SELECT quote_ident($1)::regclass::text, set_config('application_name', $1, true)", name).ShouldBe([table, name]);
        shared.Psql(1, $"\\d {entryPoint}x*").ShouldContain($"search ({column})");
        Run(entryPoint, $"DROP TABLE {table}");
        Run(entryPoint, "SELECT tablename FROM pg_tables WHERE tablename IN ($1, 'customers')", name).ShouldBe(["customers"]);
    }

    [SystemTheory]
    [InlineData("text")]
    [InlineData("csv")]
    public void Special_characters_are_preserved_by_COPY(string format)
    {
        using NpgsqlConnection connection = shared.Open(0);
        foreach (string table in (string[])["first", "second"])
            Run("port", $"CREATE TABLE {table}_{format} (body text PRIMARY KEY)");
        string input = string.Concat(Texts.Select(text => format == "csv"
            ? Identifier(text) + "\n"
            : text.Replace("\\", "\\\\").Replace("\n", "\\n").Replace("\r", "\\r").Replace("\t", "\\t") + "\n"));

        CopyIn("first", input);
        string exported;
        using (TextReader reader = connection.BeginTextExport($"COPY first_{format} TO STDOUT (FORMAT {format})"))
            exported = reader.ReadToEnd();
        CopyIn("second", exported);

        Run("command", $"SELECT body FROM second_{format}").ShouldBe(Texts, ignoreOrder: true);

        void CopyIn(string table, string rows)
        {
            using TextWriter writer = connection.BeginTextImport($"COPY {table}_{format} FROM STDIN (FORMAT {format})");
            writer.Write(rows);
        }
    }

    private static string Literal(string text) => $"'{text.Replace("'", "''")}'";

    private static string Identifier(string text) => $"\"{text.Replace("\"", "\"\"")}\"";

    /// <summary>Runs a statement through the PostgreSQL port or TORC.SQL, and returns the values of all rows.</summary>
    private List<string?> Run(string entryPoint, string statement, params string[] parameters)
    {
        if (entryPoint == "command")
        {
            using RespClient client = shared.Cluster[1].Connect();
            RespValue reply = client.Call(["TORC.SQL", statement, .. parameters]);
            reply.IsError.ShouldBeFalse($"{statement}: {reply}");
            return [.. reply["rows"]!.Items.SelectMany(static row => row.Items).Select(RespClient.TextOf)];
        }
        using NpgsqlConnection connection = shared.Open(0);
        using var batch = new NpgsqlBatch(connection) { BatchCommands = { new NpgsqlBatchCommand(statement) } };
        batch.BatchCommands[0].Parameters.AddRange(parameters.Select(static text => new NpgsqlParameter { Value = text }).ToArray());
        using NpgsqlDataReader rows = batch.ExecuteReader();
        List<string?> values = [];
        while (rows.Read())
            values.AddRange(Enumerable.Range(0, rows.FieldCount).Select(rows.GetString));
        return values;
    }
}
