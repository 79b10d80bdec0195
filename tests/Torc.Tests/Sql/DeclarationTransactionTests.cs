using Torc.Sql;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>CREATE, ALTER and DROP TABLE inside a transaction.</summary>
public sealed class DeclarationTransactionTests : IDisposable
{
    private const string Replace = "DROP TABLE t; CREATE TABLE t (id serial PRIMARY KEY, n int)";
    private const string Create = "CREATE TABLE u (id serial PRIMARY KEY, n int); INSERT INTO u (n) VALUES (7)";
    private const string Columns = "SELECT table_name, column_name FROM information_schema.columns "
        + "WHERE table_schema = 'public' ORDER BY 1, ordinal_position";

    private readonly IndexedCluster _cluster = new(2, partitions: 16);
    private readonly LoopSql _sql, _other;

    public DeclarationTransactionTests()
    {
        (_sql, _other) = (new LoopSql(_cluster), new LoopSql(_cluster, node: 1));
        _sql.Run("CREATE TABLE t (id serial PRIMARY KEY, name text); INSERT INTO t (name) VALUES ('a'), ('b')");
    }

    public static TheoryData<string, string, string> Changes => new()
    {
        { $"{Replace}; INSERT INTO t (n) VALUES (7)", "SELECT * FROM t WHERE n > 0", "1|7" },
        { Create, "SELECT * FROM u JOIN t USING (id)", "1|7|a" },
        { $"{Create}; ALTER TABLE u ADD COLUMN m int; UPDATE u SET m = 8", "SELECT * FROM u", "1|7|8" },
        { $"{Create}; DROP TABLE u", Columns, "t|id;t|name" },
        { "ALTER TABLE t ADD COLUMN n int; UPDATE t SET n = 7 WHERE id = 1", "SELECT * FROM t WHERE n = 7", "1|a|7" },
        { $"ALTER TABLE t ADD COLUMN m int; {Replace}; {Replace}", Columns, "t|id;t|n" },
        { $"{Replace} WITH (type = 'json'); INSERT INTO t (n) VALUES (7)", "SELECT * FROM t", "1|7" },
        { "CREATE TABLE v (id int PRIMARY KEY, name text) WITH (prefix = 't:')", "SELECT max(name) FROM v", "b" },
    };

    [Theory]
    [MemberData(nameof(Changes))]
    public void Changes_are_private_until_the_commit(string change, string query, string rows)
    {
        _sql.Run($"BEGIN; {change}; {query}").ShouldBe(rows, _sql.Error?.Message);
        ShouldBeUnchanged(_other);
        _sql.Run("ROLLBACK");
        ShouldBeUnchanged(_sql);

        _sql.Run($"BEGIN; SAVEPOINT s; {change}; ROLLBACK TO s");
        ShouldBeUnchanged(_sql);
        _sql.Run($"{change}; COMMIT").ShouldBe("COMMIT", _sql.Error?.Message);
        _other.Run(query).ShouldBe(rows);
    }

    [Theory]
    [InlineData(Create, "u", "2")]
    [InlineData($"{Replace}; INSERT INTO t (n) VALUES (7)", "t", "2")]
    [InlineData(Replace, "t", "1")]
    public void Serial_numbers_continue_after_the_commit(string change, string table, string next)
    {
        _sql.Run($"BEGIN; {change}; COMMIT").ShouldBe("COMMIT");
        _other.Run($"INSERT INTO {table} (n) VALUES (8) RETURNING id").ShouldBe(next);
    }

    [Fact]
    public void A_row_conflict_leaves_the_schema_unchanged()
    {
        _sql.Run($"BEGIN; {Create}; {Replace}");
        _other.Run("UPDATE t SET name = 'c' WHERE id = 1");
        _sql.Run("COMMIT").ShouldBe("40001");
        _other.Run("UPDATE t SET name = 'a' WHERE id = 1");
        ShouldBeUnchanged(_other);
    }

    [Theory]
    [InlineData("CREATE TABLE u (n int)", "CREATE TABLE u (m int)")]
    [InlineData("ALTER TABLE t ADD COLUMN n int", "ALTER TABLE t ADD COLUMN n text")]
    public void Concurrent_DDL_makes_the_commit_fail_before_it_writes(string own, string other)
    {
        _sql.Run($"BEGIN; {own}; INSERT INTO t VALUES (9, 'x')").ShouldBe("INSERT 0 1");
        _other.Run(other);
        _sql.Run("COMMIT").ShouldBe("40001");
        _sql.Run("SELECT count(*) FROM t").ShouldBe("2");
    }

    [Fact]
    public void A_commit_with_an_unknown_outcome_warns_about_its_schema_changes()
    {
        _sql.Run($"BEGIN; {Create}; {Replace}");
        _sql.BeforeCall = static commands =>
        {
            if (commands.Contains("MULTI", StringComparison.Ordinal))
                throw new SqlException(SqlState.OutcomeUnknown, "timeout");
        };
        _sql.Run("COMMIT").ShouldBe("40003");
        _sql.Session.Notices.ShouldHaveSingleItem().Code.ShouldBe("01000");
        _other.Run(Columns).ShouldBe("t|id;t|name;u|id;u|n");
    }

    [Fact]
    public void A_new_table_that_cannot_be_removed_does_not_hide_the_conflict()
    {
        _sql.Run($"BEGIN; {Create}; UPDATE t SET name = 'c'");
        _other.Run("UPDATE t SET name = 'd'");
        _sql.BeforeCall = static commands =>
        {
            if (commands.Contains("FT.DROPINDEX", StringComparison.Ordinal))
                throw new SqlException(SqlState.NoPrivilege, "NOPERM");
        };
        _sql.Run("COMMIT").ShouldBe("40001");
        _sql.Session.Notices.ShouldHaveSingleItem().Message.ShouldContain("table \"u\" remains declared");
    }

    [Theory]
    [InlineData("-ft.dropindex", "DROP TABLE t")]
    [InlineData("-ft.dropindex", "BEGIN; DROP TABLE t; COMMIT")]
    [InlineData("-ft.create", $"BEGIN; {Replace}; COMMIT")]
    [InlineData("-ft.alter", "BEGIN; DELETE FROM t; ALTER TABLE t ADD COLUMN n int; COMMIT")]
    [InlineData("-incrby", $"BEGIN; DELETE FROM t; {Create}; COMMIT")]
    public void A_missing_permission_is_found_before_any_row_is_deleted(string rule, string statements)
    {
        _cluster.Call(0, "ACL", "SETUSER", "clerk", "on", ">secret", "+@all", "~*", rule).ShouldBe("+OK");
        _cluster[0].Call("AUTH", "clerk", "secret").ShouldBe("+OK");

        _sql.Run(statements).ShouldEndWith("42501");

        _other.Run("SELECT count(*) FROM t").ShouldBe("2");
    }

    public void Dispose()
    {
        _sql.Dispose();
        _other.Dispose();
    }

    private void ShouldBeUnchanged(LoopSql sql)
    {
        sql.Run(Columns).ShouldBe("t|id;t|name");
        sql.Run("SELECT * FROM t ORDER BY id").ShouldBe("1|a;2|b");
        _cluster[1].CallPipelined("DBSIZE", "GET t:#serial").ShouldBe(":3 $1 2");
    }
}
