using System.Text;
using Torc.Base;
using Torc.Commands.Arrays;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Tests.Commands.Dumps;
using Torc.Tests.Node.Clients.Streaming;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.Arrays;

public sealed class ArrayTests
{
    /// <summary>What Redis 8.8 dumps after <c>ARINSERT k 7 1.5 2.0 short a-longer-value</c>.</summary>
    private static readonly byte[] RedisDump = Convert.FromHexString(
        "1C050104000107000000000000000102000000000000F83F0202000000000000004003030573686F"
        + "727404000E612D6C6F6E6765722D76616C75650E00B37DCBDC4060A539");

    [Theory]
    [InlineData(ValueForm.MemoryOnly, 1, 12)]
    [InlineData(ValueForm.Pages, 3, 600)]
    [InlineData(ValueForm.Paged, 1, 600)]
    [InlineData(ValueForm.Paged, 3, 900)]
    public void Random_commands_answer_like_a_naive_model(ValueForm form, int nodes, int span)
    {
        ulong seed = (ulong)(nodes + span);
        var random = new SeededRandom(seed);
        var model = new ArrayModel(random, span);
        StreamingCluster cluster = Start(form, nodes);
        int pagedSteps = 0;
        for (int step = 1; step <= 400; step++)
        {
            cluster.ClientNode = step % nodes;
            foreach ((string command, string reply) in ((string, string)[])[model.Write(), model.Read()])
            {
                bool isInMulti = step % 7 == 0 && reply.Length < 1_000;
                string actual = isInMulti ? cluster.AskInMulti(command) : cluster.Ask(command);
                actual.ShouldBe(reply, $"seed {seed}, step {step}: {command}");
            }
            pagedSteps += step % 10 == 0 && cluster.Loop.RowOf(0, "k") is { IsPaged: true } ? 10 : 0;
            if (step % 50 != 0)
                continue;
            cluster.Loop.Elapse(1_000);
            if (form == ValueForm.Paged && step % 200 == 0)
            {
                cluster.Loop.Crash(0, random);
                cluster.Loop.MakeCold(0, random, missChance: 0.5);
            }
            cluster.Ask(model.ReadAll().Command).ShouldBe(model.ReadAll().Reply, $"seed {seed}, step {step}");
        }

        (pagedSteps >= 100).ShouldBe(form == ValueForm.Paged, $"{pagedSteps} steps were on a paged array");
    }

    [Theory]
    [InlineData(ValueForm.Pages)]
    [InlineData(ValueForm.Paged)]
    public void Long_replies_are_streamed_and_equal_those_of_a_small_array(ValueForm form)
    {
        StreamingCluster cluster = Start(form, nodes: 3), plain = new(ValueForm.MemoryOnly, nodes: 1);
        string values = string.Join(' ', Enumerable.Range(0, 900).Select(StreamingCluster.Member));
        foreach (string command in (string[])[$"ARRING k 700 {values}", "ARDELRANGE k 10 20 300 340"])
            cluster.Ask(command).ShouldBe(plain.Ask(command));
        cluster.Loop.Elapse(1_000);

        foreach (string command in (string[])
        [
            "ARGETRANGE k 0 50000", "ARGETRANGE k 50000 5", "ARGETRANGE k 1000 50000", "ARSCAN k 699 0 LIMIT 500",
            "ARLASTITEMS k 600", "ARLASTITEMS k 600 REV", "ARGREP k + - MATCH XXX NOCASE WITHVALUES", "DUMP k",
        ])
            cluster.AskStreamed(command).ShouldBe(plain.AskInMulti(command), command);
        string dump = cluster.Ask("DUMP k").Split("\r\n", 2)[1][..^2];
        cluster.Ask("RESTORE", "copy", "0", dump).ShouldBe("+OK\r\n");
        cluster.Ask("DUMP copy").ShouldBe(plain.Ask("DUMP k"));
    }

    [Fact]
    public void A_dump_of_Redis_is_restored_from_cluster_level_10_on()
    {
        StreamingCluster cluster = new(ValueForm.MemoryOnly, 1);
        StreamingCluster old = new(ValueForm.MemoryOnly, 1, levelMax: ClusterLevel.Redis8Types - 1);
        string[] restore = ["RESTORE", "k", "0", Encoding.Latin1.GetString(RedisDump)];

        cluster.Ask(restore).ShouldBe("+OK\r\n");

        cluster.Ask("ARINSERT other 7 1.5 2.0 short a-longer-value");
        cluster.Ask("DUMP k").ShouldBe(cluster.Ask("DUMP other"));
        old.Ask(restore).ShouldContain("requires cluster level 10");
        old.Ask("ARSET k 0 a").ShouldContain("level 10");
    }

    [Fact]
    public void A_corrupted_dump_is_refused_or_gives_a_valid_array() =>
        ModuleDumps.LoadCorrupted(RedisDump).ShouldNotBeEmpty();

    [Theory]
    [InlineData(true, true, 1UL, 2UL)]
    [InlineData(false, true)]
    [InlineData(false, false, 1UL, 2UL)]
    [InlineData(false, true, 2UL, 2UL)]
    [InlineData(false, true, 1UL, ulong.MaxValue)]
    public void A_stored_array_needs_a_head_and_ascending_indexes(bool isValid, bool hasHead, params ulong[] indexes)
    {
        using var value = new ByteWriter();
        ElementWriter.WriteHeader(value, indexes.Length + (hasHead ? 1 : 0));
        if (hasHead)
            ArrayElement.PackHead(value, next: 0);
        foreach (ulong index in indexes)
            ArrayElement.Pack(value, index, "8 bytes!"u8);

        new ArrayType().IsValid(value.WrittenMemory).ShouldBe(isValid);
    }

    [Fact]
    public void A_pattern_that_would_take_too_long_is_refused()
    {
        StreamingCluster cluster = new(ValueForm.MemoryOnly, 1);
        var random = new SeededRandom(1);
        cluster.Ask("ARSET", "k", "5", string.Concat(Enumerable.Range(0, 50_000).Select(_ => "ab"[random.Below(2)])));

        cluster.Ask("ARGREP k - + RE (a*b*)*c RE (a|b|ab)+$ AND").ShouldBe("*0\r\n");
        cluster.Ask("ARGREP k - + RE a.{250}c").ShouldContain("more than 4000000 steps at index 5");
    }

    [Fact]
    public void A_ring_that_is_too_large_to_resize_stays_as_it_is()
    {
        StreamingCluster cluster = Start(ValueForm.Paged, nodes: 1);
        for (int value = 0; value < 200; value++)
            cluster.Ask("ARRING", "k", "200", new string('x', 1_000));

        cluster.Ask("ARRING k 199 a").ShouldStartWith("-ERR resizing the ring would move");

        cluster.Ask("ARCOUNT k").ShouldBe(":200\r\n");
        cluster.Ask("ARRING k 3 a").ShouldBe(":0\r\n");
        cluster.Ask("ARCOUNT k").ShouldBe(":3\r\n");
    }

    /// <summary>The steps are so short that a scan pauses after a few dozen elements.</summary>
    private static StreamingCluster Start(ValueForm form, int nodes) =>
        new(form, nodes, options: new NodeOptions { Paging = new PagingOptions { StepBytes = 2_000 } });
}
