using Torc.Core.Maps;
using Torc.Search.SqlScans;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>
/// Values must stay exact in storage, and in the filters, sums and sorts that are pushed down to the shards.
/// </summary>
public sealed class StoredValueTests
{
    [Theory]
    [InlineData(ClusterLevel.Newest, "")]
    [InlineData(ClusterLevel.Newest, "FT.CREATE led PREFIX 1 led: SCHEMA amt NUMERIC")]
    [InlineData(ClusterLevel.Indexes, "")]
    [InlineData(ClusterLevel.Indexes, "FT.CREATE led PREFIX 1 led: SCHEMA amt NUMERIC")]
    public void Amounts_written_by_Redis_clients_are_exact(byte level, string index)
    {
        var cluster = new IndexedCluster(3, levelMax: level);
        using var sql = new LoopSql(cluster);
        if (index.Length > 0)
            cluster.Ask(0, index).ShouldBe("+OK");
        string[] amounts = ["0.10", "0.20", "-0.30", "9007199254740993.01", "9007199254740993.02", "0.1"];
        foreach ((int key, string amount) in amounts.Index())
            cluster.Ask(0, $"HSET led:{key} amt {amount}");

        sql.Run("SELECT sum(amt), avg(amt) FROM led WHERE key < '3'").ShouldBe("0.00|0.00000000000000000000");
        sql.Run("SELECT sum(amt), max(amt) FROM led").ShouldBe("18014398509481986.13|9007199254740993.02");
        sql.Run("SELECT key FROM led WHERE amt > 9007199254740993.01").ShouldBe("4");
        sql.Run("SELECT amt FROM led WHERE amt = 0.100 ORDER BY key").ShouldBe("0.10;0.1");
        sql.Run("SELECT amt FROM led ORDER BY amt DESC LIMIT 1").ShouldBe("9007199254740993.02");
        sql.Run("SELECT count(*) FROM led a JOIN led b ON a.amt = b.amt::numeric").ShouldBe("8");
        sql.Run("UPDATE led SET amt = amt + 100 - 100 WHERE key = '0'").ShouldBe("UPDATE 1");
        cluster.Ask(0, "HGET led:0 amt").ShouldContain("0.10");
    }

    [Fact]
    public void Decimals_are_not_pushed_down_to_shards_at_an_older_cluster_level()
    {
        using var sql = new LoopSql(new IndexedCluster(3, levelMax: ClusterLevel.Indexes));
        sql.Run("CREATE TABLE t (id int PRIMARY KEY, amount numeric); INSERT INTO t VALUES (1, 0.10), (2, 5)");
        List<string> calls = [];
        sql.BeforeCall = calls.Add;

        sql.Run("SELECT sum(amount) FROM t WHERE amount < 1").ShouldBe("0.10");

        static string Column(ReadType reading) => $"{(char)Origin.Field}{(char)reading}";
        string scan = calls.Single(static call => call.Contains("INDEX\r\n", StringComparison.Ordinal));
        scan.Contains(Column(ReadType.Decimal), StringComparison.Ordinal).ShouldBeFalse();
    }

    [Theory]
    [InlineData("numeric", "100.10", "100.10")]
    [InlineData("numeric(20, 8)", "123456789.12345678", "123456789.12345678")]
    [InlineData("timestamp", "9999-12-31 23:59:59.999999", "9999-12-31 23:59:59.999999")]
    [InlineData("timestamp", "0001-01-01 00:00:00.000001", "0001-01-01 00:00:00.000001")]
    [InlineData("interval", "1 year", "1 year")]
    [InlineData("interval", "36 hours", "36:00:00")]
    [InlineData("char(5)", "ab ", "ab   ")]
    [InlineData("numeric[]", "{0.10,NULL}", "{0.10,NULL}")]
    public void A_value_is_read_and_found_as_it_was_written(string type, string literal, string shown)
    {
        using var sql = new LoopSql(new IndexedCluster(1));
        sql.Run($"CREATE TABLE t (id int PRIMARY KEY, v {type}); INSERT INTO t VALUES (1, '{literal}')");

        sql.Run($"SELECT v FROM t WHERE v = '{shown.TrimEnd()}'").ShouldBe(shown, sql.Error?.Message);
        sql.Run($"SELECT max(v) FROM t WHERE v >= '{literal}'").ShouldBe(shown, sql.Error?.Message);
    }

    [Fact]
    public void The_index_serves_decimals_that_are_rounded_to_the_scale_of_their_column()
    {
        var cluster = new IndexedCluster(1, partitions: 1, shards: 1);
        using var sql = new LoopSql(cluster);
        sql.Run("CREATE TABLE t (id int PRIMARY KEY, price numeric(8, 2))");
        cluster.Ask(0, "HSET t:0 price 44.995");
        // With fewer rows, a shard would sort them instead of using the ordered index.
        for (int id = 1; id <= 4_500; id++)
            cluster[0].Call("HSET", $"t:{id}", "price", $"{id / 100}.{id % 100:00}");

        sql.Run("SELECT id FROM t WHERE price = 45 ORDER BY id").ShouldBe("0;4500");
        sql.Run("SELECT * FROM t ORDER BY price DESC, id LIMIT 1").ShouldBe("0|45.00");
        sql.Session.RowsRead.ShouldBeLessThan(500);
    }

    [Fact]
    public void A_sum_of_bigints_may_exceed_64_bits_on_a_shard()
    {
        using var sql = new LoopSql(new IndexedCluster(1, partitions: 1, shards: 1));
        sql.Run("CREATE TABLE t (id int PRIMARY KEY, n bigint)");
        sql.Run("INSERT INTO t SELECT id, 9223372036854775807 FROM generate_series(1, 10) id");

        sql.Run("SELECT sum(n), count(*), min(n) FROM t").ShouldBe("92233720368547758070|10|9223372036854775807");
    }

