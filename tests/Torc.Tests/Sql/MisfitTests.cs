using Torc.Core.Maps;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>Tests misfits: stored values that do not fit the declared or inferred type of their SQL column.</summary>
public sealed class MisfitTests : IDisposable
{
    private readonly IndexedCluster _cluster = new(3, partitions: 4);
    private readonly LoopSql _sql;

    public MisfitTests() => _sql = new LoopSql(_cluster);

    [Theory]
    [InlineData("DELETE FROM dev")]
    [InlineData("DELETE FROM dev WHERE site = 'x'")]
    [InlineData("TRUNCATE dev")]
    [InlineData("DROP TABLE dev")]
    public void A_misfit_is_read_as_NULL_and_its_row_can_be_deleted(string deletion)
    {
        CreateDevices();
        _sql.Run("SELECT * FROM dev ORDER BY id").ShouldBe("a|5|x;b|∅|x;c|∅|x");
        _sql.Run("SELECT count(*), sum(temp) FROM dev WHERE site = 'x'").ShouldBe("3|5");
        _sql.Run(deletion);
        _cluster.Ask(0, "DBSIZE").ShouldBe(":0");
    }

    [Theory]
    [InlineData("DELETE FROM dev WHERE temp IS NULL")]
    [InlineData("DELETE FROM dev WHERE temp IS NULL AND id = 'c'")]
    [InlineData("DELETE FROM dev WHERE coalesce(temp, 0) = 0")]
    [InlineData("DELETE FROM dev WHERE id IN (SELECT id FROM dev WHERE temp IS NULL)")]
    [InlineData("DELETE FROM dev WHERE id NOT IN (SELECT id FROM dev WHERE temp > 0)")]
    [InlineData("UPDATE dev SET temp = temp")]
    [InlineData("INSERT INTO dev SELECT id || '2', temp FROM dev")]
    [InlineData("INSERT INTO dev VALUES ('c', 1) ON CONFLICT (id) DO UPDATE SET temp = dev.temp + 1")]
    public void A_write_that_depends_on_a_misfit_is_refused(string change)
    {
        CreateDevices();
        _sql.Run(change).ShouldBe("22P02");
        _sql.Error!.Message.ShouldMatch("field \"temp\" of key \"dev:[bc]\"");
        _cluster[0].CallPipelined("DBSIZE", "HGET dev:c temp").ShouldBe(":3 $3 2.5");
    }

    [Fact]
    public void A_misfit_can_be_repaired()
    {
        CreateDevices();
        _sql.Run("UPDATE dev SET temp = temp + 1 WHERE temp > 0").ShouldBe("UPDATE 1");
        _sql.Run("UPDATE dev SET site = 'y' WHERE id = 'c' RETURNING *").ShouldBe("c|∅|y");
        _sql.Run("UPDATE dev SET temp = 0 WHERE _document ->> 'temp' IN ('', '2.5')").ShouldBe("UPDATE 2");
        _sql.Run("UPDATE dev SET temp = temp + 1; SELECT sum(temp) FROM dev WHERE temp > 0").ShouldBe("9");
    }

    [Fact]
    public void An_indexed_time_may_be_stored_in_iso_8601()
    {
        _sql.Run("CREATE TABLE ev (id text PRIMARY KEY, at timestamptz); INSERT INTO ev VALUES ('b', '2023-01-01')");
        Redis("HSET ev:a at 2024-01-01T10:00:00Z", "HSET ev:c at 2022-01-01T10:00:00Z");
        _sql.Run("SELECT count(*), max(at) FROM ev").ShouldBe("3|2024-01-01 10:00:00+00");
        _sql.Run("SELECT id FROM ev WHERE at > '2022-06-01' ORDER BY at DESC LIMIT 5").ShouldBe("a;b");
        _sql.Run("DELETE FROM ev WHERE at < '2022-06-01' RETURNING id").ShouldBe("c");
    }

