using Torc.Cli.Migration;
using Torc.Commands.Migration;
using Torc.Services.Migration;

namespace Torc.Tests.Cli.Migration;

/// <summary>
/// Tests how an import replays source writes that the target cluster cannot run in a transaction, or cannot run at all.
/// </summary>
public sealed class RefusedWriteTests
{
    [Theory]
    [InlineData("SETBIT k 30000000 1")]
    [InlineData("SETRANGE k 4000000 x")]
    [InlineData("BITFIELD k INCRBY u8 #4000000 3")]
    public void A_write_far_beyond_the_end_of_a_string_is_replayed(string command)
    {
        using var harness = new ReplayHarness(isFile: true);

        harness.Write("INCR n", command, command, "INCR n", "DEL k", command, "APPEND k end");
        harness.Receive();

        harness.ShouldMatch();
    }

    [Fact]
    public void Writes_within_a_long_string_share_a_transaction()
    {
        using var harness = new ReplayHarness();
        harness.Write("SETBIT k 30000000 1");
        harness.Receive();
        harness.Write(Enumerable.Range(1, 50).Select(static bit => $"SETBIT k {30_000_000 - bit} 1"));
        harness.Target.CallsLeft = 3;

        harness.Receive();

        harness.Target.CallsLeft = int.MaxValue;
        harness.ShouldMatch();
    }

    [Fact]
    public void A_transaction_that_adds_too_much_to_a_value_is_divided()
    {
        using var harness = new ReplayHarness(isFile: true);

        harness.Write("SETBIT k 40000000 1");
        harness.Receive();
        int attempts = 0;
        harness.Target.Rewrite = batch =>
        {
            attempts += batch.Contains("EXEC") ? 1 : 0;
            return batch;
        };

        for (int i = 0; i < 100; i++)
            harness.Write($"BITFIELD k INCRBY u8 #{i * 40_000} 1 INCRBY u8 #{(i * 40_000) + 20_000} 1", "INCR n");
        harness.Receive();

        harness.ShouldMatch();
        attempts.ShouldBeGreaterThan(1);
    }

    [Theory]
    [InlineData("RENAME k live")]
    [InlineData("COPY k live DB 1")]
    [InlineData("MOVE k 1")]
    public void A_large_value_is_moved_outside_a_transaction(string command)
    {
        using var harness = new ReplayHarness(isFile: true);
        harness.Write("SETBIT k 8000000 1");
        harness.Receive();
        harness.Target.Rewrite = batch =>
        {
            (batch.Contains("MULTI") && batch.Contains(command.Split(' ')[0])).ShouldBeFalse();
            return batch;
        };

        harness.Write("APPEND k x", command, "INCR n");
        harness.Receive();

        harness.ShouldMatch();
    }

    [Theory]
    [InlineData("RPUSH k")]
    [InlineData("LPUSH k")]
    [InlineData("SADD k")]
    [InlineData("HSET k")]
    [InlineData("ZADD k NX CH")]
    [InlineData("MSET")]
    public void A_command_with_more_data_than_one_write_can_add_is_split(string start)
    {
        using var harness = new ReplayHarness(isFile: true);
        string[] pairs = [.. Enumerable.Range(0, 40).Select(static i => $"{i} {i}{new string('x', 40_000)}")];
        foreach (string pair in pairs)
            harness.Source.Execute($"{start} {pair}").IsError.ShouldBeFalse();

        harness.Send($"{start} {string.Join(' ', pairs)}");
        harness.Receive();

        harness.ShouldMatch();
    }

    [Theory]
    [InlineData(40_000)]
    [InlineData(100_000)]
    public void A_split_MSETNX_with_a_repeated_key_sets_every_key(int valueBytes)
    {
        using var harness = new ReplayHarness(isFile: true);
        string[] pairs = [.. Enumerable.Range(0, 9).Select(i => $"k{i % 7} {i}{new string('x', valueBytes)}")];
        Array.ForEach(pairs, pair => harness.Source.Execute($"SET {pair}"));

        harness.Send($"MSETNX {string.Join(' ', pairs)}");
        harness.Receive();

        harness.ShouldMatch();
    }

