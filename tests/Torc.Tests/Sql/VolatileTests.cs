using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>An expression with a volatile function, such as <c>random()</c>, has one value for each row.</summary>
public sealed class VolatileTests : IDisposable
{
    private const string DiceRoll = "floor(random() * 4)", Rows = "FROM generate_series(1, 400) g";

    private readonly LoopSql _sql = new(new IndexedCluster(1, partitions: 4));

    [Theory]
    [InlineData($"{DiceRoll} AS k {Rows} GROUP BY 1 ORDER BY 1", "0;1;2;3")]
    [InlineData($"{DiceRoll} AS k {Rows} GROUP BY k ORDER BY k DESC", "3;2;1;0")]
    [InlineData($"{DiceRoll} + 1 {Rows} GROUP BY {DiceRoll} HAVING {DiceRoll} > 0 ORDER BY {DiceRoll}", "2;3;4")]
    [InlineData($"({DiceRoll} + g % 2 * 4)::int {Rows} GROUP BY 1 ORDER BY 1", "0;1;2;3;4;5;6;7")]
    [InlineData($"({DiceRoll} / 10)::numeric(3, 2) {Rows} GROUP BY 1 ORDER BY 1", "0.00;0.10;0.20;0.30")]
    [InlineData($"nullif({DiceRoll}, 1) / 10 {Rows} GROUP BY 1 ORDER BY 1", "0;0.2;0.3;∅")]
    [InlineData($"{DiceRoll}::text::bytea {Rows} GROUP BY 1 ORDER BY 1", @"\x30;\x31;\x32;\x33")]
    [InlineData($"{DiceRoll}, rank() OVER (ORDER BY {DiceRoll}) {Rows} GROUP BY 1 ORDER BY 1", "0|1;1|2;2|3;3|4")]
    [InlineData($"count(DISTINCT a * 4 + b), sum(n) FROM (SELECT {DiceRoll} a, {DiceRoll} b, count(*) n {Rows} GROUP BY 1, 2) t",
        "16|400")]
    [InlineData($"count(DISTINCT k) FROM (SELECT {DiceRoll} k {Rows} GROUP BY {DiceRoll}, random()) t", "4")]
    [InlineData($"(SELECT {DiceRoll} + g * 0) {Rows} GROUP BY 1 ORDER BY 1", "0;1;2;3")]
    [InlineData("random() < 1, count(*) GROUP BY 1", "t|1")]
    [InlineData($"DISTINCT {DiceRoll} {Rows} ORDER BY 1", "0;1;2;3")]
    [InlineData($"DISTINCT ON (1) {DiceRoll} {Rows} ORDER BY 1", "0;1;2;3")]
    [InlineData($"avg(CASE WHEN random() < 0.5 THEN 7 END) = 7 {Rows}", "t")]
    [InlineData($"avg(7) FILTER (WHERE random() < 0.5) = 7 {Rows}", "t")]
    [InlineData($"avg(7 / (g % 2) + 0 * random()) FILTER (WHERE g % 2 = 1) {Rows}", "7")]
    public void Grouping_filtering_and_output_use_the_same_volatile_value(string query, string rows) =>
        _sql.Run("SELECT " + query).ShouldBe(rows, _sql.Error?.Message);

    [Fact]
    public void Each_row_of_a_table_or_join_gets_its_own_value()
    {
        _sql.Run($"CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT g, 1 {Rows}");
        string[] sources = ["t", "(VALUES (1)) v, t", "t a RIGHT JOIN t USING (id)"];
        foreach (string source in sources)
        {
            _sql.Run($"SELECT string_agg(k::text, '' ORDER BY k), sum(n) "
                + $"FROM (SELECT {DiceRoll} k, sum(t.n) n FROM {source} WHERE t.n = 1 GROUP BY 1) s")
                .ShouldBe("0123|400", source);
        }
    }

    [Fact]
    public void Rows_are_sorted_by_the_returned_value()
    {
        string[] shown = _sql.Run($"SELECT {DiceRoll} {Rows} ORDER BY 1").Split(';');

        shown.Length.ShouldBe(400);
        shown.ShouldBeInOrder();
    }

    [Fact]
    public void A_column_outside_the_grouped_expression_is_still_refused() =>
        _sql.Run($"SELECT g {Rows} GROUP BY g + random()").ShouldBe("42803");

    public void Dispose() => _sql.Dispose();
}
