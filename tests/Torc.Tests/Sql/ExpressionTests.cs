using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>
/// Tests expressions for which SQLite, the underlying engine, would differ from PostgreSQL, and the errors for invalid
/// statements.
/// </summary>
public sealed class ExpressionTests : IDisposable
{
    private readonly LoopSql _sql = new(new IndexedCluster(1, partitions: 4));

    [Theory]
    [InlineData("7 / 2, -7 / 2, 7 / 2.0, 7 % 3, 2 ^ 10, 1 + 2 * 3", "3|-3|3.5000000000000000|1|1024|7")]
    [InlineData("0.1 + 0.2 = 0.3, 0.1::float8 + 0.2::float8, 1.50 * 2, round(2.5), round(2.5::float8), "
        + "round(1.005, 2), 1e15::float8", "t|0.30000000000000004|3.00|3|2|1.01|1e+15")]
    [InlineData("'a' LIKE 'A', 'a' ILIKE 'A', 'a%' LIKE 'a\\%', 'a_b' LIKE 'a#_b' ESCAPE '#', 'abc' ~ '^a.c$', 'abc' !~* 'B'", "f|t|t|t|t|f")]
    [InlineData("length('a😀'), substr('a😀b', 2, 1), 'n' || 1, concat('a', NULL, true), position('b' IN 'abc'), "
        + "trim(both 'x' FROM 'xax'), lpad('7', 3, '0')", "2|😀|n1|at|2|a|007")]
    [InlineData("E'a\\tb''', $$it's$$, $q$ $$ $q$, 'a--b' /* c /* d */ */", "a\tb'|it's| $$ |a--b")]
    [InlineData("date '2026-01-31' + interval '1 month', date '2026-03-01' - date '2026-02-01', "
        + "timestamptz '2026-01-01 12:00+02', extract(dow FROM date '2026-12-26')",
        "2026-02-28 00:00:00|28|2026-01-01 10:00:00+00|6")]
    [InlineData("date_trunc('week', timestamp '2026-12-26 10:00'), interval '90 minutes', "
        + "to_char(date '2026-02-03', 'FMDD Mon YYYY')", "2026-12-21 00:00:00|01:30:00|3 Feb 2026")]
    [InlineData("'{\"b\":1,\"a\":[1,{\"c\":\"x\"}]}'::jsonb, '{\"a\":[1,2]}'::jsonb -> 'a' ->> -1, "
        + "'{\"a\":{\"b\":2}}'::jsonb @> '{\"a\":{}}'", "{\"a\": [1, {\"c\": \"x\"}], \"b\": 1}|2|t")]
    [InlineData("2 = ANY('{1,2}'), 3 > ALL(ARRAY[1, NULL]), ARRAY['a b', NULL], (ARRAY[4, 5])[2], 1 NOT IN (2, NULL)", "t|∅|{\"a b\",NULL}|5|∅")]
    [InlineData("greatest(1, NULL, 3), coalesce(NULL, 2.50), nullif(1, 1), CASE 2 WHEN 1 THEN 'a' ELSE 'b' END, "
        + "NULL IS DISTINCT FROM 1, 2 BETWEEN 1 AND 3", "3|2.50|∅|b|t|t")]
    [InlineData("x FROM (VALUES (2), (NULL), (1)) t(x) ORDER BY x", "1;2;∅")]
    [InlineData("DISTINCT ON (x % 2) x FROM generate_series(1, 5) x ORDER BY x % 2, x DESC", "4;5")]
    [InlineData("x FROM unnest(ARRAY[1, 1, 2]) x EXCEPT ALL SELECT 1 ORDER BY 1", "1;2")]
    [InlineData("sum(x) OVER (ORDER BY x ROWS 1 PRECEDING), lag(x, 1, 0) OVER w FROM generate_series(1, 3) x WINDOW w AS (ORDER BY x)", "1|0;3|1;5|2")]
    [InlineData("string_agg(x::text, ',' ORDER BY x DESC), count(*) FILTER (WHERE x > 1), stddev(x), "
        + "percentile_cont(0.75) WITHIN GROUP (ORDER BY x), array_agg(x) FROM generate_series(1, 3) x",
        "3,2,1|2|1.00000000000000000000|2.5|{1,2,3}")]
    [InlineData("* FROM (WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t WHERE n < 3) SELECT * FROM t) q", "1;2;3")]
    [InlineData("1 FROM generate_series(1, 3) x HAVING true", "1")]
    [InlineData("1234567890123456.5::numeric(18, 2), 1e20::numeric(30, 1)", "1234567890123456.50|100000000000000000000.0")]
    [InlineData("bool_and(u = u) FROM (SELECT gen_random_uuid() u FROM generate_series(1, 9)) x", "t")]
    [InlineData("* FROM (WITH x AS (SELECT random() r FROM generate_series(1, 99)) SELECT bool_and(r < 0.5) FROM x WHERE r < 0.5) y", "t")]
    [InlineData("count(CASE (random() * 2)::int WHEN 0 THEN 1 WHEN 1 THEN 1 WHEN 2 THEN 1 END) FROM generate_series(1, 99)", "99")]
    public void Results_match_PostgreSQL(string query, string rows) => _sql.ShouldAnswer(rows, "SELECT " + query);

