using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Tests.Node.Clients.PubSub;

/// <summary>
/// Tests CLIENT TRACKING. A client that caches a key must get an invalidation whenever the key may have changed, by any
/// command on any node.
/// </summary>
public sealed class TrackingTests
{
    private const string InvalidateAll = ">2 $10 invalidate _";
    private const string InvalidateK = ">2 $10 invalidate *1 $1 k";
    private readonly LoopCluster _cluster = new(3);

    [Theory]
    [InlineData("SET k w")]
    [InlineData("SET k w NX|DEL k|SET k w NX")]
    [InlineData("APPEND k w")]
    [InlineData("DEL k")]
    [InlineData("GETDEL k")]
    [InlineData("EXPIRE k 100")]
    [InlineData("MSET a 1 k w")]
    [InlineData("MSETNX k2 1|RENAME k2 k")]
    [InlineData("RENAME k a")]
    [InlineData("SET a w|COPY a k REPLACE")]
    [InlineData("DEL k|RPUSH a 1|LMOVE a k LEFT LEFT")]
    [InlineData("SADD a 1|SUNIONSTORE k a")]
    [InlineData("DEL k|XADD k * f v|XGROUP CREATE k g 0|XREADGROUP GROUP g c STREAMS k >")]
    [InlineData("EVAL redis.call('set',KEYS[1],'w') 1 k")]
    [InlineData("MULTI|SET a 1|SET k w|EXEC")]
    [InlineData("MOVE k 3")]
    [InlineData("SELECT 3|SET k w")]
    public void Any_write_on_another_node_invalidates_a_tracked_key(string commands)
    {
        _cluster[1].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Elapse(40);
        Track(0);
        _cluster[0].Call("GET", "k").ShouldBe("$1 v");

        foreach (string command in commands.Split('|'))
            _cluster[2].Call(command.Split(' ')).ShouldNotStartWith("-");
        _cluster.Run();

        _cluster[0].TakeOutput().ShouldBe(">2 $10 invalidate *1 $1 k", "only once, because the key was not read again");
    }

    [Fact]
    public void Expiry_invalidates_a_tracked_key()
    {
        _cluster[1].Call("SET", "k", "v", "PX", "500").ShouldBe("+OK");
        Track(0);
        _cluster[0].Call("GET", "k").ShouldBe("$1 v");
        _cluster.Elapse(3_000);
        _cluster[0].TakeOutput().ShouldBe(">2 $10 invalidate *1 $1 k");
    }

    [Theory]
    [InlineData("FLUSHDB")]
    [InlineData("FLUSHALL")]
    public void A_flush_invalidates_everything_once(string flush)
    {
        Track(0);
        Track(1, "BCAST");
        _cluster[0].Call("GET", "k").ShouldBe("_");
        _cluster[2].Call(flush).ShouldBe("+OK");
        _cluster.Elapse(400);
        _cluster[0].TakeOutput().ShouldBe(InvalidateAll);
        _cluster[1].TakeOutput().ShouldBe(InvalidateAll);
    }

    [Fact]
    public void Tracking_begins_when_every_node_knows_of_it()
    {
        _cluster[0].Call("HELLO", "3").ShouldNotBeEmpty();
        _cluster.Cut(0, 2);
        _cluster[0].Call("CLIENT", "TRACKING", "ON").ShouldBe("");
        _cluster.Heal(0, 2);
        _cluster.Run();
        _cluster[0].TakeOutput().ShouldBe("+OK");
    }

    /// <summary>
    /// The write times out, and only its coordinator stores it. It later spreads to the replicas from which the
    /// tracking client read the key.
    /// </summary>
    [Fact]
    public void A_write_that_timed_out_causes_an_invalidation_when_it_reaches_other_replicas()
    {
        _cluster[1].Call("SET", "k", "v").ShouldBe("+OK");
        Track(0);
        CutOff(2, isCut: true);
        _cluster[2].Call("SET", "k", "w").ShouldBe("");
        _cluster[0].CallAndWait("GET", "k").ShouldBe("$1 v");
        _cluster.Elapse(10_000);
        _cluster[2].TakeOutput().ShouldStartWith("-TIMEOUT");
        foreach (int other in (int[])[0, 1])
        {
            _cluster.DropFrames(2, other);
            _cluster.DropFrames(other, 2);
        }
        CutOff(2, isCut: false);
        string pushes = _cluster[0].TakeOutput();
        for (int seconds = 0; seconds < 120 && _cluster[1].CallAndWait("GET", "k") != "$1 w"; seconds++)
            _cluster.Elapse(1_000);
        _cluster[1].CallAndWait("GET", "k").ShouldBe("$1 w");
        _cluster.Elapse(400);
        (pushes + _cluster[0].TakeOutput()).ShouldContain(">2 $10 invalidate *1 $1 k");
    }