    [Fact]
    public void BITOP_on_an_oversized_value_fails_with_a_specific_error_only_in_a_transaction()
    {
        using var cluster = new LoopChannel(nodes: 1, segmentBytes: 4 << 20);
        cluster.Execute("SET small x");
        cluster.Execute("SETBIT large 540000000 1").IsError.ShouldBeFalse();

        cluster.Execute("MULTI");
        cluster.Execute("BITOP AND result small large");
        cluster.Execute("EXEC").Text.ShouldContain("this command needs the entire value");

        cluster.Execute("EXISTS result").Integer.ShouldBe(0);
        cluster.Execute("BITOP OR result small large").Integer.ShouldBe(67_500_001);
        cluster.Execute("BITCOUNT result").Integer.ShouldBe(5);
    }

    [Fact]
    public void A_refused_command_and_its_dependents_are_replaced_by_copying_their_keys()
    {
        using var harness = new ReplayHarness();
        harness.Target.Rewrite = RefuseUnions;
        harness.Write("SADD a 1 2 3", "SUNIONSTORE u a", "SMOVE u moved 1", "INCR n", "PEXPIREAT u 9000000000000");
        harness.Write("SADD u 4", "COPY u u DB 1", "SWAPDB 0 1", "INCR n", "SREM u 2");

        harness.Receive(4);
        harness.Replay.Applied.Offset.ShouldBe(0);
        Checkpoint.Read(harness.Target, 0)!.CanResume.ShouldBeFalse();
        harness.Write("SADD u 5");
        harness.Receive();

        harness.ShouldMatch();
        harness.Target.Execute("PEXPIRETIME u").Integer.ShouldBe(PostponedExpiry.Postpone(9_000_000_000_000));
    }

    [Fact]
    public void Keys_that_constantly_exchange_elements_catch_up_while_the_source_is_ahead()
    {
        using var harness = new ReplayHarness();
        harness.Target.Rewrite = RefuseUnions;
        harness.Write("SADD a 1 2 3", "SUNIONSTORE u a", "SMOVE u v 1", "SMOVE v u 1");
        harness.Receive(2);

        for (int round = 0; round < 4; round++)
        {
            harness.Write("SMOVE u v 1", "SMOVE v u 1");
            harness.Receive(2);
        }

        harness.Replay.ResumePoint.Offset.ShouldBe(10);
    }

