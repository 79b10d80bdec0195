using Torc.Base;
using Torc.Commands.TimeSeries.Samples;
using Torc.Commands.Types;
using Torc.Core.Cells;
using Torc.Tests.Commands.Dumps;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.TimeSeries;

public sealed class SeriesDumpTests
{
    private const string Type = "TSDB-TYPE";

    private readonly LoopNode _node = new LoopCluster(1, copies: 1)[0];

    [Theory]
    [InlineData("CHUNK_SIZE 48 DUPLICATE_POLICY sum")]
    [InlineData("ENCODING UNCOMPRESSED CHUNK_SIZE 56 LABELS room hall floor 1")]
    [InlineData("DUPLICATE_POLICY block IGNORE 5 0.5")]
    public void Random_samples_and_settings_survive_a_dump(string options)
    {
        var random = new SeededRandom(4);
        Run($"TS.CREATE s {options}");
        _node.Restore("empty", _node.Dump("s")).ShouldBe("OK");
        _node.Call("TS.INFO", "empty").ShouldBe(_node.Call("TS.INFO", "s"));
        for (long count = 0, time = 0; count < 600; count++)
        {
            time += random.Between(1, 2L << random.Below(random.Chance(0.5) ? 2 : 45));
            double value = random.Chance(0.6) ? random.Below(3) : Math.ScaleB(random.Unit() - 0.5, random.Below(900));
            Run($"TS.ADD s {time} {value:R}");
        }

        _node.Restore("copy", _node.Dump("s")).ShouldBe("OK");

        _node.Samples("TS.RANGE copy - +").ShouldBe(_node.Samples("TS.RANGE s - +"));
        _node.Call("TS.INFO", "copy").ShouldBe(_node.Call("TS.INFO", "s"));
    }

    [Fact]
    public void Rules_continue_in_their_open_bucket_after_a_restore()
    {
        string[] names = [.. Enum.GetValues<Aggregator>().Select(Aggregation.NameOf)];
        Run("TS.CREATE s");
        foreach (string name in names)
            Run($"TS.CREATE {name}", $"TS.CREATERULE s {name} AGGREGATION {name} 10 3");
        Run("TS.MADD s 1 4 s 5 2 s 14 7 s 18 1");
        var payloads = names.Append("s").ToDictionary(static key => key, _node.Dump);
        string[] expected = Continue();

        Run("FLUSHDB");
        payloads.ShouldAllBe(entry => _node.Restore(entry.Key, entry.Value) == "OK");

        Continue().ShouldBe(expected);

        string[] Continue()
        {
            Run("TS.MADD s 20 3 s 30 9");
            return [.. names.Select(name => _node.Call("TS.RANGE", name, "-", "+"))];
        }
    }

    [Fact]
    public void A_payload_of_a_released_Torc_loads()
    {
        Run("TS.ADD s 5 1.5");

        _node.Restore("copy", ModuleDumps.Of("torc-tser", 1, ModuleDumps.Load(_node.Dump("s"))!)).ShouldBe("OK");

        _node.Samples("TS.RANGE copy - +").ShouldBe([(5, 1.5)]);
    }

    [Fact]
    public void Imported_NaN_samples_are_kept_and_left_out_of_aggregates()
    {
        _node.Restore("s", ModuleDumps.Of(Type, 0, "s", 0, 360, 0, 0, 3, 1, 2.0, 2, double.NaN, 11, double.NaN))
            .ShouldBe("OK");
        Run("TS.CREATE sums", "TS.CREATERULE s sums AGGREGATION sum 10");
        _node.Samples("TS.RANGE sums - + LATEST").ShouldBeEmpty();
        Run("TS.ADD s 25 1");

        _node.Figure("s", "totalSamples").ShouldBe(4);
        _node.Samples("TS.RANGE s - + AGGREGATION sum 10").ShouldBe([(0, 2), (20, 1)]);
        _node.Samples("TS.RANGE sums - +").ShouldBeEmpty();
    }

    [Fact]
    public void A_rule_that_Torc_cannot_run_is_named() =>
        _node.Restore("s", ModuleDumps.Of(Type, 7, "s", 0, 48, 2, 0, 0.0, 0, 0, 0, 0, 1, "t", 10, 0, 14, -1, 0.0, 0))
            .ShouldContain("Torc does not support a time series with a rule that uses countNaN");

    [Theory]
    [InlineData("COMPRESSED")]
    [InlineData("UNCOMPRESSED")]
    public void A_corrupt_payload_is_refused_or_yields_a_series_that_can_be_dumped(string encoding)
    {
        Run($"TS.CREATE s {encoding} CHUNK_SIZE 48 LABELS a b", "TS.CREATE t", "TS.CREATERULE s t AGGREGATION twa 10");
        Run("TS.MADD s 1 0.1 s 7 0.3 s 900 5 s 901 5 s 902 -1e30 s 905 0.7");

        foreach (byte[] value in ModuleDumps.LoadCorrupted(_node.Dump("s")))
        {
            using var again = new ByteWriter();
            ((ModuleType)DataTypes.Of(RowKind.Series)).DumpKey(again, "s"u8, value);
            ModuleDumps.Load([.. again.Written, .. new byte[10]]).ShouldNotBeNull();
        }
    }

    private void Run(params string[] commands) =>
        Array.ForEach(commands, command => _node.CallPatiently(command.Split(' ')).ShouldNotStartWith("-"));
}
