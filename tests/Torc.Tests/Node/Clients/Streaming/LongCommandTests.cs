using System.Text;
using Torc.Base;
using Torc.Commands.Dumps;
using Torc.Core.Rows;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Notifications;
using Torc.Storage;
using Torc.Tests.Node.Feeds;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Clients.Streaming;

/// <summary>Tests set algebra, SORT and RESTORE on values that are read or built piece by piece.</summary>
public sealed class LongCommandTests
{
    public static TheoryData<ValueForm, int> Clusters => new()
    {
        { ValueForm.Pages, 1 }, { ValueForm.Paged, 4 }, { ValueForm.MemoryOnly, 3 },
    };

    [Theory]
    [MemberData(nameof(Clusters))]
    public void Set_algebra_gives_the_same_results_as_in_one_piece(ValueForm form, int nodes)
    {
        var cluster = new StreamingCluster(form, nodes);
        var random = new SeededRandom((ulong)nodes);
        foreach (string type in (string[])["set", "zset"])
        {
            cluster.Fill(type, $"{type}0");
            cluster.Fill(type, $"{type}1", first: 350);
            cluster.Fill(type, $"{type}2", first: 590, count: 20);
        }
        cluster.Ask($"ZADD zset0 inf {StreamingCluster.Member(400)} -inf {StreamingCluster.Member(401)} -0 zero");
        cluster.Ask($"ZADD zset1 -inf {StreamingCluster.Member(400)} inf {StreamingCluster.Member(402)}");
        cluster.Loop.Elapse(500);

        foreach (string operation in (string[])["UNION", "INTER", "DIFF"])
        {
            foreach (string repeated in (string[])["set0 set0 set0", "set0 set1 set0", "set0 set0 set1"])
            {
                ShouldMatch(cluster, $"S{operation} {repeated}", isOrdered: false);
                ShouldMatch(cluster, $"SINTERCARD 3 {repeated}");
                ShouldStoreTheSame(cluster, $"S{operation}STORE <d> {repeated}", "SMEMBERS <d>", isOrdered: false);
            }
            for (int round = 0; round < 3; round++)
            {
                cluster.Ask("HELLO", round == 1 ? "3" : "2");
                string[] sets = [.. Pick(random, round, "set0", "set1", "set2", "missing")];
                string[] mixed = [.. Pick(random, round, "zset0", "zset1", "zset2", "set1", "missing")];
                string options = operation == "DIFF" ? ""
                    : $" WEIGHTS {string.Join(' ', mixed.Select(_ => $"{random.Below(5) - 2}"))}"
                        + $" AGGREGATE {((string[])["SUM", "MIN", "MAX", "COUNT"])[random.Below(4)]}";
                string keys = string.Join(' ', sets), scored = $"{mixed.Length} {string.Join(' ', mixed)}";

                ShouldMatch(cluster, $"S{operation} {keys}", isOrdered: false);
                ShouldMatch(cluster, $"SINTERCARD {sets.Length} {keys} LIMIT {round * 100}");
                ShouldStoreTheSame(cluster, $"S{operation}STORE <d> {keys}", "SMEMBERS <d>", isOrdered: false);
                ShouldMatch(cluster, $"Z{operation} {scored}{options} WITHSCORES");
                ShouldMatch(cluster, $"ZINTERCARD {scored}");
                ShouldStoreTheSame(cluster, $"Z{operation}STORE <d> {scored}{options}", "ZRANGE <d> 0 -1 WITHSCORES");
            }
        }
    }

    [Theory]
    [MemberData(nameof(Clusters))]
    public void Sorts_and_stored_ranges_give_the_same_results_as_in_one_piece(ValueForm form, int nodes)
    {
        var cluster = new StreamingCluster(form, nodes);
        foreach (string type in (string[])["set", "zset", "list", "hash"])
            cluster.Fill(type, type);
        cluster.Ask(
            ["RPUSH", "numbers", .. Enumerable.Range(0, 1_500).Select(static n => $"{(n * 37 % 500) - 99}.25")]);
        cluster.Loop.Elapse(500);

        foreach (string options in
            (string[])["numbers", "numbers DESC LIMIT 70 -1", "list ALPHA DESC", "set BY x", "zset BY x DESC"])
        {
            cluster.AskStreamed($"SORT {options}").ShouldBe(cluster.AskInMulti($"SORT {options}"), options);
            ShouldStoreTheSame(cluster, $"SORT {options} STORE <d>", "LRANGE <d> 0 -1");
        }
        foreach (string range in (string[])["0 -1", "60 -20 BYSCORE REV LIMIT 3 400"])
        {
            ShouldStoreTheSame(cluster, $"ZRANGESTORE <d> zset {range}", "ZRANGE <d> 0 -1 WITHSCORES");
            ShouldStoreTheSame(cluster, $"ZRANGESTORE <d> zset {range}", $"ZRANK <d> {StreamingCluster.Member(5)}");
        }
        foreach (string command in (string[])["SORT list", "SORT hash", "SUNION set zset", "ZUNIONSTORE d 2 zset list"])
            cluster.Ask(command).ShouldBe(cluster.AskInMulti(command));
        cluster.Ask("EXISTS d").ShouldBe(":0\r\n");
    }

