using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>An expression gives the value that PostgreSQL 15 gives, or an error.</summary>
public sealed class ValueTests : IDisposable
{
    private readonly LoopSql _sql = new(new IndexedCluster(1, partitions: 4));

    [Theory]
    [InlineData("100.10 - 100, 0.3 / 0.1 = 3, 1e-2, 1.10 * 2.0", "0.10|t|0.01|2.200")]
    [InlineData("9007199254740993::numeric / 1, 1 / 3.0", "9007199254740993.0000|0.33333333333333333333")]
    [InlineData("123456789.12345678::numeric(20, 8), 0.1::real::numeric, 2.5::int", "123456789.12345678|0.1|3")]
    [InlineData("sqrt(2.0), 1.05 ^ 10, ln(2.0)", "1.414213562373095|1.6288946267774414|0.6931471805599453")]
    [InlineData("ln(1.1051709180756476)", "0.09999999999999998")]
    [InlineData("sum(x), avg(x) FROM (VALUES (9223372036854775807), (1)) t(x)",
        "9223372036854775808|4611686018427387904")]
    [InlineData("sum(x) OVER (ROWS 1 PRECEDING) FROM (VALUES (0.10), (2), (3.5)) t(x)", "0.10;2.10;5.5")]
    [InlineData("count(DISTINCT x), max(x), max(x::text) FROM (VALUES (9), (10.0), (10)) t(x)", "2|10.0|9")]
    [InlineData("1e23::float8, round(-0.4::float8)", "9.999999999999999e+22|-0")]
    [InlineData("x FROM generate_series(0.5, 2) x", "0.5;1.5")]
    [InlineData("ARRAY[1.0] = ARRAY[1], ARRAY[10] > ARRAY[9], '1.0'::jsonb = '1'", "t|t|t")]
    [InlineData("d -> 'n' FROM (VALUES ('{\"n\":9}'::jsonb), ('{\"n\":100}')) t(d) ORDER BY d -> 'n' DESC", "100;9")]
    [InlineData("interval '1-2', interval '36 hours', 3 * interval '1 month'", "1 year 2 mons|36:00:00|3 mons")]
    [InlineData("age(date '2024-03-01', date '2023-01-31'), make_interval(days => 2)", "1 year 1 mon 1 day|2 days")]
    [InlineData("'2024-01-31 10:00:00.6'::timestamp(0), 'ab '::char(5) = 'ab'", "2024-01-31 10:00:01|t")]
    [InlineData("date_trunc('hour', timestamptz '2025-11-02 01:20-04', 'America/New_York')", "2025-11-02 05:00:00+00")]
    [InlineData("timezone('CET', timestamp '2025-07-01'), 'now'::timestamptz = now()", "2025-06-30 23:00:00+00|t")]
    [InlineData("timezone('europe/lisbon', timestamp '2025-07-01')", "2025-06-30 23:00:00+00")]
    [InlineData("to_char(date '2024-03-05', 'YYYY-WW OF'), to_char(-1234.5, 'FM9,990.00')", "2024-10 +00|-1,234.50")]
    [InlineData("to_date('5 Mar 24', 'DD Mon YY'), to_timestamp('2024 13', 'YYYY HH24')",
        "2024-03-05|2024-01-01 13:00:00+00")]
    [InlineData(@"E'12\n' ~ '^\d+$', 'a b' ~ 'a\b', 'a b' ~ 'a\y'", "f|f|t")]
    [InlineData(@"regexp_matches('a1b2', '([a-z])(\d)', 'g')", "{a,1};{b,2}")]
    [InlineData("""jsonb_set('{"a":1,"b":2}', '{a}', '5') - 'b', array_append(ARRAY[1], 2)""", """{"a": 5}|{1,2}""")]
    [InlineData("""* FROM jsonb_each_text('{"a":"x","b":null}')""", "a|x;b|∅")]
    [InlineData("row_to_json(t) FROM (SELECT 1.50 AS a, 'x' AS b) t", """{"a":1.50,"b":"x"}""")]
    [InlineData("sum(x) OVER (ROWS 1 PRECEDING) FROM (VALUES ('inf'::float8), (1), (2)) t(x)", "Infinity;Infinity;3")]
    [InlineData("timezone('Africa/Monrovia', timestamptz '1970-06-01')", "1970-05-31 23:15:30")]
    [InlineData("timezone('America/New_York', timestamp '1850-01-01')", "1850-01-01 04:56:02+00")]
    [InlineData("timezone('America/Santiago', timestamptz '2100-09-04 12:00')", "2100-09-04 08:00:00")]
    [InlineData("substring('abc' FROM 'a|ab'), regexp_replace('ab ab', 'a?(ab)?', 'x')", "ab|x ab")]
    [InlineData(@"regexp_match('abcd', '(a|ab)(c|bcd)(d*)'), regexp_match('x123', '.*?(\d+)')", "{ab,c,d}|{1}")]
    [InlineData("'b' ~ '(?:a+|){2,}b', 'b' ~ '(?:(?:a+)?){2,}b'", "t|t")]
    [InlineData("substring('b' FROM '(a)?b'), regexp_replace('😀', '.', 'x', 'g')", "∅|x")]
    [InlineData("'abc' ~ '(?i)^B|C$', 'a' ~* '(?c)A', regexp_match(E'a\\nB', '(?si)(A|x).(b)')", "t|f|{a,B}")]
    [InlineData(@"regexp_replace('😀-', '[\s\S]', 'x', 'g'), regexp_replace('😀a', '[\W-]', 'x', 'g')", "xx|xa")]
    [InlineData(@"'😀' ~ '[^\W_]', '😀' ~ '[^\\W]', regexp_replace('a😀+,-', '[^\D]|[+--]', '', 'g')", "f|t|a😀")]
    [InlineData("coalesce('a'::char(3), 'b'), ARRAY['a'::char(2)], octet_length('a'::char(4))", "a  |{\"a \"}|4")]
    [InlineData("count(DISTINCT x) FROM (VALUES ('a'::char(3)), ('a'::char(2))) t(x)", "1")]
    [InlineData("""'{"a": {"z":1e2,  "b":1}}'::json -> 'a', pg_typeof('[1]'::json -> 0)""",
        """{"z":1e2,  "b":1}|json""")]
    [InlineData("""* FROM json_each('{"b":1,"a":2,"b":3}')""", "b|1;a|2;b|3")]
    public void An_expression_has_its_exact_value(string query, string rows) =>
        _sql.ShouldAnswer(rows, "SELECT " + query);

