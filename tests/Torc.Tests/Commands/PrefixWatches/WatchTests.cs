using System.Text;
using Torc.Commands.PrefixIndexes;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Commands.PrefixWatches;

/// <summary>
/// Tests TORC.WATCH, which returns the keys under a prefix that have changed since a revision, the cursor from the
/// previous reply. "reset" marks a reply that starts over with all keys, and "more" marks an incomplete one.
/// </summary>
public sealed class WatchTests
{
    private readonly IndexedCluster _cluster = new(3, storage: new() { SegmentBytes = 4 << 20, Mode = StorageMode.Memory });
    private string _revision = "0";

    [Fact]
    public void A_watch_returns_all_keys_first_and_then_the_latest_value_of_each_changed_key()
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
    public void The_expiry_of_a_field_is_reported_as_a_change_of_its_hash()
    {
        Write("HSET c:h a 1 b 2", "HPEXPIRE c:h 2000 FIELDS 1 a");
        Watch(0).ShouldBe("reset c:h=a,1,b,2");

        _cluster.Loop.Elapse(3_000);

        Watch(1).ShouldBe("c:h=b,2");
    }

    [Fact]
    public void A_watch_blocks_until_a_key_changes_or_it_times_out()
    {
        Watch(0).ShouldBe("reset");
        _cluster[0].Call("TORC.WATCH", "c:", "FROM", _revision).ShouldBe("");
        Write("SET other 1");
        _cluster.Loop.Elapse(30_000);
        _cluster[0].IsIdle.ShouldBeFalse();

        Write("SET c:a 1");
        _cluster.Loop.Elapse(200);
        ParseReply(_cluster[0].TakeOutputBytes()).ShouldBe("c:a=1");

        _cluster[0].Call("TORC.WATCH", "c:", "FROM", _revision, "WAIT", "1000").ShouldBe("");
        _cluster.Loop.Elapse(900);
        _cluster[0].IsIdle.ShouldBeFalse();
        _cluster.Loop.Elapse(200);
        ParseReply(_cluster[0].TakeOutputBytes()).ShouldBe("");
        _cluster.Ask(0, "SLOWLOG GET").ShouldNotContain("TORC.WATCH");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_watch_resumes_on_another_node_after_its_node_fails(int other)
    {
        Write([.. Enumerable.Range(0, 40).Select(static number => $"SET c:{number} old")]);
        Watch(0).ShouldStartWith("reset c:0=old");

        _cluster.Loop.Kill(0);
        _cluster.Loop.Elapse(500);
        Write("SET c:7 new", "DEL c:8");

        Watch(other).ShouldBe("c:7=new c:8(none)");
    }

    [Fact]
    public void A_watch_on_a_stale_replica_returns_what_a_quorum_has()
    {
        Write("SET c:a 1");
        Watch(0).ShouldBe("reset c:a=1");

        Watch(_cluster.MakeStaleReplica("SET c:a 2")).ShouldBe("c:a=2");
    }

    [Fact]
    public void A_watch_restarts_with_all_keys_if_its_revision_is_older_than_the_history()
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
    public void Frequent_writes_to_one_key_do_not_force_a_watch_to_restart()
    {
        Write("SET c:a 1");
        Watch(0);
        Write([.. Enumerable.Repeat("INCR c:a", 2_000)]);

        Watch(0).ShouldBe("c:a=2001");
    }

    [Fact]
    public void A_large_result_is_split_across_replies_and_an_oversized_value_returns_only_its_type()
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
    public void A_slow_scan_is_split_across_replies()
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

        string first = ParseReply(_cluster[0].TakeOutputBytes());
        first.ShouldEndWith("more");
        $"{first} {Watch(1)}".Split(' ').Count(static word => word.StartsWith("c:", StringComparison.Ordinal)).ShouldBe(4_000);
    }

    [Fact]
    public void A_waiting_watch_fails_when_its_user_loses_access_to_the_prefix()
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
    public void New_prefixes_over_the_limit_are_refused_until_others_have_been_idle()
    {
        for (int prefix = 0; prefix < ShardPrefixIndexes.IndexesMax; prefix++)
            _cluster.Ask(0, $"TORC.WATCH p{prefix}").ShouldStartWith("*8");

        _cluster.Ask(0, "TORC.WATCH another").ShouldStartWith("-ERR more than 256 prefixes");
        _cluster.Ask(0, "TS.QUERYINDEX a=b").ShouldBe("*0");
        _cluster.Loop.Elapse(61_000);
        _cluster.Ask(0, "TORC.WATCH another").ShouldStartWith("*8");
    }

    [Fact]
    public void A_corrupted_revision_is_refused()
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
        for (int waited = 0; !_cluster[node].IsIdle && waited < 500; waited++)
            _cluster.Loop.Elapse(20);
        return ParseReply(_cluster[node].TakeOutputBytes());
    }

    private string ParseReply(ReadOnlySpan<byte> reply)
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
