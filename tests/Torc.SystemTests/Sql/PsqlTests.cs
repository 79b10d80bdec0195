using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Sql;

/// <summary>Tests the SQL port with psql, psycopg2 and node-postgres.</summary>
[Collection(SqlClusterTests.Name)]
public sealed class PsqlTests(SqlCluster shared)
{
    [SystemFact]
    public void A_table_is_described_with_its_key_and_its_indexed_columns() =>
        shared.Psql(1, @"\d customers").Split('\n').Select(static line => line.Trim()).ShouldBe(
    [
        "Table \"public.customers\"",
        "Column |           Type           | Collation | Nullable | Default",
        "--------+--------------------------+-----------+----------+---------",
        "id     | integer                  |           | not null |",
        "name   | character varying(40)    |           | not null |",
        "city   | text                     |           |          |",
        "active | boolean                  |           |          | true",
        "joined | timestamp with time zone |           |          |",
        "Indexes:",
        "\"customers_pkey\" PRIMARY KEY, btree (id)",
        "\"customers_search\" search (name, city, active)",
        "",
        "",
    ]);

    [SystemTheory]
    [InlineData(@"\d", "public|customers|table|default")]
    [InlineData(@"\dt pur*", "public|purchases|table|default")]
    [InlineData(@"\dt+ customers", "public|customers|table|default|permanent|heap||keys that begin with 'customers:'")]
    [InlineData(@"\d+ purchases", "total|numeric(10,2)||||plain|||")]
    [InlineData(@"\di", "public|customers_pkey|index|default|customers")]
    [InlineData(@"\d customers_pkey", "id|integer|yes|id")]
    [InlineData(@"\dn", "public|default")]
    [InlineData(@"\l", "torc|default|UTF8|C|C||libc|")]
    [InlineData(@"\du", "default||{}")]
    [InlineData(@"\dv \df \ds \dx \echo none", "none")]
    public void Backslash_commands_list_catalog_objects(string command, string line) => shared.Psql(2, command, "-At").Split('\n').ShouldContain(line);

    [SystemTheory]
    [InlineData("text", "", "1\ttab\\there\t1.50\n2\t\\N\t\\N\n3\tback\\\\slash\\nline\t-2.00\n")]
    [InlineData("csv", "csv header", "id,body,price\n1,\"a, \"\"b\"\"\nc\",1.50\n2,,\n3,\"\",-2.00\n")]
    public void A_file_is_copied_in_at_one_node_and_out_at_another(string format, string options, string rows)
    {
        using var directory = new TemporaryDirectory();
        (string inputFile, string outputFile) = (Path.Combine(directory.Path, "in"), Path.Combine(directory.Path, "out"));
        File.WriteAllText(inputFile, rows);

        shared.Psql(0, $"CREATE TABLE copied_{format} (id integer PRIMARY KEY, body text, price numeric(6,2));\n"
            + $"\\copy copied_{format} from '{inputFile}' {options}").ShouldBe("CREATE TABLE\nCOPY 3\n");
        shared.Psql(1, $"\\copy (SELECT * FROM copied_{format} ORDER BY id) to '{outputFile}' {options}").ShouldBe("COPY 3\n");

        File.ReadAllText(outputFile).ShouldBe(rows);
        shared.Psql(2, $"\\copy copied_{format} (id) to stdout").Split('\n').ShouldBe(["1", "2", "3", ""], ignoreOrder: true);
        shared.Psql(2, $"SELECT id FROM copied_{format} WHERE body IS NULL", "-At").ShouldBe("2\n");
    }

    [SystemFact]
    public void Catalog_queries_from_dashboards_and_drivers_work() => shared.Psql(
        0,
        """
        SELECT table_name FROM information_schema.tables WHERE table_name LIKE 'cus%' AND quote_ident(table_schema) IN (
            SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
            FROM generate_series(1, array_upper(string_to_array(current_setting('search_path'), ','), 1)) AS i, string_to_array(current_setting('search_path'), ',') s);
        SELECT udt_name, numeric_precision, numeric_scale FROM information_schema.columns WHERE table_name = (parse_ident('public."purchases"'))[2] AND column_name = 'total';
        SELECT typname, typinput = 'pg_catalog.array_in'::regproc FROM pg_type WHERE oid IN ('jsonb'::regtype, 'int[]'::regtype) ORDER BY oid;
        SELECT c.oid::regclass FROM pg_class c LEFT JOIN pg_description d ON d.objoid = c.oid AND d.classoid = 'pg_class'::regclass WHERE c.relkind = 'r' AND c.relname ~ '^pur';
        """,
        "-At").ShouldBe("customers\nnumeric|10|2\n_int4|t\njsonb|f\npurchases\n");

    [SystemFact]
    public void Rows_are_fetched_through_a_cursor() =>
        shared.Psql(0, "SELECT id FROM customers ORDER BY id;", "-At", "-v", "FETCH_COUNT=4")
            .ShouldBe("1\n2\n3\n4\n5\n6\n");

    [SystemFact]
    public void An_error_shows_its_position_in_the_statement() =>
        shared.TryPsql(0, "SELECT id FROM customer;").Errors.ShouldContain(
            "relation \"customer\" does not exist\nLINE 1: SELECT id FROM customer;\n                       ^");

    [SystemFact]
    public void Psycopg2_works() =>
        Tool.Run(Tool.Python, ["-B", Path.Combine(Tool.Scripts, "python", "sql.py"), .. shared.Ports])
        .ShouldSucceed().Output.Trim().ShouldBe("ok");

    [SystemFact]
    public void Node_postgres_works() => Tool.Run("node", [Path.Combine(Tool.Scripts, "node", "sql.js"), .. shared.Ports])
        .ShouldSucceed().Output.Trim().ShouldBe("ok");
}
