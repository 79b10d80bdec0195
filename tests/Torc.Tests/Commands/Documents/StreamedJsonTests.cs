using Torc.Base;
using Torc.Commands;
using Torc.Commands.Json.Fragments;
using Torc.Node;
using Torc.Tests.Node.Clients.Streaming;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.Documents;

/// <summary>Compares streamed replies of JSON reads with those inside MULTI, which are built in one piece.</summary>
public sealed class StreamedJsonTests
{
    private static readonly string[] Reads =
    [
        "JSON.GET k", "JSON.GET k .", "JSON.GET k $", "JSON.GET k .items", "JSON.GET k $.users", "JSON.GET k $..text",
        "JSON.GET k INDENT -- NEWLINE | SPACE _", "JSON.GET k INDENT - NEWLINE | $.users", "JSON.GET k SPACE _ .text",
    ];

    /// <summary>These examine too much for one turn. The last ones end in an error, or in one long value.</summary>
    private static readonly string[] LongReads =
    [
        "JSON.GET k $.*", "JSON.GET k $.users.*.u1", "JSON.GET k $.users[?(@==7||@.u2>500)]", "JSON.GET k $..u3",
        "JSON.GET k $..*", "JSON.GET k $..absent", "JSON.GET k .items .text", "JSON.GET k $.n $.users $.items[::-1]",
        "JSON.GET k INDENT - NEWLINE | $.*", $"JSON.GET k SPACE {new string('_', 33)}", "JSON.TYPE k $..*",
        "JSON.STRLEN k $..*", "JSON.OBJKEYS k .users", "JSON.OBJLEN k $..*", "JSON.ARRLEN k $..*", "JSON.RESP k",
        "JSON.ARRINDEX k $..* true", "JSON.GET k .users .absent", "JSON.GET k $..users",
    ];

    [Theory]
    [InlineData(ValueForm.Pages, 1_000)]
    [InlineData(ValueForm.Pages, 40)]
    [InlineData(ValueForm.Paged, 1_000)]
    [InlineData(ValueForm.Paged, 40)]
    public void A_streamed_value_equals_the_reply_in_one_piece(ValueForm form, int leafBytes)
    {
        StreamingCluster cluster = Start(form, nodes: 4, leafBytes);
        ushort replica = cluster.Client.ReplicasOf("k")[1];
        cluster.Loop.RowOf(replica, "k")!.IsPaged.ShouldBe(form == ValueForm.Paged);

        foreach (string protocol in (string[])["2", "3"])
        {
            cluster.AvoidReplicasOf("k");
            cluster.ClientNode = protocol == "2" ? cluster.ClientNode : replica;
            cluster.Ask("HELLO", protocol);
            foreach (string read in Reads)
                cluster.AskStreamed(read).ShouldBe(cluster.AskInMulti(read), read);
        }

        cluster.Loop.Elapse(9_000);
        cluster.OpenCursors.ShouldBe(0);
    }

    /// <summary>With little memory, the copy of a paged document overflows, and the shard does the read.</summary>
    [Theory]
    [InlineData(ValueForm.MemoryOnly, 0)]
    [InlineData(ValueForm.Pages, 0)]
    [InlineData(ValueForm.Paged, 4 << 20)]
    [InlineData(ValueForm.Paged, 64 << 10)]
    public void A_long_read_equals_the_read_in_one_turn(ValueForm form, int memoryBytes)
    {
        StreamingCluster cluster = Start(form, nodes: 3);
        foreach (string protocol in (string[])["2", "3"])
        {
            cluster.ClientNode = protocol == "2" ? 1 : 2;
            cluster.Ask("HELLO", protocol);
            string[] reads = [.. LongReads, .. protocol == "3" ? ["JSON.GET k FORMAT EXPAND $"] : (string[])[]];
            SetMemory(64 << 20);
            string[] expected = Array.ConvertAll(reads, cluster.AskInMulti);
            SetMemory(memoryBytes);
            long copyBytesMax = 2 * Math.Min(cluster.Loop.ShardOf(0).Paging.Cache.CommandBytesMax, int.MaxValue);
            (cluster.Loop.RowOf(0, "k")!.Length > copyBytesMax).ShouldBe(memoryBytes == 64 << 10);
            foreach ((string read, string reply) in reads.Zip(expected))
                cluster.AskStreamed(read).ShouldBe(reply, read);
        }

        cluster.Loop.Elapse(9_000);
        cluster.OpenCursors.ShouldBe(0);

        void SetMemory(int bytes)
        {
            for (int node = 0; node < cluster.Nodes && form == ValueForm.Paged; node++)
            {
                cluster.Loop.MakeCold(node, new SeededRandom(7), missChance: 0.5);
                cluster.Loop.Elapse(100);
                cluster.Loop.ShardOf(node).Eviction.BytesMax = bytes;
            }
            cluster.Loop.Elapse(1_200);
        }
    }