    [Fact]
    public void Everything_is_invalidated_when_messages_between_nodes_may_have_been_lost()
    {
        Track(0);
        _cluster[0].Call("GET", "k").ShouldBe("_");
        _cluster.Elapse(400);
        _cluster[0].TakeOutput().ShouldBe("", "nothing was lost");

        _cluster.Kill(2);
        _cluster.Elapse(400);
        _cluster[0].TakeOutput().ShouldBe(InvalidateAll);
        _cluster[0].CallAndWait("GET", "k").ShouldBe("_");

        _cluster.RestartLinks(2);
        _cluster.Elapse(400);
        _cluster[0].TakeOutput().ShouldBe(InvalidateAll, "the node may have stored writes before it learned of the client");
        _cluster[0].Call("GET", "k").ShouldBe("_");
        _cluster[2].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Run();
        _cluster[0].TakeOutput().ShouldBe(">2 $10 invalidate *1 $1 k");
    }

    [Fact]
    public void BCAST_invalidates_keys_with_matching_prefixes_written_on_any_node()
    {
        Track(0, "BCAST", "PREFIX", "user:", "PREFIX", "order:");
        _cluster[1].Call("SET", "user:1", "ada").ShouldBe("+OK");
        _cluster[2].Call("SET", "other", "x").ShouldBe("+OK");
        _cluster.Run();
        string pushes = _cluster[0].TakeOutput();
        pushes.ShouldContain(">2 $10 invalidate *1 $6 user:1");
        pushes.ShouldNotContain("other");
    }

    [Theory]
    [InlineData("SET k w")]
    [InlineData("RPUSH k a")]
    [InlineData("MSET k 1 other 2")]
    public void BCAST_sends_one_invalidation_for_a_write(string command)
    {
        Track(0, "BCAST", "PREFIX", "k");
        _cluster[1].CallPipelined(command).ShouldNotStartWith("-");
        _cluster.Elapse(400);
        _cluster[0].TakeOutput().ShouldBe(InvalidateK);
    }

    [Fact]
    public void BCAST_does_not_wait_for_a_late_replica_and_repeats_the_invalidation_when_it_has_the_write()
    {
        Track(0, "BCAST");
        _cluster.Paused = 2;
        _cluster[1].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Elapse(60);
        _cluster[0].TakeOutput().ShouldBe(InvalidateK);
        _cluster.Paused = -1;
        _cluster.Elapse(60);
        _cluster[0].TakeOutput().ShouldBe(InvalidateK);
    }

    /// <summary>Of the five nodes, one coordinates the key, two more store it, and two forward its requests.</summary>
    [Theory]
    [InlineData("NOLOOP")]
    [InlineData("NOLOOP BCAST")]
    public void NOLOOP_hides_only_the_writes_of_the_client_itself_on_any_node(string options)
    {
        string[] writes =
        [
            "SET k 1", "INCR k", "APPEND k 0", "EXPIRE k 100", "MSET k 1 other 2", "DEL k", "TORC.REQUEST a INCR k",
            "EVAL return(redis.call('INCR',KEYS[1])) 1 k", "MULTI|INCR k|EXEC", "INCR k|GET k|INCR k",
        ];
        for (int index = 0; index < 5; index++)
        {
            var cluster = new LoopCluster(5);
            LoopNode node = cluster[index];
            node.CallPipelined("HELLO 3", $"CLIENT TRACKING ON {options}", "GET k").ShouldEndWith("+OK _");
            foreach (string write in writes)
            {
                string output = node.CallPipelined(write.Split('|'));
                cluster.Elapse(200);
                (output + node.TakeOutput()).ShouldNotContain("invalidate", customMessage: $"{write} on node {index}");
                node.IsIdle.ShouldBeTrue();
            }
            cluster[(index + 1) % 5].Call("INCR", "k").ShouldBe(":6");
            cluster.Elapse(200);
            node.TakeOutput().ShouldBe(InvalidateK);
        }
    }

    [Fact]
    public void NOLOOP_does_not_hide_a_write_that_a_read_at_level_ONE_could_miss()
    {
        Track(0, "NOLOOP");
        _cluster[0].CallPipelined("TORC.CONSISTENCY READ ONE", "GET k").ShouldBe("+OK _");
        string output = _cluster[0].Call("SET", "k", "v");
        _cluster.Elapse(200);
        (output + _cluster[0].TakeOutput()).ShouldContain(InvalidateK);
    }

