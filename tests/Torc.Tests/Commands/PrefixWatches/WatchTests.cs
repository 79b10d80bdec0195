using System.Text;
using Torc.Commands.PrefixIndexes;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Commands.PrefixWatches;

public sealed class WatchTests
{
    private readonly IndexedCluster _cluster = new(3, storage: new() { SegmentBytes = 4 << 20, Mode = StorageMode.Memory });
    private string _revision = "0";

    [Fact]
    public void It_tells_all_keys_and_then_the_latest_value_of_each_that_changes()
    {
        Write("SET c:a 1", "HSET c:h f v", "RPUSH c:l x y", "ZADD c:z 1.5 m", "JSON.SET c:j $ [1]", "XADD c:x * f v", "SET other 1");
        Watch(0).ShouldBe("reset c:a=1 c:h=f,v c:j=[1] c:l=x,y c:x(stream) c:z=m,1.5");
        Watch(0).ShouldBe("");

        Write("SET c:a 2", "SET c:a 3", "DEL c:h", "SET c:short 1 PX 500", "SET other 2", "RENAME c:l c:m");
        Watch(1).ShouldBe("c:a=3 c:h(none) c:l(none) c:m=x,y c:short=1");
        _cluster.Loop.Elapse(500);
        Watch(2).ShouldBe("c:short(none)");
        Write("FLUSHDB", "SET c:a 4");
        Watch(0).ShouldBe("c:a=4 c:j(none) c:m(none) c:x(none) c:z(none)");
    }

    [Fact]
    public void A_field_that_ends_is_a_change_of_its_hash()
    {
        Write("HSET c:h a 1 b 2", "HPEXPIRE c:h 2000 FIELDS 1 a");
        Watch(0).ShouldBe("reset c:h=a,1,b,2");

        _cluster.Loop.Elapse(3_000);

        Watch(1).ShouldBe("c:h=b,2");
    }