    [Theory]
    [InlineData(ValueForm.Pages)]
    [InlineData(ValueForm.Paged)]
    public void Long_reads_that_wait_for_each_other_do_not_see_a_later_write(ValueForm form)
    {
        StreamingCluster cluster = Start(form, nodes: 3);
        string[] reads = ["JSON.GET k $..u3", "JSON.GET k $.users.*", "JSON.TYPE k $..*"];
        string[] expected = Array.ConvertAll(reads, cluster.AskInMulti);

        for (int node = 0; node < reads.Length; node++)
            cluster.Loop[node].SendPipelined(reads[node], node == 0 ? "JSON.SET k .n 2" : "PING");
        cluster.Loop.Elapse(2_000);

        for (int node = 0; node < reads.Length; node++)
        {
            cluster.ClientNode = node;
            cluster.Resume().ShouldBe(expected[node] + (node == 0 ? "+OK\r\n" : "+PONG\r\n"));
        }
        cluster.ClientNode = 0;
        cluster.Client.SendPipelined(reads[0], "JSON.DEL k .users", "DEL k");
        cluster.Resume().ShouldBe(expected[0] + ":1\r\n:1\r\n");
    }

    [Theory]
    [InlineData(ValueForm.Pages, "JSON.GET k $")]
    [InlineData(ValueForm.Paged, "JSON.GET k $")]
    [InlineData(ValueForm.Pages, "JSON.GET k $.*")]
    [InlineData(ValueForm.Paged, "JSON.GET k $.*")]
    public void A_slow_client_gets_one_version_while_the_document_is_changed_and_deleted(ValueForm form, string read)
    {
        StreamingCluster cluster = Start(form, nodes: 3);
        cluster.Loop.MakeCold(0, new SeededRandom(7), missChance: 0.5);
        cluster.Loop.Elapse(100);
        cluster.Loop.ShardOf(0).Eviction.BytesMax = 4 << 20; // leaves room for the snapshot
        cluster.Ask("JSON.SET k .users.late 1").ShouldBe("+OK\r\n");
        string expected = cluster.AskInMulti(read);

        cluster.SendAndStall(read);
        foreach (string write in (string[])["JSON.SET k .users.u700 0", "JSON.ARRTRIM k .items 9 99",
            "JSON.STRAPPEND k .text \"more\"", "JSON.DEL k .users", "DEL k"])
        {
            cluster.AskAt(1, write).ShouldNotStartWith("-");
            cluster.Loop.Elapse(1_200);
        }
        cluster.Loop.Elapse(12_000);

        cluster.Client.Session.Output.Length.ShouldBeLessThan(expected.Length / 3);
        cluster.Resume().ShouldBe(expected);
    }

    [Theory]
    [InlineData(ValueForm.Pages, "JSON.GET k")]
    [InlineData(ValueForm.Paged, "JSON.GET k")]
    [InlineData(ValueForm.Pages, "JSON.GET k $.*")]
    [InlineData(ValueForm.Paged, "JSON.GET k $.*")]
    public void Another_replica_continues_the_text(ValueForm form, string read)
    {
        StreamingCluster cluster = Start(form, nodes: 4);
        cluster.Ask("EXPIRE k 9000").ShouldBe(":1\r\n");
        cluster.AvoidReplicasOf("k");
        string expected = cluster.AskInMulti(read);
        cluster.SendAndStall(read, "PING");

        cluster.Loop.Kill(cluster.Client.ReplicasOf("k").Single(node => cluster.Loop.ShardOf(node).Cursors.Count == 1));

        cluster.Resume().ShouldBe(expected + "+PONG\r\n");
    }

