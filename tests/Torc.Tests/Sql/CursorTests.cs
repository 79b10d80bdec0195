using Torc.Sql;
using Torc.Sql.Sqlite;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Sql.Wire;
using static Torc.Tests.Sql.Wire.PostgresTestClient;

namespace Torc.Tests.Sql;

public sealed class CursorTests : IDisposable
{
    private const string Rows = "SELECT id FROM t ORDER BY id";

    private readonly LoopSql _sql = new(new IndexedCluster(1));

    public CursorTests() => _sql.Run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 9)");

    [Fact]
    public void A_cursor_returns_each_row_once_while_other_statements_run()
    {
        _sql.Run("BEGIN");
        _sql.Run("DECLARE c NO SCROLL CURSOR FOR SELECT id FROM t WHERE id > $1 ORDER BY id", "1");
        _sql.Run("FETCH c").ShouldBe("2", _sql.Error?.Message);
        _sql.Run("SELECT count(*) FROM t; FETCH FORWARD 2 FROM c").ShouldBe("3;4");
        _sql.Run("MOVE 3 IN c").ShouldBe("MOVE 3");
        _sql.Run("FETCH ALL c").ShouldBe("8;9");
        _sql.Run("FETCH NEXT FROM c").ShouldBe("");
    }

    [Fact]
    public void The_time_limit_applies_to_each_fetch()
    {
        _sql.Run("SET statement_timeout = 1000; BEGIN; DECLARE c CURSOR FOR SELECT id FROM t");
        _sql.Sleep(2_000);
        _sql.Run("MOVE ALL c").ShouldBe("MOVE 9");
    }

    [Theory]
    [InlineData($"BEGIN; DECLARE c CURSOR FOR {Rows}; COMMIT", "34000")]
    [InlineData($"BEGIN; DECLARE c CURSOR FOR {Rows}; CLOSE c", "34000")]
    [InlineData($"BEGIN; SAVEPOINT s; DECLARE c CURSOR FOR {Rows}; ROLLBACK TO s", "34000")]
    [InlineData($"BEGIN; DECLARE c CURSOR FOR {Rows}; SAVEPOINT s; ROLLBACK TO s", "1")]
    [InlineData($"BEGIN; DECLARE c CURSOR WITH HOLD FOR {Rows}; COMMIT; BEGIN; ROLLBACK", "1")]
    [InlineData($"BEGIN; DECLARE c CURSOR WITH HOLD FOR {Rows}; ROLLBACK", "34000")]
    [InlineData($"DECLARE c CURSOR WITH HOLD FOR {Rows}; DISCARD ALL", "34000")]
    public void A_cursor_lives_as_long_as_in_postgresql(string before, string fetched)
    {
        _sql.Run(before);
        _sql.Error.ShouldBeNull();
        _sql.Run("FETCH c").ShouldBe(fetched);
    }

    [Theory]
    [InlineData($"DECLARE c CURSOR FOR {Rows}", "25P01")]
    [InlineData($"BEGIN; DECLARE c SCROLL CURSOR FOR {Rows}", "0A000")]
    [InlineData($"BEGIN; DECLARE c CURSOR FOR {Rows}; DECLARE c CURSOR FOR {Rows}", "42P03")]
    [InlineData("FETCH PRIOR FROM c", "0A000")]
    [InlineData("FETCH -1 FROM c", "0A000")]
    public void Misuse_is_refused(string text, string code) => _sql.Run(text).ShouldBe(code);

    [Fact]
    public void A_cursor_that_failed_does_not_look_finished()
    {
        _sql.Run("DECLARE c CURSOR WITH HOLD FOR SELECT 1 / (id - 5) FROM t; FETCH ALL c").ShouldBe("22012");
        _sql.Run("FETCH c").ShouldBe("34000");
    }

    [Theory]
    [InlineData("BEGIN", "INSERT INTO t VALUES (10)")]
    [InlineData("BEGIN", "UPDATE t SET id = id + 100")]
    [InlineData("BEGIN", "EXPLAIN ANALYZE DELETE FROM t WHERE id > 5")]
    [InlineData("BEGIN", "TRUNCATE t")]
    [InlineData("BEGIN", "DROP TABLE t; COMMIT")]
    [InlineData("SELECT 1", "DELETE FROM t")]
    [InlineData("SELECT 1", "DROP TABLE t")]
    [InlineData("CREATE TABLE same (id int PRIMARY KEY) WITH (prefix = 't:')", "DELETE FROM same")]
    public void A_cursor_does_not_see_later_writes_of_its_session(string before, string write)
    {
        _sql.Run($"{before}; DECLARE fresh CURSOR WITH HOLD FOR {Rows}");
        _sql.Run("DECLARE begun CURSOR WITH HOLD FOR SELECT 0 UNION ALL SELECT count(*) + max(id) FROM t");
        _sql.Run("FETCH begun").ShouldBe("0");
        _sql.Run(write);
        _sql.Error.ShouldBeNull();
        _sql.Run("FETCH ALL fresh").ShouldBe("1;2;3;4;5;6;7;8;9");
        _sql.Run("FETCH ALL begun").ShouldBe("18");
    }

    [Fact]
    public void A_cursor_over_the_catalog_does_not_see_later_tables() =>
        _sql.Run("BEGIN; DECLARE c CURSOR FOR SELECT tablename FROM pg_tables; CREATE TABLE u (n int); FETCH ALL c")
            .ShouldBe("t");

    [Fact]
    public void An_error_of_a_cursor_is_reported_by_the_fetch_that_reaches_it()
    {
        _sql.Run($"BEGIN; DECLARE c CURSOR FOR SELECT 4 / (id - 3) FROM ({Rows} LIMIT 9) s");
        _sql.Run("DELETE FROM t").ShouldBe("DELETE 9");
        _sql.Run("FETCH 2 c").ShouldBe("-2;-4");
        _sql.Run("FETCH c").ShouldBe("22012");
    }

    [Fact]
    public void A_write_is_refused_if_a_cursor_over_its_table_does_not_fit_into_memory()
    {
        _sql.Limits = new SqlLimits { MemoryBytesMax = 50_000 };
        _sql.Run("CREATE TABLE u (n int); DECLARE c CURSOR WITH HOLD FOR SELECT repeat('x', 10000 + id) FROM t");
        _sql.Run("INSERT INTO u VALUES (1)").ShouldBe("INSERT 0 1");
        _sql.Run("DELETE FROM t").ShouldBe("53200");
        _sql.Run("MOVE 8 c").ShouldBe("MOVE 8");
        _sql.Run("DELETE FROM t").ShouldBe("DELETE 9");
        _sql.Run("MOVE ALL c").ShouldBe("MOVE 1");
    }

    [Theory]
    [InlineData("SELECT note FROM wide")]
    [InlineData("SELECT a.note, b.note FROM wide a JOIN wide b ON a.note = b.note OFFSET 9")]
    public void The_cursors_of_a_session_share_one_memory_limit(string query)
    {
        _sql.Run("CREATE TABLE wide (note text NOINDEX); INSERT INTO wide SELECT repeat('x', 10000) FROM t");
        _sql.Limits = new SqlLimits { MemoryBytesMax = 500_000 };
        string Open(int number) => _sql.Run($"DECLARE c{number} CURSOR WITH HOLD FOR {query}; MOVE 1 IN c{number}");

        Enumerable.Range(0, 6).Select(Open).Distinct().ShouldBe(["MOVE 1", "53200"]);
        _sql.Run("MOVE ALL c0");
        Open(6).ShouldBe("MOVE 1");
    }

    [Fact]
    public void A_held_cursor_keeps_only_its_own_sqlite_connection()
    {
        _sql.Run($"DECLARE c CURSOR WITH HOLD FOR {Rows}; DECLARE constant CURSOR WITH HOLD FOR SELECT 7");
        Database first = _sql.Session.Database;
        for (int name = 0; name < 3_000; name++)
            first.Call($"{name}", static _ => null, isVolatile: false, []);

        _sql.Run("SELECT count(*) FROM t").ShouldBe("9");
        _sql.Session.Database.ShouldNotBeSameAs(first);
        _sql.Run("FETCH 2 c").ShouldBe("1;2");
        _sql.Run("CLOSE c; FETCH constant").ShouldBe("7");
        _sql.Run("CLOSE constant; SELECT 1");
        first.Handle.ShouldBe(0);
    }

    [Fact]
    public void A_held_cursor_keeps_the_time_of_its_declaration()
    {
        string declared = _sql.Run("BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT now(); SELECT now()");
        _sql.Sleep(2_000);
        _sql.Run("COMMIT; FETCH c").ShouldBe(declared);
    }

    [Fact]
    public void A_failed_commit_closes_the_held_cursors_of_its_transaction()
    {
        _sql.Run($"BEGIN; INSERT INTO t VALUES (10); DECLARE c CURSOR WITH HOLD FOR {Rows}");
        _sql.Call("HSET t:10 id 10\r\n"u8, 1);
        _sql.Run("COMMIT").ShouldBe("40001");
        _sql.Run("FETCH c").ShouldBe("34000");
    }

    [Fact]
    public void For_update_still_watches_the_rows_of_a_cursor_after_a_rollback_to_a_savepoint()
    {
        _sql.Run($"BEGIN; DECLARE c CURSOR FOR {Rows} FOR UPDATE; SAVEPOINT s; DELETE FROM t; ROLLBACK TO s");
        _sql.Run("FETCH 2 c").ShouldBe("1;2");
        _sql.Call("HSET t:2 note changed\r\n"u8, 1);
        _sql.Run("COMMIT").ShouldBe("40001");
    }

    [Fact]
    public void A_suspended_portal_sees_neither_a_later_copy_nor_rows_that_are_rolled_back()
    {
        using var client = new PostgresTestClient { Store = _sql };
        string Open(string portal) => client.Exchange(
            Message('P', "", "SELECT 0 UNION ALL SELECT count(*) FROM t", (short)0),
            Message('B', portal, "", (short)0, (short)0, (short)0), Message('E', portal, 1), Message('S'));
        string Finish(string portal) => client.Exchange(Message('E', portal, 0), Message('S'));

        client.Query("BEGIN");
        Open("early").ShouldBe("1 2 D(0) s Z(T)");
        client.Query("SAVEPOINT s; COPY t FROM STDIN");
        client.Exchange(Message('d', "10\n"u8.ToArray()), Message('c')).ShouldBe("C(COPY 1) Z(T)");
        Finish("early").ShouldStartWith("D(9) C");
        Open("late");
        client.Query("ROLLBACK TO s");
        Finish("late").ShouldBe("E(34000) Z(E)");
    }

    public void Dispose() => _sql.Dispose();
}
