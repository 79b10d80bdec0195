using System.Globalization;
using Torc.Base;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Paging;

namespace Torc.Tests.Node.Clients.Streaming;

/// <summary>Tests SORT with BY and GET on collections that a transaction cannot read.</summary>
public sealed class LongSortTests
{
    private const int Size = 600;

    private static readonly string[] Types = ["list", "set", "zset"];

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_paged_source_gives_the_same_results_as_a_small_one(int nodes)
    {
        StreamingCluster paged = WithLittleMemory(nodes), reference = new(ValueForm.Pages, nodes: 1);
        foreach (StreamingCluster cluster in (StreamingCluster[])[paged, reference])
        {
            foreach (string type in Types)
                Fill(cluster, type);
            cluster.Fill("list", "list", count: 40); // duplicates
            SetRandomWeights(cluster);
        }

        foreach (string type in Types)
        {
            paged.AskStreamed($"SORT {type} BY n* LIMIT 0 0").ShouldBe("*0\r\n");
            foreach (string options in (string[])[
                "BY n* LIMIT 0 10", "BY n* DESC LIMIT 590 70 GET # GET t* GET h*->f GET none", "BY t* ALPHA",
                "BY t* ALPHA DESC LIMIT 7 -1 GET h* GET t*", "BY h*->f LIMIT 3 0", "BY nosort DESC GET n*",
                "ALPHA GET # GET none", "ALPHA LIMIT 4 10 GET t*"])
            {
                string command = $"SORT_RO {type} {options}", expected = reference.AskInMulti(command);
                expected.ShouldStartWith("*");
                paged.Ask(command).ShouldBe(expected, command);
            }
            foreach (string options in (string[])["BY t* LIMIT 0 1", "GET t*"])
                paged.Ask($"SORT {type} {options}").ShouldStartWith("-ERR One or more scores");
            string store = $"SORT {type} ALPHA DESC GET # GET none STORE d";
            paged.Ask(store).ShouldBe(reference.AskInMulti(store));
            paged.Ask("LRANGE d 0 -1").ShouldBe(reference.Ask("LRANGE d 0 -1"));
        }
        if (nodes > 1)
            paged.Loop.Kill(1);
        foreach (string setting in (string[])["HELLO 3", "TORC.CONSISTENCY READ ONE"])
        {
            paged.Ask(setting).ShouldNotStartWith("-");
            reference.Ask(setting);
            paged.AskStreamed("SORT list BY n* GET t*").ShouldBe(reference.Ask("SORT list BY n* GET t*"));
        }
    }

    [Theory]
    [InlineData("set")]
    [InlineData("list")]
    public void A_source_in_memory_is_streamed_if_it_names_more_keys_than_a_transaction(string type)
    {
        var cluster = new StreamingCluster(ValueForm.Pages, nodes: 1);
        foreach (int[] numbers in Enumerable.Range(0, Transaction.KeysMax + 1).Chunk(1_000))
            cluster.Ask([type == "set" ? "SADD" : "RPUSH", "k", .. numbers.Select(static n => $"{n}")])
                .ShouldStartWith(":");
        cluster.Ask("MSET w7 -1 w99999 -2 v7 seven");

        cluster.AskStreamed("SORT k BY w* LIMIT 0 3 GET # GET v*").Replace("\r\n", " ")
            .ShouldBe("*6 $5 99999 $-1 $1 7 $5 seven $1 0 $-1 ");
    }