    [Fact]
    public void Other_replies_are_built_in_one_piece()
    {
        StreamingCluster cluster = Start(ValueForm.Pages, nodes: 1);

        foreach (string read in (string[])["JSON.GET k $.items[3:5]", "JSON.GET k .n .users.u1", "JSON.TYPE k $.*",
            "JSON.GET k .absent", "JSON.MGET k absent $", "JSON.DEBUG MEMORY k $..*"])
            cluster.Ask(read).ShouldBe(cluster.AskInMulti(read), read);

        cluster.Loop.ShardOf(0).Cursors.OpenedTotal.ShouldBe(0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1_000)]
    public void A_window_sorts_any_number_of_members_within_its_memory(int gap)
    {
        const int bytesMax = 32 << 10;
        var random = new SeededRandom(3);
        int[] stored = [.. Enumerable.Range(1, 5_000).OrderBy(_ => random.Below(int.MaxValue))];
        var window = new MemberWindow(bytesMax);
        List<int> sorted = [];
        do
        {
            foreach (int number in stored.Where(number => window.Wants((long)number * gap)))
                window.Add((long)number * gap, "\"name\":\"some value\""u8, valueRank: number, leafRank: 0, start: 0);
            window.Bytes.ShouldBeInRange(1, bytesMax);
            while (!window.IsEmpty)
                sorted.AddRange(window.Take().Select(static member => member.ValueRank));
        }
        while (window.TryBeginNextPass());

        sorted.ShouldBe(stored.Order());
    }

    /// <summary>Stores a document whose largest object needs several passes, and has gaps in its sequence.</summary>
    private static StreamingCluster Start(ValueForm form, int nodes, int leafBytes = 1_000)
    {
        var options = new NodeOptions
        {
            Families = new CommandOptions { JsonFragments = new(LeafBytesMax: leafBytes, ChildrenMax: 6) },
            Paging = new() { CommandBytesMin = 8 << 10 },
        };
        var cluster = new StreamingCluster(form, nodes, options: options);
        var random = new SeededRandom(5);
        string text = string.Concat(Enumerable.Repeat("a,[\\\"]:\\n\\u0001\u00c3\u00a9", 700));
        List<string> writes = [$"JSON.SET k $ {{\"users\":{{}},\"n\":1,\"items\":[],\"text\":\"{text}\"}}"];
        for (int first = 0; first < 800; first += 50)
        {
            writes.Add($"JSON.MERGE k .users {Members(first, 50, depth: 0)}");
            writes.Add($"JSON.ARRAPPEND k .items {string.Join(' ', Enumerable.Range(0, 15).Select(_ => Value(0)))}");
            writes.Add($"JSON.DEL k .users.u{first / 2}");
        }
        writes.Add($"JSON.MERGE k .users {{\"u25\":2,\"{new string('n', 2_100)}\":{Members(0, 200, depth: 2)}}}");
        foreach (string write in writes)
            cluster.Ask(write).ShouldNotStartWith("-");
        cluster.Loop.Elapse(500);
        return cluster;

        string Members(int first, int count, int depth) =>
            $"{{{string.Join(',', Enumerable.Range(first, count).Select(n => $"\"u{n}\":{Value(depth)}"))}}}";

        string Value(int depth) => random.Below(depth < 2 ? 200 : 190) switch
        {
            < 120 => $"{random.Below(1_000)}",
            < 190 => random.Pick("[]", "{}", "true", "\"\"", "\"{:\\\\\"", "[[],{\"a\":[1.5,null]}]"),
            < 193 => $"[{Members(0, 9, depth + 1)},\"{new string('s', 1_100)}\"]",
            < 195 => Members(0, 110, depth: 2),
            _ => Members(0, 4, depth + 1),
        };
    }
}
