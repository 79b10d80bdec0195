using Torc.Base;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.TimeSeries;

/// <summary>Compares time series on three nodes with the reference model <see cref="PlainSeries"/>.</summary>
public sealed class SeriesModelTests(ITestOutputHelper output)
{
    private readonly LoopCluster _cluster = new(3, storage: new StorageOptions
    {
        SegmentBytes = 1 << 20,
        Mode = StorageMode.Memory,
        LargeRows = new LargeCollections()
    });
    private readonly PlainSeries _model = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_writes_and_queries_match_the_model_as_a_series_grows_into_pages(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        (string Name, long Bucket, long Align)[] rules = [.. PlainSeries.Aggregators
            .Where(name => name == "twa" || random.Chance(0.3))
            .Select(name => (name, random.Between(1, 900), random.Between(0, 2_000)))];
        MakeRules("s", rules);
        for (int step = 0; step < 250; step++)
        {
            LoopNode node = _cluster[random.Below(3)];
            Change(node, random);
            node.SeriesInfo("s", "totalSamples").ShouldBe(_model.Samples.Count, $"seed {seed}, step {step}");
            if (step % 5 == 0)
                CompareQuery(node, random, $"seed {seed}, step {step}");
            foreach ((string name, long bucket, long align) in step % 25 == 24 ? rules : [])
            {
                node.Samples($"TS.RANGE s:{name} - +").ShouldBeNear(_model.RollUp(name, bucket, align), $"seed {seed}, step {step}, {name}");
                node.Samples($"TS.RANGE s:{name} - + LATEST").ShouldBeNear(
                    _model.Aggregate(0, long.MaxValue, name, bucket, align),
                    $"seed {seed}, step {step}, latest {name}");
            }
        }
        _cluster[0].Node.Shards.Sum(static shard => shard.Store.Statistics.LargeRows).ShouldBeGreaterThan(0);
        _cluster[1].CopyByDump("s", "restored");
        _cluster[2].Samples("TS.RANGE restored - +").ShouldBe(_model.Range(0, long.MaxValue));
        _cluster[0].SeriesInfo("s", "totalSamples").ShouldBe(_model.Samples.Count);
    }

    [Fact]
    [Trait("Category", "Nightly")]
    [Trait("Nightly", "slow")]
    public void A_million_samples_with_late_and_duplicate_ones_compress_well_and_retention_frees_them()
    {
        const long First = 1_800_000_000_000, Minute = 60_000, Hour = 60 * Minute;
        var random = new SeededRandom(4);
        (string Name, long Bucket, long Align)[] rules = [("avg", Minute, 0), ("max", Hour, 0), ("twa", Hour, Minute)];
        MakeRules("s", rules);
        for (int batch = 0, second = 0; batch < 1_000; batch++)
        {
            List<string> command = ["TS.MADD"];
            for (int sample = 0; sample < 1_000; sample++)
            {
                // Simulates a thermometer that reports two decimals once a second, with a few milliseconds of jitter.
                long time = second > 0 && random.Chance(0.01)
                    ? _model.Samples.Keys[^(1 + random.Below(Math.Min(second, 20_000)))]
                    + (500 * random.Below(2))
                    : First + (1_000L * second++) + random.Below(8);
                double value = _model.Samples[time] = Math.Round(20 + (5 * Math.Sin((time - First) / 1e7)) + (random.NextDouble() / 10), 2);
                command.AddRange("s", $"{time}", $"{value}");
            }
            _cluster[batch % 3].Ask([.. command]).Items.ShouldAllBe(static reply => !reply.IsError);
            _cluster.Elapse(20);
        }

        _cluster[0].Samples("TS.RANGE s - +").SequenceEqual(_model.Range(0, long.MaxValue)).ShouldBeTrue();
        _cluster[1].Samples($"TS.RANGE s {First + Hour} + AGGREGATION std.s {Hour}")
            .ShouldBeNear(_model.Aggregate(First + Hour, long.MaxValue, "std.s", Hour, 0), "hours");
        foreach ((string name, long bucket, long align) in rules)
            _cluster[2].Samples($"TS.RANGE s:{name} - +").ShouldBeNear(_model.RollUp(name, bucket, align), name);
        long bytes = _cluster[0].SeriesInfo("s", "memoryUsage");
        output.WriteLine($"{_model.Samples.Count} samples in {bytes} bytes: {(double)bytes / _model.Samples.Count:0.00} each");
        bytes.ShouldBeLessThan(4L * _model.Samples.Count);

        _cluster[0].Call("TS.ALTER", "s", "RETENTION", $"{10 * Hour}").ShouldBe("+OK");
        _cluster[1].Samples("TS.RANGE s - +").ShouldBe(_model.Range(_model.Newest - (10 * Hour), long.MaxValue));
        _cluster[1].SeriesInfo("s", "memoryUsage").ShouldBeLessThan(bytes / 20);
        _cluster[2].Samples("TS.RANGE s:avg - +").Count.ShouldBe(_model.RollUp("avg", Minute, 0).Count);
    }