    [Fact]
    public void It_waits_until_a_key_changes_or_its_time_is_over()
    {
        Watch(0).ShouldBe("reset");
        _cluster[0].Call("TORC.WATCH", "c:", "FROM", _revision).ShouldBe("");
        Write("SET other 1");
        _cluster.Loop.Elapse(30_000);
        _cluster[0].IsAtRest.ShouldBeFalse();

        Write("SET c:a 1");
        _cluster.Loop.Elapse(200);
        Take(_cluster[0].TakeOutputBytes()).ShouldBe("c:a=1");

        _cluster[0].Call("TORC.WATCH", "c:", "FROM", _revision, "WAIT", "1000").ShouldBe("");
        _cluster.Loop.Elapse(900);
        _cluster[0].IsAtRest.ShouldBeFalse();
        _cluster.Loop.Elapse(200);
        Take(_cluster[0].TakeOutputBytes()).ShouldBe("");
        _cluster.Ask(0, "SLOWLOG GET").ShouldNotContain("TORC.WATCH");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Another_node_goes_on_where_a_dead_one_left_off(int other)
    {
        Write([.. Enumerable.Range(0, 40).Select(static number => $"SET c:{number} old")]);
        Watch(0).ShouldStartWith("reset c:0=old");

        _cluster.Loop.Kill(0);
        _cluster.Loop.Elapse(500);
        Write("SET c:7 new", "DEL c:8");

        Watch(other).ShouldBe("c:7=new c:8(none)");
    }

    [Fact]
    public void A_copy_that_is_behind_tells_what_a_quorum_has()
    {
        Write("SET c:a 1");
        Watch(0).ShouldBe("reset c:a=1");

        Watch(_cluster.LeaveOneBehind("SET c:a 2")).ShouldBe("c:a=2");
    }

    [Fact]
    public void Where_the_history_does_not_reach_back_it_begins_with_all_keys()
    {
        Write("SET c:a 1", "SET c:b 1");
        Watch(0);
        _cluster.Loop.Elapse(11 * 60_000);
        Watch(0).ShouldBe("");
        _cluster.Loop.Elapse(11 * 60_000);
        Write("SET c:a 2");

        Watch(0).ShouldBe("reset c:a=2 c:b=1");
    }

    [Fact]
    public void A_key_that_changes_all_the_time_does_not_push_a_watcher_out_of_the_history()
    {
        Write("SET c:a 1");
        Watch(0);
        Write([.. Enumerable.Repeat("INCR c:a", 2_000)]);

        Watch(0).ShouldBe("c:a=2001");
    }

    [Fact]
    public void Many_bytes_come_in_several_answers_and_of_a_long_value_the_type()
    {
        string value = new('v', 100_000);
        Write([.. Enumerable.Range(0, 60).Select(number => $"SET c:{number} {value}"), $"SET c:long {new string('v', 1_100_000)}"]);

        List<string> answers = [Watch(0)];
        while (answers[^1].EndsWith("more", StringComparison.Ordinal))
            answers.Add(Watch(answers.Count % 3));

        answers.Count.ShouldBeGreaterThan(1);
        answers.SelectMany(static answer => answer.Split(' ')).Where(static word => word != "more")
            .ShouldBe([.. Enumerable.Range(0, 60).Select(number => $"c:{number}={value}"), "c:long(string)", "reset"], ignoreOrder: true);
    }

    [Fact]
    public void Keys_that_are_slow_to_read_come_in_several_answers()
    {
        Write([.. Enumerable.Range(0, 4_000).Select(static number => $"SET c:{number} v")]);
        Watch(0).ShouldNotEndWith("more");
        Queue<(int Shard, ColdRead Read)> held = _cluster[0].HeldReads = new();
        _cluster[0].Receive("TORC.WATCH c: WAIT 0\r\n"u8.ToArray());

        _cluster.Loop.Elapse(1_100);
        _cluster[0].HeldReads = null;
        while (held.TryDequeue(out (int Shard, ColdRead Read) next))
            _cluster[0].Read(next.Shard, next.Read);
        _cluster.Loop.Elapse(100);

        string first = Take(_cluster[0].TakeOutputBytes());
        first.ShouldEndWith("more");
        $"{first} {Watch(1)}".Split(' ').Count(static word => word.StartsWith("c:", StringComparison.Ordinal)).ShouldBe(4_000);
    }

    [Fact]
    public void A_watcher_needs_the_right_to_its_prefix_for_as_long_as_it_waits()
    {
        Write("ACL SETUSER u on >pw ~c:* +torc.watch");
        _cluster.Ask(0, "AUTH u pw").ShouldBe("+OK");
        _cluster.Ask(0, "TORC.WATCH c").ShouldStartWith("-NOPERM");
        Watch(0).ShouldBe("reset");
        _cluster[0].Call("TORC.WATCH", "c:", "FROM", _revision).ShouldBe("");

        Write("ACL SETUSER u resetkeys", "SET c:secret 1");

        _cluster.Await(0, _cluster[0].TakeOutput()).ShouldStartWith("-NOPERM");
    }

    [Fact]
    public void Too_many_prefixes_are_refused_until_some_have_rested()
    {
        for (int prefix = 0; prefix < ShardPrefixIndexes.RostersMax; prefix++)
            _cluster.Ask(0, $"TORC.WATCH p{prefix}").ShouldStartWith("*8");

        _cluster.Ask(0, "TORC.WATCH another").ShouldStartWith("-ERR more than 256 prefixes");
        _cluster.Ask(0, "TS.QUERYINDEX a=b").ShouldBe("*0");
        _cluster.Loop.Elapse(61_000);
        _cluster.Ask(0, "TORC.WATCH another").ShouldStartWith("*8");
    }

    [Fact]
    public void A_revision_that_was_changed_is_refused()
    {
        Write("SET c:a 1");
        Watch(0);

        ((string[])["x", "1", _revision[..^1], _revision + "AA", _revision[..4] + (_revision[4] == 'A' ? 'B' : 'A') + _revision[5..], "é"])
            .ShouldAllBe(revision => _cluster.Call(0, "TORC.WATCH", "c:", "FROM", revision)
                .StartsWith("-ERR this cluster has no revision", StringComparison.Ordinal));
    }

    private void Write(params string[] commands) => Array.ForEach(commands, command => _cluster.Ask(1, command).ShouldNotStartWith("-"));

    private string Watch(int node)
    {
        _cluster[node].Receive(Encoding.ASCII.GetBytes($"TORC.WATCH c: FROM {_revision} WAIT 0\r\n"));
        for (int waited = 0; !_cluster[node].IsAtRest && waited < 500; waited++)
            _cluster.Loop.Elapse(20);
        return Take(_cluster[node].TakeOutputBytes());
    }

    private string Take(ReadOnlySpan<byte> reply)
    {
        new RespReplyReader().Read(ref reply, out RespValue? answer, out _).ShouldBe(ReplyOutcome.Reply);
        answer!.IsError.ShouldBeFalse(answer.Text);
        _revision = answer.Items[1].Text;
        IEnumerable<string> changes = answer.Items[7].Items.Select(static change => change.Items).Select(static change => change[0].Text
            + (change[2].IsNull
                ? $"({change[1].Text})"
                : "=" + (change[2].Kind == RespKind.Array
                ? string.Join(',', change[2].Items.Select(static item => item.Text)) : change[2].Text)));
        return $"{(answer.Items[3].Integer == 1 ? "reset" : "")} {string.Join(' ', changes.Order(StringComparer.Ordinal))} {(answer.Items[5].Integer == 1 ? "more" : "")}"
            .Trim();
    }
}
