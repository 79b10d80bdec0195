using Torc.Core.Maps;
using Torc.Node;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests the basic guarantees of three replicas while links are cut and nodes are killed. A turn is one batch of a
/// shard's work, such as one pipeline.
/// The tests use the minimal commands of <see cref="TestCommands"/>: <c>put</c> (SET), <c>see</c> (GET), <c>add</c>
/// (INCR), <c>drop</c> (DEL), <c>prolong</c> (PEXPIREAT), <c>wipe</c> (FLUSHDB), <c>all</c> (KEYS) and <c>level</c>,
/// which sets the read and write consistency levels.
/// </summary>
public class ReplicationTests
{
    private const string Quorum = "2";
    private const string One = "0";
    private const string AllReplicas = "3";

    private readonly LoopCluster _cluster = new(3, commands: TestCommands.Table, order: PipelineOrder.Key);

    [Fact]
    public void A_write_through_one_node_is_readable_through_all()
    {
        for (int key = 0; key < 50; key++)
            _cluster[key % 3].Call("put", $"key{key}", $"value{key}").ShouldBe("+OK");
        for (int key = 0; key < 50; key++)
        {
            for (int node = 0; node < 3; node++)
                _cluster[node].Call("see", $"key{key}").ShouldBe($"+value{key}");
        }
    }

    [Fact]
    public void A_quorum_write_waits_for_a_second_replica()
    {
        _cluster.Cut(0, 1);
        _cluster.Cut(0, 2);
        _cluster[0].Call("put", "k", "v").ShouldBe("");
        _cluster.Heal(0, 2);
        _cluster.Run();
        _cluster[0].TakeOutput().ShouldBe("+OK");
    }

