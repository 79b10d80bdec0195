using System.Globalization;
using Torc.Base;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.Sketches;

/// <summary>Compares the probabilistic types with exact models, and their stored forms with each other.</summary>
public sealed class SketchModelTests
{
    private readonly LoopNode _node = new LoopCluster(1, partitions: 1, shards: 1, storage: new StorageOptions
    {
        SegmentBytes = 8 << 20,
        Mode = StorageMode.Memory,
        LargeRows = new LargeCollections(),
    })[0];

    private readonly SeededRandom _random = new(1);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_cuckoo_filter_never_loses_an_item_while_it_grows_and_shrinks(int expansion)
    {
        _node.Call("CF.RESERVE", "k", "128", "BUCKETSIZE", "3", "EXPANSION", $"{expansion}");
        List<string> model = [];
        long subFiltersMax = 0;
        for (int step = 0; step < 3_000; step++)
        {
            string item = $"item{_random.Below(2_000)}";
            if (model.Count == 0 || _random.Chance(step < 1_200 ? 0.85 : 0.15))
            {
                if (_node.Call("CF.ADD", "k", item) == ":1")
                    model.Add(item);
                continue;
            }
            item = model[_random.Below(model.Count)];
            _node.Ask("CF.COUNT", "k", item).Integer.ShouldBeGreaterThanOrEqualTo(model.Count(item.Equals));
            _node.Call("CF.DEL", "k", item).ShouldBe(":1", $"step {step}");
            model.Remove(item);
            subFiltersMax = Math.Max(subFiltersMax, _node.Ask("CF.INFO", "k").Items[5].Integer);
        }

        (subFiltersMax > 1).ShouldBe(expansion > 0);
        _node.Ask("CF.INFO", "k").Items[5].Integer.ShouldBe(1);
        _node.Ask("CF.INFO", "k").Items[7].Integer.ShouldBe(model.Count);
        _node.Ask(["CF.MEXISTS", "k", .. Enumerable.Range(0, 2_000).Select(static other => $"other{other}")]).Items
            .Sum(static found => found.Integer).ShouldBeLessThan(40);
    }

