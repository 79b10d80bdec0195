using System.Text;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;
using Torc.Tests.Sql.Wire;

namespace Torc.Tests.Sql;

public sealed class ChangeTests : IDisposable
{
    private readonly IndexedCluster _cluster = new(3, partitions: 16);
    private readonly LoopSql _sql, _other;

    public ChangeTests()
    {
        (_sql, _other) = (new LoopSql(_cluster), new LoopSql(_cluster, node: 1));
        _sql.Run("CREATE TABLE t (id serial PRIMARY KEY, name varchar(3) NOT NULL, n int DEFAULT 5); "
            + "INSERT INTO t (name) VALUES ('a'), ('b')").ShouldBe("INSERT 0 2", _sql.Error?.Message);
    }

    private LoopNode Redis => _cluster[2];

    [Fact]
    public void SQL_writes_preserve_extra_hash_fields_TTLs_and_unrelated_keys()
    {
        Redis.CallPipelined("HGET t:2 n", "HSET t:1 note kept", "EXPIRE t:1 100", "HSET t:1:cart name no", "SET t:9 foreign").ShouldBe("$1 5 :1 :1 :1 +OK");
        _sql.Run("UPDATE t SET n = NULL, name = name || 'x' WHERE id = $1 RETURNING *", "1").ShouldBe("1|ax|∅");
        Redis.CallPipelined("HMGET t:1 name n note", "PERSIST t:1").ShouldBe("*3 $2 ax $-1 $4 kept :1");
        _sql.Run("INSERT INTO t VALUES (9, 'c')").ShouldBe("23505");
        _sql.Run("UPDATE t SET id = 3 WHERE id = 2; DELETE FROM t WHERE n IS NULL RETURNING name").ShouldBe("ax");
        Redis.Call("EXISTS", "t:1", "t:2", "t:3").ShouldBe(":1");
        _sql.Run("DROP TABLE t").ShouldBe("DROP TABLE");
        Redis.Call("DBSIZE").ShouldBe(":2");
    }

    [Theory]
    [InlineData("INSERT INTO t VALUES (7, 'c'), (1, 'd')", "23505")]
    [InlineData("INSERT INTO t VALUES (7, 'c'), (7, 'd')", "23505")]
    [InlineData("INSERT INTO t VALUES (7, 'c'), (8, NULL)", "23502")]
    [InlineData("INSERT INTO t (id) VALUES (7)", "23502")]
    [InlineData("INSERT INTO t VALUES (7, 'long')", "22001")]
    [InlineData("INSERT INTO t VALUES (7, 'c', true)", "42804")]
    [InlineData("UPDATE t SET n = 1 / (2 - id)", "22012")]
    [InlineData("UPDATE t SET n = n * 2147483647", "22003")]
    [InlineData("UPDATE t SET id = 1", "23505")]
    [InlineData("BEGIN READ ONLY; DELETE FROM t", "25006")]
    public void A_statement_that_fails_changes_nothing(string text, string code)
    {
        _sql.Run(text).ShouldBe(code);
        _other.Run("SELECT * FROM t ORDER BY id").ShouldBe("1|a|5;2|b|5");
    }

    [Fact]
    public void ON_CONFLICT_skips_or_updates_a_duplicate_key()
    {
        _sql.Run("INSERT INTO t VALUES (1, 'x', 1), (3, 'c', DEFAULT), (3, 'd', 0) ON CONFLICT DO NOTHING").ShouldBe("INSERT 0 1");
        _sql.Run("INSERT INTO t AS old VALUES (1, 'x', 1), (2, 'y', 0), (4, 'z', 4) "
            + "ON CONFLICT (id) DO UPDATE SET n = old.n + excluded.n WHERE excluded.n > 0").ShouldBe("INSERT 0 2");
        _sql.Run("UPDATE t SET n = t.n * v.by FROM (VALUES ('z', 10)) v(name, by) WHERE v.name = t.name; "
            + "SELECT * FROM t ORDER BY id").ShouldBe("1|a|6;2|b|5;3|c|5;4|z|40");
    }

    /// <summary>
    /// UPDATE is implemented with WATCH and MULTI/EXEC. Another client increments a row just before the WATCH or just
    /// before the EXEC.
    /// </summary>
    [Theory]
    [InlineData("WATCH", 2)]
    [InlineData("EXEC", 2)]
    [InlineData("WATCH", 2_500)]
    [InlineData("EXEC", 2_500)]
    public void No_update_is_lost_or_applied_twice(string before, int rows)
    {
        _sql.Run($"INSERT INTO t (name) SELECT 'c' FROM generate_series(3, {rows})").ShouldBe($"INSERT 0 {rows - 2}", _sql.Error?.Message);
        int added = 0;
        _sql.BeforeCall = sent =>
        {
            if (added < 4 && sent.Contains($"\n{before}\r", StringComparison.Ordinal) && sent.Contains("\nt:2\r", StringComparison.Ordinal))
                Redis.CallAndWait("HINCRBY", "t:2", "n", "100").ShouldBe($":{5 + (100 * ++added)}");
        };
        _sql.Run("UPDATE t SET n = n + 1").ShouldBe($"UPDATE {rows}", _sql.Error?.Message);
        _other.Run("SELECT n, count(*) FROM t GROUP BY n ORDER BY n").ShouldBe($"6|{rows - 1};406|1");
    }

