using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.ConflictPolicies;

/// <summary>
/// Tests the active-active conflict policy. Nodes 0, 2 and 4 form the east data center (dc0), and nodes 1, 3 and 5 the
/// west (dc1). Every node stores every key. A "cut" is a network partition between the two. A local write needs only
/// its own data center, while a global one, such as LPUSH or a script, needs both.
/// </summary>
public sealed class ActiveActiveTests
{
    private const int East = 0, West = 1;
    private const string Increment = "EVAL return(redis.call('HINCRBY',KEYS[1],'n',1)) 1 k";

    private readonly IndexedCluster _cluster = new(
        6, partitions: 2, shards: 1, dataCenters: 2, options: new NodeOptions { TombstoneAgeMs = 2_000 },
        storage: new() { SegmentBytes = 1 << 20, Mode = StorageMode.Memory, LargeRows = new LargeCollections() });

    public ActiveActiveTests() => Ask(East, "TORC.CLUSTER POLICY 0 active-active").ShouldBe("+OK");

    private LoopCluster Loop => _cluster.Loop;

    [Fact]
    public void Both_sides_of_a_cut_accept_local_writes_of_every_type_and_the_later_write_wins()
    {
        string[] writes =
        [
            "HSET h f #", "SADD s #", "ZADD z 1 #", "JSON.SET j $ #", "TS.ADD t # #", "SET v #", "PFADD p #",
            "GEOADD g 1 1 #", "BF.ADD b #", "SETBIT bits # 1", "TORC.REQUEST id# HINCRBY r f #",
        ];
        string[] keys = ["h", "s", "z", "j", "t", "v", "p", "g", "b", "bits", "r"];
        Cut();
        foreach (string write in writes)
            WriteLocally(East, write.Replace('#', '1'));
        foreach (string write in writes)
            WriteLocally(West, write.Replace('#', '2'));
        string[] winners = [.. keys.Select(key => Ask(West, $"DUMP {key}"))];
        Ask(2, "HGET h f").ShouldBe("$1 1");

        Heal();

        keys.Select(key => Ask(East, $"DUMP {key}")).ShouldBe(winners);
        Conflicts().ShouldBe(keys.Select(static key => $"{key} dc0 1"), ignoreOrder: true);
        Ask(East, "INFO stats").ShouldContain($"torc_conflict_lost_writes:{keys.Length}");
        Ask(West, "INFO stats").ShouldContain("torc_conflict_lost_writes:0");
    }

    [Fact]
    public void Pipelines_and_commands_on_several_keys_need_no_other_data_center()
    {
        Cut();

        _cluster[2].CallPipelined(
            "HSET a f 1", "EXPIRE a 99", "SADD b x", "MSET c 1 d 2", "MGET c d", "HGET a f", "EXISTS a b", "SUNION b e",
            "TS.CREATE t", "TS.CREATE u", "TS.MADD t 1 1 u 2 2", "DEL a b", "UNLINK c")
            .ShouldBe(":1 :1 :1 +OK *2 $1 1 $1 2 $1 1 :2 *1 $1 x +OK +OK *2 :1 :2 :2 :1");
        Ask(2, "DBSIZE").ShouldBe(":3");
        Ask(2, "KEYS d").ShouldBe("*1 $1 d");
    }

    [Fact]
    public void A_local_write_does_not_overtake_a_global_one_in_its_pipeline()
    {
        Cut();
        _cluster[East].CallPipelined("LPUSH queue job", "HSET k f 1").ShouldBe("");
        Ask(2, "EXISTS k").ShouldBe(":0");

        Heal();

        _cluster.Await(East).ShouldBe(":1 :1");
    }

    [Fact]
    public void Queues_scripts_and_transactions_explain_why_they_fail()
    {
        Ask(East, "SET a 1");
        KillWest(1, 3, 5);

        foreach (string command in new[] { "LPUSH l x", "XADD x * f 1", Increment, "RENAME a b", "BZPOPMIN z 1" })
            Ask(East, command).ShouldMatch("^-UNAVAILABLE .*active-active.*torc failover --lost dc1");
        _cluster.Await(East, _cluster[East].CallPipelined("MULTI", "HSET k f 1", "EXEC")).ShouldContain("active-active");
        WriteLocally(East, "HSET k f 1");
    }

