using System.Text.RegularExpressions;
using Torc.Protocols.Resp;
using Torc.Server.Services.Migration;

namespace Torc.Tests.Server.Cli.Migration;

/// <summary>
/// A command that an import replays must have the same result as on the source, even if it is merged with other
/// commands.
/// </summary>
public sealed class ReplayResultTests
{
    [Theory]
    [InlineData("6.2.6", "1-0 2-0")]
    [InlineData("7.0.15", "2-0")]
    public void Claiming_a_deleted_entry_follows_the_version_of_the_source(string version, string pending)
    {
        using var bench = new ReplayBench { Version = version };

        bench.Send("XADD x 1-0 f v", "XADD x 2-0 f v", "XGROUP CREATE x g 0", Claim("a", 1), Claim("a", 2));
        bench.Send("XDEL x 1-0", Claim("b", 1), Claim("b", 2));
        bench.Receive();

        string.Join(' ', bench.Target.Ask("XPENDING x g - + 9 b").Items.Select(static entry => entry.Items[0].Text))
            .ShouldBe(pending);
    }

    [Fact]
    public void A_cluster_without_KEEPREF_gets_a_stream_once_after_the_refusal_and_once_at_the_cut_over()
    {
        using var bench = new ReplayBench { Version = "6.2.6" };
        bench.Target.Rewrite = static batch => batch.Replace("KEEPREF", "UNKNOWN");
        bench.Write(Enumerable.Range(1, 5).Select(static i => $"XADD x {i} f v").Append("XGROUP CREATE x g 0"));
        for (int id = 1; id <= 5; id++)
        {
            bench.Write(Claim("a", id));
            bench.Receive();
        }
        bench.Write("XDEL x 1");
        bench.Source.Ask($"{Claim("b", 1)} KEEPREF");
        bench.Send(Claim("b", 1));
        bench.Receive();
        bench.Dumps.ShouldBe(1);

        bench.Replay.Finish();

        bench.ShouldMatch();
        bench.Target.Ask("XPENDING x g - + 9 b").Items.ShouldHaveSingleItem();
    }

    [Fact]
    public void The_claims_of_one_read_become_one_command()
    {
        using var bench = new ReplayBench();
        bench.Write(Enumerable.Range(1, 200).Select(static i => $"XADD x {i} f v").Append("XGROUP CREATE x g 0"));
        bench.Receive();
        int claims = 0;
        bench.Target.Rewrite = batch =>
        {
            claims += Regex.Count(batch, "XCLAIM");
            return batch;
        };

        bench.Write(Enumerable.Range(1, 200).Select(static id => Claim("a", id)));
        bench.Receive();

        claims.ShouldBe(1);
        bench.ShouldMatch();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Merged_commands_have_the_effect_of_the_original_ones(int seed)
    {
        var random = new Random(seed);
        using var bench = new ReplayBench(isFile: true);
        bench.Write(["XGROUP CREATE x g 0 MKSTREAM", .. Enumerable.Range(1, 5).Select(static i => $"XADD x {i} f v")]);
        for (int round = 0; round < 60; round++)
        {
            bench.Write(Enumerable.Range(0, 25).Select(_ => RandomWrite(random)));
            bench.Receive();
            bench.ShouldMatch($"seed {seed}, round {round}");
            Deliveries(bench.Target).ShouldBe(Deliveries(bench.Source), $"seed {seed}, round {round}");
        }

        static long[] Deliveries(LoopChannel cluster) =>
            [.. cluster.Ask("XPENDING x g - + 9").Items.Select(static entry => entry.Items[3].Integer)];
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Results_that_depend_on_the_memory_layout_are_copied_at_the_cut_over(bool restarts)
    {
        using var bench = new ReplayBench();
        bench.Write("SADD s a b c", "SORT s BY w_* ALPHA STORE o", "SORT s BY w_* ALPHA STORE tmp", "RENAME o list");
        bench.Write("XADD x 1 f v", "XADD x ACKED MAXLEN 5 2 f v", "DEL tmp o", "SWAPDB 0 1", "SET other 1");
        bench.Receive();
        bench.Source.Ask("LMOVE list list LEFT RIGHT", database: 1);
        bench.Source.Ask("XDEL x 1", database: 1);
        if (restarts)
            bench.Restart();
        bench.Dumps.ShouldBe(0);

        bench.Replay.Finish();

        bench.ShouldMatch();
        bench.Dumps.ShouldBe(2);
        bench.FullCopies.ShouldBe(0);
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
        Array.ForEach(["SADD s apple fig pear", "RPUSH l b c a", "MSET w_a x w_b x w_c x"], c => cluster.Ask(c));

        cluster.Ask($"{command} STORE o");

        string.Join(' ', cluster.Ask("LRANGE o 0 -1").Items.Select(static item => item.Text)).ShouldBe(expected);
    }

    [Fact]
    public void A_restored_stream_keeps_its_blocks()
    {
        using var cluster = new LoopChannel(nodes: 1);
        for (int id = 1; id <= 150; id++)
            cluster.Ask($"XADD x {id} f v");
        cluster.Ask("XTRIM x MAXLEN 60");

        RespValue dump = cluster.Ask("DUMP x");
        cluster.Require(0, "RESTORE", "y", 0, dump.Bytes.ToArray());

        cluster.Ask("XTRIM y MAXLEN ~ 45").Integer.ShouldBe(10);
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
