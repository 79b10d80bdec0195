using System.Text;
using Torc.Base;
using Torc.Commands.BloomFilters;
using Torc.Commands.Restore;
using Torc.Commands.Sketches;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Protocols.Resp;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Commands.Dumps;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Commands.BloomFilters;

public sealed class BloomFilterTests
{
    private readonly LoopCluster _cluster = ChunkedCluster.Of(3);

    [Fact]
    public void A_filter_has_the_bytes_that_RedisBloom_dumps_after_the_same_command()
    {
        _cluster[0].Call("BF.INSERT", "f", "CAPACITY", "2", "ITEMS", "a", "a longer item", "third");

        _cluster[0].Dump("f").ShouldBe(Convert.FromBase64String(
            """
            B4EwFuWiib74BAIDAgICBQICAgIEexSuR+F6dD8CCATphi+yNQ4mQAJAQAIABQgCRAyIgBMBcAICAgQEexSuR+F6ZD8CCQRK99Se3vAo
            QAJAQAIABQgAAEAVAACgKgIBAAkAbCPblUAK6Ug=
            """));
    }

    [Fact]
    public void A_growing_filter_has_no_false_negatives_and_keeps_its_error_rate()
    {
        var random = new SeededRandom(1);
        long added = 0;
        int count = 0;
        for (int batch; count < 30_000; count += batch)
        {
            // With this cluster's small log segments, a command may modify at most 64 KB.
            batch = 1 + random.Below(count < 10_000 ? 600 : 45);
            added += CountOnes(random.Below(3), "BF.MADD", count, batch);
        }

        CountOnes(0, "BF.MEXISTS", 0, count).ShouldBe(count);
        CountOnes(1, "BF.MEXISTS", count, 10_000).ShouldBeInRange(1, 150);
        _cluster[2].Call("BF.CARD", "f").ShouldBe($":{added}");
        _cluster[2].Call("BF.INFO", "f", "FILTERS").ShouldBe("*1 :9");
    }

    [Fact]
    public void An_add_to_a_chunked_filter_replicates_few_bytes_and_survives_a_restart()
    {
        _cluster[0].Call("BF.RESERVE", "f", "0.01", "400000").ShouldBe("+OK");
        for (int first = 0; first < 3_000; first += 50)
            _cluster.Ask(0, ["BF.MADD", "f", .. Items(first, 50)]).ShouldStartWith("*50 :1");
        _cluster.Elapse(3_000);
        _cluster.ChunksOf(1).ShouldBeGreaterThan(0);
        long before = _cluster.BytesSent;

        _cluster.Ask(0, "BF.ADD", "f", "item3000").ShouldBe(":1");

        (_cluster.BytesSent - before).ShouldBeLessThan(3_000);
        _cluster.Ask(1, "EVAL", "return redis.call('BF.ADD', KEYS[1], 'item3001')", "1", "f").ShouldBe(":1");
        _cluster.Restart();
        _cluster.Ask(2, "BF.CARD", "f").ShouldBe(":3002");
        CountOnes(2, "BF.MEXISTS", 0, 3_002).ShouldBe(3_002);
    }

    [Fact]
    public void One_of_several_concurrent_adds_of_an_item_reports_it_as_new()
    {
        LoopNode[] nodes = [_cluster[0], _cluster[1], _cluster[2]];
        foreach (LoopNode node in nodes)
            node.Send("BF.MADD", "f", "shared", $"item{node.Index}");
        _cluster.Elapse(1_000);

        nodes.Select(static node => node.TakeOutput()).Order().ShouldBe(["*2 :0 :1", "*2 :0 :1", "*2 :1 :1"]);
    }

    [Theory]
    [InlineData(10, 500)]
    [InlineData(50_000, 5)]
    public void Dumps_and_chunks_copy_a_filter_exactly(int capacity, int items)
    {
        LoopNode node = _cluster[0];
        node.Call("BF.RESERVE", "f", "0.001", $"{capacity}", "EXPANSION", "3").ShouldBe("+OK");
        CountOnes(0, "BF.MADD", 0, items);
        byte[] original = node.Dump("f");

        for (RespValue chunk = Scan(node, 0); chunk.Items[0].Integer != 0; chunk = Scan(node, chunk.Items[0].Integer))
            LoadChunk(node, "chunks", chunk.Items[0].Integer, chunk.Items[1].Bytes.ToArray()).ShouldBe("OK");
        node.Call("DEL", "f");
        node.Restore("f", original).ShouldBe("OK");

        node.Dump("chunks").ShouldBe(original);
        node.Dump("f").ShouldBe(original);
        CountOnes(0, "BF.MEXISTS", 0, items).ShouldBe(items);
    }