    [Fact]
    public void The_error_names_a_missing_data_center_even_if_the_others_are_a_majority()
    {
        var cluster = new IndexedCluster(3, dataCenters: 3);
        cluster.Ask(0, "TORC.CLUSTER POLICY 0 active-active").ShouldBe("+OK");
        cluster.Loop.Kill(2);

        cluster.Ask(0, "LPUSH l x").ShouldContain("torc failover --lost dc2");
        cluster.Ask(0, Increment).ShouldContain("torc failover --lost dc2");
    }

    /// <summary>
    /// Four of six nodes are a majority, but nodes 3 and 5 are a quorum of the west. If the global write succeeded
    /// without them, they could accept a local write that overwrites it without having seen it.
    /// </summary>
    [Theory]
    [InlineData(Increment)]
    [InlineData("LPUSH k x")]
    public void A_global_write_fails_without_a_quorum_in_each_data_center(string command)
    {
        KillWest(3, 5);

        Ask(East, command).ShouldStartWith("-UNAVAILABLE");
        Ask(East, "EXISTS k").ShouldBe(":0");
    }

    [Fact]
    public void Causally_ordered_writes_are_not_conflicts()
    {
        for (int round = 0; round < 6; round++)
        {
            Ask(round, "HINCRBY k n 1").ShouldBe($":{(2 * round) + 1}");
            Ask(round / 2, Increment).ShouldBe($":{(2 * round) + 2}");
        }
        string[] writes = ["DEL k", "INCR k", "INCR k", "SET k 1", "INCR k", "DEL k", "SET k x PX 5", "SADD k x"];
        foreach ((int index, string write) in writes.Index())
            WriteLocally(index % 2, write);
        WriteLocally(East, "FLUSHDB");
        WriteLocally(West, "HSET k f 1");

        Conflicts().ShouldBeEmpty();
    }

    [Theory]
    [InlineData("HSET k f 1", "DEL k", "+none")]
    [InlineData("HSET k f 1", "EXPIRE k 0", "+none")]
    [InlineData("HSET k f 1", "SET k 1", "+string")]
    [InlineData("HSET k f 1", "DEL k;INCR k", "+string")]
    [InlineData("PEXPIRE k 1", "HSET k f 1", "+hash")]
    public void Deletes_and_expiry_conflict_like_other_writes_however_long_the_cut(string lost, string won, string type)
    {
        Ask(East, Increment).ShouldBe(":1");
        Cut();
        WriteLocally(East, lost);
        foreach (string write in won.Split(';'))
            WriteLocally(West, write);
        Loop.Elapse(5_000);

        Heal(dropsMessages: true);

        Ask(East, "TYPE k").ShouldBe(type);
        Ask(West, "TYPE k").ShouldBe(type);
        Conflicts().ShouldBe(["k dc0 1"]);
    }

    [Theory]
    [InlineData("EXPIRE # 900", true)]
    [InlineData("PEXPIRE # 900000 GT", false)]
    [InlineData("EXPIREAT # 1900000000", true)]
    [InlineData("PEXPIREAT # 1900000000000", false)]
    [InlineData("PERSIST #", true)]
    [InlineData("GETEX # EX 900", false)]
    [InlineData("GETEX # PERSIST", true)]
    [InlineData("TORC.MCTOUCH # TTL 900", false)]
    public void A_new_TTL_does_not_undo_a_delete_or_an_overwrite(string command, bool dropsMessages)
    {
        WriteLocally(East, "SET deleted old EX 100");
        WriteLocally(East, "SET replaced old EX 100");
        Cut();
        WriteLocally(East, "DEL deleted");
        WriteLocally(East, "SET replaced new EX 100");
        foreach (int node in new[] { West, 3, 5 })
        {
            WriteLocally(node, command.Replace("#", "deleted", StringComparison.Ordinal));
            WriteLocally(node, command.Replace("#", "replaced", StringComparison.Ordinal));
        }
        string expiry = Ask(West, "PEXPIRETIME replaced");

        Heal(dropsMessages);

        for (int node = 0; node < 6; node++)
        {
            Ask(node, "MGET deleted replaced").ShouldBe("*2 $-1 $3 new");
            Ask(node, "PEXPIRETIME replaced").ShouldBe(expiry);
        }
        Conflicts().ShouldBeEmpty();
    }