    [Fact]
    public void A_transaction_becomes_visible_to_others_when_it_commits()
    {
        _sql.Run("BEGIN; UPDATE t SET n = n - 1 WHERE id = 1; SAVEPOINT s; DELETE FROM t; SELECT nope").ShouldBe("42703");
        _sql.Run("SELECT 1").ShouldBe("25P02");
        _sql.Run("ROLLBACK TO s; UPDATE t SET n = n + 1 WHERE id = 2; SELECT n FROM t ORDER BY id").ShouldBe("4;6");
        _other.Run("SELECT n FROM t ORDER BY id").ShouldBe("5;5");
        _sql.Run("COMMIT").ShouldBe("COMMIT");
        _sql.Run("BEGIN; DELETE FROM t; ROLLBACK; BEGIN; DELETE FROM t; SELECT nope").ShouldBe("42703");
        _sql.Run("COMMIT").ShouldBe("ROLLBACK");
        _other.Run("SELECT n FROM t ORDER BY id").ShouldBe("4;6");
    }

    [Theory]
    [InlineData("UPDATE t SET n = 0 WHERE id = 1", "UPDATE t SET n = 9 WHERE id = 1", "40001")]
    [InlineData("INSERT INTO t VALUES (7, 'c')", "INSERT INTO t VALUES (7, 'd')", "40001")]
    [InlineData("SELECT * FROM t ORDER BY id LIMIT 1 FOR UPDATE", "DELETE FROM t WHERE id = 1", "40001")]
    [InlineData("SELECT * FROM t WHERE id = 1", "DELETE FROM t WHERE id = 1", "COMMIT")]
    public void A_commit_fails_atomically_if_a_row_that_it_wrote_or_locked_has_changed(string own, string other, string outcome)
    {
        _sql.Run($"BEGIN; {own}; UPDATE t SET name = 'new' WHERE id = 2").ShouldBe("UPDATE 1", _sql.Error?.Message);
        _other.Run(other).ShouldEndWith(" 1");
        _sql.Run("COMMIT").ShouldBe(outcome);
        (_sql.Session.Status, _sql.Run("SELECT name FROM t WHERE id = 2")).ShouldBe(('I', outcome == "COMMIT" ? "new" : "b"));
    }

    [Theory]
    [InlineData("TRUNCATE t; SELECT count(*) FROM t", "0")]
    [InlineData("DROP TABLE t; SELECT count(*) FROM pg_tables", "0")]
    [InlineData("DROP TABLE t; SELECT count(*) FROM t", "42P01")]
    public void A_rollback_undoes_truncate_and_drop(string text, string seen)
    {
        _sql.Run($"BEGIN; {text}").ShouldBe(seen, _sql.Error?.Message);
        _other.Run("SELECT id FROM t ORDER BY id").ShouldBe("1;2");
        _sql.Run("ROLLBACK; INSERT INTO t (name) VALUES ('c'); SELECT id FROM t ORDER BY id").ShouldBe("1;2;3");
    }

    [Fact]
    public void Truncate_and_drop_take_effect_at_the_commit()
    {
        _sql.Run("BEGIN; INSERT INTO t VALUES (8, 'c'); TRUNCATE t; INSERT INTO t VALUES (2, 'd')");
        _sql.Run("SAVEPOINT s; DROP TABLE t; ROLLBACK TO s; COMMIT").ShouldBe("COMMIT", _sql.Error?.Message);
        _other.Run("SELECT * FROM t").ShouldBe("2|d|5");
        _sql.Run("BEGIN; DROP TABLE t; COMMIT").ShouldBe("COMMIT", _sql.Error?.Message);
        Redis.CallPipelined("DBSIZE", "FT._LIST").ShouldBe(":0 *0");
    }

    [Theory]
    [InlineData("SELECT 1", "7\tx\n1\ty\n")]
    [InlineData("SELECT 1", "7\tx\n7\ty\n")]
    [InlineData("SELECT 1", "7\tx\n9\ty\n")]
    [InlineData("BEGIN", "7\tx\n1\ty\n")]
    public void COPY_refuses_a_duplicate_key(string before, string lines)
    {
        Redis.Call("SET", "t:9", "foreign");
        using var client = new PostgresTestClient { Store = _sql };
        client.Query($"{before}; COPY t (id, name) FROM STDIN");
        client.Exchange(PostgresTestClient.Message('d', Encoding.UTF8.GetBytes(lines)), PostgresTestClient.Message('c'))
            .ShouldStartWith("E(23505)");
        _other.Run("SELECT id, name FROM t ORDER BY id").ShouldBe("1|a;2|b");
    }

    [Fact]
    public void Updating_a_JSON_document_preserves_its_other_members_and_its_TTL()
    {
        _cluster.Call(2, "FT.CREATE", "sessions", "ON", "STRING", "PREFIX", "1", "s:", "SCHEMA", "$.user.name", "AS", "name", "TAG").ShouldBe("+OK");
        Redis.Call("SET", "s:a", """{"user":{"name":"ada","id":12345678901234567890},"<":1.0}""", "EX", "100").ShouldBe("+OK");
        _sql.Run("UPDATE sessions SET name = $1 WHERE name = 'ada'", "o'\"").ShouldBe("UPDATE 1", _sql.Error?.Message);
        Redis.CallPipelined("GET s:a", "PERSIST s:a").ShouldEndWith("""{"user":{"name":"o'\"","id":12345678901234567890},"<":1.0} :1""");
    }

    public void Dispose()
    {
        _sql.Dispose();
        _other.Dispose();
    }
}
