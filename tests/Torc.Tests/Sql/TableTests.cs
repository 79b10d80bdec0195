using Torc.Commands;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>
/// Tests how key prefixes and search indexes appear as SQL tables, and which work is pushed down to the shards.
/// </summary>
public sealed class TableTests : IDisposable
{
    private const int Sales = 600;

    private readonly IndexedCluster _cluster = new(3, partitions: 16);
    private readonly LoopSql _sql;

    public TableTests() => _sql = new LoopSql(_cluster);

    [Fact]
    public void A_key_prefix_is_a_table_with_columns_inferred_from_its_documents()
    {
        Redis("HSET user:1 name ada age 36 zip 01234", "HSET user:2 name bob age 4.5", "SET user:3 other", "SET flag:dark on",
            """SET sess:a {"user":"ada","cart":[1],"ok":true}""", """JSON.SET doc:1 $ {"a-b":{"c":1}}""");

        _sql.Run("SELECT * FROM user ORDER BY age").ShouldBe("2|4.5|bob|∅;1|36|ada|01234");
        Redis("HSET odd:1 key other");
        _sql.Run("SELECT key, key_field FROM odd").ShouldBe("1|other");
        _sql.Run("SELECT * FROM flag").ShouldBe("dark|on");
        _sql.Run("""SELECT key, cart -> 0, _document ->> 'user' FROM "sess:" WHERE ok""").ShouldBe("a|1|ada");
        _sql.Run("""SELECT "a-b" ->> 'c' FROM "doc*" WHERE key = ':1'""").ShouldBe("1");
    }

    [Fact]
    public void An_index_is_a_table()
    {
        Redis("FT.CREATE boats PREFIX 1 boat: SCHEMA about TEXT kind TAG price NUMERIC",
            "HSET boat:1 about light kind Sail price 9007199254740993", "HSET boat:2 kind sail,row price 2.5",
            "HSET boat:3 kind sail");
        Redis("FT.CREATE tagged ON JSON PREFIX 1 t: SCHEMA $.tags[*] AS tag TAG", """JSON.SET t:1 $ {"tags":["a","b"]}""", """JSON.SET t:2 $ {"tags":["a"]}""");

        _sql.Run("SELECT * FROM boats ORDER BY key").ShouldBe("1|light|Sail|9007199254740993;2|∅|sail,row|2.5;3|∅|sail|∅");
        _sql.Run("SELECT key FROM boats WHERE kind = 'sail'").ShouldBe("3");
        _sql.Run("SELECT key FROM boats WHERE kind = 'sail,row'").ShouldBe("2");
        _sql.Run("SELECT key FROM boats WHERE price > 9007199254740992").ShouldBe("1");
        _sql.Run("SELECT tag FROM tagged ORDER BY key").ShouldBe("[\"a\",\"b\"];a");
        _sql.Run("SELECT key FROM tagged WHERE tag = 'a'").ShouldBe("2");
    }

    [Theory]
    [InlineData("hash")]
    [InlineData("json")]
    [InlineData("string")]
    public void Every_column_type_survives_a_round_trip(string kind)
    {
        _sql.Run($"CREATE TABLE t (a text, id bigint PRIMARY KEY, \"b c\" numeric(8, 2), d float8, e bool, "
            + $"f timestamptz, g date NOINDEX, h jsonb, i int[], j uuid, k interval) WITH (type = '{kind}')")
            .ShouldBe("CREATE TABLE");
        _sql.Run("""INSERT INTO t VALUES ('', -7, 1.005, 0.1, true, '2026-12-26 01:02:03.000004', '1969-01-31', '{"x":[1]}', '{1,NULL}', 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', '1 day 2 s'); INSERT INTO t (id) VALUES (8)""").ShouldBe("INSERT 0 1");
        const string Row = "|-7|1.01|0.1|t|2026-12-26 01:02:03.000004+00|1969-01-31|{\"x\": [1]}|{1,NULL}|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|1 day 00:00:02";

        _sql.Run("SELECT * FROM t WHERE id = -7").ShouldBe(Row);
        _sql.Run("SELECT * FROM t ORDER BY id").ShouldBe(Row + ";∅|8|∅|∅|∅|∅|∅|∅|∅|∅|∅");
        _sql.Run("SELECT a, \"b c\", d, e, f FROM t "
            + "WHERE a = '' AND f = '2026-12-26 01:02:03.000004' AND d = 0.1 AND e")
            .ShouldBe("|1.01|0.1|t|2026-12-26 01:02:03.000004+00");
    }

