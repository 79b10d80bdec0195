using System.Data;
using Dapper;
using Npgsql;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Sql;

/// <summary>Tests Npgsql, which uses the extended query protocol and binary formats.</summary>
[Collection(SqlClusterTests.Name)]
public sealed class NpgsqlTests(SqlCluster shared)
{
    [SystemFact]
    public void Values_of_each_type_come_back_through_another_node()
    {
        (string Type, object Value)[] columns =
        [
            ("bigint PRIMARY KEY", long.MaxValue), ("smallint", (short)-7), ("integer", int.MinValue),
            ("boolean", true), ("real", 1.5f), ("double precision", 0.1), ("numeric(12,3)", -12345.678m),
            ("text", "grüße 🙂"), ("uuid", Guid.Parse("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11")),
            ("bytea", new byte[] { 0, 255, 39 }), ("date", new DateOnly(1999, 12, 31)),
            ("timestamp", new DateTime(2026, 2, 3, 4, 5, 6, 7, 8)), ("timestamptz", Shop.OpeningDate),
            ("interval", new TimeSpan(1, 2, 3, 4)), ("text[]", new[] { "a,b", "" }), ("integer[]", new[] { 1, 2 }),
        ];
        using NpgsqlConnection writer = shared.Open(0), reader = shared.Open(1);
        writer.Execute($"CREATE TABLE typed ({string.Join(", ", columns.Select(static (column, index) => $"c{index} {column.Type}"))})");
        using var insert = new NpgsqlCommand($"INSERT INTO typed VALUES ({string.Join(", ", columns.Select(static (_, index) => $"${index + 1}"))})", writer);
        insert.Parameters.AddRange(columns.Select(static column => new NpgsqlParameter { Value = column.Value }).ToArray());

        insert.ExecuteNonQuery().ShouldBe(1);

        using var select = new NpgsqlCommand("SELECT * FROM typed", reader);
        using NpgsqlDataReader rows = select.ExecuteReader();
        rows.Read().ShouldBeTrue();
        foreach ((int index, (_, object value)) in columns.Index())
            Assert.Equal(value, rows.GetValue(index));
        rows.Read().ShouldBeFalse();
    }

    [SystemFact]
    public void Dapper_reads_writes_and_rolls_back()
    {
        using NpgsqlConnection connection = shared.Open(2), other = shared.Open(0);
        connection.Execute("CREATE TABLE notes (id serial PRIMARY KEY, body text NOT NULL, stars integer DEFAULT 3)");

        connection.QuerySingle<int>("INSERT INTO notes (body) VALUES (@body) RETURNING id", new { body = "one" }).ShouldBe(1);
        connection.Execute("INSERT INTO notes (body, stars) VALUES (@body, @stars)",
            new[] { new { body = "two", stars = 5 }, new { body = "three", stars = 1 } }).ShouldBe(2);
        using (NpgsqlTransaction rolledBack = connection.BeginTransaction())
        {
            connection.Execute("DELETE FROM notes WHERE stars < @stars", new { stars = 4 }).ShouldBe(2);
            (Count(connection), Count(other)).ShouldBe((1, 3));
            rolledBack.Rollback();
        }
        using (NpgsqlTransaction committed = connection.BeginTransaction())
        {
            connection.Execute("UPDATE notes SET stars = stars + 1 WHERE body = ANY(@bodies)", new { bodies = new List<string> { "one", "two" } }).ShouldBe(2);
            committed.Commit();
        }

        other.Query<(string, int)>("SELECT body, stars FROM notes ORDER BY id").ShouldBe([("one", 4), ("two", 6), ("three", 1)]);
        using SqlMapper.GridReader both = other.QueryMultiple(
            "SELECT * FROM purchases WHERE customerid = @id ORDER BY id; SELECT name FROM customers WHERE id = @id",
            new { id = 4 });
        both.Read<Purchase>().ShouldBe(Shop.SeedCustomers[3].Purchases);
        both.ReadSingle<string>().ShouldBe("an_n");

        static int Count(NpgsqlConnection connection) => connection.ExecuteScalar<int>("SELECT count(*) FROM notes");
    }