    [Fact]
    public void An_added_column_hides_no_row()
    {
        _sql.Run("CREATE TABLE item (id int PRIMARY KEY, name text)");
        Redis("HSET item:1 name cup colour red", "HSET item:2 name pot colour 7");
        _sql.Run("ALTER TABLE item ADD COLUMN colour int").ShouldBe("ALTER TABLE");
        _sql.Run("SELECT * FROM item ORDER BY id").ShouldBe("1|cup|∅;2|pot|7");
    }

    [Fact]
    public void Scans_and_key_lookups_convert_mistyped_JSON_values_in_the_same_way()
    {
        _sql.Run("CREATE TABLE j (id int PRIMARY KEY, n int, t text) WITH (type = 'json')");
        Redis("""JSON.SET j:1 $ {"n":"12","t":{"a":1}}""", """JSON.SET j:2 $ {"n":[3,4]}""");
        _sql.Run("SELECT * FROM j WHERE id = 1").ShouldBe("""1|12|{"a":1}""");
        _sql.Run("""SELECT * FROM j WHERE n > 10 AND t = '{"a":1}'""").ShouldBe("""1|12|{"a":1}""");
        _sql.Run("UPDATE j SET n = n WHERE n < 10").ShouldBe("22P02");
    }

    [Theory]
    [InlineData("HSET ord:1 zip 12345 city a", "HSET ord:x zip SW1A city b")]
    [InlineData("HSET ord:1 zip 12345 city a", "HSET ord:x zip 01234 city b")]
    [InlineData("""SET ord:1 {"zip":12345,"city":"a"}""", """SET ord:x {"zip":"1234","city":"b"}""")]
    public void A_value_that_contradicts_an_inferred_type_is_an_error(string sampled, string later)
    {
        Redis(sampled);
        _sql.Run("SELECT pg_typeof(zip) FROM ord").ShouldBe("numeric");
        Redis(later);
        _sql.Run("SELECT zip FROM ord").ShouldBe("22P02");
        _sql.Run("SELECT count(*) FROM ord WHERE zip > 5000").ShouldBe("22P02");
        _sql.Run("DELETE FROM ord WHERE zip IS NULL").ShouldBe("22P02");
        _sql.Run("UPDATE ord SET zip = zip WHERE key = 'x'").ShouldBe("22P02");
        _sql.Run("SELECT zip FROM ord WHERE city = 'a'").ShouldBe("12345");
        _sql.Run("SELECT count(city) FROM ord").ShouldBe("2");
    }

    [Theory]
    [InlineData("hash", "HSET dev:a temp 5", "HSET dev:b temp n/a")]
    [InlineData("json", """JSON.SET dev:a $ {"temp":5}""", """JSON.SET dev:b $ {"temp":"n/a"}""")]
    [InlineData("string", """SET dev:a {"temp":5}""", """SET dev:b {"temp":[1,2]}""")]
    public void Misfits_are_also_detected_below_cluster_level_7(string type, string fit, string misfit)
    {
        var older = new IndexedCluster(1, levelMax: ClusterLevel.TypeCheckedSqlScans - 1);
        using var sql = new LoopSql(older);
        older.Ask(0, fit);
        sql.Run("SELECT temp, _document ->> 'temp' FROM dev").ShouldBe("5|5");
        older.Ask(0, misfit);
        sql.Run("SELECT count(temp) FROM dev").ShouldBe("22P02");
        sql.Run("DELETE FROM dev WHERE temp IS NULL").ShouldBe("22P02");

        sql.Run($"CREATE TABLE dev (id text PRIMARY KEY, temp int) WITH (type = '{type}')");
        sql.Run("DELETE FROM dev WHERE id NOT IN (SELECT id FROM dev WHERE temp > 4)").ShouldBe("22P02");
        sql.Error!.Message.ShouldContain("dev:b");
        sql.Run("DELETE FROM dev WHERE id IN (SELECT id FROM dev WHERE temp > 4 AND id = 'a')").ShouldBe("DELETE 1");
    }