    /// <summary>The reference result wraps the table in a UNION, which prevents any pushdown to the shards.</summary>
    [Theory]
    [InlineData("SELECT count(*), count(price), sum(price), avg(price), min(shop), max(price) FROM {0}")]
    [InlineData("SELECT count(*), sum(price), max(shop) FROM {0} WHERE price > 1000")]
    [InlineData("SELECT shop, sum(price) FROM {0} WHERE price BETWEEN 10 AND 50 AND shop <> 's3' GROUP BY 1 HAVING count(*) > 20 ORDER BY 1")]
    [InlineData("SELECT region, sum(price), count(*) FROM {0} LEFT JOIN shops ON shops.id = shop GROUP BY region ORDER BY region")]
    [InlineData("SELECT shops.id, count(*), count(price) FROM shops LEFT JOIN {0} ON shops.id = shop AND price < 5 GROUP BY 1 ORDER BY 1")]
    [InlineData("SELECT shops.id, count(*) FROM shops FULL JOIN {0} ON shops.id = shop AND price < 50 WHERE price IS NULL GROUP BY 1 ORDER BY 1")]
    [InlineData("SELECT count(*) FROM shops JOIN {0} ON shops.id = shop OR region = price")]
    [InlineData("SELECT count(*) FROM {0} WHERE (shop = 's1' AND id < 90) OR (price = 4 AND 's1' = shop) OR id = 2")]
    [InlineData("SELECT DISTINCT shop FROM {0} WHERE price NOT IN (1, 2) ORDER BY 1")]
    [InlineData("SELECT count(*) FROM {0} WHERE price NOT IN (1, NULL)")]
    [InlineData("SELECT id, price FROM {0} WHERE shop = ANY('{{s1,s2}}') ORDER BY price DESC, id LIMIT 5 OFFSET 3")]
    [InlineData("SELECT id FROM {0} ORDER BY price NULLS FIRST, id DESC LIMIT 70")]
    [InlineData("SELECT id, (SELECT max(price) FROM {0} WHERE shop = shops.id) FROM shops ORDER BY 1")]
    [InlineData("SELECT id FROM {0} WHERE id IN (3, 3.0, 4.5, 9999) ORDER BY 1")]
    public void Pushdown_does_not_change_the_result(string query)
    {
        Fill();
        string plain = _sql.Run(string.Format(query, "(SELECT * FROM sales UNION ALL SELECT * FROM sales WHERE false) sales"));
        plain.ShouldNotBe(_sql.Error?.Code, _sql.Error?.Message);
        _sql.Run(string.Format(query, "sales")).ShouldBe(plain);

        _sql.Run("BEGIN; UPDATE sales SET price = 49, shop = 's1' WHERE id % 50 = 0; "
            + "DELETE FROM sales WHERE id % 50 = 1; INSERT INTO sales VALUES (0, 's2', 99)").ShouldBe("INSERT 0 1");
        string pending = _sql.Run(string.Format(query, "sales"));
        _sql.Run("COMMIT").ShouldBe("COMMIT");
        _sql.Run(string.Format(query, "sales")).ShouldBe(pending);
    }

    [Theory]
    [InlineData("SELECT * FROM sales WHERE id = 7", "sales: by key (rows read: 1)")]
    [InlineData("SELECT * FROM sales s WHERE shop = 's1'", "sales s: index sales on shop (rows read: 86);  Filter: shop = ?")]
    [InlineData("SELECT shop, avg(price) FROM \"sales:\" GROUP BY 1",
        "sales:: all keys of the prefix sales: (rows read: 600);  "
        + "Aggregated on each shard: sum(price), count(price) by shop")]
    [InlineData("SELECT * FROM sales ORDER BY price DESC LIMIT 10", "sales: all rows of index sales (rows read: 600);  First 10 of each shard by price DESC")]
    [InlineData("DELETE FROM sales WHERE price = 3", "sales: index sales on price")]
    public void EXPLAIN_shows_the_access_path(string query, string plan)
    {
        Fill();
        _sql.Run("EXPLAIN " + query).ShouldStartWith(plan);
        _sql.Run("SELECT count(*) FROM sales").ShouldBe($"{Sales}");
    }

