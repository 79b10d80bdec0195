using System.Text;
using Torc.Base;
using Torc.Commands;
using Torc.Commands.Json;
using Torc.Commands.Json.Fragments;
using Torc.Commands.Restore;
using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Search.Json;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node.Feeds;
using Torc.Tests.Node.Feeds.Capture;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.Documents;

/// <summary>Sends the same commands to a document in tiny fragments and to one that stays text.</summary>
public sealed class JsonFragmentModelTests
{
    private const string Script = "return redis.pcall(unpack(ARGV))";

    private static readonly FragmentShape Tiny = new(TextBytesMax: 64, LeafBytesMax: 32, ChildrenMax: 4);

    private readonly FeedClient _text = Start(1, Tiny with { TextBytesMax = int.MaxValue }, isPaged: false);

    [Theory]
    [InlineData(1, 16, "2")]
    [InlineData(2, 32, "3")]
    [InlineData(3, 64, "2")]
    public void Fragments_give_the_same_replies_as_text(int seed, int leafBytes, string protocol)
    {
        FeedClient client = Start(1, Tiny with { LeafBytesMax = leafBytes }, isPaged: false);
        var json = new RandomJson(new SeededRandom((ulong)seed));
        client.Call("HELLO", protocol);
        _text.Call("HELLO", protocol);
        int changes = 0, fragmented = 0;
        string document = "";
        for (int step = 0; step < 1_500; step++)
        {
            Compare(client, step % 25 == 0 || document.Length is < 9 or > 20_000 ? json.NewDocument() : json.Write());
            Compare(client, json.Read());
            string before = document;
            document = Compare(client, ["JSON.GET", "k"]);
            changes += document == before ? 0 : 1;
            fragmented += CheckStoredForm(client) == RowKind.JsonFragments ? 1 : 0;
        }
        changes.ShouldBeGreaterThan(400);
        fragmented.ShouldBeGreaterThan(1_000);
    }

    [Theory]
    [InlineData(1, "QUORUM", false)]
    [InlineData(3, "QUORUM", false)]
    [InlineData(3, "ALL", false)]
    [InlineData(3, "QUORUM", true)]
    public void A_paged_document_survives_transactions_scripts_and_crashes(int nodes, string level, bool hasFeed)
    {
        var random = new SeededRandom((ulong)(nodes + level.Length + (hasFeed ? 10 : 0)));
        var json = new RandomJson(random);
        FeedClient client = Start(nodes, Tiny, isPaged: true);
        if (hasFeed)
            client.Cluster.AddFeed("f", "k", FeedValues.Old | FeedValues.New);
        int paged = 0;
        for (int step = 0; step < 120; step++)
        {
            if (step % 40 == 39)
                client.Cluster.Crash(random.Below(nodes), random);
            client.Node = random.Below(nodes);
            client.Cluster.MakeCold(client.Node, random, missChance: 0.3);
            client.Run($"TORC.CONSISTENCY READ {level} WRITE {level}").ShouldBe("OK");
            if (step % 20 == 0)
            {
                Compare(client, json.NewDocument());
                string numbers = string.Join(',', Enumerable.Range(0, 400));
                Compare(client, ["JSON.MERGE", "k", "$", $"{{\"long\":[{numbers}]}}"]);
                client.Cluster.Elapse(3_000);
            }
            Compare(client, random.Below(4) switch
            {
                0 => [["MULTI"], json.Write(), json.Read(), json.Write(), json.Read(), ["EXEC"]],
                1 => [["EVAL", Script, "1", "k", .. json.Write()], json.Read()],
                2 => [["MULTI"], ["RENAME", "k", "other"], ["RENAME", "other", "k"], json.Write(), ["EXEC"]],
                _ => (string[][])[json.Write(), json.Read()],
            });
            string document = Compare(client, ["JSON.GET", "k"]);
            if (hasFeed && client.Read() is [.., { } last] && last["truncated"] is null)
                (last["new"] ?? "nil").ShouldBe(document);
            CheckStoredForm(client);
            paged += client.Cluster.RowOf(client.Node, "k")?.IsPaged == true ? 1 : 0;
        }
        paged.ShouldBeGreaterThan(40);
    }

    [Fact]
    public void The_nesting_limit_is_the_same_in_both_forms()
    {
        FeedClient client = Start(1, Tiny, isPaged: false);
        Compare(client, ["JSON.SET", "k", "$", $"{new string('[', 100)}{{\"a\":1}}{new string(']', 100)}"]);
        foreach (int depth in (int[])[29, 28, 27])
        {
            string value = new string('[', depth) + new string(']', depth);
            string path = "$" + string.Concat(Enumerable.Repeat("[0]", 100));
            Compare(client, ["JSON.SET", "k", "$..a", value]).StartsWith("ERR recursion").ShouldBe(depth > 27);
            Compare(client, ["JSON.SET", "k", path + ".b", value]);
            Compare(client, ["JSON.MERGE", "k", path, $"{{\"c\":{value}}}"]);
            Compare(client, ["JSON.ARRAPPEND", "k", path[..^3], value]);
            Compare(client, ["JSON.GET", "k"]);
            CheckStoredForm(client).ShouldBe(RowKind.JsonFragments);
        }
    }

    [Fact]
    public void Large_values_are_compared_like_text()
    {
        FeedClient client = Start(1, Tiny, isPaged: false);
        string[] members =
            [.. Enumerable.Range(0, 30).Select(static at => $"\"m{at}\":[{at},\"{new string('x', at * 3)}\"]")];
        string one = $"{{{string.Join(',', members)}}}";
        string reversed = $"{{{string.Join(',', Enumerable.Reverse(members))}}}";
        Compare(client, ["JSON.SET", "k", "$", $"[1,{one.Replace("xx\"]}", "xy\"]}")},{one},{reversed}]"]);

