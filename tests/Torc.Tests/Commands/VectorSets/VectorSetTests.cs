using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Commands.Dumps;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Commands.Types;
using Torc.Commands.VectorSets;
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
using Torc.Tests.Node.Replication.Paging;
using static Torc.Tests.Commands.VectorSets.ClusteredVectors;
using Model = System.Collections.Generic.SortedDictionary<string, (float[] Vector, string Attributes)>;

namespace Torc.Tests.Commands.VectorSets;

/// <summary>
/// Tests vector sets against naive models. The golden file <c>vector-sets.txt</c> covers their replies.
/// </summary>
public sealed class VectorSetTests(ITestOutputHelper output)
{
    [Fact]
    public void A_filter_that_would_parse_too_much_of_an_attribute_is_refused()
    {
        LoopNode node = new LoopCluster(1)[0];
        string attributes = $"{{\"a\":1,\"b\":\"{new string('x', 20_000)}\"}}";
        node.Call("VADD", "k", "VALUES", "1", "1", "e", "SETATTR", attributes).ShouldBe(":1");

        node.CallAndWait("VSIM", "k", "ELE", "e", "FILTER", string.Join("**", Enumerable.Repeat(".a", 1_000)))
            .ShouldStartWith("-ERR the number of fields in FILTER");

        node.CallAndWait("VSIM", "k", "ELE", "e", "FILTER", ".a ** .a").ShouldBe("*1 $1 e");
    }

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 3, true)]
    public void Random_commands_match_a_model(ulong seed, int nodes, bool isPaged)
    {
        var random = new SeededRandom(seed);
        var vectors = new ClusteredVectors(random, dimensions: 6);
        FeedClient client = Start(nodes, isPaged);
        Model model = new(StringComparer.Ordinal);
        for (int step = 1; step <= 240; step++)
        {
            client.Node = step % nodes;
            List<(string[] Command, string Reply)> writes =
                [.. Enumerable.Range(0, 1 + random.Below(3)).Select(_ => RandomWrite(random, vectors, model))];
            IReadOnlyList<RespValue> replies = step % 2 == 0
                ? client.Pipeline(writes.Select(static write => write.Command))
                : client.Pipeline([["MULTI"], .. writes.Select(static write => write.Command), ["EXEC"]])[^1].Items;
            replies.Select(FeedClient.Text).ShouldBe(writes.Select(static write => write.Reply), $"step {step}");
            if (step % 20 == 0)
                ShouldMatch(client, model, vectors.Next());
            if (!isPaged || step % 100 != 0)
                continue;
            client.Cluster.Crash(0, random);
            client.Cluster.MakeCold(0, random, missChance: 0.3);
        }

        (client.Cluster.RowOf(0, "k") is { IsPaged: true }).ShouldBe(isPaged);
        foreach (string name in model.Keys)
            client.Run($"VREM k {name}").ShouldBe("1");
        client.Run("EXISTS k").ShouldBe("0");
    }

    [Theory]
    [InlineData("NOQUANT", 0.98)]
    [InlineData("Q8", 0.9)]
    [Trait("Category", "Long")]
    public void Recall_stays_high_and_space_levels_off_under_churn(string quantization, double recallMin)
    {
        const int Count = 1_500;
        var random = new SeededRandom(3);
        var vectors = new ClusteredVectors(random, dimensions: 24);
        FeedClient client = Start();
        Dictionary<string, float[]> model = [];
        List<int> sizes = [];
        for (int round = 0; round < 4; round++)
        {
            for (int number = 0; model.Count < Count; number++)
            {
                string name = $"{round}:{number}";
                model[name] = vectors.Next();
                client.Call("VADD", "k", "FP32", Blob(model[name]), name, quantization, "M", "8", "EF", "60");
            }
            sizes.Add(ValueOf(client, "k").Bytes.Length);
            Recall(client, model, vectors).ShouldBeGreaterThan(recallMin, $"round {round}");
            foreach (string name in model.Keys.OrderBy(_ => random.Next()).Take(Count * 4 / 5).ToList())
                (client.Run($"VREM k {name}"), model.Remove(name)).ShouldBe(("1", true));
            Recall(client, model, vectors).ShouldBeGreaterThan(recallMin, $"after the removals of round {round}");
            ValueOf(client, "k").Bytes.Length.ShouldBeLessThan(sizes[^1] / 4);
        }

        sizes[^1].ShouldBeLessThan(sizes[1] * 105 / 100);
    }

    [Fact]
    public void Copies_of_a_few_vectors_all_stay_reachable()
    {
        FeedClient client = Start();
        for (int number = 0; number < 900; number++)
            client.Run($"VADD k VALUES 2 1 {number % 3} e{number} M 4 EF 10 SETATTR {{\"n\":{number}}}");
        for (int number = 0; number < 900; number += 2)
            client.Run($"VREM k e{number}").ShouldBe("1");

        for (int number = 1; number < 900; number += 2)
            client.Run($"VSIM k VALUES 2 1 1 FILTER .n=={number}").ShouldBe($"[e{number}]");
    }

    [Fact]
    public void Commands_that_run_in_many_steps_give_the_same_results()
    {
        var vectors = new ClusteredVectors(new SeededRandom(4), dimensions: 600);
        FeedClient stepped = Start(paging: new PagingOptions { StepBytes = 4_000 }), plain = Start();
        for (int number = 0; number < 60; number++)
        {
            string[][] commands =
            [
                ["VADD", "k", "FP32", Blob(vectors.Next()), $"e{number % 45}", "NOQUANT", "M", "4"],
                ["VSIM", "k", "FP32", Blob(vectors.Next()), "WITHSCORES", "EF", $"{10 + (number % 2 * 90)}"],
                ["VREM", "k", $"e{number * 7 % 200}"],
            ];
            foreach (string[] command in commands)
                FeedClient.Text(stepped.Call(command)).ShouldBe(FeedClient.Text(plain.Call(command)));
        }

        stepped.Run("DUMP k").ShouldBe(plain.Run("DUMP k"));
    }

    [Theory]
    [InlineData("", "NOQUANT")]
    [InlineData("", "BIN M 4")]
    [InlineData("REDUCE 11 ", "Q8")]
    public void A_consumer_of_a_feed_can_keep_an_equal_copy(string reduce, string options)
    {
        var random = new SeededRandom(5);
        var vectors = new ClusteredVectors(random, dimensions: 13);
        FeedClient client = Start(isPaged: true), copy = Start();
        client.Cluster.AddFeed("f", "", FeedValues.New);
        for (int step = 0; step < 150; step++)
        {
            string name = $"e{random.Below(60)}", values = string.Join(' ', vectors.Next().Select(Text));
            client.Run(random.Below(5) switch
            {
                0 => $"VREM k {name}",
                1 => $"VSETATTR k {name} {(step % 3 == 0 ? "" : $"line\n{step}")}",
                _ => $"VADD k {reduce}VALUES 13 {values} {name} {options}",
            });
        }

        foreach (ReadEntry entry in client.Read())
        {
            (entry.With("del:").Count + entry.With("new:").Count).ShouldBeLessThanOrEqualTo(1);
            entry.With("del:").ForEach(removed => copy.Call("VREM", "k", removed.Name).Integer.ShouldBe(1));
            foreach ((string name, string value) in entry.With("new:"))
            {
                string[] lines = value.Split('\n', 3);
                copy.Run($"VADD k {lines[0]} {name} {lines[1]}");
                copy.Call("VSETATTR", "k", name, lines[2]).Integer.ShouldBe(1);
            }
        }

        ValueFingerprint.Of(ValueOf(copy, "k"), 0).ShouldBe(ValueFingerprint.Of(ValueOf(client, "k"), 0));
        copy.Call("VSETATTR", "k", copy.Run("VRANDMEMBER k"), "other");
        ValueFingerprint.Of(ValueOf(copy, "k"), 0).ShouldNotBe(ValueFingerprint.Of(ValueOf(client, "k"), 0));
    }

    [Fact]
    public void A_damaged_dump_is_refused_or_gives_a_set_that_works()
    {
        FeedClient client = Start();
        for (int number = 0; number < 6; number++)
            client.Run($"VADD k REDUCE 2 VALUES 3 1 {number} -2 e{number} M 4 SETATTR {{}}");
        byte[] dump = client.Call("DUMP", "k").Bytes.ToArray();
        dump.AsSpan(^sizeof(ulong)..).Clear(); // no checksum
        int refused = 0;
        foreach ((int at, int bit) in Enumerable.Range(0, dump.Length - DumpReader.FooterBytes)
            .SelectMany(static at => new[] { (at, 1), (at, 4), (at, 0x80) }))
        {
            byte[] damaged = [.. dump];
            damaged[at] ^= (byte)bit;
            if (client.Call("RESTORE", "d", "0", Encoding.Latin1.GetString(damaged), "REPLACE").IsError)
            {
                refused++;
                continue;
            }
            foreach (RespValue name in client.Call("VRANGE", "d", "-", "+").Items)
            {
                client.Call("VSIM", "d", "ELE", FeedClient.Text(name), "EF", "1", "COUNT", "1").Items.Count.ShouldBe(1);
                client.Call("VREM", "d", FeedClient.Text(name)).Integer.ShouldBe(1);
            }
        }

        refused.ShouldBeInRange(dump.Length, (3 * dump.Length) - 50);
    }

    [Fact]
    public void A_stored_value_with_a_one_way_link_is_invalid()
    {
        FeedClient client = Start();
        client.Run("VADD k VALUES 1 1 a", "VADD k VALUES 1 -1 b", "VADD k VALUES 1 1 c");
        byte[] value = ValueOf(client, "k").Bytes;
        DataTypes.Of(RowKind.VectorSet).IsValid(value).ShouldBeTrue();
        using var changed = new ByteWriter();
        var parts = new ElementReader(RowKind.VectorSet, value, 0);
        ElementWriter.WriteHeader(changed, parts.Remaining);
        for (int rank = 0; parts.MoveNext(); rank++)
            ElementWriter.WriteBytes(changed, rank == 1 ? LinksPart.Pack([[1]]) : parts.Name);

        DataTypes.Of(RowKind.VectorSet).IsValid(changed.WrittenMemory).ShouldBeFalse();
    }

    [Fact]
    public void Vector_sets_are_refused_while_an_older_node_could_receive_them()
    {
        FeedClient client = Start(), old = new(new IndexedCluster(1, levelMax: ClusterLevel.Redis8Types - 1));
        client.Run("VADD k VALUES 1 1 a");

        old.Run("VADD k VALUES 1 1 a").ShouldContain("requires cluster level 10");
        old.Call("RESTORE", "k", "0", client.Run("DUMP k")).Text.ShouldContain("requires cluster level 10");
    }

    [Fact]
    public void Oversized_filters_and_projections_are_refused()
    {
        FeedClient client = Start();
        client.Call("VADD", "k", "VALUES", "1", "1", "a", "SETATTR", "{\"a\":" + new string('[', 100_000));
        string nested = new string('(', 2_000) + "1" + new string(')', 2_000);

        client.Run($"VSIM k ELE a FILTER {nested}", "VSIM k ELE a FILTER .a").ShouldBe("[a] []");
        client.Run($"VSIM k ELE a FILTER {nested}+{nested}").ShouldStartWith("ERR a FILTER expression is limited");
        client.Call("VADD", "r", "REDUCE", "5000", "FP32", Blob(new float[5_000]), "a").Text.ShouldContain("at most");
    }

    private static FeedClient Start(int nodes = 1, bool isPaged = false, PagingOptions? paging = null) => new(
        new IndexedCluster(
            nodes, partitions: 2, shards: 1,
            new StorageOptions
            {
                SegmentBytes = isPaged ? 1 << 20 : 8 << 20,
                Mode = isPaged ? StorageMode.Log : StorageMode.Memory,
                LargeRows = new LargeCollections(rowBytesMin: isPaged ? 300 : 4_000),
            },
            isPaged
                ? new NodeOptions { ChunkedRowBytesMin = 1_200, ChunkBytes = 512, Paging = PagedCluster.Tiny }
                : new NodeOptions { Paging = paging ?? new PagingOptions() }));

    private static string Text(float number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>Reads a set through DUMP, which also checks all its invariants.</summary>
    private static SavedValue ValueOf(FeedClient client, string key) =>
        RdbValues.TryRestore([], 0, client.Call("DUMP", key).Bytes.Span, out string problem).ShouldNotBeNull(problem);

    private static (string[] Command, string Reply) RandomWrite(
        SeededRandom random, ClusteredVectors vectors, Model model)
    {
        string name = $"e{random.Below(150)}", attributes = random.Chance(0.2) ? "" : $"{{\"n\":{random.Below(9)}}}";
        bool exists = model.TryGetValue(name, out (float[] Vector, string Attributes) old);
        switch (random.Below(5))
        {
            case 0:
                return (["VREM", "k", name], model.Remove(name) ? "1" : "0");
            case 1:
                if (exists)
                    model[name] = (old.Vector, attributes);
                return (["VSETATTR", "k", name, attributes], exists ? "1" : "0");
            default:
                string[] option = random.Chance(0.5) ? ["SETATTR", attributes] : [];
                model[name] = (vectors.Next(), option.Length > 0 ? attributes : exists ? old.Attributes : "");
                return (["VADD", "k", "FP32", Blob(model[name].Vector), name, "NOQUANT", "M", "4", .. option],
                    exists ? "0" : "1");
        }
    }

    private static void ShouldMatch(
        FeedClient client, Model model, float[] query)
    {
        client.Run("VRANGE k - +").ShouldBe($"[{string.Join(' ', model.Keys)}]");
        client.Call("VINFO", "k")["attributes-count"]!.Integer
            .ShouldBe(model.Values.Count(static element => element.Attributes != ""));
        client.Call("VRANDMEMBER", "k", "5").Items.Select(FeedClient.Text).Intersect(model.Keys).Count().ShouldBe(5);
        IEnumerable<string> best = model.Where(static each => each.Value.Attributes is [.., > '3', '}'])
            .OrderByDescending(each => Cosine(query, each.Value.Vector)).Take(5)
            .Select(static each => $"{each.Key} {each.Value.Attributes}");
        string[] options = ["COUNT", "5", "FILTER", ".n > 3", "WITHATTRIBS", "TRUTH"];
        FeedClient.Text(client.Call(["VSIM", "k", "FP32", Blob(query), .. options]))
            .ShouldBe($"[{string.Join(' ', best)}]");
        ValueOf(client, "k");
    }

    private double Recall(FeedClient client, Dictionary<string, float[]> model, ClusteredVectors vectors)
    {
        double recall = Enumerable.Range(0, 40).Select(_ => vectors.Next()).Average(query =>
            client.Call("VSIM", "k", "FP32", Blob(query), "EF", "40").Items.Select(FeedClient.Text)
                .Intersect(model.Keys.OrderByDescending(name => Cosine(query, model[name])).Take(10)).Count() / 10.0);
        output.WriteLine($"recall with {model.Count} elements: {recall}");
        return recall;
    }
}
