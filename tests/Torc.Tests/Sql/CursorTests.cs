using Torc.Tests.Commands.Indexes;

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

    public void Dispose() => _sql.Dispose();
}