    [Theory]
    [InlineData("SELECT 1 +", "42601", 11)]
    [InlineData("SELEC 1", "42601", 1)]
    [InlineData("SELECT '😀', 'open", "42601", 13)]
    [InlineData("SELECT nope", "42703", 8)]
    [InlineData("SELECT * FROM nope", "42P01", 15)]
    [InlineData("SELECT nope(1)", "42883", 8)]
    [InlineData("SELECT 1 = 'a'::text", "42883", 10)]
    [InlineData("SELECT 1 + 'a'", "22P02", 12)]
    [InlineData("SELECT x, count(*) FROM generate_series(1, 2) x", "42803", 8)]
    [InlineData("SELECT 1 WHERE count(*) > 0", "42803", 16)]
    [InlineData("SELECT 1 WHERE 1", "42804", 16)]
    [InlineData("SELECT 1 / 0", "22012", 0)]
    [InlineData("SELECT 2147483647 + 1", "22003", 0)]
    [InlineData("SELECT (SELECT generate_series(1, 2))", "21000", 0)]
    [InlineData("SELECT repeat('x', 2000000000)", "54000", 0)]
    [InlineData("SELECT strpos(repeat('ab', 400000), repeat('ab', 100000))", "54000", 0)]
    [InlineData("SELECT 'a' ~ (SELECT string_agg(chr(i + 256), '') FROM generate_series(1, 300) i)", "2201B", 0)]
    [InlineData("SELECT '\"\\ud800\"'::json", "22P02", 8)]
    [InlineData("SELECT '1e9999999999999'::jsonb @> '1'", "22003", 8)]
    [InlineData("SELECT interval '1 day' * 1e300", "22008", 0)]
    [InlineData("BEGIN ISOLATION LEVEL SERIALIZABLE", "0A000", 7)]
    [InlineData("CREATE TABLE t (a int UNIQUE)", "0A000", 23)]
    [InlineData("CREATE TABLE t (a int DEFAULT (SELECT 1))", "0A000", 31)]
    [InlineData("COPY t FROM '/etc/passwd'", "0A000", 13)]
    public void An_error_has_the_right_SQLSTATE_and_position(string text, string code, int position) =>
        (_sql.Run(text), _sql.Error!.PositionIn(text)).ShouldBe((code, position));

    [Theory]
    [InlineData("(", "1", ")")]
    [InlineData("NOT ", "true", "")]
    [InlineData("", "1", " + 1")]
    [InlineData("", "1", "::int")]
    [InlineData("(SELECT ", "1", ")")]
    [InlineData("", "1", " UNION SELECT 1")]
    [InlineData("CASE WHEN true THEN ", "1", " END")]
    public void Excessive_nesting_is_refused(string before, string inner, string after) =>
        _sql.Run($"SELECT {string.Concat(Enumerable.Repeat(before, 20_000))}{inner}{string.Concat(Enumerable.Repeat(after, 20_000))}").ShouldBe("54001");

    [Fact]
    public void An_excessively_long_chain_of_CTEs_is_refused() =>
        _sql.Run($"WITH t0 AS (SELECT 1 x){string.Concat(Enumerable.Range(0, 8_000).Select(static n => $", t{n + 1} AS (SELECT x FROM t{n})"))} TABLE t8000")
            .ShouldBe("54001");

    [Fact]
    public void A_long_list_of_conditions_does_not_count_as_nesting() =>
        _sql.Run("SELECT " + string.Join(" OR ", Enumerable.Range(0, 3_000).Select(static n => $"{n} = 2999")))
        .ShouldBe("t");

    [Theory]
    [InlineData("SELECT $1 + 1, $2 || 'a', $3 > now()", "int4 text timestamptz")]
    [InlineData("SELECT 1 WHERE $1 IS NULL OR 2.5 = $1 LIMIT $2", "numeric int8")]
    [InlineData("SELECT 1 = ANY($1), $2", "_int4 text")]
    public void Parameter_types_are_inferred_from_context(string text, string types) =>
        string.Join(' ', _sql.Session.Prepare(Torc.Sql.Syntax.StatementParser.Parse(text)[0], []).Parameters.Select(static type => type.Name)).ShouldBe(types);

    [Fact]
    public void An_endless_statement_is_stopped_by_the_timeout_or_a_cancel_request()
    {
        const string Endless = "WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n FROM t) SELECT count(*) FROM t";
        _sql.Run($"SET statement_timeout = 1; {Endless}").ShouldBe("57014");
        _sql.Error!.Message.ShouldContain("(statement_timeout)");
        _sql.IsCancelled = true;
        _sql.Run($"RESET statement_timeout; {Endless}").ShouldBe("57014");
        _sql.Error.Message.ShouldContain("user request");
    }

    [Theory]
    [InlineData("'(?:(?:(?:){255}){255}){255}(a|b)'", "57014")]
    [InlineData("repeat('(', 90) || 'a' || repeat(')*', 90)", "2201B")]
    public void Nested_quantifiers_cannot_outlast_the_time_limit(string pattern, string code) =>
        _sql.Run($"SET statement_timeout = 1; SELECT regexp_match('aaaa', {pattern})").ShouldBe(code);

    [Fact]
    public void The_time_limit_is_checked_after_each_function_call_on_a_numeric_with_many_digits()
    {
        // The test's clock advances by a microsecond each time that it is read.
        _sql.Run("SET statement_timeout = 1");
        _sql.Run("SELECT count(abs(g + 1e-3)) FROM generate_series(1, 2000) g").ShouldBe("2000");
        _sql.Run("SELECT count(abs(g + 1e-300)) FROM generate_series(1, 2000) g").ShouldBe("57014");
    }

    [Fact]
    public void Removing_many_names_from_a_large_jsonb_array_takes_linear_time()
    {
        const string Series = "FROM generate_series(1, 100000) g";
        const string Rest = $"(SELECT jsonb_agg('a' || g) {Series}) - (SELECT array_agg('a' || (g + 7)) {Series})";
        _sql.Run($"SELECT jsonb_array_length({Rest})").ShouldBe("7");
    }

    public void Dispose() => _sql.Dispose();
}
