using Torc.Base;
using Torc.Commands.Restore;
using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Commands.Dumps;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Commands.TimeSeries;

/// <summary>
/// Tests time series in a cluster, with client disconnects, stale replicas, restarts and ACLs. A roll-up is the
/// destination series of TS.CREATERULE.
/// </summary>
public sealed class SeriesInClusterTests
{
    private readonly IndexedCluster _cluster = new(3);

    [Fact]
    public void A_roll_up_update_interrupted_by_a_disconnect_is_completed_by_the_next_write()
    {
        Ask("TS.CREATE s", "TS.CREATE sums", "TS.CREATERULE s sums AGGREGATION sum 10", "TS.ADD s 1 5");

        _cluster[0].Send("TS.ADD", "s", "11", "7").ShouldBe("");
        _cluster[0].Reconnect();
        _cluster.Loop.Elapse(3_000);
        (_cluster[1].Samples("TS.RANGE s - +").Count, _cluster[1].Samples("TS.RANGE sums - +").Count).ShouldBe((2, 0));

        _cluster.Ask(2, "TS.ADD s 12 1").ShouldBe(":12");
        _cluster[1].Samples("TS.RANGE sums - +").ShouldBe([(0, 5)]);
    }

    [Fact]
    public void Concurrent_late_samples_through_all_nodes_leave_the_roll_up_correct()
    {
        var random = new SeededRandom(1);
        Ask("TS.CREATE s", "TS.CREATE counts", "TS.CREATERULE s counts AGGREGATION count 1000", "TS.ADD s 5000 0");
        for (int time = 0; time < 300;)
        {
            for (int node = 0; node < 3; node++)
                _cluster[node].Send("TS.ADD", "s", $"{time++}", "1");
            for (int frames = random.Below(12); frames > 0; frames--)
                _ = random.Below(3) is var from && _cluster.Loop.Deliver(from, (from + 1 + random.Below(2)) % 3);
            if (time % 15 > 0)
                continue;
            _cluster.Loop.Elapse(200);
            Enumerable.Range(0, 3).ShouldAllBe(node => _cluster[node].IsIdle && !_cluster[node].TakeOutput().Contains('-', StringComparison.Ordinal));
            _cluster[0].Samples("TS.RANGE counts - +").ShouldBe([(0, time)]);
        }
    }

    [Fact]
    public void A_backfill_pipeline_waits_for_its_roll_up_instead_of_failing()
    {
        Ask("TS.CREATE s", "TS.CREATE counts", "TS.CREATERULE s counts AGGREGATION count 1");

        string sent = _cluster[0].CallPipelined([.. Enumerable.Range(0, 12_000).Chunk(1_000)
            .Select(static times => $"TS.MADD {string.Join(' ', times.Select(static time => $"s {time} 1"))}")]);

        _cluster.Await(0, sent).ShouldNotContain("BUSY");
        _cluster[1].SeriesInfo("counts", "totalSamples").ShouldBe(11_999);
    }

    [Fact]
    public void Deleting_the_newest_sample_does_not_expose_expired_samples_kept_for_a_roll_up()
    {
        Ask("TS.CREATE s RETENTION 10", "TS.CREATE sums", "TS.CREATERULE s sums AGGREGATION sum 100", "TS.MADD s 1 100 s 50 1", "TS.DEL s - +");

        _cluster[1].Samples("TS.RANGE s - +").ShouldBeEmpty();
    }

    [Fact]
    public void Label_queries_on_a_stale_replica_return_what_a_quorum_has()
    {
        Ask("TS.CREATE a LABELS room hall", "TS.CREATE b LABELS room hall", "TS.CREATE c LABELS room cellar");
        Enumerable.Range(0, 3).ShouldAllBe(node => _cluster.Ask(node, "TS.QUERYINDEX room=hall") == "*2 $1 a $1 b");

        int behind = _cluster.MakeStaleReplica("DEL a");

        _cluster.Ask(behind, "TS.QUERYINDEX room=hall").ShouldBe("*1 $1 b");
        Ask("TS.ALTER c LABELS room hall", "PEXPIRE b 100", "RENAME c d");
        _cluster.Loop.Elapse(200);
        _cluster.Ask(behind, "TS.QUERYINDEX room=hall").ShouldBe("*1 $1 d");
        Ask("FLUSHDB", "TS.ADD e 1 1 LABELS room hall");
        _cluster.Ask(behind, "TS.QUERYINDEX room=hall").ShouldBe("*1 $1 e");
    }

