using System.Text;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Resharding;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.ConflictPolicies;

/// <summary>
/// Tests what a node keeps of the writes that lose in an active-active database. Each of the two data centers has one
/// node, and the east (dc0) loses unless a test says otherwise.
/// </summary>
public sealed class LostValueTests
{
    private const int East = 0, West = 1, Partitions = 2;
    private const string NotListed = "-ERR no lost write", NotKept = "-ERR the lost value was not kept";

    private IndexedCluster _cluster = Start(ClusterLevel.Newest);

    private LoopCluster Loop => _cluster.Loop;

    private ShardStore Store => _cluster[East].Node.Shards[0].Store;

    [Fact]
    public void The_lost_value_of_every_type_can_be_restored()
    {
        string[] writes =
        [
            "HSET h f 1", "SADD s 1", "ZADD z 1 m", "JSON.SET j $ [1]", "TS.ADD t 1 1", "SET v 1", "BF.ADD b 1",
            $"HSET large f {new string('x', 100_000)}", "HSET large g 1",
        ];
        string[] keys = ["h", "s", "z", "j", "t", "v", "b", "large"];
        Cut();
        Write(East, writes);
        string[] dumps = [.. keys.Select(key => Ask(East, $"DUMP {key}"))];
        Write(West, [.. keys.Select(static key => $"SET {key} winner")]);
        Heal();

        keys.Select(key => Ask(West, $"TORC.LOSTVALUE {key}")).ShouldBe(dumps);
        Recover("h").ShouldBe("+OK");
        Ask(West, "HGET recovered f").ShouldBe("$1 1");
        Ask(East, "GET h").ShouldBe("$6 winner");
    }

    [Fact]
    public void A_lost_counter_keeps_its_sum_and_a_lost_delete_is_nil()
    {
        Write(East, "SET deleted old");
        Cut();
        Write(East, "INCRBY counter 5", "INCRBY counter 2", "DEL deleted");
        Write(West, "SET counter 0", "SET deleted new");
        Heal();

        Recover("counter").ShouldBe("+OK");
        Ask(West, "GET recovered").ShouldBe("$1 7");
        Ask(West, "TORC.LOSTVALUE deleted").ShouldBe("$-1");
        Ask(West, "TORC.LOSTVALUE other").ShouldStartWith(NotListed);
    }

    [Fact]
    public void The_latest_lost_value_is_returned_unless_a_data_center_is_named()
    {
        Lose("first", "k");
        Lose("second", "k");
        Cut();
        Write(West, "SET k third");
        Write(East, "SET k winner");
        Heal();

        Ask(East, "TORC.LOSTVALUE k").ShouldContain("third");
        Ask(West, "TORC.LOSTVALUE k dc0").ShouldContain("second");
        Ask(West, "TORC.LOSTVALUE k nowhere").ShouldStartWith(NotListed);
        Ask(West, "TORC.LOSTVALUE k dc0 dc1").ShouldStartWith("-ERR syntax error");
        Cut();
        Ask(West, "TORC.LOSTVALUE k dc0").ShouldStartWith("-UNAVAILABLE");
        Ask(East, "TORC.LOSTVALUE k").ShouldStartWith("-UNAVAILABLE data center dc1");
        Ask(East, "TORC.LOSTVALUE k dc0").ShouldContain("second");
    }

    [Fact]
    public void A_lost_value_follows_SWAPDB_and_needs_the_right_to_read_its_key()
    {
        Lose("loser", "open", "secret", "blind");
        Write(East, "TORC.CLUSTER POLICY 1 active-active", "SWAPDB 0 1");
        Write(East, "ACL SETUSER ops on nopass %R~open %W~blind +@all", "ACL SETUSER app on nopass ~* +@all -@admin");
        Ask(East, "TORC.LOSTVALUE open").ShouldStartWith(NotListed);

        Write(East, "SELECT 1", "AUTH ops x");
        Ask(East, "TORC.LOSTVALUE open").ShouldContain("loser");
        Ask(East, "TORC.LOSTVALUE secret").ShouldStartWith("-NOPERM");
        Ask(East, "TORC.LOSTVALUE blind").ShouldStartWith("-NOPERM");
        Write(East, "AUTH app x");
        Ask(East, "TORC.LOSTVALUE open").ShouldStartWith("-NOPERM");
    }