    [Theory]
    [InlineData("DELETE FROM app WHERE version = '1.10'")]
    [InlineData("DELETE FROM app WHERE version = $1", "1.10")]
    [InlineData("DELETE FROM app WHERE version NOT IN ('1.10', '2')")]
    [InlineData("DELETE FROM app WHERE version = ANY ($1)", "{1.10}")]
    [InlineData("DELETE FROM app WHERE version IN (SELECT version FROM app WHERE key = 'new')")]
    [InlineData("SELECT key FROM app WHERE version = '1.1'")]
    [InlineData("SELECT a.key FROM app a JOIN app b USING (version)")]
    [InlineData("SELECT version, count(*) FROM app GROUP BY version")]
    [InlineData("SELECT DISTINCT version FROM app")]
    [InlineData("SELECT DISTINCT ON (version) key FROM app")]
    [InlineData("SELECT count(DISTINCT version) FROM app")]
    [InlineData("SELECT count(*) OVER (PARTITION BY version) FROM app")]
    [InlineData("SELECT version FROM app UNION SELECT version FROM app")]
    public void Equality_on_an_inferred_numeric_column_is_refused_if_trailing_zeros_are_ambiguous(string statement, params string[] parameters)
    {
        Redis("HSET app:old version 1.1", "HSET app:new version 1.10", "HSET app:next version 2");
        _sql.Run(statement, parameters).ShouldBe("42P18");
        _sql.Run("SELECT key FROM app WHERE version::text = '1.10'").ShouldBe("new");
        _sql.Run("SELECT version FROM app WHERE version = 1.1 OR version >= '2.0' ORDER BY version, key DESC")
            .ShouldBe("1.1;1.10;2");
    }

    [Theory]
    [InlineData("SELECT count(*) FROM pay GROUP BY amount ORDER BY amount", "1;3")]
    [InlineData("SELECT count(DISTINCT amount) FROM pay", "2")]
    [InlineData("SELECT count(*) FROM pay a JOIN pay b USING (amount)", "10")]
    [InlineData("SELECT count(*) FROM pay WHERE amount = '10'", "3")]
    [InlineData("DELETE FROM pay WHERE amount = $1", "DELETE 3", "10.0")]
    public void Whole_numbers_are_equal_regardless_of_trailing_zeros(string statement, string result, params string[] parameters)
    {
        Redis("HSET pay:a amount 10", "HSET pay:b amount 10.0", "HSET pay:c amount 10.00", "HSET pay:d amount 2.5");
        _sql.Run(statement, parameters).ShouldBe(result);
    }

    [Fact]
    public void A_text_parameter_matches_a_decimal_by_value_in_SELECT_but_must_be_exact_in_DELETE()
    {
        Redis("HSET item:1 price 9.90", "HSET item:2 price 12.00");
        _sql.Run("SELECT key FROM item WHERE price = $1", "9.9").ShouldBe("1");
        _sql.Run("DELETE FROM item WHERE price = $1", "9.9").ShouldBe("42P18");
        _sql.Run("DELETE FROM item WHERE price = $1", "9.90").ShouldBe("DELETE 1");
        _sql.Run("DELETE FROM item WHERE price = 12").ShouldBe("DELETE 1");
    }

    public void Dispose() => _sql.Dispose();

    private void Redis(params string[] commands) =>
        Array.ForEach(commands, command => _cluster.Ask(1, command).ShouldNotStartWith("-"));

    private void CreateDevices()
    {
        _sql.Run("CREATE TABLE dev (id text PRIMARY KEY, temp int, site text)").ShouldBe("CREATE TABLE");
        Redis("HSET dev:a temp 5 site x", "HSET dev:b temp 9 site x", "HSET dev:c temp 2.5 site x");
        _cluster.Call(1, "HSET", "dev:b", "temp", "").ShouldBe(":0");
    }
}