    [SystemFact]
    public void An_error_has_a_code_and_a_position_and_leaves_the_connection_usable()
    {
        using NpgsqlConnection connection = shared.Open(1);
        using var prepared = new NpgsqlCommand("SELECT name FROM customers WHERE id = $1", connection) { Parameters = { new NpgsqlParameter { Value = 3 } } };
        prepared.Prepare();

        PostgresException error = Should.Throw<PostgresException>(() => connection.Execute("SELECT id, nmae FROM customers"));

        (error.SqlState, error.Position).ShouldBe((PostgresErrorCodes.UndefinedColumn, 12));
        Should.Throw<PostgresException>(() => connection.Execute("INSERT INTO customers (id, name) VALUES (1, 'again')"))
            .SqlState.ShouldBe(PostgresErrorCodes.UniqueViolation);
        Should.Throw<NpgsqlException>(() => connection.Execute("SELECT pg_sleep(30)", commandTimeout: 1)).InnerException.ShouldBeOfType<TimeoutException>();
        prepared.ExecuteScalar().ShouldBe("Bea");
    }

    /// <summary>
    /// Npgsql resets a pooled connection with DISCARD ALL, or with several separate statements if it has a prepared
    /// statement.
    /// </summary>
    [SystemTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_pooled_connection_has_its_settings_reset(bool prepares)
    {
        using var source = NpgsqlDataSource.Create(shared.ConnectionString(0));
        int first;
        using (NpgsqlConnection connection = source.OpenConnection())
        {
            using var command = new NpgsqlCommand("SELECT set_config('statement_timeout', '9s', false)", connection);
            if (prepares)
                command.Prepare();
            command.ExecuteScalar().ShouldBe("9s");
            first = connection.ProcessID;
        }

        using NpgsqlConnection again = source.OpenConnection();

        again.QuerySingle<(int, string)>("SELECT pg_backend_pid(), current_setting('statement_timeout')").ShouldBe((first, "0"));
    }

    [SystemFact]
    public void A_user_sees_only_the_tables_that_the_ACL_allows()
    {
        using RespClient client = shared.Cluster[0].Connect();
        client.Text("ACL", "SETUSER", "clerk", "on", ">secret", "%R~purchases:*", "+@all", "-@admin").ShouldBe("OK");
        using var source = NpgsqlDataSource.Create(new NpgsqlConnectionStringBuilder(shared.ConnectionString(0)) { Username = "clerk", Password = "secret" });

        using NpgsqlConnection connection = source.OpenConnection();

        connection.Query<(string, string)>("SELECT tablename, tableowner FROM pg_tables").ShouldBe([("purchases", "clerk")]);
        connection.ExecuteScalar<int>("SELECT count(*) FROM purchases").ShouldBe(15);
        Should.Throw<PostgresException>(() => connection.Execute("SELECT * FROM customers")).SqlState.ShouldBe(PostgresErrorCodes.InsufficientPrivilege);
        Should.Throw<PostgresException>(() => connection.Execute("DELETE FROM purchases")).SqlState.ShouldBe(PostgresErrorCodes.InsufficientPrivilege);
    }

    [SystemFact]
    public void Tools_find_tables_columns_and_keys()
    {
        using NpgsqlConnection connection = shared.Open(0);

        connection.PostgreSqlVersion.Major.ShouldBe(15);
        Column(connection.GetSchema("Tables"), "table_name").ShouldContain("purchases");
        Column(connection.GetSchema("Columns", [null, "public", "customers"]), "data_type").ShouldBe(
            ["integer", "character varying", "text", "boolean", "timestamp with time zone"], ignoreOrder: true);
        Column(connection.GetSchema("IndexColumns", [null, "public", "customers"]), "column_name")
            .ShouldBe(["id", "name", "city", "active"], ignoreOrder: true);
        connection.Query<string>("""
            SELECT k.column_name FROM information_schema.table_constraints c JOIN information_schema.key_column_usage k USING (constraint_name, table_schema)
            WHERE c.constraint_type = 'PRIMARY KEY' AND c.table_name = 'purchases'
            """).ShouldBe(["id"]);
        connection.Query<string>("SELECT format_type(atttypid, atttypmod) FROM pg_attribute "
            + "WHERE attrelid = 'public.purchases'::regclass AND attname = 'total'").ShouldBe(["numeric(10,2)"]);
        connection.QuerySingle<(int, bool)>("SELECT current_setting('server_version_num')::int / 100, to_regclass('nothing') IS NULL").ShouldBe((1500, true));

        static IEnumerable<string> Column(DataTable table, string name) => table.Rows.Cast<DataRow>().Select(row => (string)row[name]);
    }
}