    [Fact]
    public void Merged_count_min_sketches_never_undercount_and_keep_their_error()
    {
        _node.CallPipelined("CMS.INITBYPROB 0 0.002 0.01", "CMS.INITBYPROB 1 0.002 0.01");
        Dictionary<string, long> model = [];
        for (int step = 0; step < 4_000; step++)
        {
            (string item, int increment) = (SkewedItem(), _random.Below(9));
            _node.CallAndWait("CMS.INCRBY", $"{step % 2}", item, $"{increment}").ShouldStartWith("*1 :");
            model[item] = model.GetValueOrDefault(item) + (increment * (1 + (step % 2)));
        }

        _node.CallAndWait("CMS.MERGE", "0", "2", "0", "1", "WEIGHTS", "1", "2").ShouldBe("+OK");

        long[] errors = [.. _node.Ask(["CMS.QUERY", "0", .. model.Keys]).Items
            .Zip(model.Values, static (estimate, count) => estimate.Integer - count)];
        long total = model.Values.Sum();
        errors.Min().ShouldBe(0);
        errors.Count(error => error > 0.002 * total).ShouldBeLessThan(errors.Length / 100);
        _node.Ask("CMS.INFO", "0").Items[5].Integer.ShouldBe(total);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1_000)]
    public void A_top_k_list_finds_the_most_frequent_items(int increment)
    {
        _node.Call("TOPK.RESERVE", "k", "10", "200", "5", "0.9");
        string[] items = [.. Enumerable.Range(0, 20_000).Select(_ => SkewedItem())];

        foreach (string[] batch in items.Chunk(500))
            _node.Call(["TOPK.INCRBY", "k", .. batch.SelectMany(item => (string[])[item, $"{increment}"])]);

        Dictionary<string, int> model = items.CountBy(static item => item).ToDictionary();
        RespValue[][] top = [.. _node.Ask("TOPK.LIST", "k", "WITHCOUNT").Items.Chunk(2)];
        top.Length.ShouldBe(10);
        top.Take(5).Select(static pair => pair[0].Text)
            .ShouldBe(model.OrderByDescending(static pair => pair.Value).Take(5).Select(static pair => pair.Key));
        foreach (RespValue[] pair in top)
            ((double)pair[1].Integer / increment / model[pair[0].Text]).ShouldBeInRange(0.9, 1);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(5_000)]
    public void Merged_t_digests_estimate_quantiles_and_are_most_precise_in_the_tails(int compression)
    {
        _node.CallPipelined($"TDIGEST.CREATE 0 COMPRESSION {compression}", "COPY 0 1");
        double[] values = [.. Enumerable.Range(0, 30_000).Select(_ => _random.Exponential(50))];
        foreach ((int index, double[] batch) in values.Chunk(250).Index())
            _node.CallAndWait(["TDIGEST.ADD", $"{index % 2}", .. batch.Select(Text)]).ShouldBe("+OK");
        Array.Sort(values);

        _node.CallAndWait("TDIGEST.MERGE", "k", "2", "0", "1").ShouldBe("+OK");

        foreach (double fraction in (double[])[0.001, 0.01, 0.25, 0.5, 0.9, 0.99, 0.999])
        {
            double tolerance = 0.0003 + (0.1 * fraction * (1 - fraction));
            double quantile = Estimate("TDIGEST.QUANTILE", fraction);
            ((double)values.Count(value => value < quantile) / values.Length).ShouldBe(fraction, tolerance);
            Estimate("TDIGEST.CDF", values[(int)(fraction * values.Length)]).ShouldBe(fraction, tolerance);
        }
        Estimate("TDIGEST.QUANTILE", 0).ShouldBe(values[0]);
        Estimate("TDIGEST.QUANTILE", 1).ShouldBe(values[^1]);

        double Estimate(string command, double input) =>
            double.Parse(_node.Ask(command, "k", Text(input)).Items[0].Text, CultureInfo.InvariantCulture);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 3)]
    public void Paged_values_answer_like_those_in_memory(ulong seed, int nodes)
    {
        var random = new SeededRandom(seed);
        LoopCluster paged = PagedCluster.Of(nodes), model = new(1);
        string[] creations =
        [
            "CF.RESERVE cf 256 EXPANSION 2", "CMS.INITBYDIM cms 500 3", "TOPK.RESERVE topk 40 100 3 1",
            "TDIGEST.CREATE td COMPRESSION 400", "PEXPIREAT cms 4102444800000",
        ];
        for (int step = 0; step <= 1_300; step++)
        {
            string[] command = (step < creations.Length ? creations[step] : RandomCommand(random)).Split(' ');
            paged.Ask(step % nodes, command).ShouldBe(model.Ask(0, command), $"seed {seed}, step {step}");
            if (step % 400 != 399)
                continue;
            paged.Elapse(1_000);
            paged.Crash(0, random);
            paged.MakeCold(0, random, missChance: 0.5);
        }

        paged.Elapse(2_000);
        paged.RowOf(0, "cf")!.IsPaged.ShouldBeTrue();
        paged.RowOf(0, "topk")!.IsPaged.ShouldBeTrue();
        paged.Ask(0, "PEXPIRETIME", "cms").ShouldBe(":4102444800000");
        foreach (string key in (string[])["cf", "cms", "topk", "td"])
            paged.Ask(0, "DUMP", key).ShouldBe(model.Ask(0, "DUMP", key), key);
    }

    [Fact]
    public void Extreme_settings_cannot_make_a_command_run_for_long()
    {
        _node.Call("CF.RESERVE", "k", "8", "EXPANSION", "0", "MAXITERATIONS", "65535");

        _node.Call(["CF.INSERT", "k", "ITEMS", .. Enumerable.Range(0, 500).Select(static item => $"{item}")])
            .ShouldContain("too many steps");

        _node.Call("CF.COUNT", "k", "0").ShouldBe(":0");
    }

    [Theory]
    [InlineData("CMS.INITBYDIM k 1 1024", "CMS.QUERY k #")]
    [InlineData("CMS.INITBYDIM k 1 1024", "CMS.INCRBY k # 1")]
    [InlineData("TOPK.RESERVE k 1 1 1024 0.9", "TOPK.ADD k #")]
    [InlineData("TOPK.RESERVE k 1 1 1024 0.9", "TOPK.COUNT k #")]
    public void A_long_item_is_not_hashed_a_thousand_times(string create, string use)
    {
        _node.Call(create.Split(' '));

        Use(itemBytes: 10_000).ShouldStartWith("*1");
        Use(itemBytes: 200_000).ShouldContain("too many steps");

        string Use(int itemBytes) =>
            _node.Call(use.Replace("#", new string('x', itemBytes), StringComparison.Ordinal).Split(' '));
    }

    [Fact]
    public void A_t_digest_of_huge_values_has_finite_estimates()
    {
        _node.Call("TDIGEST.CREATE", "k");
        _node.Call(["TDIGEST.ADD", "k", .. Enumerable.Repeat("1e308", 500), .. Enumerable.Repeat("-1e308", 500)]);

        double.Parse(_node.Ask("TDIGEST.CDF", "k", "0").Items[0].Text, CultureInfo.InvariantCulture).ShouldBe(0.5, 0.1);
        _node.Ask("TDIGEST.RANK", "k", "0").Items[0].Integer.ShouldBeInRange(400, 600);
        double mean = double.Parse(_node.Ask("TDIGEST.TRIMMED_MEAN", "k", "0", "1").Text, CultureInfo.InvariantCulture);
        (mean / 1e308).ShouldBe(0, 0.001);
    }

    [Fact]
    public void A_compression_is_refused_if_the_digest_could_outgrow_one_write()
    {
        LoopNode node = new LoopCluster(1, storage: new StorageOptions { SegmentBytes = 1 << 18 })[0];
        string[] add = ["TDIGEST.ADD", "k", .. Enumerable.Range(0, 3_000).Select(static value => $"{value}")];

        node.Call("TDIGEST.CREATE", "k", "COMPRESSION", "100000").ShouldContain("raise segment-bytes");
        node.Call("TDIGEST.CREATE", "k", "COMPRESSION", "1200").ShouldBe("+OK");

        for (int round = 0; round < 10; round++)
            node.CallAndWait(add).ShouldBe("+OK");
    }

    private static string Text(double value) => value.ToString("R", CultureInfo.InvariantCulture);

    private static string RandomCommand(SeededRandom random)
    {
        string Numbers(int count) => string.Join(' ', Enumerable.Range(0, count).Select(_ => random.Below(3_000)));
        return random.Below(14) switch
        {
            0 or 1 => $"CF.INSERT cf ITEMS {Numbers(12)}",
            2 => $"CF.DEL cf {Numbers(1)}",
            3 => $"CF.MEXISTS cf {Numbers(9)}",
            4 or 5 => $"CMS.INCRBY cms {Numbers(8)}",
            6 => random.Chance(0.1) ? "CMS.MERGE cms 2 cms cms WEIGHTS 2 -1" : $"CMS.QUERY cms {Numbers(5)}",
            7 or 8 => $"TOPK.INCRBY topk {Numbers(6)}",
            9 => "TOPK.LIST topk WITHCOUNT",
            10 or 11 => $"TDIGEST.ADD td {Numbers(15)}",
            12 => random.Chance(0.02) ? "TDIGEST.MERGE td 1 td OVERRIDE" : $"TDIGEST.RANK td {Numbers(3)}",
            _ => $"EVAL return(redis.call('CF.ADDNX',KEYS[1],ARGV[1])) 1 cf {Numbers(1)}",
        };
    }

    /// <summary>Draws an item whose frequency is inversely proportional to its rank.</summary>
    private string SkewedItem() => $"item{(int)Math.Pow(5_000, _random.NextDouble())}";
}