    [Fact]
    public void A_source_that_refuses_DUMP_forces_a_new_full_sync()
    {
        using var harness = new ReplayHarness { RefusesDump = true };
        harness.Target.Rewrite = RefuseUnions;
        harness.Write("SADD a 1", "SUNIONSTORE u a");

        Should.Throw<IOException>(() => harness.Receive()).Message.ShouldContain("not let the import read key \"u\"");

        harness.Replay.ResumePoint.CanResume.ShouldBeFalse();
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void The_target_matches_the_source_despite_refusals_lag_and_kills(int seed, bool losesReplies)
    {
        var random = new Random(seed);
        using var harness = new ReplayHarness(nodes: 3);
        harness.Target.Rewrite = RefuseUnions;
        harness.Target.LosesExecReply = losesReplies;
        for (int step = 0; step < (losesReplies ? 12 : 150); step++)
        {
            harness.TryWrite(Enumerable.Range(0, random.Next(6)).Select(_ => RandomWrite(random)));
            harness.Target.CallsLeft = random.Next(8) == 0 ? random.Next(6) : int.MaxValue;
            if (Record.Exception(() => harness.Receive(random.Next(6))) is { } killed)
            {
                killed.ShouldBeOfType<OperationCanceledException>($"seed {seed}");
                harness.Restart();
            }
            harness.Target.CallsLeft = int.MaxValue;
            if (step % 12 != 11)
                continue;
            harness.Receive();
            harness.ShouldMatch($"seed {seed}, step {step}");
        }
        harness.Dumps.ShouldBeGreaterThan(0);
    }

    [Theory]
    [InlineData("RENAME vectors k", "")]
    [InlineData("COPY vectors k REPLACE", "")]
    [InlineData("RESTORE k 0 unknown REPLACE", "")]
    [InlineData("MOVE k 20", "")]
    [InlineData("COPY k other DB 20", "k")]
    [InlineData("SWAPDB 20 0", "")]
    [InlineData("SWAPDB 20 21", "k")]
    [InlineData("SELECT 20,FLUSHALL", "")]
    [InlineData("SELECT 20,COPY other k DB 0 REPLACE", "")]
    public void A_skipped_key_leaves_no_outdated_value_behind(string commands, string remaining)
    {
        using var harness = new ReplayHarness(isFile: true, skipsUnsupported: true);

        harness.Send(["SET k old", .. commands.Split(','), "SELECT 1", "INCR n"]);
        harness.Receive();

        string.Concat(harness.Target.Execute("KEYS [^t]*").Items.Select(static key => key.Text)).ShouldBe(remaining);
        harness.Target.Execute("GET n", database: 1).Text.ShouldBe("1");
        harness.Replay.ResumePoint.Offset.ShouldBe(commands.Split(',').Length + 3);
    }

    [Fact]
    public void A_key_that_arrives_from_a_skipped_database_is_copied()
    {
        using var harness = new ReplayHarness(skipsUnsupported: true);
        harness.Source.Execute("SET k moved");

        harness.Send("SELECT 20", "MOVE k 0");
        harness.Receive();

        harness.ShouldMatch();
    }

    [Fact]
    public void A_move_to_a_missing_database_names_the_option()
    {
        using var harness = new ReplayHarness();
        harness.Send("MOVE k 20");

        Should.Throw<InvalidDataException>(() => harness.Receive()).Message
            .ShouldEndWith("Torc does not have database 20. To leave such commands out, add --skip-unsupported");
    }

    [Theory]
    [InlineData("")]
    [InlineData("_")]
    public void Index_commands_are_replayed_under_their_internal_names(string prefix)
    {
        using var harness = new ReplayHarness(isFile: true);
        string[] commands =
        [
            "FT._CREATEIFNX i SCHEMA t TAG", "FT._CREATEIFNX i SCHEMA t TAG", "FT._ALTERIFNX i SCHEMA ADD n NUMERIC",
            "FT._ALIASADDIFNX a i", "FT._ALIASADDIFNX b i", "FT._ALIASDELIFX b", "FT._CREATEIFNX gone SCHEMA t TAG",
            "FT._DROPINDEXIFX gone _FORCEKEEPDOCS", "FT._CREATEIFNX old SCHEMA t TAG", "FT._DROPIFX old _FORCEKEEPDOCS",
            "FT._ALTERIFNX unimported SCHEMA ADD n NUMERIC", "FT.SYNUPDATE unimported g a b", "FT.DICTADD words a",
        ];

        harness.Send(["HSET doc t x n 5", .. commands.Select(command => prefix + command)]);
        harness.Receive();

        harness.Target.Execute("FT._LIST").Items.ShouldHaveSingleItem().Text.ShouldBe("i");
        harness.Target.Execute("FT.SEARCH a @n:[5,5] NOCONTENT").Items[1].Text.ShouldBe("doc");
        harness.Target.Execute("FT.INFO b").IsError.ShouldBeTrue();
        harness.Report[ImportReport.Counter.Commands].ShouldBe(commands.Length + 1);
    }

    /// <summary>
    /// Makes the target refuse SUNIONSTORE by rewriting it to ZUNIONSTORE, which fails at run time because it expects a
    /// key count.
    /// </summary>
    private static string RefuseUnions(string batch) => batch.Replace("SUNIONSTORE", "ZUNIONSTORE");

    private static string RandomWrite(Random random) => random.Next(20) switch
    {
        < 6 => $"SADD s{random.Next(6)} {random.Next(9)} {random.Next(9)}",
        < 9 => $"SUNIONSTORE s{random.Next(6)} s{random.Next(6)} s{random.Next(6)}",
        < 12 => $"SMOVE s{random.Next(6)} s{random.Next(6)} {random.Next(9)}",
        12 => $"SDIFFSTORE s{random.Next(6)} s{random.Next(6)} s{random.Next(6)}",
        13 => $"RENAME s{random.Next(6)} s{random.Next(6)}",
        14 => $"SORT s{random.Next(6)} STORE list",
        15 => $"MOVE s{random.Next(6)} 1",
        16 => random.Next(4) == 0 ? "SWAPDB 0 1" : $"DEL s{random.Next(6)} s{random.Next(6)}",
        17 => "RPUSH list x",
        _ => "INCR n",
    };
}