    /// <summary>Any mix of the states before and after one of these writes gives a third reply.</summary>
    [Theory]
    [InlineData("BY n* LIMIT 0 2", "MSET n<first> -2 n<last> -1", "MSET n<first> 2 n<last> 1")]
    [InlineData("BY nosort GET n*", "SET n<first> 1", "RENAME n<first> n<last>")]
    [InlineData("BY n* LIMIT 0 1 GET t*", "MSET n<first> -1 t<first> old", "MSET n<first> 1 t<first> new")]
    [InlineData("BY n* LIMIT 0 1", "MSET n<last> -1 nnew -2", "MULTI|RPUSH list new|DEL n<last>|EXEC")]
    [InlineData("BY n* LIMIT 0 1", "SET n<first> -1", "MULTI|SET n<last> text|DEL list|EXEC")]
    public void A_sort_sees_all_or_none_of_a_concurrent_transaction(string options, string setup, string write)
    {
        StreamingCluster cluster = WithLittleMemory(nodes: 3);
        string command = $"SORT list {options}";
        HashSet<string> seen = [];
        for (int delayHops = 0; seen.Count < 2; delayHops += 1 + delayHops / 2)
        {
            cluster.Ask(Named("DEL list nnew n<first> n<last>"));
            Fill(cluster, "list");
            cluster.Ask(Named(setup)).ShouldBe("+OK\r\n");
            string before = cluster.Ask(command);

            cluster.Client.SendPipelined(command);
            for (int hop = 0; hop < delayHops; hop++)
                cluster.Loop.Hop();
            cluster.Loop[1].SendPipelined(Named(write).Split('|'));
            string during = cluster.Resume();
            cluster.Loop.Elapse(100);

            cluster.Loop[1].TakeOutput().ShouldNotMatch("(^| )-");
            string after = cluster.Ask(command);
            after.ShouldNotBe(before);
            during.ShouldBeOneOf([before, after], $"after {delayHops} hops");
            seen.Add(during == before ? "before" : "after");
            delayHops.ShouldBeLessThan(10_000);
        }
    }

    [Fact]
    public void A_sort_finishes_while_its_weights_keep_changing()
    {
        StreamingCluster cluster = WithLittleMemory(nodes: 3);
        Fill(cluster, "set");
        cluster.Ask(Named("SET n<last> -1"));

        cluster.Client.SendPipelined("SORT set BY n* LIMIT 0 1");
        for (int hop = 0; !cluster.Client.IsIdle; hop++)
        {
            hop.ShouldBeLessThan(20_000);
            if (cluster.Loop[1].IsIdle)
                cluster.Loop[1].SendPipelined(Named("INCR n<first>"));
            cluster.Loop.ElapseOneHop();
        }

        cluster.Resume().ShouldEndWith(Named("\r\n<last>\r\n"));
        cluster.Loop.Elapse(100);
        cluster.OpenCursors.ShouldBe(0);
    }

    [Fact]
    public void A_stored_sort_that_reads_other_keys_keeps_the_limits_of_a_transaction()
    {
        StreamingCluster cluster = WithLittleMemory(nodes: 1);
        Fill(cluster, "list");

        cluster.Ask("SORT list BY n* STORE d").ShouldStartWith("-ERR this command needs more than");
        cluster.Ask("EXISTS d").ShouldBe(":0\r\n");
        cluster.Ask("SORT list ALPHA LIMIT 0 3 GET n* STORE d").ShouldBe(":3\r\n");
    }

    /// <summary>A command may copy 16 KB of a paged value, and a collection of the usual size needs more.</summary>
    private static StreamingCluster WithLittleMemory(int nodes) =>
        new(ValueForm.Paged, nodes, options: new() { Paging = new PagingOptions { MemoryBytesMax = 64 << 10 } });

    private static void Fill(StreamingCluster cluster, string type)
    {
        cluster.Fill(type, type, count: Size);
        cluster.Loop.Elapse(500);
    }

    private static string Named(string text) =>
        text.Replace("<first>", StreamingCluster.Member(0)).Replace("<last>", StreamingCluster.Member(Size - 1));

    /// <summary>Many weights are missing or equal. Texts have zero bytes, and are prefixes of each other.</summary>
    private static void SetRandomWeights(StreamingCluster cluster)
    {
        var random = new SeededRandom(1);
        string[] texts = ["", "\0", "\0\0", "\0\u00ff", "\u0001", "a", "a\0", "a\0b", "ab", "\u00ff"];
        foreach (string member in Enumerable.Range(0, Size).Select(StreamingCluster.Member))
        {
            string number = (random.Below(40) - 20).ToString(CultureInfo.InvariantCulture);
            if (random.Below(4) > 0)
                cluster.Ask("MSET", $"n{member}", number, $"t{member}", texts[random.Below(texts.Length)]);
            if (random.Below(4) == 0)
                cluster.Ask("HSET", $"h{member}", "f", number);
        }
    }
}