        Compare(client, ["JSON.ARRINDEX", "k", ".", reversed]).ShouldBe("2");
        Compare(client, ["JSON.OBJLEN", "k", "$[?(@==$[2])]"]).ShouldBe("[30 30]");
    }

    [Fact]
    public void Members_with_equal_hashes_stay_in_one_leaf()
    {
        string[] colliding = [.. Enumerable.Range(0, 300_000).Select(static at => $"n{at}")
            .GroupBy(static name => FragmentCodec.HashOf(Encoding.ASCII.GetBytes($"\"{name}\"")))
            .Where(static names => names.Count() > 1).SelectMany(static names => names)];
        colliding.Length.ShouldBeGreaterThan(6);
        FeedClient client = Start(1, Tiny with { LeafBytesMax = 8 }, isPaged: false);
        Compare(client, ["JSON.SET", "k", "$", $"{{\"text\":\"{new string('x', 100)}\"}}"]);

        foreach (string name in colliding)
            Compare(client, ["JSON.SET", "k", name, $"\"{name}\""]);

        CheckStoredForm(client).ShouldBe(RowKind.JsonFragments);
        foreach (string name in colliding)
            Compare(client, ["JSON.DEL", "k", name]).ShouldBe("1");
    }

    [Theory]
    [InlineData(100)]
    [InlineData(1_000)]
    [InlineData(int.MaxValue)]
    public void Members_are_ordered_by_dense_or_sparse_sequence_numbers(int range)
    {
        var random = new SeededRandom(7);
        long[] sequences = [.. Enumerable.Range(0, 500).Select(_ => (1L << 40) + random.Below(range))];

        int[] order = MemberOrder.Of(sequences.ToArray());

        order.Order().ShouldBe(Enumerable.Range(0, sequences.Length));
        order.Select(index => sequences[index]).ShouldBe(sequences.Order());
    }

    [Fact]
    public void Damaged_fragments_are_refused_unless_they_are_another_valid_document()
    {
        var random = new SeededRandom(5);
        var json = new RandomJson(random);
        FeedClient client = Start(1, Tiny, isPaged: false);
        int refused = 0, accepted = 0;
        for (int round = 0; round < 2_000; round++)
        {
            using ByteWriter text = new(), packed = new();
            JsonText.Compact(Encoding.Latin1.GetBytes($"[\"{new string('x', 40)}\",{json.NewDocument()[3]}]"), text);
            FragmentBuilder.Pack(FragmentBuilder.Split(text.Written, Tiny, WriteLimit.OfText), packed);
            FragmentAudit.IsValid(packed.WrittenMemory).ShouldBeTrue();
            packed.Patch(random.Below(packed.Length), 1)[0] ^= (byte)(1 << random.Below(8));
            if (!FragmentAudit.IsValid(packed.WrittenMemory))
            {
                refused++;
                continue;
            }
            accepted++;
            text.Clear();
            FragmentedJsonType.TryWriteText(packed.Written, text).ShouldBeTrue();
            string head = Encoding.Latin1.GetString(new ValueHead(RowKind.JsonFragments, 0).Encode());
            client.Call("TORC.LOAD", "k", head, Encoding.Latin1.GetString(packed.Written)).Text.ShouldBe("OK");
            _text.Call("JSON.SET", "k", "$", Encoding.Latin1.GetString(text.Written)).Text.ShouldBe("OK");
            Compare(client, ["JSON.GET", "k", "INDENT", " ", "$", "$..a"]);
        }
        refused.ShouldBeGreaterThan(1_000);
        accepted.ShouldBeGreaterThan(100);
    }

    private static FeedClient Start(int nodes, FragmentShape shape, bool isPaged)
    {
        var options = new NodeOptions { Families = new CommandOptions { JsonFragments = shape } };
        if (isPaged)
            options = options with { ChunkedRowBytesMin = 1_200, ChunkBytes = 512, Paging = PagedCluster.Tiny };
        var storage = new StorageOptions
        {
            SegmentBytes = 4 << 20,
            Mode = isPaged ? StorageMode.Log : StorageMode.Memory,
            LargeRows = new LargeCollections(rowBytesMin: isPaged ? 300 : 1_500),
        };
        return new FeedClient(new IndexedCluster(nodes, partitions: 2, shards: 1, storage, options));
    }

    /// <summary>Validates the row, which also finds orphaned fragments, and returns its kind.</summary>
    private static RowKind CheckStoredForm(FeedClient client)
    {
        RespValue stored = client.Call("TORC.READ", "k", "0", "10000000");
        if (stored.Kind == RespKind.Null)
            return RowKind.None;
        ValueHead.TryRead(stored.Items[0].Bytes.Span, out ValueHead head).ShouldBeTrue();
        head.IsValidValue(stored.Items[3].Bytes).ShouldBeTrue();
        return head.Kind;
    }

    private static string Show(RespValue value) => value.Kind is RespKind.Array or RespKind.Map
        ? $"[{string.Join(' ', value.Items.Select(Show))}]"
        : value.Kind is RespKind.Double or RespKind.Boolean ? value.ToString() : FeedClient.Text(value);

    private string Compare(FeedClient client, string[] command) => Compare(client, [command]);

    private string Compare(FeedClient client, string[][] commands)
    {
        string expected = string.Join(' ', _text.Pipeline(commands).Select(Show));
        string found = string.Join(' ', client.Pipeline(commands).Select(Show));
        if (found != expected)
            found.ShouldBe(expected, string.Join(" ; ", commands.Select(static words => string.Join(' ', words))));
        return found;
    }
}