    [Theory]
    [InlineData("9223372036854775807 * 10 / 100", "22003")]
    [InlineData("2147483647 + 1 > 0", "22003")]
    [InlineData("abs(-2147483648) / 2", "22003")]
    [InlineData("1e308::float8 * 10", "22003")]
    [InlineData("'Infinity'::float8 - 'Infinity'", "0A000")]
    [InlineData("1e1999 * 100", "22003")]
    [InlineData("date '9999-12-31' + 1 > date '2000-01-01'", "22008")]
    [InlineData("'2024-01-31 24:30:00'::timestamp", "22008")]
    [InlineData("interval '1.5' day", "0A000")]
    [InlineData("interval '-.98'", "22007")]
    [InlineData("to_char(now(), 'RM')", "0A000")]
    [InlineData("to_char(1, '9EEEE')", "0A000")]
    [InlineData("to_date('2024-02-30', 'YYYY-MM-DD')", "22008")]
    [InlineData("sum(x) FROM (VALUES (1e308::float8), (1e308)) t(x)", "22003")]
    [InlineData("avg(x) FROM (VALUES ('inf'::float8), ('-inf')) t(x)", "0A000")]
    [InlineData("ARRAY[1, 123.4]::numeric[]::numeric(3, 1)[]", "22003")]
    public void An_expression_without_an_exact_value_is_refused(string query, string code) =>
        _sql.Run("SELECT " + query).ShouldBe(code);

    [Theory]
    [InlineData("SELECT r FROM (SELECT random() r FROM generate_series(1, 30) ORDER BY 1) s")]
    [InlineData("SELECT random()::numeric r FROM generate_series(1, 30) ORDER BY r")]
    [InlineData("SELECT random() r FROM generate_series(1, 30) GROUP BY r ORDER BY r")]
    [InlineData("SELECT DISTINCT ON (r) random() r FROM generate_series(1, 30) ORDER BY r")]
    public void ORDER_BY_sorts_by_the_same_random_values_that_it_returns(string query)
    {
        double[] values = [.. _sql.Run(query).Split(';').Select(double.Parse)];

        values.Length.ShouldBe(30);
        values.ShouldBeInOrder();
    }

    public void Dispose() => _sql.Dispose();
}