    [Fact]
    public void A_comparison_in_every_branch_of_an_or_is_used_to_find_rows()
    {
        Fill();
        const string Query = "SELECT b.id FROM sales a, sales b "
            + "WHERE (a.id = b.id AND a.id = 5 AND a.price > 0) OR (b.id = a.id AND b.price < 0 AND a.id = 5)";
        _sql.Run(Query).ShouldBe("5");
        _sql.Run("EXPLAIN " + Query).ShouldContain("sales b: by key (rows read: 1)");
    }

    [Theory]
    [InlineData("SELECT 1 AS one GROUP BY ROLLUP (one)", "GROUP BY with ROLLUP")]
    [InlineData("ALTER TABLE t ADD CONSTRAINT c UNIQUE (x)", "a constraint with UNIQUE")]
    [InlineData("SELECT 1 FROM\u00a0t", "U+00A0")]
    public void An_error_names_its_cause(string text, string cause)
    {
        _sql.Run(text);
        _sql.Error!.Message.ShouldContain(cause);
    }

    [Fact]
    public void A_sum_transfers_no_rows_and_a_join_needs_few_round_trips()
    {
        Fill();
        (long bytes, int calls) = (_sql.BytesReceived, _sql.Calls);
        _sql.Run("SELECT sum(price) FROM sales").ShouldBe($"{Enumerable.Range(1, Sales).Where(static n => n % 11 != 0).Sum(static n => n * 37 % 100)}");
        (_sql.BytesReceived - bytes).ShouldBeLessThan(2_000);
        _sql.Run("SELECT count(DISTINCT sales.id) FROM sales JOIN shops ON shops.id = shop")
            .ShouldBe($"{Enumerable.Range(1, Sales).Count(static n => n % 7 is > 0 and < 6)}");
        (_sql.Calls - calls).ShouldBeLessThan(20);
    }

    [Fact]
    public void Rows_are_fetched_in_batches_if_they_do_not_fit_in_one_reply()
    {
        var options = new CommandOptions { Search = new() { Limits = new() { MemoryBytesMax = 4_000 } } };
        var small = new IndexedCluster(1, partitions: 64, options: new() { Families = options });
        using var sql = new LoopSql(small) { Limits = new() { MemoryBytesMax = 1 } };
        for (int n = 0; n < 2_000; n++)
            small[0].Call("HSET", $"big:{n}", "n", $"{n}");
        sql.Run("SELECT sum(n * 2), count(DISTINCT key) FROM big").ShouldBe("3998000|2000", sql.Error?.Message);
    }

    [Fact]
    public void Aggregates_are_correct_when_almost_every_row_is_its_own_group()
    {
        const int Rows = 18_000;
        var one = new IndexedCluster(1, partitions: 1, shards: 1);
        using var sql = new LoopSql(one);
        one.Ask(0, "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC t TAG none NUMERIC").ShouldBe("+OK");
        one.Fill(Rows);
        sql.Run("SELECT count(*), count(none), sum(n), avg(n), min(t), max(none) FROM i WHERE n % 2 = 1")
            .ShouldBe($"{Rows / 2}|0|{Rows * Rows / 4}|{Rows / 2}.0000000000000000|odd|∅", sql.Error?.Message);
    }

    [Fact]
    public void The_ordered_index_reads_few_rows_and_sees_a_write_that_its_replica_missed()
    {
        var three = new IndexedCluster(3, partitions: 1, shards: 1);
        three.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        three.Fill(4_200);
        using var sql = new LoopSql(three, three.MakeStaleReplica("HSET d:7 n 9999", "DEL d:4199"));

        sql.Run("SELECT key FROM i ORDER BY n DESC LIMIT 2").ShouldBe("7;4198", sql.Error?.Message);
        sql.Session.RowsRead.ShouldBeLessThan(200);
    }

    [Fact]
    public void Exceeding_a_limit_gives_an_error_with_the_name_of_the_setting()
    {
        Fill();
        _sql.Limits = new() { RowsReadMax = Sales - 1 };
        (_sql.Run("SELECT count(*) FROM sales"), _sql.Error!.Message).ShouldBe(("54000", "the statement reads more than 599 rows (sql-rows-read-max)"));
        _sql.Limits = new() { MemoryBytesMax = 5_000 };
        (_sql.Run("UPDATE sales SET price = 1"), _sql.Error.Message).ShouldBe(("53200", "the statement holds more than 5000 bytes of rows (sql-memory-max)"));
    }

    [Fact]
    public void An_unresponsive_node_does_not_change_an_aggregate()
    {
        Fill();
        string before = _sql.Run("SELECT sum(price), count(*) FROM \"sales:\"");
        _cluster.Loop.Paused = 1;
        _sql.Run("SELECT sum(price), count(*) FROM \"sales:\"").ShouldBe(before, _sql.Error?.Message);
    }

