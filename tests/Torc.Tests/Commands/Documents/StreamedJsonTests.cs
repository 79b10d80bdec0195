using Torc.Base;
using Torc.Commands;
using Torc.Commands.Json.Fragments;
using Torc.Node;
using Torc.Tests.Node.Clients.Streaming;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.Documents;

/// <summary>Compares streamed replies of JSON.GET with those inside MULTI, which are built in one piece.</summary>
public sealed class StreamedJsonTests
{
    private static readonly string[] Reads =
    [
        "JSON.GET k", "JSON.GET k .", "JSON.GET k $", "JSON.GET k .items", "JSON.GET k $.users", "JSON.GET k $..text",
        "JSON.GET k INDENT -- NEWLINE | SPACE _", "JSON.GET k INDENT - NEWLINE | $.users", "JSON.GET k SPACE _ .text",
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

    [Theory]
    [InlineData(ValueForm.Pages)]
    [InlineData(ValueForm.Paged)]
    public void A_slow_client_gets_one_version_while_the_document_is_changed_and_deleted(ValueForm form)
    {
        StreamingCluster cluster = Start(form, nodes: 3);
        cluster.Loop.MakeCold(0, new SeededRandom(7), missChance: 0.5);
        cluster.Loop.Elapse(100);
        cluster.Loop.ShardOf(0).Eviction.BytesMax = 4 << 20; // leaves room for the snapshot
        cluster.Ask("JSON.SET k .users.late 1").ShouldBe("+OK\r\n");
        string expected = cluster.AskInMulti("JSON.GET k $");

        cluster.SendAndStall("JSON.GET k $");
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
    [InlineData(ValueForm.Pages)]
    [InlineData(ValueForm.Paged)]
    public void Another_replica_continues_the_text(ValueForm form)
    {
        StreamingCluster cluster = Start(form, nodes: 4);
        cluster.Ask("EXPIRE k 9000").ShouldBe(":1\r\n");
        cluster.AvoidReplicasOf("k");
        string expected = cluster.AskInMulti("JSON.GET k");
        cluster.SendAndStall("JSON.GET k", "PING");

        cluster.Loop.Kill(cluster.Client.ReplicasOf("k").Single(node => cluster.Loop.ShardOf(node).Cursors.Count == 1));

        cluster.Resume().ShouldBe(expected + "+PONG\r\n");
    }

    [Fact]
    public void Other_replies_are_built_in_one_piece()
    {
        StreamingCluster cluster = Start(ValueForm.Pages, nodes: 1);

        foreach (string read in (string[])["JSON.GET k $.*", "JSON.GET k .items .text", "JSON.GET k .users.u1",
            "JSON.GET k .absent", "JSON.MGET k absent $", $"JSON.GET k SPACE {new string('_', 33)}"])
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