    /// <summary>Another client's write has reached one replica, from which this client's command spreads it.</summary>
    [Theory]
    [InlineData("TORC.REQUEST id SETNX k mine")]
    [InlineData("WATCH other|MULTI|EXISTS k|SET other 1|EXEC")]
    [InlineData("MULTI|TORC.REQUEST id|SETNX k mine|EXEC")]
    public void NOLOOP_does_not_hide_the_write_of_another_client_that_a_command_writes_back(string commands)
    {
        LoopNode node = _cluster[_cluster[0].ReplicasOf("k")[0]];
        Track(node.Index, "NOLOOP", "BCAST", "PREFIX", "k");
        LoopNode source = new LoopCluster(1, shards: 1) { WallMs = _cluster.WallMs }[0];
        source.Call("SET", "k", "theirs").ShouldBe("+OK");
        CopyK(source, node, author: 0);
        _cluster.Elapse(100);
        node.TakeOutput().ShouldBe(InvalidateK);

        string output = node.CallPipelined(commands.Split('|'));
        _cluster.Elapse(100);

        (output + node.TakeOutput()).ShouldContain(InvalidateK);
    }

    /// <summary>
    /// Two replicas get another client's value and then this client's TTL. The third arrives at the same row in one
    /// step, which is not only this client's change.
    /// </summary>
    [Fact]
    public void NOLOOP_does_not_hide_the_write_of_another_client_that_is_merged_with_its_own()
    {
        Track(0, "NOLOOP", "BCAST");
        byte mergesTtls = ClusterLevel.AtomicUpdates - 1;
        LoopNode source = new LoopCluster(3, shards: 1, levelMax: mergesTtls) { WallMs = _cluster.WallMs }[0];
        source.Call("SET", "k", "theirs").ShouldBe("+OK");
        CopyK(source, _cluster[0], author: 0);
        CopyK(source, _cluster[2], author: 0);
        source.Call("EXPIRE", "k", "100").ShouldBe(":1");
        CopyK(source, _cluster[0], author: _cluster[0].Session.Id);
        CopyK(source, _cluster[2], author: 0);
        _cluster.Elapse(100);
        _cluster[0].TakeOutput().ShouldBe(InvalidateK);

        CopyK(source, _cluster[1], author: 0);
        _cluster.Elapse(100);

        _cluster[0].TakeOutput().ShouldBe(InvalidateK);
    }

    /// <summary>Hints may have acknowledged the write, so the client may since have read the old value.</summary>
    [Fact]
    public void NOLOOP_does_not_hide_a_write_that_reaches_a_majority_late()
    {
        Track(0, "NOLOOP", "BCAST");
        LoopNode source = new LoopCluster(1, shards: 1) { WallMs = _cluster.WallMs }[0];
        source.Call("SET", "k", "mine").ShouldBe("+OK");
        CopyK(source, _cluster[0], author: _cluster[0].Session.Id);
        _cluster.Elapse(200);
        _cluster[0].TakeOutput().ShouldBeEmpty();

        CopyK(source, _cluster[1], author: 0);
        _cluster.Elapse(100);

        _cluster[0].TakeOutput().ShouldBe(InvalidateK);
    }

    [Fact]
    public void NOLOOP_does_not_hide_a_write_while_most_replicas_are_down()
    {
        Track(0, "NOLOOP", "BCAST");
        LoopNode source = new LoopCluster(1, shards: 1) { WallMs = _cluster.WallMs }[0];
        source.Call("SET", "k", "mine").ShouldBe("+OK");
        _cluster.Kill(1);
        _cluster.Kill(2);
        _cluster.Elapse(5_000);
        _cluster[0].TakeOutput();

        CopyK(source, _cluster[0], author: _cluster[0].Session.Id);
        _cluster.Elapse(100);

        _cluster[0].TakeOutput().ShouldBe(InvalidateK);
    }

    [Theory]
    [InlineData("BCAST")]
    [InlineData("NOLOOP")]
    public void A_key_that_changes_before_a_queued_CLIENT_TRACKING_takes_effect_is_invalidated(string option)
    {
        var cluster = new LoopCluster(1, shards: 1);
        cluster[0].ReceiveFromOther("CLIENT TRACKING ON\r\n"u8);
        cluster.Elapse(100);
        cluster[0].Call("HELLO", "3").ShouldNotBeEmpty();

        string output = cluster[0].CallPipelined("MULTI", $"CLIENT TRACKING ON {option}", "GET k", "SET k v", "EXEC");
        cluster.Elapse(100);

        (output + cluster[0].TakeOutput()).ShouldContain(InvalidateK);
    }