    [Fact]
    public void A_chunked_series_can_be_found_and_modified_after_a_restart()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        var random = new SeededRandom(2);
        cluster.Ask(0, "TS.CREATE", "s", "LABELS", "room", "hall").ShouldBe("+OK");
        for (int batch = 0; batch < 60; batch++)
            cluster.Ask(0, ["TS.MADD", .. Enumerable.Range(batch * 500, 500)
                .SelectMany(time => (string[])["s", $"{time}", $"{random.NextDouble()}"])])
                .ShouldStartWith("*500 :");
        cluster.Elapse(3_000);
        cluster.ChunksOf(1).ShouldBeGreaterThan(0);

        cluster.Restart();

        cluster.Ask(1, "TS.QUERYINDEX", "room=hall").ShouldBe("*1 $1 s");
        cluster.Ask(2, "TS.ALTER", "s", "LABELS", "room", "attic").ShouldBe("+OK");
        cluster.Ask(2, "TS.DEL", "s", "100", "29899").ShouldBe(":29800");
        cluster.Ask(1, "TS.MRANGE", "-", "+", "AGGREGATION", "count", "100000", "FILTER", "room=attic").ShouldBe("*1 *3 $1 s *0 *1 *2 :0 +200");
    }

    [Fact]
    public void A_filter_shows_no_series_that_its_user_may_not_read()
    {
        Ask("TS.ADD own:1 1 1 LABELS kind t room hall", "TS.ADD other:1 1 2 LABELS kind t", "ACL SETUSER u on >pw ~own:* +@timeseries", "AUTH u pw");

        _cluster.Ask(0, "TS.MGET FILTER room=hall").ShouldBe("*1 *3 $5 own:1 *0 *2 :1 +1");
        ((string[])["TS.MGET FILTER kind=t", "TS.QUERYINDEX kind=t", "TS.MRANGE - + FILTER kind=t",
            "TS.CREATERULE own:1 other:1 AGGREGATION sum 1", "TS.MADD own:1 2 2 other:1 2 2"])
            .ShouldAllBe(command => _cluster.Ask(0, command).StartsWith("-NOPERM", StringComparison.Ordinal));
    }

    [Fact]
    public void A_corrupt_series_is_either_refused_or_safe_to_use()
    {
        var random = new SeededRandom(3);
        Ask(
            "TS.CREATE s LABELS room hall", "TS.CREATE r", "TS.CREATERULE s r AGGREGATION twa 10",
            $"TS.MADD {string.Join(' ', Enumerable.Range(0, 140).Select(static time => $"s {time * 3} {time % 9}"))}");
        byte[] value = ModuleDumps.Load(_cluster[0].Dump("s")).ShouldNotBeNull();
        new ValueHead(RowKind.Series, 0).IsValidValue(value).ShouldBeTrue();
        int accepted = 0;
        for (int round = 0; round < 5_000; round++)
        {
            byte[] changed = [.. value];
            changed[random.Chance(0.5) ? random.Below(changed.Length) : ^(1 + random.Below(50))] = (byte)random.Below(256);
            if (!new ValueHead(RowKind.Series, 0).IsValidValue(changed))
                continue;
            using var row = new SeriesRow(new ElementReader(RowKind.Series, changed, 0));
            var change = new SeriesChange(row, "s"u8, _cluster.Loop.Now);
            change.Add(new Sample(long.MaxValue, 1), row.Head.Settings.Policy);
            change.Remove(50, 90);
            change.End();
            change.Links?.Encode();
            accepted++;
        }
        accepted.ShouldBeInRange(100, 4_900);
    }

    private void Ask(params string[] commands) => Array.ForEach(commands, command => _cluster.Ask(0, command).ShouldNotStartWith("-", customMessage: command));
}
