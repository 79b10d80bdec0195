using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

public sealed class SeriesTableTests : IDisposable
{
    private readonly IndexedCluster _cluster = new(3);
    private readonly LoopSql _sql;

    public SeriesTableTests()
    {
        _sql = new LoopSql(_cluster);
        Redis("TS.CREATE temp:1 LABELS room hall", "TS.CREATE temp:2 LABELS room cellar value odd", "TS.CREATE temp:10",
            "TS.MADD temp:1 1000 20.5 temp:1 61000 21.5 temp:2 1000 8 temp:10 2000 1");
    }

    public void Dispose() => _sql.Dispose();

    [Fact]
    public void One_time_series_or_all_series_with_a_prefix_can_be_queried_as_a_table()
    {
        Redis("HSET device:1 owner ada", "HSET device:2 owner bob");

        _sql.Run("""SELECT * FROM "temp:1" """).ShouldBe("temp:1|1970-01-01 00:00:01+00|20.5|hall;temp:1|1970-01-01 00:01:01+00|21.5|hall");
        _sql.Run("SELECT room, value_label, avg(value), count(*) FROM temp GROUP BY 1, 2 ORDER BY 1").ShouldBe("cellar|odd|8|1;hall|∅|21|2;∅|∅|1|1");
        _sql.Run("SELECT date_trunc('minute', time), sum(value) FROM temp WHERE room IS NOT NULL GROUP BY 1 ORDER BY 1")
            .ShouldBe("1970-01-01 00:00:00+00|28.5;1970-01-01 00:01:00+00|21.5");
        _sql.Run("SELECT owner, max(value) FROM temp JOIN device USING (key) GROUP BY 1 ORDER BY 1").ShouldBe("ada|21.5;bob|8");
        _sql.Run("SELECT count(*) FROM temp").ShouldBe("4");
        _sql.Run("DELETE FROM temp");
        _sql.Error!.Message.ShouldContain("TS.DEL");
    }

    [Fact]
    public void Each_label_has_a_column_of_its_own()
    {
        Redis("TS.ADD door:1 1000 1 LABELS key brass key_label front");

        _sql.Run("SELECT key, key_label, key_label_label FROM door").ShouldBe("1|front|brass");
    }

    [Theory]
    [InlineData("time > '1970-01-01 00:00:01'", "2")]
    [InlineData("time >= '1970-01-01 00:00:01.0005'", "2")]
    [InlineData("time < '1970-01-01 00:00:02'", "2")]
    [InlineData("time <= '1970-01-01 00:00:02' AND value > 5", "2")]
    [InlineData("time IN ('1970-01-01 00:00:01', '1970-01-01 00:01:01')", "3")]
    [InlineData("time <> '1970-01-01 00:00:01'", "2")]
    [InlineData("time < '1969-01-01'", "0")]
    [InlineData("time BETWEEN '-infinity' AND 'infinity' AND key = '1'", "2")]
    public void Conditions_choose_the_right_samples(string condition, string count) => _sql.Run($"SELECT count(*) FROM temp WHERE {condition}").ShouldBe(count);

    [Fact]
    public void Only_the_requested_samples_of_a_long_series_are_read()
    {
        for (int batch = 0; batch < 25; batch++)
            Redis($"TS.MADD {string.Join(' ', Enumerable.Range(100 + (batch * 1_000), 1_000).Select(static second => $"temp:1 {second * 1_000} {second}"))}");
        _sql.Run("SELECT count(*), max(value) FROM temp").ShouldBe("25004|25099");
        long before = _sql.BytesReceived;

        _sql.Run("SELECT value FROM temp ORDER BY time DESC LIMIT 2").ShouldBe("25099;25098");
        _sql.Run("SELECT sum(value) FROM temp WHERE time BETWEEN '1970-01-01 01:00:00' AND '1970-01-01 01:00:01'").ShouldBe("7201");
        _sql.Run("SELECT count(*) FROM temp WHERE room = 'cellar'").ShouldBe("1");

        (_sql.BytesReceived - before).ShouldBeLessThan(5_000);
    }

    private void Redis(params string[] commands) => Array.ForEach(commands, command => _cluster.Ask(1, command).ShouldNotStartWith("-"));
}
