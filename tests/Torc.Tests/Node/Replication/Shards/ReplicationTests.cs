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
    public void What_one_node_wrote_every_node_reads()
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
    public void A_reply_waits_for_this_nodes_own_log_though_the_peers_answer_in_a_later_turn()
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
        int before = _cluster[1].TimesAsked + _cluster[2].TimesAsked;
        _cluster[0].CallTogether("see k", "see k", "see other", "see k").ShouldBe("+v +v _ +v");
        (_cluster[1].TimesAsked + _cluster[2].TimesAsked - before).ShouldBe(2, "one request for each of the two keys");
    }

    [Fact]
    public void Reads_of_one_turn_ask_one_of_the_others_and_each_in_its_turn()
    {
        const int turns = 60, reads = 20;
        string first = Enumerable.Range(0, 100).Select(static i => $"first{i}").First(key => _cluster[0].ShardOf(key) == 0);
        int[] turnsOf = [0, 0, 0];
        for (int turn = 0; turn < turns; turn++)
        {
            int[] before = Asked();
            IEnumerable<string> keys = Enumerable.Range(0, int.MaxValue).Select(read => $"key{turn}-{read}").Where(key => _cluster[0].ShardOf(key) == 0);
            _cluster[0].CallTogether([.. keys.Take(reads - 1).Prepend(first).Select(static key => $"see {key}")]);
            int[] asked = [.. Asked().Zip(before, static (now, then) => now - then)];
            asked.Order().ShouldBe([0, 0, reads]);
            turnsOf[Array.IndexOf(asked, reads)]++;
        }
        turnsOf[1].ShouldBeInRange(turns / 4, turns * 3 / 4);
        turnsOf[2].ShouldBe(turns - turnsOf[1]);

        int[] Asked() => [.. Enumerable.Range(0, 3).Select(node => _cluster[node].TimesAsked)];
    }

    [Fact]
    public void A_read_behind_a_write_of_its_turn_does_not_join_a_read_before_it()
    {
        _cluster[0].Call("put", "k", "old").ShouldBe("+OK");
        _cluster[0].CallTogether("see k", "put k new", "see k").ShouldBe("+old +OK +new");
    }

    [Fact]
    public void Reads_that_share_a_question_share_its_failure()
    {
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        _cluster.Cut(0, 1);
        _cluster.Cut(0, 2);
        _cluster[0].CallTogether("see k", "see k").ShouldBe("");
        _cluster.Kill(1);
        _cluster.Kill(2);
        string[] replies = _cluster[0].TakeOutput().Split(" -");
        replies.Length.ShouldBe(2);
        replies.ShouldAllBe(static reply => reply.Contains("UNAVAILABLE the read needs 2 of 3"));
    }

    [Fact]
    public void A_write_that_reaches_nobody_in_time_has_an_unknown_outcome()
    {
        _cluster.Cut(1, 0);
        _cluster.Cut(2, 0);
        _cluster[0].Call("put", "k", "v").ShouldBe("");
        _cluster.Elapse(2_100);
        _cluster[0].TakeOutput().ShouldStartWith("-TIMEOUT write: 1 of 2");
    }

    [Fact]
    public void With_one_node_dead_reads_and_writes_go_on()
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
    public void With_two_nodes_dead_quorum_is_refused_and_one_is_not()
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
    public void All_is_refused_while_one_replica_is_down()
    {
        _cluster.Kill(1);
        _cluster[0].Call("level", AllReplicas, AllReplicas);
        _cluster[0].Call("put", "k", "v").ShouldStartWith("-UNAVAILABLE the write needs 3 of 3");
    }

    [Fact]
    public void A_quorum_read_repairs_what_it_shows_before_it_answers()
    {
        // Only nodes 0 and 1 get the write, because messages to node 2 are held back.
        _cluster.Cut(0, 2);
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        // Node 2 asks a peer, finds its own row stale, and repairs it.
        _cluster[2].CallPatiently("see", "k").ShouldBe("+v");
        _cluster.Events.ShouldContain(happened => happened.Kind == NodeEventKind.ReadRepaired);
        _cluster.Kill(0);
        _cluster.Kill(1);
        _cluster[2].Call("level", One, One);
        _cluster[2].Call("see", "k").ShouldBe("+v");
    }

    [Fact]
    public void Changes_of_one_key_from_all_nodes_are_counted_each()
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
    public void A_write_is_stamped_again_above_one_that_had_a_faster_clock()
    {
        // Node 0 writes with a clock that is ahead but within the allowed skew. Node 2 misses the write.
        _cluster.Cut(0, 2);
        long wall = _cluster.WallMs;
        _cluster.WallMs = wall + 4_000;
        _cluster[0].Call("put", "k", "early").ShouldBe("+OK");
        _cluster.WallMs = wall;
        _cluster.Cut(2, 0);
        _cluster[2].Call("put", "k", "late").ShouldBe("+OK");
        _cluster.Events.ShouldContain(happened => happened.Kind == NodeEventKind.Restamped);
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
    public void A_node_that_was_away_gets_what_it_missed_without_being_asked()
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
    public void A_replica_that_has_a_new_expiry_without_its_value_does_not_say_that_the_key_is_gone()
    {
        // One replica misses the write, but receives the expiry time that follows it.
        _cluster[0].Call("put", "k", "old").ShouldBe("+OK");
        int first = _cluster[0].Node.View.Map!.ReplicasOf(_cluster[0].Node.View.Map!.PartitionOf(Torc.Core.Maps.Slots.Of("k"u8)))[0];
        int last = (first + 2) % 3;
        _cluster.Cut(first, last);
        _cluster[first].Call("put", "k", "new").ShouldBe("+OK");
        _cluster.Lose(first, last);
        _cluster.Heal(first, last);
        string deadline = (_cluster.WallMs + 60_000).ToString(System.Globalization.CultureInfo.InvariantCulture);
        _cluster[first].Call("prolong", "k", deadline).ShouldBe(":1");
        _cluster[last].Call("level", One, One);
        _cluster[last].Call("see", "k").ShouldBe("+new");
    }

    [Fact]
    public void An_expired_key_is_gone_for_everybody_and_deleted_by_and_by()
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
        _cluster[0].CallPatiently("all").ShouldBe("+");
        _cluster[2].CallPatiently("see", "key7").ShouldBe("_");
        _cluster[1].Call("put", "key7", "new").ShouldBe("+OK");
        _cluster.Heal(0, 2);
        _cluster.Run();
        _cluster[2].CallPatiently("all").ShouldBe("+key7");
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
    public void A_read_that_too_few_whole_replicas_can_answer_is_refused_at_once()
    {
        _cluster[0].Call("put", "k", "v").ShouldBe("+OK");
        _cluster.Kill(1);
        _cluster.RestartEmpty(1, wiped: true);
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
            _cluster[node].CallPatiently("all").ShouldBe(expected);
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
        _cluster[2].Call("see", "key3");
        _cluster.Elapse(3_000);
        string while1IsIncomplete = _cluster[2].TakeOutput();
        while1IsIncomplete.ShouldNotStartWith("_");

        _cluster.Heal(0, 1);
        _cluster.Heal(1, 0);
        _cluster.Heal(0, 2);
        _cluster.Elapse(10_000);
        _cluster.Events.ShouldContain(happened => happened.Kind == NodeEventKind.PartitionComplete);
        _cluster.Kill(0);
        for (int key = 0; key < 30; key++)
            _cluster[1].Call("see", $"key{key}").ShouldBe("+v");
    }

    [Fact]
    public void A_node_that_wants_a_key_it_does_not_hold_forwards_and_answers()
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