    [Fact]
    public void A_lost_value_is_not_returned_for_another_key_with_the_same_hash()
    {
        byte[] lost = LostValue.Copy("secret"u8, RowView.Absent, LostValue.BytesMax);

        LostValue.TryRead(lost, "secret"u8, out _, out _).ShouldBeTrue();
        LostValue.TryRead(lost, "open"u8, out _, out _).ShouldBeFalse();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_list_and_its_values_survive_a_restart_with_any_number_of_shards(int shards)
    {
        string[] keys = ["a", "b", "c", "d", new string('k', 2 * ConflictLog.NameBytesMax)];
        Lose("first", keys);
        Lose("second", keys);
        string list = Ask(West, "TORC.CONFLICTS");
        list.ShouldContain("cut :1");

        RestartEast(shards == 1 ? CrashEast() : Reshard(shards));

        Ask(West, "TORC.CONFLICTS").ShouldBe(list);
        keys.ShouldAllBe(key => Ask(West, $"TORC.LOSTVALUE {key}").Contains("second"));
        Lose("third", "a", "b");
        Ask(West, "TORC.CONFLICTS").ShouldContain("lost-writes :3");
        StoredRecords().ShouldBe(keys.Length);
    }

    [Fact]
    public void The_oldest_keys_make_room_in_memory_and_on_disk()
    {
        Lose("v", "oldest");
        Lose("v", [.. Enumerable.Range(0, ConflictLog.KeysPerNodeMax).Select(static n => $"k{n}")]);

        Ask(West, "TORC.LOSTVALUE oldest").ShouldStartWith(NotListed);
        Log().Entries.Count().ShouldBe(ConflictLog.KeysPerNodeMax);
        StoredRecords().ShouldBe(ConflictLog.KeysPerNodeMax);
        RestartEast(CrashEast());
        Ask(West, "TORC.CONFLICTS COUNT 1").ShouldContain("overflowed :1");
    }

    [Theory]
    [InlineData(0, 1_000_000, ConflictLog.ValueBytesPerNodeMax)]
    [InlineData(2 << 20, 100_000, (2 << 20) / 16)] // the records are then only on disk
    public void The_oldest_values_make_room_and_their_keys_stay_listed(int memory, int valueBytes, int bytesMax)
    {
        const int Keys = 36;
        _cluster[East].Node.Shards[0].Eviction.BytesMax = memory;
        for (int n = 0; n < Keys; n++)
            Lose(new string('x', valueBytes), $"k{n}");

        Log().Entries.Sum(static conflict => conflict.Value.Length).ShouldBeInRange(bytesMax - valueBytes, bytesMax);
        RestartEast(CrashEast());
        Ask(West, "TORC.LOSTVALUE k0").ShouldStartWith(NotKept);
        Ask(West, $"TORC.LOSTVALUE k{Keys - 1}").ShouldStartWith("$");
        StoredRecords().ShouldBe(Keys);
        Enumerable.Range(0, Partitions).Sum(each => Store.Counts(KeyspaceSettings.ConflictsId, (ushort)each).Bytes)
            .ShouldBeLessThan(bytesMax + (Keys * 200));
    }

    [Fact]
    public void A_value_above_the_limit_is_listed_but_not_kept()
    {
        Lose("small", "k");
        Lose(new string('x', LostValue.BytesMax), "k");

        Ask(West, "TORC.CONFLICTS").ShouldContain("lost-writes :2");
        Ask(West, "TORC.LOSTVALUE k").ShouldStartWith(NotKept);
    }

    [Fact]
    public void Conflicts_are_removed_after_the_retention_even_if_their_records_are_only_on_disk()
    {
        Lose("v", "old");
        RestartEast(CrashEast());
        _cluster[East].Node.Shards[0].Eviction.BytesMax = 1 << 20;
        Write(East, [.. Enumerable.Range(0, 100).Select(static n => $"SET filler{n} {new string('x', 50_000)}")]);
        Loop.Elapse(10_000);
        Lose("v", "new");
        long coldReads = Store.Statistics.ColdReadsTotal;

        _cluster[East].Node.Configure(Loop.Options with { ConflictRetentionMs = 10_000 }, RespLimits.Default);
        Loop.Elapse(100);

        Store.Statistics.ColdReadsTotal.ShouldBeGreaterThan(coldReads);
        Log().Entries.Select(static conflict => Encoding.UTF8.GetString(conflict.Name)).ShouldBe(["new"]);
        StoredRecords().ShouldBe(1);
    }

    [Fact]
    public void Nothing_is_stored_while_a_downgrade_is_possible()
    {
        _cluster = Start(ClusterLevel.StoredConflicts - 1);

        Lose("v", "k");

        Ask(West, "TORC.CONFLICTS").ShouldContain("lost-writes :1");
        StoredRecords().ShouldBe(0);
        Ask(West, "TORC.LOSTVALUE k").ShouldContain("requires cluster level 10");
    }

    private static IndexedCluster Start(byte levelMax)
    {
        var cluster = new IndexedCluster(
            2, Partitions, shards: 1, dataCenters: 2, levelMax: levelMax,
            storage: new() { SegmentBytes = 8 << 20, Mode = StorageMode.Log, LargeRows = new LargeCollections() });
        cluster.Ask(East, "TORC.CLUSTER POLICY 0 active-active").ShouldBe("+OK");
        return cluster;
    }

    private string Ask(int node, string command) => _cluster.Ask(node, command);

    private ConflictLog Log() => _cluster[East].Node.Shards[0].Conflicts.Log;

    private long StoredRecords() => _cluster[East].Node.Shards.Sum(static shard => Enumerable.Range(0, Partitions)
        .Sum(partition => shard.Store.Counts(KeyspaceSettings.ConflictsId, (ushort)partition).Records));

    /// <summary>Runs commands that must succeed, later than all earlier writes.</summary>
    private void Write(int node, params string[] commands)
    {
        Loop.Elapse(20);
        foreach (string command in commands)
            Ask(node, command).ShouldNotStartWith("-");
    }

    /// <summary>Makes the east lose a SET of each key, and waits until it has the winners.</summary>
    private void Lose(string value, params string[] keys)
    {
        Cut();
        Write(East, [.. keys.Select(key => $"SET {key} {value}")]);
        Write(West, [.. keys.Select(static key => $"SET {key} winner")]);
        Heal();
        for (int round = 0; Array.Exists(keys, key => Ask(East, $"GET {key}") != "$6 winner"); round++)
        {
            round.ShouldBeLessThan(100);
            Loop.Elapse(500);
        }
    }

    private string Recover(string key)
    {
        byte[] payload = ReplyReader.BulkOf(_cluster[West].CallForBytes(Bytes("TORC.LOSTVALUE"), Bytes(key))).ToArray();
        byte[] reply = _cluster[West].CallForBytes(Bytes("RESTORE"), Bytes("recovered"), Bytes("0"), payload);
        return _cluster.Await(West, Encoding.UTF8.GetString(reply).Trim());

        static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
    }

    private void Cut()
    {
        Loop.Kill(West);
        Loop.Elapse(100);
    }

    private void Heal()
    {
        Loop.RestartLinks(West);
        Loop.Elapse(2_000);
    }

    private CrashableDisk[] CrashEast()
    {
        _cluster[East].SyncDisks();
        Loop.Kill(East);
        return [.. _cluster[East].Disks.Select(static disk => disk.CrashClone(new(1), new CrashOptions()))];
    }

    private CrashableDisk[] Reshard(int shards)
    {
        CrashableDisk[] targets = [.. Enumerable.Range(0, shards).Select(static _ => new CrashableDisk())];
        new Resharder(Loop.Storage, Partitions, Loop.Now).Run(CrashEast(), targets);
        Loop.ShardCount = shards;
        return targets;
    }

    private void RestartEast(CrashableDisk[] disks)
    {
        Loop.StartOn(East, disks);
        Loop.RestartLinks(East);
        Loop.Elapse(5_000);
    }
}