    [Fact]
    public void A_stored_result_is_paged_on_all_replicas_and_its_temporary_runs_are_deleted()
    {
        var cluster = new StreamingCluster(ValueForm.Paged, nodes: 3);
        cluster.Fill("zset", "a");
        cluster.Fill("zset", "b", first: 500);

        cluster.Ask("ZUNIONSTORE a 2 a b").ShouldBe(":1100\r\n");

        cluster.Ask("ZADD a 1000 last").ShouldBe(":1\r\n");
        cluster.Ask($"ZREM a {StreamingCluster.Member(1_099)}").ShouldBe(":1\r\n");
        cluster.Loop.Elapse(150_000);
        for (int node = 0; node < 3; node++)
        {
            cluster.Loop.RowOf(node, "a")!.IsPaged.ShouldBeTrue();
            cluster.Loop.StoredNodes(node).ShouldBe(cluster.Loop.ReachableNodes(node, "a", "b"));
        }
        cluster.Loop.Crash(0, new SeededRandom(1));
        cluster.Ask("ZRANK a last").ShouldBe(":1099\r\n");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_result_is_computed_again_under_holds_if_a_source_has_changed(int nodes)
    {
        var cluster = new StreamingCluster(ValueForm.Paged, nodes);
        cluster.Fill("set", "a");
        cluster.Loop.Elapse(500);
        LoopNode node = cluster.Client;
        Session writer = node.Connect();
        node.HeldReads = new();
        int sent = 0;

        node.SendPipelined("SUNIONSTORE u a missing");
        for (cluster.Loop.Run(); !node.IsIdle; cluster.Loop.Elapse(100))
        {
            sent.ShouldBeLessThan(1_000);
            if (writer.Outstanding == 0)
                node.ReceiveFrom(writer, Encoding.ASCII.GetBytes($"SADD a new{sent++}\r\n"));
            if (node.HeldReads.TryDequeue(out (int Shard, ColdRead Read) held))
                node.Read(held.Shard, held.Read);
        }
        string reply = node.TakeOutput();
        while (node.HeldReads.TryDequeue(out (int Shard, ColdRead Read) held))
            node.Read(held.Shard, held.Read);
        node.HeldReads = null;
        cluster.Loop.Elapse(100);

        // The result has every member whose write was acknowledged before the command ended.
        int acknowledged = Encoding.ASCII.GetString(writer.Output.Written).Split(":1\r\n").Length - 1;
        acknowledged.ShouldBeGreaterThan(5);
        reply.ShouldBeOneOf($":{600 + acknowledged}", $":{600 + acknowledged - 1}");
        cluster.Ask("SCARD u").ShouldBe(reply + "\r\n");
    }

    [Theory]
    [InlineData(1, "DEL gone")]
    [InlineData(3, "DEL gone")]
    [InlineData(3, "PEXPIRE gone 5")]
    public void A_source_that_no_longer_exists_counts_as_empty(int nodes, string removal)
    {
        var cluster = new StreamingCluster(ValueForm.Pages, nodes);
        cluster.Fill("set", "a");
        cluster.Ask("SADD gone member");
        cluster.Ask(removal).ShouldBe(":1\r\n");
        cluster.Loop.WallMs += 1_000;

        cluster.Ask("SUNIONSTORE u a gone").ShouldBe(":600\r\n");
    }

    [Theory]
    [InlineData(ValueForm.Pages, 1)]
    [InlineData(ValueForm.Paged, 4)]
    public void A_long_JSON_document_is_restored_as_fragments(ValueForm form, int nodes)
    {
        var cluster = new StreamingCluster(form, nodes);
        cluster.Ask("JSON.SET a $ []");
        string item = $"[{string.Join(',', Enumerable.Range(0, 2_000).Select(static n => $"\"item{n}\""))}]";
        for (int count = 0; count < 15; count++)
            cluster.Ask("JSON.ARRAPPEND", "a", "$", item).ShouldNotStartWith("-");
        string dump = cluster.AskInMulti("DUMP a").Split("\r\n", 2)[1][..^2];

        cluster.Ask("RESTORE", "b", "0", dump).ShouldBe("+OK\r\n");

        cluster.Loop.RowOf(cluster.Client.ReplicasOf("b")[0], "b")!.Kind.ShouldBe(RowKind.JsonFragments);
        foreach (string key in (string[])["a", "b"])
            cluster.Ask($"JSON.SET {key} $[7][1500] 1").ShouldBe("+OK\r\n");
        cluster.Ask("JSON.GET b $[7]").ShouldBe(cluster.Ask("JSON.GET a $[7]"));
    }

    [Theory]
    [InlineData(ValueForm.Pages)]
    [InlineData(ValueForm.Paged)]
    public void A_sort_with_a_limit_gives_the_same_result_in_short_steps(ValueForm form)
    {
        var cluster = new StreamingCluster(form, nodes: 3, options: new() { Paging = new() { StepBytes = 500 } });
        foreach (string type in (string[])["set", "zset", "list"])
            cluster.Fill(type, type);
        cluster.Loop.Elapse(500);
        string[] sorted = [.. Enumerable.Range(0, 600).Select(StreamingCluster.Member).Order(StringComparer.Ordinal)];

        foreach (string type in (string[])["set", "zset", "list"])
        {
            cluster.Ask($"SORT {type} ALPHA LIMIT 5 3").ShouldBe(ArrayOf(sorted[5..8]));
            cluster.AskInMulti($"SORT {type} ALPHA DESC LIMIT 1 2").ShouldBe(ArrayOf(sorted[^2], sorted[^3]));
            cluster.Ask($"SORT {type} ALPHA LIMIT 20 5 STORE d").ShouldBe(":5\r\n");
            cluster.Ask("LRANGE d 0 -1").ShouldBe(ArrayOf(sorted[20..25]));
        }
    }

    [Theory]
    [MemberData(nameof(Clusters))]
    public void A_long_dump_restores_the_same_value(ValueForm form, int nodes)
    {
        var cluster = new StreamingCluster(form, nodes);
        (string Key, string Read)[] values =
        [
            ("hash", "HGETALL <k>"), ("set", "SMEMBERS <k>"), ("zset", "ZRANGE <k> 0 -1 WITHSCORES"),
            ("list", "LRANGE <k> 0 -1"), ("stream", "XRANGE <k> - +"), ("stream", "XPENDING <k> g - + 1000"),
            ("ttls", "HGETALL <k>"), ("ttls", $"HPEXPIRETIME <k> FIELDS 1 {StreamingCluster.Member(3)}"),
            ("text", "GETRANGE <k> 199990 -1"),
        ];
        foreach (string type in (string[])["hash", "set", "zset", "list", "stream"])
            cluster.Fill(type, type);
        cluster.Fill("hash", "ttls");
        cluster.Ask($"HEXPIRE ttls 1000 FIELDS 2 {StreamingCluster.Member(3)} {StreamingCluster.Member(4)}");
        cluster.Ask("XGROUP CREATE stream g 0");
        cluster.Ask("XREADGROUP GROUP g c COUNT 300 STREAMS stream >");
        cluster.Ask("SETRANGE text 200000 end").ShouldBe(":200003\r\n");
        cluster.Loop.Elapse(500);

        foreach ((string key, string read) in values)
        {
            string dump = cluster.AskStreamed($"DUMP {key}").Split("\r\n", 2)[1][..^2];
            cluster.Ask("RESTORE", "copy", "50000", dump, "REPLACE").ShouldBe("+OK\r\n", key);
            cluster.Ask("RESTORE", "copy", "0", dump).ShouldStartWith("-BUSYKEY");
            Sorted(cluster.Ask(read.Replace("<k>", "copy")))
                .ShouldBe(Sorted(cluster.Ask(read.Replace("<k>", key))), read);
            cluster.Ask("TTL copy").ShouldBe(":50\r\n");
        }
    }

    [Theory]
    [InlineData(ValueForm.Pages)]
    [InlineData(ValueForm.Paged)]
    public void A_long_write_has_one_notification_and_one_feed_entry(ValueForm form)
    {
        var cluster = new StreamingCluster(
            form, nodes: 3, options: new() { KeyEvents = KeyEventKinds.All | KeyEventKinds.KeyspaceChannel });
        cluster.Fill("set", "a", count: 1_200);
        string dump = cluster.Ask("DUMP a").Split("\r\n", 2)[1][..^2];
        cluster.Loop.WithFeed();
        cluster.AskAt(1, "SUBSCRIBE __keyspace@0__:k");
        cluster.Loop.Elapse(1_000);

        cluster.Ask("SUNIONSTORE k a").ShouldBe(":1200\r\n");
        cluster.Ask("RESTORE", "k", "0", dump, "REPLACE").ShouldBe("+OK\r\n");
        cluster.Loop.Elapse(1_000);

        const string message = "*3 $7 message $16 __keyspace@0__:k";
        cluster.Loop[1].TakeOutput().ShouldBe($"{message} $11 sunionstore {message} $7 restore");
        string[] entries = cluster.Loop.Await($"XRANGE {RelayedFeed.StreamKey} - +").Split(" $3 key ")[1..];
        entries.Length.ShouldBe(2);
        entries[0].ShouldContain("sunionstore");
        entries[1].ShouldContain("restore");
        cluster.Ask("SCARD k").ShouldBe(":1200\r\n");
    }

    [Fact]
    public void A_malformed_long_payload_changes_nothing()
    {
        var cluster = new StreamingCluster(ValueForm.Paged, nodes: 1);
        cluster.Ask("SET k old");
        string[] members = [.. Enumerable.Range(0, 1_000).Select(StreamingCluster.Member)];
        string valid = SetDump(members.Length, members);

        cluster.Ask("RESTORE", "k", "0", valid[..^1] + "?", "REPLACE").ShouldStartWith("-ERR DUMP payload version");
        cluster.Ask("RESTORE", "k", "-1", valid, "REPLACE").ShouldStartWith("-ERR Invalid TTL");
        foreach (string malformed in (string[])
            [
                SetDump(999, members), SetDump(1_001, members), SetDump(0, members),
                SetDump(1_001, [.. members, members[0]]), SetDump(1_001, [members[0], .. members]),
            ])
            cluster.Ask("RESTORE", "k", "0", malformed, "REPLACE").ShouldBe("-ERR Bad data format\r\n");

        cluster.Ask("GET k").ShouldBe("$3\r\nold\r\n");
        cluster.Ask("RESTORE", "k", "1", valid, "REPLACE", "ABSTTL").ShouldBe("+OK\r\n");
        cluster.Ask("EXISTS k").ShouldBe(":0\r\n");
    }

    private static string ArrayOf(params string[] elements) =>
        $"*{elements.Length}\r\n{string.Concat(elements.Select(static each => $"${each.Length}\r\n{each}\r\n"))}";

    private static string SetDump(int count, string[] members)
    {
        using var dump = new ByteWriter();
        dump.WriteByte((byte)DumpType.Set);
        DumpWriter.Number(dump, (ulong)count);
        foreach (string member in members)
            DumpWriter.Text(dump, Encoding.ASCII.GetBytes(member));
        DumpWriter.End(dump, version: 9);
        return Encoding.Latin1.GetString(dump.Written);
    }

    /// <summary>The first round takes the two long keys, and later ones add random keys.</summary>
    private static IEnumerable<string> Pick(SeededRandom random, int round, params string[] keys) =>
        round == 0 ? keys[..2]
            : [keys[random.Below(2)], .. Enumerable.Range(0, round).Select(_ => keys[random.Below(keys.Length)])];

    private static string Sorted(string reply) => string.Join(' ', reply.Split("\r\n").Order(StringComparer.Ordinal));

    private static void ShouldMatch(StreamingCluster cluster, string command, bool isOrdered = true)
    {
        (string actual, string expected) = (cluster.Ask(command), cluster.AskInMulti(command));
        expected.ShouldNotStartWith("-");
        (isOrdered ? actual : Sorted(actual)).ShouldBe(isOrdered ? expected : Sorted(expected), command);
    }

    private static void ShouldStoreTheSame(StreamingCluster cluster, string command, string read, bool isOrdered = true)
    {
        string count = cluster.AskInMulti(command.Replace("<d>", "expected"));
        count.ShouldStartWith(":");
        cluster.Ask(command.Replace("<d>", "actual")).ShouldBe(count, command);
        (string actual, string expected) =
            (cluster.Ask(read.Replace("<d>", "actual")), cluster.Ask(read.Replace("<d>", "expected")));
        (isOrdered ? actual : Sorted(actual)).ShouldBe(isOrdered ? expected : Sorted(expected), command);
    }
}