    [Fact]
    public void Retention_shorter_than_a_bucket_keeps_the_series_small_and_its_roll_up_correct()
    {
        var random = new SeededRandom(5);
        MakeRules("s", [("sum", 1_000, 0)]);
        _cluster[0].Call("TS.ALTER", "s", "RETENTION", "100").ShouldBe("+OK");
        for (long time = 0; time < 20_000; time += 3)
        {
            long late = Math.Max(time - random.Below(random.Chance(0.1) ? 100 : 1), 0);
            _cluster[0].Call("TS.ADD", "s", $"{late}", $"{_model.Samples[late] = random.Below(1_000)}").ShouldBe($":{late}");
        }

        _cluster[1].Samples("TS.RANGE s - +").ShouldBe(_model.Range(_model.Newest - 100, long.MaxValue));
        _cluster[1].Samples("TS.RANGE s:sum - +").ShouldBe(_model.RollUp("sum", 1_000, 0));
        _cluster[1].SeriesInfo("s", "chunkCount").ShouldBeLessThan(6);
    }

    private void MakeRules(string key, (string Name, long Bucket, long Align)[] rules)
    {
        _cluster[0].Call("TS.CREATE", key).ShouldBe("+OK");
        foreach ((string name, long bucket, long align) in rules)
        {
            _cluster[1].Call("TS.CREATE", $"{key}:{name}").ShouldBe("+OK");
            _cluster[2].CallAndWait("TS.CREATERULE", key, $"{key}:{name}", "AGGREGATION", name, $"{bucket}", $"{align}").ShouldBe("+OK");
        }
    }

    private void Change(LoopNode node, SeededRandom random)
    {
        string AddRandomSample()
        {
            long time = random.Chance(0.15) ? random.Between(0, _model.Newest + 2) : _model.Newest + (random.Chance(0.01) ? 3_000 : random.Between(1, 30));
            return $"s {time} {_model.Samples[time] = (random.Chance(0.02) ? random.NextDouble() : random.Between(-5_000, 5_000) / 100.0)}";
        }

        if (random.Chance(0.08))
        {
            long from = random.Between(0, _model.Newest + 2), to = random.Chance(0.2) ? _model.Newest + 5 : from + random.Below(8_000);
            (from, to) = to > _model.Newest ? (Math.Max(from, _model.Newest - 2_000), to) : (from, to);
            node.CallAndWait("TS.DEL", "s", $"{from}", $"{to}").ShouldBe($":{_model.Range(from, to).Count(sample => _model.Samples.Remove(sample.Time))}");
            return;
        }
        string[] commands = [.. Enumerable.Range(0, 1 + random.Below(3)).Select(_ => random.Chance(0.6)
            ? $"TS.ADD {AddRandomSample()}"
            : $"TS.MADD {string.Join(' ', Enumerable.Range(0, 1 + random.Below(random.Chance(0.1) ? 400 : 20)).Select(_ => AddRandomSample()))}")];
        string replies = node.CallPipelined(random.Chance(0.3) ? ["MULTI", .. commands, "EXEC"] : commands);
        (node.IsIdle, replies.Contains('-', StringComparison.Ordinal)).ShouldBe((true, false), replies);
    }

    private void CompareQuery(LoopNode node, SeededRandom random, string context)
    {
        long from = random.Between(0, _model.Newest + 50),
            to = from + random.Below(random.Chance(0.5) ? 500 : 50_000),
            bucket = random.Between(1, random.Chance(0.5) ? 40 : 5_000), align = random.Between(0, 9_000);
        foreach (string name in PlainSeries.Aggregators.Prepend(""))
        {
            (bool isBackwards, bool includeEmpty, int count) = (random.Chance(0.5), random.Chance(0.5), random.Chance(0.3) ? 1 + random.Below(20) : 1_000_000);
            string command = $"{(isBackwards ? "TS.REVRANGE" : "TS.RANGE")} s {from} {to} COUNT {count}"
                + $"{(name.Length == 0 ? "" : $" ALIGN {align} AGGREGATION {name} {bucket}{(includeEmpty ? " EMPTY" : "")}")}";
            IEnumerable<(long, double)> expected = name.Length == 0 ? _model.Range(from, to) : _model.Aggregate(from, to, name, bucket, align, includeEmpty);
            node.Samples(command).ShouldBeNear((isBackwards ? expected.Reverse() : expected).Take(count), $"{context}: {command}");
        }
    }
}
