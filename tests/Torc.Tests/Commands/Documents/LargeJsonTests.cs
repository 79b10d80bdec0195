using Torc.Base;
using Torc.Commands.Json;
using Torc.Commands.Restore;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;
using Torc.Tests.Node.Feeds;
using Torc.Tests.Node.Feeds.Capture;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;
using Torc.Tests.Sql;

namespace Torc.Tests.Commands.Documents;

/// <summary>Tests the costs and limits of fragmented JSON documents, and the features that read them.</summary>
public sealed class LargeJsonTests
{
    private const int RecordBytes = 512 << 10;

    private IndexedCluster _cluster = null!;
    private FeedClient _client = null!;

    private LoopCluster Loop => _cluster.Loop;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_command_on_a_document_of_many_records_touches_only_its_path(bool isPaged)
    {
        Start(nodes: 3, isPaged);
        string users = string.Join(',', Enumerable.Range(0, 20_000).Select(static n => $"\"u{n}\":{n}"));
        _client.Run($$"""JSON.SET k $ {"n":0,"items":[],"users":{{{users}}},"text":""}""").ShouldBe("OK");
        _client.Run("EXPIRE k 9000").ShouldBe("1");
        foreach (int[] numbers in Enumerable.Range(0, 40_000).Chunk(4_000))
        {
            _client.Run(
                $"JSON.ARRAPPEND k .items {string.Join(' ', numbers.Select(Item))}",
                $"JSON.STRAPPEND k .text \"{new string('x', 50_000)}\"").ShouldNotContain("ERR");
        }
        Loop.Elapse(5_000);
        Loop.RowOf(0, "k")!.IsPaged.ShouldBe(isPaged);
        Loop.RowOf(0, "k")!.Length.ShouldBeGreaterThan(4 * RecordBytes);

        ShouldBeCheap("JSON.NUMINCRBY k .n 1", "1");
        ShouldBeCheap("JSON.GET k $.items[20000:20002].n", "[20000,20001]");
        ShouldBeCheap("JSON.ARRINSERT k .items 777 1", "40001");
        ShouldBeCheap("JSON.ARRPOP k .items 30001", Item(30_000));
        ShouldBeCheap("JSON.SET k .users.new 1", "OK");
        ShouldBeCheap("JSON.DEL k .users.u5", "1");
        ShouldBeCheap("JSON.MERGE k $ {\"users\":{\"u6\":null,\"u7\":8}}", "OK");
        ShouldBeCheap("JSON.OBJLEN k .users", "19999");
        ShouldBeCheap("JSON.STRAPPEND k .text \"y\"", "500001");
        ShouldBeCheap("JSON.OBJKEYS k", "[n items users text]");

        // Removing most of a row starts a checkpoint, so only the edits themselves are measured.
        long sent = Loop.BytesSent;
        _client.Run("JSON.ARRTRIM k .items 10001 10003", "JSON.DEL k .users").ShouldBe("3 1");
        (Loop.BytesSent - sent).ShouldBeLessThan(12_000);

        _client.Run("JSON.DEL k .text", "JSON.GET k $.items[*].n").ShouldBe("1 [10000,10001,10002]");
        KindOf("k").ShouldBe(RowKind.Json);
        _client.Call("TTL", "k").Integer.ShouldBeInRange(8_000, 9_000);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Other_features_see_the_text(bool isPaged)
    {
        Start(nodes: 3, isPaged);
        string text = Document(3_000);
        _client.Run("FT.CREATE i ON JSON PREFIX 1 k: SCHEMA $.head.n AS n NUMERIC", $"JSON.SET k:1 $ {text}");
        _client.Run("FT.CREATE all ON JSON PREFIX 1 k: SCHEMA $.items[?(@.n==$.head.n)].n AS n NUMERIC");
        Loop.AddFeed("f", "k:", FeedValues.Old | FeedValues.New);
        Loop.Elapse(5_000);
        _client.Run("JSON.NUMINCRBY k:1 .head.n 1").ShouldBe("1");
        string changed = text.Replace("\"head\":{\"n\":0}", "\"head\":{\"n\":1}");
        Loop.Elapse(5_000);
        Loop.RowOf(0, "k:1")!.IsPaged.ShouldBe(isPaged);

        _client.Run("TYPE k:1", "OBJECT ENCODING k:1").ShouldBe("ReJSON-RL raw");
        _client.Run("SCAN 0 TYPE ReJSON-RL COUNT 1000").ShouldBe("[0 [k:1]]");
        _client.Call("FT.SEARCH", "i", "@n:[1 1]").Items[2].Items[1].Text.ShouldBe(changed);
        _client.Call("FT.SEARCH", "all", "@n:[1 1]", "RETURN", "1", "$.items[7].n")
            .Items[2].Items[1].Text.ShouldBe("7");
        FeedClient.Text(_client.Call("FT.AGGREGATE", "i", "*", "LOAD", "3", "$.items[9].n", "AS", "x"))
            .ShouldContain("[x 9]");
        _client.Run("TORC.WATCH k:").ShouldContain($"[k:1 ReJSON-RL {changed}]");
        const string script = "return {map = function(_, value) emit('n', #value.items) end, "
            + "reduce = function(_, values) return values[1] end}";
        FeedClient.Text(_client.Call("TORC.MAPREDUCE", "RUN", script, "k:")).ShouldBe("[n 3000]");
        using var sql = new LoopSql(_cluster);
        sql.Run("SELECT head ->> 'n', items -> 5 ->> 'n' FROM k").ShouldBe("1|5");
        Loop[1].CopyByDump("k:1", "copy");
        _client.Run("JSON.GET copy").ShouldBe(changed);
        KindOf("copy").ShouldBe(RowKind.JsonFragments);
        _client.Read().Single()["truncated"].ShouldBe("1");
    }

    [Fact]
    public void A_feed_has_the_text_before_and_after_each_change_of_form()
    {
        Start(nodes: 3, isPaged: false, recordBytes: 4 << 20);
        Loop.AddFeed("f", "k", FeedValues.Old | FeedValues.New);
        List<string?> texts = [null];
        foreach (string command in (string[])["JSON.SET k $ {}", $"JSON.MERGE k $ {Document(800)}",
            "JSON.ARRPOP k .items 3", "JSON.SET k .head.n 7", "JSON.CLEAR k .items"])
        {
            _client.Run(command).ShouldNotContain("ERR");
            texts.Add(_client.Run("JSON.GET k"));
        }

        _client.Read().Select(static entry => (entry["old"], entry["new"])).ShouldBe(texts.Zip(texts.Skip(1)));
    }

    [Fact]
    public void A_feed_shortens_an_entry_by_the_stored_size_of_the_document()
    {
        const int entryBytesMax = 256 << 10;
        Start(nodes: 3, isPaged: false, recordBytes: 4 << 20);
        _client.Run($"JSON.SET k $ {Counters(0)}").ShouldBe("OK");
        Counters(0).Length.ShouldBeLessThan(entryBytesMax);
        _client.Call("JSON.DEBUG", "MEMORY", "k").Integer.ShouldBeGreaterThan(entryBytesMax);
        Loop.AddFeed("f", "k", FeedValues.New);

        _client.Run("JSON.NUMINCRBY k .u7 1").ShouldBe("1");

        _client.Read().Single()["truncated"].ShouldBe("1");
    }

    [Fact]
    public void A_feed_reads_only_the_fragments_that_a_removal_keeps()
    {
        Start(nodes: 3, isPaged: true, recordBytes: 4 << 20, cacheBytes: 1 << 20);
        _client.Run($"JSON.SET k $ {Document(70_000)}", "JSON.SET k .head.n 0").ShouldBe("OK OK");
        Loop.Elapse(5_000);
        Loop.RowOf(0, "k")!.IsPaged.ShouldBeTrue();
        Loop.AddFeed("f", "k", FeedValues.New);

        _client.Run("JSON.ARRTRIM k .items 0 999").ShouldBe("1000");

        _client.Read().Single()["new"].ShouldBe(Document(1_000));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void One_command_can_change_every_value_of_a_document_that_fits_in_a_record(bool isInTransaction)
    {
        Start(nodes: 3, isPaged: true);
        _client.Run($"JSON.SET k $ {Counters(0)}", "JSON.SET k .u0 0", "EXPIRE k 9000").ShouldBe("OK OK 1");
        Counters(0).Length.ShouldBeLessThan(RecordBytes / 2);
        Loop.Elapse(5_000);
        Loop.RowOf(0, "k")!.IsPaged.ShouldBeTrue();

        string[] change = ["JSON.NUMINCRBY k .* 1"];
        _client.Run(isInTransaction ? ["MULTI", .. change, "EXEC"] : change).ShouldNotContain("ERR");

        _client.Run("JSON.GET k").ShouldBe(Counters(1));
        _client.Call("TTL", "k").Integer.ShouldBeInRange(8_000, 9_000);
    }

    [Fact]
    public void Long_names_and_characters_of_any_length_survive_splitting()
    {
        Start(nodes: 1, isPaged: true);
        const string unit = "x\u00c3\u00a9\u00f0\u009f\u0098\u0080\\u0002"; // one byte for each character
        string name = new('n', 40_000), text = string.Concat(Enumerable.Repeat(unit, 3_001));
        _client.Run($"JSON.SET k $ {{\"{name}\":[],\"\":{{}},\"s\":\"{text}\"}}").ShouldBe("OK");
        Loop.Elapse(5_000);

        _client.Run("JSON.STRAPPEND k .s \"\\ud83d\\ude00\"", "JSON.ARRAPPEND k $.* {}")
            .ShouldBe("24012 [1 nil nil]");

        _client.Run("JSON.GET k")
            .ShouldBe($"{{\"{name}\":[{{}}],\"\":{{}},\"s\":\"{text}\u00f0\u009f\u0098\u0080\"}}");
        _client.Run($"JSON.SET k $ 1.{new string('0', 40_000)}", "JSON.GET k").ShouldBe("OK 1.0");
    }

    [Fact]
    public void Changes_continue_while_a_replica_is_down_and_reach_it_when_it_returns()
    {
        Start(nodes: 3, isPaged: true);
        _client.Run($"JSON.SET k $ {Document(3_000)}", "JSON.SET k .head.n 1").ShouldBe("OK OK");
        Loop.Elapse(5_000);
        Loop.Kill(2);
        Loop.Elapse(5_000);

        _client.Run("JSON.ARRTRIM k .items 100 2000", "JSON.NUMINCRBY k .items[5].n 1000").ShouldBe("1901 1105");
        Loop.Crash(2, new SeededRandom(1));

        Loop.RowOf(2, "k")!.Length.ShouldBe(Loop.RowOf(0, "k")!.Length);
        _client.Node = 2;
        _client.Run("TORC.CONSISTENCY READ ONE", "JSON.GET k $.items[4:6].n").ShouldBe("OK [104,1105]");
    }

    [Fact]
    public void A_document_from_an_older_level_keeps_its_limit_until_the_upgrade_and_is_split_by_its_next_change()
    {
        Start(nodes: 1, isPaged: true, ClusterLevel.JsonFragments - 1);
        string text = Document(7_000), more = $"JSON.SET k .more {Document(7_000)}";
        _client.Run($"JSON.SET k $ {text}", more).ShouldStartWith("OK ERR the document would be over the limit");
        Loop[0].CopyByDump("k", "copy");
        KindOf("copy").ShouldBe(RowKind.Json);

        Loop.LevelMax = ClusterLevel.Newest;
        Loop.Restart();
        Loop.Elapse(10_000);

        _client.Run("JSON.GET k").ShouldBe(text);
        KindOf("k").ShouldBe(RowKind.Json);
        _client.Run(more, "JSON.GET k .more").ShouldBe($"OK {text}");
        KindOf("k").ShouldBe(RowKind.JsonFragments);
    }

    [Fact]
    public void A_change_beyond_the_limit_for_one_command_changes_nothing()
    {
        Start(nodes: 3, isPaged: false);
        string text = Document(3_000), longest = $"\"{new string('x', RecordBytes - 1_000)}\"";
        _client.Run($"JSON.SET k $ {text}");

        _client.Run($"JSON.SET k $.items[*] \"{new string('x', 999)}\"")
            .ShouldStartWith("ERR the change is over the limit");
        _client.Run($"JSON.SET k $ {longest}").ShouldContain("limit");

        _client.Run("JSON.GET k").ShouldBe(text);
        _client.Run("MULTI", $"JSON.SET k $ {longest}", "EXEC", "JSON.GET k").ShouldBe($"OK QUEUED [OK] {longest}");
    }

    [Fact]
    public void A_document_beyond_the_reply_limit_is_indexed_and_streamed()
    {
        Start(nodes: 1, isPaged: false, recordBytes: 8 << 20, mode: StorageMode.Memory);
        _client.Run("FT.CREATE i ON JSON PREFIX 1 k SCHEMA $.n AS n NUMERIC", """JSON.SET k $ {"n":1,"items":[]}""");
        string[] append = ["JSON.ARRAPPEND", "k", ".items", .. Enumerable.Repeat($"\"{new string('x', 900)}\"", 4_000)];
        for (int round = 1; round <= 19; round++)
            FeedClient.Text(_client.Call(append)).ShouldBe($"{4_000 * round}");

        int length = """{"n":1,"items":[]}""".Length + (76_000 * 903) - 1;
        byte[] reply = Loop[0].CallForBytes([.. "JSON.GET"u8], [.. "k"u8]);
        reply.Length.ShouldBe($"${length}\r\n\r\n".Length + length);
        reply[^7..].ShouldBe([.. "xx\"]}\r\n"u8]);
        _client.Run("JSON.GET k .n .items").ShouldStartWith("ERR the reply is over the limit");
        _client.Run("JSON.DEL k $.items[?(@==1)]").ShouldStartWith("ERR the path is over the limit");
        _client.Run("JSON.STRLEN k $.items[-2:]").ShouldBe("[900 900]");
        _client.Call("JSON.DEBUG", "MEMORY", "k").Integer.ShouldBeInRange(76_000 * 903, 76_000 * 930);
        FeedClient.Text(_client.Call("FT.SEARCH", "i", "@n:[1 1]", "NOCONTENT")).ShouldBe("[1 k]");
        _client.Call("FT.SEARCH", "i", "@n:[1 1]").Text.ShouldContain("use NOCONTENT");
    }

    [Fact]
    public void A_binary_dump_is_converted_only_up_to_the_limit()
    {
        const byte arrayWithLongCount = 0x9A, nullItem = 0xF6;
        byte[] nulls = [arrayWithLongCount, 0, 1, 0, 0, .. Enumerable.Repeat(nullItem, 1 << 16)];
        using ByteWriter all = new(), part = new();

        JsonCbor.TryConvert(nulls, all, bytesMax: 1 << 20).ShouldBeTrue();
        JsonCbor.TryConvert(nulls, part, bytesMax: 1_000).ShouldBeFalse();

        part.Length.ShouldBeInRange(1_001, 1_010);
    }

    private static string Counters(int value) =>
        $"{{{string.Join(',', Enumerable.Range(0, 22_000).Select(at => $"\"u{at}\":{value}"))}}}";

    private static string Item(int number) => $"{{\"n\":{number},\"s\":\"some-longer-text\"}}";

    private static string Document(int items) =>
        $"{{\"head\":{{\"n\":0}},\"items\":[{string.Join(',', Enumerable.Range(0, items).Select(Item))}]}}";

    private void Start(
        int nodes, bool isPaged, byte level = ClusterLevel.Newest, int recordBytes = RecordBytes,
        StorageMode mode = StorageMode.Log, int? cacheBytes = null)
    {
        var paging = new PagingOptions
        {
            RowBytesMin = isPaged ? 16 << 10 : int.MaxValue,
            UnpagedBytesMax = isPaged ? 32 << 10 : int.MaxValue,
        };
        if (cacheBytes is { } bytes)
            paging = paging with { MemoryBytesMax = bytes, CommandBytesMin = bytes / 4 };
        var options = new NodeOptions { ChunkedRowBytesMin = isPaged ? 32 << 10 : 1 << 20, Paging = paging };
        var storage = new StorageOptions
        {
            SegmentBytes = 2 * recordBytes,
            Mode = mode,
            LargeRows = new LargeCollections(),
        };
        _cluster = new IndexedCluster(nodes, partitions: 1, shards: 1, storage, options, levelMax: level);
        _client = new FeedClient(_cluster);
    }

    private RowKind KindOf(string key)
    {
        RespValue stored = _client.Call("TORC.READ", key, "0", "0");
        ValueHead.TryRead(stored.Items[0].Bytes.Span, out ValueHead head).ShouldBeTrue();
        return head.Kind;
    }

    private void ShouldBeCheap(string command, string reply)
    {
        const int loggedBytesMax = 6_000, tailBytesMax = 70 << 10;
        long chunks = Loop.ChunksOf(0);
        (long Logged, long Sent, long Pages) before = Costs();
        _client.Run(command).ShouldBe(reply, command);
        (long Logged, long Sent, long Pages) after = Costs();
        // A command may happen to fill the journal's tail, which is then logged as chunks.
        bool isSealed = Loop.ChunksOf(0) > chunks;
        (after.Logged - before.Logged).ShouldBeLessThan(loggedBytesMax + (isSealed ? tailBytesMax : 0), command);
        (after.Sent - before.Sent).ShouldBeLessThan(2 * loggedBytesMax, command);
        (after.Pages - before.Pages).ShouldBeLessThan(200, command);
    }

    private (long Logged, long Sent, long Pages) Costs() => (
        Loop.StoreOf(0).AppendedOffset, Loop.BytesSent,
        Loop.ShardOf(0).Paging.Cache.Hits + Loop.ShardOf(0).Paging.Cache.Misses);
}