    [Theory]
    [InlineData(ClusterLevel.Newest)]
    [InlineData(ClusterLevel.Indexes)]
    public void A_floating_point_sum_on_a_shard_hides_neither_an_overflow_nor_a_NaN(byte level)
    {
        using var sql = new LoopSql(new IndexedCluster(1, partitions: 1, shards: 1, levelMax: level));
        sql.Run("CREATE TABLE t (id int PRIMARY KEY, x float8)");
        sql.Run("INSERT INTO t VALUES (1, 1e308), (2, 1e308), (3, 'inf'), (4, '-inf')");

        sql.Run("SELECT sum(x) FROM t WHERE id < 3").ShouldBe("22003");
        sql.Run("SELECT avg(x) FROM t WHERE id > 2").ShouldBe("0A000");
        sql.Run("SELECT sum(x) FROM t WHERE id BETWEEN 2 AND 3").ShouldBe("Infinity");
    }

    [Fact]
    public void Intervals_are_stored_in_the_old_format_at_an_older_cluster_level()
    {
        var cluster = new IndexedCluster(1, levelMax: ClusterLevel.Indexes);
        using var sql = new LoopSql(cluster);
        sql.Run("CREATE TABLE t (id int PRIMARY KEY, term interval, terms interval[])");

        sql.Run("INSERT INTO t (id, term) VALUES (1, '1 month')").ShouldBe("0A000");
        sql.Run("INSERT INTO t (id, terms) VALUES (1, '{1 month}')").ShouldBe("0A000");
        sql.Run("INSERT INTO t VALUES (1, '36 hours', '{36 hours}')").ShouldBe("INSERT 0 1");
        cluster[0].CallPipelined("HGET t:1 term", "HGET t:1 terms").ShouldBe("$12 129600000000 $14 [129600000000]");
    }

    [Fact]
    public void A_padded_key_is_stored_without_its_padding()
    {
        var cluster = new IndexedCluster(1);
        using var sql = new LoopSql(cluster);
        sql.Run("CREATE TABLE t (id char(3) PRIMARY KEY, c char(2)); INSERT INTO t VALUES ('a  ', 'a    ')");

        cluster.Ask(0, "HGET t:a c").ShouldBe("$1 a");
        sql.Run("SELECT coalesce(a.id, 'x'), b.c FROM t a JOIN t b ON a.id = b.c WHERE a.id = 'a '").ShouldBe("a  |a ");
        sql.Run("SELECT id, count(*) FROM t GROUP BY id").ShouldBe("a  |1");
        sql.Run("SELECT c FROM t GROUP BY id").ShouldBe("a ");
        sql.Run("INSERT INTO t VALUES ('a', 'b') ON CONFLICT (id) DO UPDATE SET c = 'z' RETURNING c").ShouldBe("z ");
    }

    [Fact]
    public void Padding_follows_the_declared_type_in_filters_and_arrays()
    {
        var cluster = new IndexedCluster(1);
        using var sql = new LoopSql(cluster);
        sql.Run("CREATE TABLE t (id int PRIMARY KEY, c char(3), list char(2)[]); INSERT INTO t VALUES (1, 'a', '{b}')");
        cluster.Call(0, "HSET", "t:1", "c", "a ");

        sql.Run("SELECT list FROM t WHERE c <> 'a '::text").ShouldBe("""{"b "}""");
        sql.Run("UPDATE t SET list = '{abc}'").ShouldBe("22001");
    }

    [Fact]
    public void A_JSON_document_refuses_a_number_that_it_would_round()
    {
        using var sql = new LoopSql(new IndexedCluster(1));
        sql.Run("CREATE TABLE t (id int PRIMARY KEY, n numeric(20, 8), at timestamp) WITH (type = 'json')");

        sql.Run("INSERT INTO t (id, n) VALUES (1, 1234567890.12345678)").ShouldBe("22003");
        sql.Run("INSERT INTO t (id, at) VALUES (1, '9999-12-31 23:59:59.999999')").ShouldBe("22003");
        sql.Run("INSERT INTO t (id, n) VALUES (1, 100.10); SELECT n FROM t").ShouldBe("100.10000000");
    }

    [Fact]
    public void Rows_and_declarations_of_earlier_releases_keep_their_meaning()
    {
        var cluster = new IndexedCluster(1);
        using var sql = new LoopSql(cluster);
        cluster.Ask(0, "FT.CREATE t PREFIX 1 t: SCHEMA term NUMERIC SQLTYPE interval n NUMERIC SQLTYPE numeric "
            + "list TEXT NOINDEX SQLTYPE numeric[] c TAG SQLTYPE char(5)").ShouldBe("+OK");
        cluster.Call(0, "HSET", "t:1", "term", "129600000000", "n", "inf", "list", "[1E-05,2]", "c", "ab ");

        sql.Run("SELECT * FROM t WHERE term = '36 hours' AND n > 1 AND c = 'ab'")
            .ShouldBe("1 day 12:00:00|Infinity|{0.00001,2}|ab   ");
        sql.Run("UPDATE t SET term = '1 year'").ShouldBe("0A000");
        sql.Run("UPDATE t SET term = '2 days'; SELECT term FROM t").ShouldBe("2 days");
        sql.Run("UPDATE t SET term = '49 hours'; SELECT term FROM t").ShouldBe("2 days 01:00:00");
    }
}