    [Fact]
    public void A_reply_waits_for_the_local_log_even_if_the_peers_answer_in_a_later_turn()
    {
        // Choose a key whose first replica is node 0, which therefore also coordinates its updates.
        string key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name)[0] == 0);
        foreach (string[] command in (string[][])[["put", key, "5"], ["add", key], ["see", key]])
        {
            string reply = _cluster[0].Call(command);
            reply.ShouldNotBeEmpty();
            int shard = _cluster[0].ShardOf(command[1]);
            _cluster[0].LastReplyBarrier.ShouldBe(_cluster[0].Node.Shards[shard].Store.AppendedOffset, string.Join(' ', command));
        }
    }

    [Fact]
    public void Reads_of_one_key_in_one_turn_ask_the_other_replicas_once()
    {
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        int before = _cluster[1].ReadsReceived + _cluster[2].ReadsReceived;
        _cluster[0].CallPipelined("see k", "see k", "see other", "see k").ShouldBe("+v +v _ +v");
        (_cluster[1].ReadsReceived + _cluster[2].ReadsReceived - before).ShouldBe(2, "one request for each of the two keys");
    }

    [Fact]
    public void Reads_of_one_turn_ask_the_same_peer_and_turns_are_spread_over_the_peers()
    {
        const int turns = 60, reads = 20;
        string first = Enumerable.Range(0, 100).Select(static i => $"first{i}").First(key => _cluster[0].ShardOf(key) == 0);
        int[] turnsOf = [0, 0, 0];
        for (int turn = 0; turn < turns; turn++)
        {
            int[] before = ReadsPerNode();
            IEnumerable<string> keys = Enumerable.Range(0, int.MaxValue).Select(read => $"key{turn}-{read}").Where(key => _cluster[0].ShardOf(key) == 0);
            _cluster[0].CallPipelined([.. keys.Take(reads - 1).Prepend(first).Select(static key => $"see {key}")]);
            int[] asked = [.. ReadsPerNode().Zip(before, static (now, then) => now - then)];
            asked.Order().ShouldBe([0, 0, reads]);
            turnsOf[Array.IndexOf(asked, reads)]++;
        }
        turnsOf[1].ShouldBeInRange(turns / 4, turns * 3 / 4);
        turnsOf[2].ShouldBe(turns - turnsOf[1]);

        int[] ReadsPerNode() => [.. Enumerable.Range(0, 3).Select(node => _cluster[node].ReadsReceived)];
    }

    [Fact]
    public void A_read_after_a_write_does_not_share_the_result_of_a_read_before_it()
    {
        _cluster[0].Call("put", "k", "old").ShouldBe("+OK");
        _cluster[0].CallPipelined("see k", "put k new", "see k").ShouldBe("+old +OK +new");
    }

    [Fact]
    public void Reads_that_share_a_request_share_its_failure()
    {
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        _cluster.Cut(0, 1);
        _cluster.Cut(0, 2);
        _cluster[0].CallPipelined("see k", "see k").ShouldBe("");
        _cluster.Kill(1);
        _cluster.Kill(2);
        string[] replies = _cluster[0].TakeOutput().Split(" -");
        replies.Length.ShouldBe(2);
        replies.ShouldAllBe(static reply => reply.Contains("UNAVAILABLE the read needs 2 of 3"));
    }

    [Fact]
    public void A_write_that_no_peer_acknowledges_in_time_has_an_unknown_outcome()
    {
        _cluster.Cut(1, 0);
        _cluster.Cut(2, 0);
        _cluster[0].Call("put", "k", "v").ShouldBe("");
        _cluster.Elapse(2_100);
        _cluster[0].TakeOutput().ShouldStartWith("-TIMEOUT write: 1 of 2");
    }

    [Fact]
    public void Reads_and_writes_continue_with_one_node_dead()
    {
        _cluster[0].Call("put", "k", "before").ShouldBe("+OK");
        _cluster.Kill(2);
        _cluster[1].Call("see", "k").ShouldBe("+before");
        for (int key = 0; key < 30; key++)
        {
            _cluster[key % 2].Call("put", $"key{key}", "after").ShouldBe("+OK");
            _cluster[key % 2].Call("add", $"count{key}").ShouldBe(":1");
        }
    }

    [Fact]
    public void With_two_nodes_dead_QUORUM_fails_and_ONE_succeeds()
    {
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        _cluster.Kill(1);
        _cluster.Kill(2);
        _cluster[0].Call("put", "k", "w").ShouldStartWith("-UNAVAILABLE");
        _cluster[0].Call("see", "k").ShouldStartWith("-UNAVAILABLE");
        _cluster[0].Call("level", One, One);
        _cluster[0].Call("see", "k").ShouldBe("+v");
        _cluster[0].Call("put", "k", "w").ShouldBe("+OK");
    }

    [Fact]
    public void Level_ALL_is_refused_while_one_replica_is_down()
    {
        _cluster.Kill(1);
        _cluster[0].Call("level", AllReplicas, AllReplicas);
        _cluster[0].Call("put", "k", "v").ShouldStartWith("-UNAVAILABLE the write needs 3 of 3");
    }

    [Fact]
    public void A_quorum_read_repairs_a_stale_replica_before_it_replies()
    {
        // Only nodes 0 and 1 get the write, because messages to node 2 are held back.
        _cluster.Cut(0, 2);
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        // Node 2 asks a peer, finds its own row stale, and repairs it.
        _cluster[2].CallAndWait("see", "k").ShouldBe("+v");
        _cluster.Events.ShouldContain(nodeEvent => nodeEvent.Kind == NodeEventKind.ReadRepaired);
        _cluster.Kill(0);
        _cluster.Kill(1);
        _cluster[2].Call("level", One, One);
        _cluster[2].Call("see", "k").ShouldBe("+v");
    }

    [Fact]
    public void Concurrent_increments_from_all_nodes_are_each_counted()
    {
        for (int i = 0; i < 30; i++)
            _cluster[i % 3].Send("add", "counter");
        _cluster.Run();
        string[] replies = [.. Enumerable.Range(0, 3).SelectMany(node => _cluster[node].TakeOutput().Split(' '))];
        replies.Length.ShouldBe(30);
        replies.Distinct().Count().ShouldBe(30);
        _cluster[1].Call("see", "counter").ShouldBe("+30");
    }

    [Fact]
    public void Commands_of_one_connection_on_one_key_take_effect_in_order()
    {
        for (int i = 0; i < 20; i++)
        {
            _cluster[2].Send("put", $"k{i}", "5");
            _cluster[2].Send("add", $"k{i}");
            _cluster[2].Send("see", $"k{i}");
            _cluster[2].Send("put", $"k{i}", "1");
            _cluster[2].Send("see", $"k{i}");
        }
        _cluster.Run();
        _cluster[2].TakeOutput().ShouldBe(string.Join(' ', Enumerable.Repeat("+OK :6 +6 +OK +1", 20)));
    }

    [Fact]
    public void A_write_gets_a_new_timestamp_above_an_earlier_write_from_a_faster_clock()
    {
        // Node 0 writes with a clock that is ahead but within the allowed skew. Node 2 misses the write.
        _cluster.Cut(0, 2);
        long wall = _cluster.WallMs;
        _cluster.WallMs = wall + 4_000;
        _cluster[0].Call("put", "k", "early").ShouldBe("+OK");
        _cluster.WallMs = wall;
        _cluster.Cut(2, 0);
        _cluster[2].CallAndWait("put", "k", "late").ShouldBe("+OK");
        _cluster.Events.ShouldContain(nodeEvent => nodeEvent.Kind == NodeEventKind.Restamped);
        _cluster.Heal(0, 2);
        _cluster.Heal(2, 0);
        _cluster.Run();
        for (int node = 0; node < 3; node++)
            _cluster[node].Call("see", "k").ShouldBe("+late");
    }

    [Fact]
    public void A_deleted_key_does_not_come_back_from_a_replica_that_missed_it()
    {
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        _cluster.Kill(2);
        _cluster[0].Call("drop", "k").ShouldBe(":1");
        _cluster.RestartLinks(2);
        _cluster.Run();
        for (int node = 0; node < 3; node++)
            _cluster[node].Call("see", "k").ShouldBe("_");
    }

    [Fact]
    public void A_node_that_was_down_gets_its_missed_writes_without_any_read()
    {
        _cluster.Kill(2);
        for (int key = 0; key < 30; key++)
            _cluster[0].Call("put", $"key{key}", "v").ShouldBe("+OK");
        _cluster[2].LiveRecords().ShouldBe(0);
        _cluster.RestartLinks(2);
        _cluster.Elapse(2_000);
        _cluster[2].LiveRecords().ShouldBe(30);
    }

    [Fact]
    public void A_replica_with_a_new_expiry_but_without_the_value_does_not_report_a_missing_key()
    {
        // One replica misses the write, but receives the expiry time that follows it.
        _cluster[0].Call("put", "k", "old").ShouldBe("+OK");
        int first = _cluster[0].Node.View.Map!.ReplicasOf(_cluster[0].Node.View.Map!.PartitionOf(Torc.Core.Maps.Slots.Of("k"u8)))[0];
        int last = (first + 2) % 3;
        _cluster.Cut(first, last);
        _cluster[first].Call("put", "k", "new").ShouldBe("+OK");
        _cluster.DropFrames(first, last);
        _cluster.Heal(first, last);
        string expiry = (_cluster.WallMs + 60_000).ToString(System.Globalization.CultureInfo.InvariantCulture);
        _cluster[first].Call("prolong", "k", expiry).ShouldBe(":1");
        _cluster[last].Call("level", One, One);
        _cluster[last].Call("see", "k").ShouldBe("+new");
    }

    [Fact]
    public void An_expired_key_is_hidden_at_once_and_eventually_deleted_everywhere()
    {
        _cluster[0].Call("put", "k", "v", (_cluster.WallMs + 1_000).ToString(System.Globalization.CultureInfo.InvariantCulture));
        _cluster[1].Call("see", "k").ShouldBe("+v");
        _cluster.Elapse(1_100);
        _cluster[2].Call("see", "k").ShouldBe("_");
        _cluster.Elapse(2_000);
        for (int node = 0; node < 3; node++)
            _cluster[node].LiveRecords().ShouldBe(0);
    }

    [Fact]
    public void A_flush_deletes_everything_older_on_every_replica_and_nothing_newer()
    {
        for (int key = 0; key < 40; key++)
            _cluster[key % 3].Call("put", $"key{key}", "old");
        _cluster.Cut(0, 2);
        _cluster[0].Call("wipe").ShouldBe("+OK");
        _cluster[0].CallAndWait("all").ShouldBe("+");
        _cluster[2].CallAndWait("see", "key7").ShouldBe("_");
        _cluster[1].Call("put", "key7", "new").ShouldBe("+OK");
        _cluster.Heal(0, 2);
        _cluster.Run();
        _cluster[2].CallAndWait("all").ShouldBe("+key7");
        _cluster[2].Call("see", "key7").ShouldBe("+new");
        _cluster.Elapse(200);
        for (int node = 0; node < 3; node++)
            _cluster[node].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void Flushed_keys_do_not_come_back_in_listings_from_a_node_that_missed_the_flush()
    {
        for (int key = 0; key < 40; key++)
            _cluster[0].Call("put", $"key{key}", "old").ShouldBe("+OK");
        _cluster.Kill(2);
        _cluster[0].Call("wipe").ShouldBe("+OK");
        _cluster.RestartLinks(2);
        _cluster.Run();
        for (int node = 0; node < 3; node++)
            _cluster[node].Call("all").ShouldBe("+");
        _cluster.Elapse(2_000);
        _cluster[2].LiveRecords().ShouldBe(0);
    }

    [Fact]
    public void A_read_is_refused_at_once_if_too_few_replicas_are_in_sync()
    {
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        _cluster.Kill(1);
        _cluster.RestartEmpty(1, losesIdentity: true);
        _cluster.Kill(2);
        _cluster.Run();
        _cluster[0].Call("see", "k").ShouldStartWith("-UNAVAILABLE the read needs 2 of 3 replicas, but only 1 is up and in sync");
    }

    [Fact]
    public void A_listing_shows_each_key_once_though_one_replica_missed_some()
    {
        _cluster.Cut(0, 1);
        for (int key = 0; key < 30; key++)
            _cluster[0].Call("put", $"key{key:00}", "v").ShouldBe("+OK");
        string expected = "+" + string.Join(',', Enumerable.Range(0, 30).Select(key => $"key{key:00}"));
        for (int node = 0; node < 3; node++)
            _cluster[node].CallAndWait("all").ShouldBe(expected);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_lost_its_data_never_turns_an_acknowledged_write_into_nil(bool wiped)
    {
        // Only nodes 0 and 1 get the writes. Node 1 then loses its data, and can reach only node 2 to catch up.
        _cluster.Cut(0, 2);
        for (int key = 0; key < 30; key++)
            _cluster[0].Call("put", $"key{key}", "v").ShouldBe("+OK");
        _cluster.Kill(1);
        _cluster.RestartEmpty(1, wiped);
        _cluster.Cut(0, 1);
        _cluster.Cut(1, 0);
        _cluster.Elapse(200);
        string immediateReply = _cluster[2].Call("see", "key3");
        _cluster.Elapse(3_000);
        (immediateReply + _cluster[2].TakeOutput()).ShouldMatch("^-(TIMEOUT|UNAVAILABLE) ");

        _cluster.Heal(0, 1);
        _cluster.Heal(1, 0);
        _cluster.Heal(0, 2);
        _cluster.Elapse(10_000);
        _cluster.Events.ShouldContain(nodeEvent => nodeEvent.Kind == NodeEventKind.PartitionComplete);
        _cluster.Kill(0);
        for (int key = 0; key < 30; key++)
            _cluster[1].Call("see", $"key{key}").ShouldBe("+v");
    }

    [Fact]
    public void A_node_forwards_commands_for_keys_that_it_does_not_store()
    {
        var five = new LoopCluster(5, commands: TestCommands.Table);
        for (int key = 0; key < 40; key++)
        {
            five[key % 5].Call("put", $"key{key}", $"{key}").ShouldBe("+OK");
            five[(key + 1) % 5].Call("add", $"key{key}").ShouldBe($":{key + 1}");
            five[(key + 2) % 5].Call("see", $"key{key}").ShouldBe($"+{key + 1}");
        }
        string quorum = Quorum;
        five[3].Call("level", quorum, quorum).ShouldBe("+OK");
        five[3].Call("all").Split(',').Length.ShouldBe(40);
    }
}