    [Fact]
    public void A_long_chunk_is_loaded_in_pieces_unless_it_overruns_its_layer()
    {
        LoopNode node = new LoopCluster(3, storage: _cluster.Storage with { SegmentBytes = 1 << 22 })[0];
        node.Call("BF.RESERVE", "f", "0.01", "250000").ShouldBe("+OK");
        byte[] empty = node.Dump("f"), bits = new byte[300_001];
        new SeededRandom(2).Fill(bits);

        LoadChunk(node, "f", 100_000 + bits.Length, bits).ShouldStartWith("ERR invalid chunk");
        node.Dump("f").ShouldBe(empty);
        LoadChunk(node, "f", 8 + bits.Length, bits).ShouldBe("OK");

        Scan(node, 8).Items[1].Bytes.Span.SequenceEqual(bits.AsSpan(0, LongChunkPlan.ChunkBytesMax)).ShouldBeTrue();
        node.Dump("f").AsSpan().IndexOf(bits).ShouldBePositive();
    }

    [Fact]
    public void A_corrupt_payload_is_refused_or_yields_a_working_filter()
    {
        _cluster[0].Call(["BF.INSERT", "f", "CAPACITY", "3", "ITEMS", .. Items(0, 9)]);

        foreach (byte[] value in ModuleDumps.LoadCorrupted(_cluster[0].Dump("f")))
        {
            using ByteWriter patch = new(), changed = new();
            var row = new BloomRow(value);
            bool isAdded = BloomFilter.Add(row, "new"u8) is BloomAddResult.Added or BloomAddResult.Present;
            row.WritePatch(patch);
            row.Dispose();
            ValuePatch.Apply(RowKind.Bloom, value, patch.Written, changed);
            using var reopened = new BloomRow(changed.Written);
            BloomFilter.Contains(reopened, "new"u8).ShouldBe(isAdded);
        }
    }

    [Fact]
    public void No_command_creates_a_filter_below_its_cluster_level()
    {
        const string refusal = "requires cluster level 7";
        _cluster[0].Call("BF.ADD", "f", "a");
        byte[] payload = _cluster[0].Dump("f");
        byte[][] stored = [[.. "f"u8], new ValueHead(RowKind.Bloom, 0).Encode(), ModuleDumps.Load(payload)!];
        LoopNode old = new LoopCluster(3, levelMax: 6)[0];

        old.Call("BF.ADD", "f", "a").ShouldContain(refusal);
        old.Restore("f", payload).ShouldContain(refusal);
        old.Ask([[.. "TORC.LOAD"u8], .. stored]).Text.ShouldContain(refusal);
        old.Ask([[.. "TORC.RESTORE"u8], [.. "LONG"u8], .. stored]).Text.ShouldContain(refusal);
        old.Call("EVAL", "return redis.call('BF.ADD', 'f', 'a')", "0").ShouldContain(refusal);
        old.Ask([[.. "EVAL"u8], [.. "return redis.call('RESTORE', 'f', 0, ARGV[1])"u8], [.. "0"u8], payload]).Text
            .ShouldContain(refusal);
        old.Call("EXISTS", "f").ShouldBe(":0");
    }

    private static IEnumerable<string> Items(int first, int count) =>
        Enumerable.Range(first, count).Select(static number => $"item{number}");

    private int CountOnes(int node, string command, int first, int count)
    {
        int ones = 0;
        foreach (string[] items in Items(first, count).Chunk(1_000))
        {
            string reply = _cluster.Ask(node, [command, "f", .. items]);
            reply.ShouldStartWith($"*{items.Length} :");
            ones += reply.AsSpan().Count(":1");
        }
        return ones;
    }

    private static RespValue Scan(LoopNode node, long iterator) => node.Ask("BF.SCANDUMP", "f", $"{iterator}");

    private static string LoadChunk(LoopNode node, string key, long iterator, byte[] chunk) =>
        node.Ask([.. $"BF.LOADCHUNK {key} {iterator}".Split(' ').Select(Encoding.UTF8.GetBytes), chunk]).Text;
}