    [Fact]
    public void The_reply_of_an_earlier_attempt_invalidates_the_keys_that_a_script_has_not_declared()
    {
        const string Script = "TORC.REQUEST id EVAL return(redis.call('GET','k')) 1 a";
        _cluster[1].Call("SET", "k", "old").ShouldBe("+OK");
        _cluster[1].CallPipelined(Script).ShouldBe("$3 old");
        _cluster[1].Call("SET", "k", "new").ShouldBe("+OK");
        Track(0);

        string output = _cluster[0].CallPipelined(Script);
        _cluster.Elapse(100);

        $"{output} {_cluster[0].TakeOutput()}".Trim().ShouldBe($"$3 old {InvalidateAll}");
    }

    [Fact]
    public void A_tracking_client_can_use_a_node_that_has_not_joined_a_cluster()
    {
        LoopNode joiner = _cluster[_cluster.AddJoiner(birth: 7)];
        joiner.Call("CLIENT", "TRACKING", "ON").ShouldBe("+OK");
        joiner.Call("INFO", "server").ShouldContain("redis_version");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(5)]
    public void The_transactions_of_a_tracking_client_take_no_holds_and_each_reports_its_reads(int nodes)
    {
        const string Script = "EVAL redis.call('INCR',KEYS[1])return(redis.call('GET',ARGV[1])) 1 {t}n";
        var cluster = new LoopCluster(nodes, shards: 1);
        LoopNode node = cluster[0];
        node.CallPipelined("HELLO 3", "CLIENT TRACKING ON OPTIN").ShouldEndWith("+OK");
        node.CallPipelined("CLIENT CACHING YES", $"{Script} a", $"{Script} b", "CLIENT CACHING YES", $"{Script} c")
            .ShouldBe("+OK _ _ +OK _");
        node.CallPipelined("CLIENT CACHING YES", "MULTI", "INCR {t}n", "GET d", "EXEC").ShouldEndWith("*2 :4 _");
        node.Call("INFO", "writestats").ShouldMatch(@"holds\D+0\b");

        foreach (string key in (string[])["a", "b", "c", "d"])
        {
            string output = node.Call("SET", key, "v");
            cluster.Elapse(100);
            (output + node.TakeOutput()).Contains($"invalidate *1 $1 {key}", StringComparison.Ordinal)
                .ShouldBe(key != "b", key);
        }
    }

    [Fact]
    public void Nodes_without_tracking_clients_receive_no_invalidations()
    {
        Track(0);
        _cluster[2].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Run();
        (_cluster[0].PublicationsReceived > 0, _cluster[1].PublicationsReceived).ShouldBe((true, 0));

        int before = _cluster[0].PublicationsReceived;
        _cluster[0].Call("CLIENT", "TRACKING", "OFF").ShouldBe("+OK");
        _cluster.Elapse(40);
        _cluster[2].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Run();
        _cluster[0].PublicationsReceived.ShouldBe(before);
        _cluster[0].Node.Broker.Topics.All.ShouldBeEmpty();
    }

    [Fact]
    public void Keys_are_evicted_from_the_tracking_table_at_its_limit()
    {
        var cluster = new LoopCluster(1, options: new NodeOptions { TrackedKeysMax = 10 });
        cluster[0].Call("HELLO", "3").ShouldNotBeEmpty();
        cluster[0].Call("CLIENT", "TRACKING", "ON").ShouldBe("+OK");
        for (int key = 0; key < 25; key++)
            cluster[0].CallPipelined($"GET k{key}");
        cluster.Elapse(40);
        cluster[0].Node.Broker.TrackingStatistics.ShouldBe(new(Clients: 1, Keys: 10, Items: 10, Prefixes: 0));
    }

    private static void CopyK(LoopNode source, LoopNode to, long author) => to.ShardTurn(to.ShardOf("k"), shard =>
    {
        var key = new RecordKey(0, (ushort)to.PartitionOf("k"), "k"u8);
        source.Node.Shards[0].Rows.Read(key, null, new Outbox(), out RowView row, out _);
        shard.Rows.WriterClientId = author;
        shard.Apply(key, row, null).Outcome.ShouldBe(ApplyOutcome.Applied);
        shard.Rows.WriterClientId = 0;
    });

    private void CutOff(int node, bool isCut)
    {
        for (int other = 0; other < 3; other++)
        {
            if (other == node)
                continue;
            Action<int, int> change = isCut ? _cluster.Cut : _cluster.Heal;
            change(node, other);
            change(other, node);
        }
    }

    private void Track(int node, params string[] options)
    {
        _cluster[node].Call("HELLO", "3").ShouldNotBeEmpty();
        _cluster[node].Call(["CLIENT", "TRACKING", "ON", .. options]).ShouldBe("+OK");
    }
}