    [Theory]
    [InlineData(East)]
    [InlineData(West)]
    public void A_write_that_a_delete_replaces_is_reported_although_its_TTL_is_newer(int firstReceiver)
    {
        WriteLocally(East, "SET k east");
        Cut();
        WriteLocally(West, "APPEND k -west");
        WriteLocally(East, "DEL k");
        WriteLocally(West, "EXPIRE k 100");

        ForEachLink((from, to) => IsAcross(from, to) && to % 2 != firstReceiver, Loop.DropFrames);
        ForEachLink((from, to) => IsAcross(from, to) && to % 2 == firstReceiver, Loop.Heal);
        Loop.Elapse(20);
        Heal(waitMs: 20_000);

        Ask(West, "EXISTS k").ShouldBe(":0");
        Conflicts().ShouldHaveSingleItem().ShouldMatch("^k .* 1$");
    }

    /// <summary>A promise lies between the delete and a TTL that arrives first from the other data center.</summary>
    [Fact]
    public void A_newer_TTL_does_not_let_a_delete_pass_a_promise()
    {
        WriteLocally(West, "SET k v");
        Loop.Elapse(100);
        ushort[] west = [.. Loop[0].ReplicasOf("k").Where(static node => node % 2 == West)];
        LoopNode coordinator = Loop[west[0]], replica = Loop[west[2]];
        var key = (Partition: (ushort)replica.PartitionOf("k"), Shard: replica.ShardOf("k"));
        ForEachLink((from, to) => from % 2 == West && (to == replica.Index || to % 2 == East), Loop.Cut);
        WriteLocally(coordinator.Index, "DEL k");
        Loop.WallMs += 10;
        replica.ShardTurn(key.Shard, shard => shard.Promises.Give(
            new RecordKey(0, key.Partition, "k"u8), shard.Clock.Stamp(shard.Now, default), null, new Outbox(), out _));
        Loop.WallMs += 10;
        WriteLocally(East, "EXPIRE k 100");

        replica.ShardTurn(key.Shard, shard =>
        {
            var record = new RecordKey(0, key.Partition, "k"u8);
            Loop[East].Node.Shards[key.Shard].Rows.Read(record, null, new Outbox(), out RowView extended, out _);
            extended.HasOnlyNewerExpiry.ShouldBeTrue();
            shard.Apply(record, extended, null).Outcome.ShouldBe(ApplyOutcome.Applied);
            coordinator.Node.Shards[key.Shard].Rows.Read(record, null, new Outbox(), out RowView delete, out _);
            delete.IsDeleted.ShouldBeTrue();
            shard.Apply(record, delete, null).Outcome.ShouldBe(ApplyOutcome.RejectedByPromise);
        });
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    public void The_first_TTL_of_a_hash_does_not_restore_it_and_hides_no_conflict(int bytes)
    {
        WriteLocally(East, $"HSET deleted f {new string('x', bytes)}");
        WriteLocally(East, $"HSET changed f {new string('x', bytes)}");
        Cut();
        WriteLocally(West, "HSET changed side west");
        WriteLocally(East, "HSET changed side east");
        WriteLocally(East, "DEL deleted");
        WriteLocally(West, "EXPIRE deleted 100");
        WriteLocally(West, "EXPIRE changed 100");

        Heal(dropsMessages: true);

        Ask(East, "EXISTS deleted").ShouldBe(":0");
        Ask(West, "EXISTS deleted").ShouldBe(":0");
        Ask(West, "HGET changed side").ShouldBe("$4 east");
        Conflicts().ShouldBe(["changed dc1 1"]);
        WriteLocally(West, "HSET changed more 1");
        Ask(East, "HLEN changed").ShouldBe(":3");
        Ask(East, "TTL changed").ShouldMatch(@"^:9\d$");
    }

    [Theory]
    [InlineData("SET k other NX", "$-1", 0)]
    [InlineData("SET k other NX", "$-1", 2)]
    [InlineData("SETNX k other", ":0", 0)]
    public void Completing_a_new_TTL_that_a_replica_has_missed_does_not_undo_a_delete(
        string command, string reply, int client)
    {
        int[] west = [.. Loop[0].ReplicasOf("k").Where(static node => node % 2 == West)];
        WriteLocally(East, "SET k v EX 100");
        Cut();
        WriteLocally(East, "DEL k");
        Loop[west[2]].Interceptor = MessageFilter.Only();
        Ask(west[0], "PEXPIREAT k 1900000000000").ShouldBe(":1");
        Loop[west[2]].Interceptor = null;
        Loop[west[1]].Interceptor = MessageFilter.Only();

        Ask(west[client], command).ShouldBe(reply);

        Ask(west[2], "PEXPIRETIME k").ShouldBe(":1900000000000");
        Loop[west[1]].Interceptor = null;
        Heal();
        Ask(East, "EXISTS k").ShouldBe(":0");
        Ask(West, "EXISTS k").ShouldBe(":0");
    }

    [Fact]
    public void A_TTL_that_is_extended_during_a_cut_keeps_the_key_on_both_sides()
    {
        WriteLocally(East, "SET k v PX 1000");
        Cut();
        WriteLocally(West, "EXPIRE k 100");
        Loop.Elapse(5_000);
        Ask(East, "GET k").ShouldBe("$-1");

        Heal(dropsMessages: true);

        Ask(East, "GET k").ShouldBe("$1 v");
        WriteLocally(East, "APPEND k w");
        Conflicts().ShouldBeEmpty();
    }

    [Fact]
    public void The_TTL_of_a_chunked_value_can_be_changed_during_a_cut()
    {
        for (int field = 0; field < 8; field++)
            WriteLocally(East, $"HSET k {field} {new string('x', 100_000)}");
        Loop.Elapse(1_000);
        Cut();

        WriteLocally(West, "PEXPIREAT k 1900000000000");

        Heal();
        Ask(East, "PEXPIRETIME k").ShouldBe(":1900000000000");
    }

    [Fact]
    public void A_new_TTL_with_a_request_ID_needs_both_data_centers()
    {
        WriteLocally(East, "SET k v");
        Ask(West, "TORC.REQUEST first EXPIRE k 100 NX").ShouldBe(":1");
        Ask(3, "TORC.REQUEST first EXPIRE k 100 NX").ShouldBe(":1");
        Cut();
        Loop.Elapse(5_000);
        WriteLocally(East, "DEL k");

        Ask(West, "TORC.REQUEST second EXPIRE k 100").ShouldStartWith("-UNAVAILABLE");

        Heal();
        Ask(West, "EXISTS k").ShouldBe(":0");
    }

    [Fact]
    public void A_write_that_races_with_a_new_TTL_from_the_other_data_center_is_applied_once()
    {
        var random = new SeededRandom(1);
        for (int round = 1; round <= 60; round++)
        {
            _cluster[East].SendPipelined("HINCRBY k n 1");
            for (int step = 0, start = random.Below(60); step < 400; step++)
            {
                if (step == start)
                    _cluster[West].SendPipelined("EXPIRE k 100");
                int from = random.Below(6);
                Loop.Deliver(from, (from + 1 + random.Below(5)) % 6);
            }
            Loop.Elapse(200);

            _cluster[East].TakeOutput().ShouldBe($":{round}");
            _cluster[West].TakeOutput().ShouldMatch("^:[01]$");
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(50_000)]
    public void Each_lost_write_of_a_busy_key_is_counted_once(int bytes)
    {
        WriteLocally(East, $"HSET k padding {new string('x', bytes)}");
        Cut();
        _cluster[2].CallPipelined([.. Enumerable.Repeat("HINCRBY k n 1", 50)]).ShouldEndWith(":49 :50");
        WriteLocally(West, "HSET k n west");

        Heal(waitMs: 0);

        Ask(East, "HGET k n").ShouldBe("$4 west");
        Conflicts().ShouldBe(["k dc0 50"]);
    }

    [Fact]
    public void Counters_with_a_TTL_add_up_until_they_are_replaced()
    {
        Cut();
        foreach (int node in new[] { East, West, East })
        {
            WriteLocally(node, "INCR k");
            WriteLocally(node, "EXPIRE k 100");
        }
        Heal();
        Ask(West, "GET k").ShouldBe("$1 3");
        Conflicts().ShouldBeEmpty();

        Cut();
        WriteLocally(West, "SET k 0");
        WriteLocally(East, "INCR k");
        Heal();

        Ask(East, "GET k").ShouldBe("$1 0");
        Conflicts().ShouldBe(["k dc0 1"]);
    }

    [Fact]
    public void A_write_succeeds_after_an_expiry_sweep_that_waits_for_the_other_data_center()
    {
        int sweeper = _cluster[0].ReplicasOf("k")[0];
        WriteLocally(sweeper, "SET k old PX 10");
        Cut();
        Loop.Elapse(20);

        _cluster[sweeper].Call("HSET", "k", "f", "1").ShouldBe("");

        _cluster.Await(sweeper).ShouldBe(":1");
    }

    [Fact]
    public void A_command_that_changes_nothing_does_not_undo_a_remote_write()
    {
        int coordinator = _cluster[0].ReplicasOf("k").First(static node => node % 2 == West);
        ForEachLink((_, to) => to % 2 == West && to != coordinator, Loop.Cut);
        WriteLocally(East, "SADD k a");
        // allows for a retry, because the east sends the write through one western node, which may be cut off
        Loop.Elapse(500);
        Cut();
        ForEachLink(static (from, to) => from % 2 == West && to % 2 == West, Loop.DropFrames);
        ForEachLink(static (from, to) => from % 2 == West && to % 2 == West, Loop.Heal);
        WriteLocally(East, "SADD k b");
        Loop.Elapse(20);

        Ask(coordinator, "SADD k a").ShouldBe(":0");
        Heal();

        Ask(West, "SCARD k").ShouldBe(":2");
        Conflicts().ShouldBeEmpty();
    }

    [Fact]
    public void Indexes_and_roll_ups_work_during_a_cut_and_follow_the_winner()
    {
        foreach (string command in new[] { "TS.CREATE t", "TS.CREATE sum", "TS.CREATERULE t sum AGGREGATION sum 10" })
            Ask(East, command).ShouldBe("+OK");
        Ask(East, IndexedCluster.Create).ShouldBe("+OK");
        Cut();
        WriteLocally(East, "HSET d:1 t east");
        WriteLocally(West, "HSET d:1 t west");
        WriteLocally(West, "TS.ADD t 1 7");
        WriteLocally(West, "TS.ADD t 11 1");
        _cluster.Count(East, "@t:{east}").ShouldBe("1");
        Ask(West, "TS.RANGE sum - +").ShouldEndWith("7");

        Heal();

        _cluster.Count(East, "@t:{east}").ShouldBe("0");
        _cluster.Count(East, "@t:{west}").ShouldBe("1");
    }

    [Fact]
    public void The_conflict_list_follows_SWAPDB_and_respects_ACLs()
    {
        Cut();
        WriteLocally(East, "MSET open 1 secret 1");
        WriteLocally(West, "MSET open 2 secret 2");
        Heal();
        Ask(East, "SWAPDB 0 1").ShouldContain("different conflict policies");
        Ask(East, "TORC.CLUSTER POLICY 1 active-active").ShouldBe("+OK");
        Ask(East, "SWAPDB 0 1").ShouldBe("+OK");
        Ask(East, "ACL SETUSER ops on nopass ~open +@all").ShouldBe("+OK");
        Ask(East, "ACL SETUSER app on nopass ~* +@all -@admin").ShouldBe("+OK");
        Ask(East, "AUTH ops x").ShouldBe("+OK");
        KillWest(5);

        string reply = Ask(East, "TORC.CONFLICTS");

        reply.ShouldContain("open $3 cut :0 $2 db :1");
        reply.ShouldNotContain("secret");
        reply.ShouldEndWith("more :0 $10 overflowed :0 $13 missing-nodes *1 :5");
        Ask(East, "TORC.CONFLICTS COUNT 1").ShouldContain("more :1");
        Ask(East, "TORC.CONFLICTS COUNT 0").ShouldStartWith("-ERR syntax error");
        Ask(East, "AUTH app x").ShouldBe("+OK");
        Ask(East, "TORC.CONFLICTS").ShouldStartWith("-NOPERM");
    }

    [Fact]
    public void Leaving_the_policy_resets_the_local_default_consistency_levels()
    {
        Ask(East, "TORC.CONSISTENCY GET").ShouldContain("LOCAL_QUORUM");
        Ask(East, "TORC.CLUSTER POLICY 0 lww").ShouldBe("+OK");
        Ask(East, "TORC.CONSISTENCY GET").ShouldNotContain("LOCAL");
    }

    [Fact]
    public void An_older_cluster_level_refuses_the_policy() =>
        new IndexedCluster(1, levelMax: ClusterLevel.ActiveActive - 1).Ask(0, "TORC.CLUSTER POLICY 0 active-active")
            .ShouldStartWith("-ERR the policy active-active requires cluster level 9");

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void The_policy_also_works_in_one_data_center(int nodes)
    {
        var cluster = new IndexedCluster(nodes);
        cluster.Ask(0, "TORC.CLUSTER POLICY 0 active-active").ShouldBe("+OK");

        cluster.Await(0, cluster[0].CallPipelined("HSET k n 1", Increment, "SET c 1", "INCR c", "RPUSH l x", "DEL k c"))
            .ShouldBe(":1 :2 +OK :2 :1 :2");
    }

    private static bool IsAcross(int from, int to) => from % 2 != to % 2;

    private static void ForEachLink(Func<int, int, bool> isChosen, Action<int, int> action)
    {
        for (int from = 0; from < 6; from++)
        {
            foreach (int to in Enumerable.Range(0, 6).Where(to => to != from && isChosen(from, to)))
                action(from, to);
        }
    }

    private string Ask(int node, string command) => _cluster.Ask(node, command);

    /// <summary>
    /// Advances the clock so that the write is newer than all earlier ones, and asserts that it succeeds without
    /// waiting for a timeout.
    /// </summary>
    private void WriteLocally(int node, string command)
    {
        Loop.Elapse(20);
        _cluster[node].Call(command.Split(' ')).ShouldMatch("^[^-]", command);
    }

    private IEnumerable<string> Conflicts()
    {
        string reply = Ask(West, "TORC.CONFLICTS");
        reply.ShouldEndWith("missing-nodes *0");
        return Regex.Matches(reply, @"key \$\d+ (\S+) .*? dc \$\d+ (\S+) \$11 lost-writes :(\d+)")
            .Select(static match => match.Result("$1 $2 $3"));
    }

    private void KillWest(params int[] nodes)
    {
        Array.ForEach(nodes, Loop.Kill);
        Loop.Elapse(100);
    }

    private void Cut() => ForEachLink(IsAcross, Loop.Cut);

    private void Heal(bool dropsMessages = false, int waitMs = 2_000)
    {
        ForEachLink((from, to) => dropsMessages && IsAcross(from, to) && Loop.AreLinked(from, to), Loop.DropFrames);
        ForEachLink(IsAcross, Loop.Heal);
        ForEachLink((from, to) => !Loop.AreLinked(from, to), Loop.Link);
        Loop.Run();
        Loop.Elapse(waitMs);
    }
}
