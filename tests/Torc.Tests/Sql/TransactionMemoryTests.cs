using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

public sealed class TransactionMemoryTests
{
    [Fact]
    public void Only_the_current_version_of_each_pending_row_counts_toward_the_limit()
    {
        using var sql = new LoopSql(new IndexedCluster(1));
        sql.Run("CREATE TABLE t (id int PRIMARY KEY, v text)");
        sql.Limits = new() { MemoryBytesMax = 95_000 };
        sql.Run("BEGIN");
        for (int id = 1; id <= 8; id++)
        {
            Insert(id).ShouldBe("INSERT 0 1");
            sql.Run($"UPDATE t SET v = upper(v) WHERE id = {id}").ShouldBe("UPDATE 1");
        }
        sql.Run("SAVEPOINT eight");
        for (int attempt = 0; attempt < 2; attempt++)
        {
            Insert(9).ShouldBe("INSERT 0 1");
            Insert(10).ShouldBe("53200");
            sql.Run("ROLLBACK TO eight");
        }

        string Insert(int id) => sql.Run($"INSERT INTO t VALUES ({id}, '{new string('v', 10_000)}')");
    }
}
