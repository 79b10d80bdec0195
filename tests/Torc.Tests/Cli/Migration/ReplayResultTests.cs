using System.Text.RegularExpressions;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Tests.Cli.Migration;

/// <summary>
/// An import from Redis replays the source's commands, which must have the same result in Torc, even if several are
/// merged into one. A key whose commands cannot be replayed exactly is copied with DUMP when the import ends (the
/// cutover).
/// </summary>
public sealed class ReplayResultTests
{
    [Theory]
    [InlineData("6.2.6", "1-0 2-0")]
    [InlineData("7.0.15", "2-0")]
    public void Claiming_a_deleted_entry_follows_the_version_of_the_source(string version, string pending)
    {
        using var harness = new ReplayHarness { Version = version };

        harness.Send("XADD x 1-0 f v", "XADD x 2-0 f v", "XGROUP CREATE x g 0", Claim("a", 1), Claim("a", 2));
        harness.Send("XDEL x 1-0", Claim("b", 1), Claim("b", 2));
        harness.Receive();

        string.Join(' ', harness.Target.Execute("XPENDING x g - + 9 b").Items.Select(static entry => entry.Items[0].Text))
            .ShouldBe(pending);
    }

    [Fact]
    public void Without_KEEPREF_a_stream_is_copied_once_after_the_refusal_and_once_at_cutover()
    {
        using var harness = new ReplayHarness { Version = "6.2.6" };
        harness.Target.Rewrite = static batch => batch.Replace("KEEPREF", "UNKNOWN");
        harness.Write(Enumerable.Range(1, 5).Select(static i => $"XADD x {i} f v").Append("XGROUP CREATE x g 0"));
        for (int id = 1; id <= 5; id++)
        {
            harness.Write(Claim("a", id));
            harness.Receive();
        }
        harness.Write("XDEL x 1");
        harness.Source.Execute($"{Claim("b", 1)} KEEPREF");
        harness.Send(Claim("b", 1));
        harness.Receive();
        harness.Dumps.ShouldBe(1);

        harness.Replay.Finish();

        harness.ShouldMatch();
        harness.Target.Execute("XPENDING x g - + 9 b").Items.ShouldHaveSingleItem();
    }

    [Fact]
    public void The_XCLAIM_commands_of_one_group_read_are_merged_into_one()
    {
        using var harness = new ReplayHarness();
        harness.Write(Enumerable.Range(1, 200).Select(static i => $"XADD x {i} f v").Append("XGROUP CREATE x g 0"));
        harness.Receive();
        int claims = 0;
        harness.Target.Rewrite = batch =>
        {
            claims += Regex.Count(batch, "XCLAIM");
            return batch;
        };

        harness.Write(Enumerable.Range(1, 200).Select(static id => Claim("a", id)));
        harness.Receive();

        claims.ShouldBe(1);
        harness.ShouldMatch();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Merged_commands_have_the_effect_of_the_original_ones(int seed)
    {
        var random = new Random(seed);
        using var harness = new ReplayHarness(isFile: true);
        harness.Write(["XGROUP CREATE x g 0 MKSTREAM", .. Enumerable.Range(1, 5).Select(static i => $"XADD x {i} f v")]);
        for (int round = 0; round < 60; round++)
        {
            harness.Write(Enumerable.Range(0, 25).Select(_ => RandomWrite(random)));
            harness.Receive();
            harness.ShouldMatch($"seed {seed}, round {round}");
            Deliveries(harness.Target).ShouldBe(Deliveries(harness.Source), $"seed {seed}, round {round}");
        }

        static long[] Deliveries(LoopChannel cluster) =>
            [.. cluster.Execute("XPENDING x g - + 9").Items.Select(static entry => entry.Items[3].Integer)];
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Results_that_depend_on_the_memory_layout_are_copied_at_the_cut_over(bool restarts)
    {
        using var harness = new ReplayHarness();
        harness.Write("SADD s a b c", "SORT s BY w_* ALPHA STORE o", "SORT s BY w_* ALPHA STORE tmp", "RENAME o list");
        harness.Write("XADD x 1 f v", "XADD x ACKED MAXLEN 5 2 f v", "DEL tmp o", "SWAPDB 0 1", "SET other 1");
        harness.Receive();
        harness.Source.Execute("LMOVE list list LEFT RIGHT", database: 1);
        harness.Source.Execute("XDEL x 1", database: 1);
        if (restarts)
            harness.Restart();
        harness.Dumps.ShouldBe(0);

        harness.Replay.Finish();

        harness.ShouldMatch();
        harness.Dumps.ShouldBe(2);
        harness.FullCopies.ShouldBe(0);
    }

    [Theory]
    [InlineData("SORT s BY nosort DESC", "pear fig apple")]
    [InlineData("SORT s BY nosort DESC LIMIT 0 1", "pear")]
    [InlineData("SORT l BY w_* ALPHA", "b c a")]
    [InlineData("SORT l BY w_* ALPHA DESC", "b c a")]
    [InlineData("SORT l BY missing_* ALPHA", "b c a")]
    [InlineData("SORT l BY missing_* DESC", "c b a")]
    public void Sort_orders_equal_weights_as_Redis_does(string command, string expected)
    {
        using var cluster = new LoopChannel(nodes: 1);
        Array.ForEach(["SADD s apple fig pear", "RPUSH l b c a", "MSET w_a x w_b x w_c x"], c => cluster.Execute(c));

        cluster.Execute($"{command} STORE o");

        string.Join(' ', cluster.Execute("LRANGE o 0 -1").Items.Select(static item => item.Text)).ShouldBe(expected);
    }

    [Fact]
    public void A_restored_stream_keeps_its_blocks()
    {
        using var cluster = new LoopChannel(nodes: 1);
        for (int id = 1; id <= 150; id++)
            cluster.Execute($"XADD x {id} f v");
        cluster.Execute("XTRIM x MAXLEN 60");

        RespValue dump = cluster.Execute("DUMP x");
        cluster.CallOrThrow(0, "RESTORE", "y", 0, dump.Bytes.ToArray());

        cluster.Execute("XTRIM y MAXLEN ~ 45").Integer.ShouldBe(10);
    }

    private static string Claim(string consumer, int id, int deliveries = 1) =>
        $"XCLAIM x g {consumer} 0 {id}-0 TIME 1000 RETRYCOUNT {deliveries} FORCE JUSTID LASTID {id}-0";

    private static string RandomWrite(Random random)
    {
        string key = $"h{random.Next(2)}", field = $"f{random.Next(3)}";
        long time = 9_000_000_000_000 + random.Next(2);
        return random.Next(14) switch
        {
            < 2 => $"HSET {key} {field} {random.Next(9)}",
            < 4 => $"HSETEX {key} PXAT {time} FIELDS 1 {field} {random.Next(9)}",
            4 => $"HPEXPIREAT {key} {time} FIELDS 1 {field}",
            5 => $"HPEXPIREAT {key} {time} GT FIELDS 2 {field} f0",
            6 => $"HPERSIST {key} FIELDS 1 {field}",
            < 9 => $"HDEL {key} {field}",
            9 => random.Next(3) == 0 ? "COPY h0 h1 REPLACE" : $"PEXPIREAT {key} {time}",
            10 => $"XACK x g {random.Next(1, 6)}-0",
            _ => $"XCLAIM x g c{random.Next(2)} 0 {random.Next(1, 6)}-0 TIME 1000 RETRYCOUNT {random.Next(2)} FORCE "
                + "JUSTID LASTID 5-0",
        };
    }
}