    [Fact]
    public void A_user_sees_the_tables_whose_keys_it_may_read()
    {
        Fill();
        _cluster.Call(0, "ACL", "SETUSER", "clerk", "on", ">secret", "+@all", "%R~shops:*").ShouldBe("+OK");
        _cluster[0].Call("AUTH", "clerk", "secret").ShouldBe("+OK");
        _sql.Run("SELECT tablename FROM pg_tables WHERE schemaname = 'public'").ShouldBe("shops");
        _sql.Run("SELECT count(*) FROM sales").ShouldBe("42501");
        _sql.Error!.Message.ShouldBe("permission denied for table \"sales\"");
        _sql.Run("UPDATE shops SET region = 9").ShouldBe("42501");
        _sql.Run("SELECT max(region) FROM shops").ShouldBe("1");
    }

    [Fact]
    public void A_user_who_may_only_read_a_prefix_cannot_change_its_table_for_others()
    {
        _sql.Run("CREATE TABLE item (id int PRIMARY KEY, name text); CREATE TABLE empty (id int PRIMARY KEY)");
        Redis("HSET item:1 name cup colour red", "HSET loose:1 colour red", "ACL SETUSER clerk on >secret +@all %R~*");
        _cluster[0].Call("AUTH", "clerk", "secret").ShouldBe("+OK");

        _sql.Run("ALTER TABLE item ADD COLUMN colour int").ShouldBe("42501");
        _sql.Run("CREATE TABLE loose (id int PRIMARY KEY, colour int)").ShouldBe("42501");
        _sql.Run("DROP TABLE empty").ShouldBe("42501");
        _sql.Run("CREATE TABLE report (id int PRIMARY KEY, colour text) WITH (prefix = 'item:')")
            .ShouldBe("CREATE TABLE");
        _sql.Run("SELECT (SELECT count(*) FROM item), (SELECT count(*) FROM loose)").ShouldBe("1|1");

        _cluster.Ask(1, "ACL SETUSER clerk %W~item:*").ShouldBe("+OK");
        _sql.Run("ALTER TABLE item ADD COLUMN colour text").ShouldBe("ALTER TABLE");
    }

    [Fact]
    public void A_corrupted_scan_request_gets_a_result_or_an_error_reply()
    {
        Redis("FT.CREATE i PREFIX 1 k SCHEMA n NUMERIC t TAG", "HSET k1 n 1 t a");
        byte[] scan = new RowScan([new(default, ReadType.Number, "n"), new(default, default, "t")], 1)
        {
            KeyType = DocumentKind.Hash,
            Filters = [new(0, Comparison.Less, [Cell.Of(5L).Encode()])],
            Aggregates = [new(AggregateKind.Sum, 1)],
            Order = [new(0, true, true)],
        }.Encode();
        string[] replies = [.. Enumerable.Range(0, scan.Length * 4).Select(n =>
        {
            byte[] changed = [.. scan];
            changed[n / 4] = n % 4 < 2 ? (byte)0xff : (byte)(changed[n / 4] + 1);
            byte[][] words =
                [.. new[] { "TORC.ROWS", n % 2 == 0 ? "INDEX" : "PREFIX", n % 2 == 0 ? "i" : "k", "", "0", "16", "1000" }
                .Select(System.Text.Encoding.UTF8.GetBytes)];
            words[3] = changed;
            return $"{(char)_cluster[1].CallForBytes(words)[0]}";
        })];
        replies.Distinct().Order().ShouldBe(["*", "-"], ignoreOrder: true);
    }

    public void Dispose() => _sql.Dispose();

    private void Redis(params string[] commands) => Array.ForEach(commands, command => _cluster.Ask(1, command).ShouldNotStartWith("-"));

    private void Fill() => _sql.Run($"""
        CREATE TABLE shops (id text PRIMARY KEY, region int); CREATE TABLE sales (id int PRIMARY KEY, shop text, price int);
        INSERT INTO shops SELECT 's' || n, n % 2 FROM generate_series(1, 5) n UNION ALL SELECT 'idle', NULL;
        INSERT INTO sales SELECT n, 's' || nullif(n % 7, 0), CASE WHEN n % 11 <> 0 THEN n * 37 % 100 END FROM generate_series(1, {Sales}) n
        """).ShouldBe($"INSERT 0 {Sales}", _sql.Error?.Message);
}
