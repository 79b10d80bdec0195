using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>No single clock decides when a key or a lock ends, also while nodes start or are cut off.</summary>
public sealed class DeadlineTests
{
    private const long HourMs = 3_600_000;
    private const int Keys = 16;
    private static readonly StorageOptions OnDisk = new() { SegmentBytes = 1 << 20 };

    [Theory]
    [InlineData(ClusterLevel.Feeds)]
    [InlineData(ClusterLevel.Newest)]
    public void A_node_that_starts_with_a_fast_clock_deletes_no_key_and_gives_away_no_lock(byte level)
    {
        var cluster = new LoopCluster(3, storage: OnDisk, levelMax: level, correctsSkew: true);
        WriteKeys(cluster[0], "PX", "600000");
        Restart(cluster, 1, HourMs);

        foreach (int peer in new[] { 0, 2 })
        {
            Link(cluster, 1, peer);
            cluster.Elapse(2_000);
            for (int key = 0; key < Keys; key++)
                cluster[1].CallAndWait("SET", $"key{key}", "thief", "NX", "PX", "600000").ShouldBe("$-1");
        }

        ExpectKeys(cluster, "$1 v", 0, 1, 2);
    }

    [Theory]
    [InlineData(HourMs)]
    [InlineData(-HourMs)]
    [InlineData(-300)]
    public void A_node_that_starts_while_another_is_down_learns_the_time_from_the_third(long errorMs)
    {
        var cluster = new LoopCluster(3, storage: OnDisk, correctsSkew: true);
        cluster.Kill(2);
        cluster.Elapse(30_000);
        Restart(cluster, 1, errorMs);
        Link(cluster, 1, 0);
        cluster.Elapse(1_000);

        WriteKeys(cluster[1], "PX", "2000");
        cluster.Elapse(1_960);
        ExpectKeys(cluster, "$1 v", 0, 1);
        cluster.Elapse(400);
        ExpectKeys(cluster, "$-1", 0, 1);
    }

    [Theory]
    [InlineData(HourMs)]
    [InlineData(-HourMs)]
    public void Two_nodes_that_cannot_tell_whose_clock_is_right_end_no_key_early(long errorMs)
    {
        var cluster = new LoopCluster(3, storage: OnDisk, correctsSkew: true);
        WriteKeys(cluster[0], "PX", "600000");
        cluster.Kill(2);
        Restart(cluster, 0, 0);
        Restart(cluster, 1, errorMs);
        Link(cluster, 0, 1);
        cluster.Elapse(2_000);
        ExpectKeys(cluster, "$1 v", 0, 1);
        WriteKeys(cluster[1], "PX", "600000");
        cluster[1].CallAndWait("PTTL", "key0").ShouldBe(":600000");
        cluster[1].CallPipelined("SET gone v", "EXPIRE gone 0", "GET gone").ShouldBe("+OK :1 $-1");

        cluster.RestartLinks(2);
        cluster.Elapse(2_000);

        ExpectKeys(cluster, "$1 v", 0, 1, 2);
    }

    /// <summary>Tools pass the reply of PTTL to RESTORE, for which 0 means that the key never expires.</summary>
    [Fact]
    public void A_key_that_expires_late_does_not_report_a_ttl_of_zero()
    {
        var cluster = new LoopCluster(3, storage: OnDisk, correctsSkew: true);
        cluster[0].CallPipelined("SET key v EX 600", "HSETEX hash EX 600 FIELDS 1 f v").ShouldBe("+OK :1");
        cluster.Kill(2);
        Restart(cluster, 0, 0);
        Restart(cluster, 1, HourMs);
        Link(cluster, 0, 1);
        cluster.Elapse(2_000);

        cluster[0].CallAndWait("PTTL", "key").ShouldBe(":1");
        cluster[0].CallAndWait("HPTTL", "hash", "FIELDS", "1", "f").ShouldBe("*1 :1");
    }

    /// <summary>The commands of a transaction on a large value run at the value's coordinator.</summary>
    [Theory]
    [InlineData(ClusterLevel.Feeds)]
    [InlineData(ClusterLevel.Newest)]
    public void A_transaction_on_a_large_value_ends_no_key_early_during_a_dispute(byte level)
    {
        StorageOptions storage = OnDisk with { LargeRows = new LargeCollections(500) };
        var cluster = new LoopCluster(3, storage: storage, levelMax: level, correctsSkew: true);
        string[] fields = [.. Enumerable.Range(0, 400).SelectMany(static n => new[] { $"f{n}", new string('v', 500) })];
        cluster[0].CallAndWait(["HSET", "large", .. fields]).ShouldBe(":400");
        cluster[0].CallAndWait("EXPIRE", "large", "600").ShouldBe(":1");
        cluster.Elapse(1_000);
        cluster.Kill(2);
        Restart(cluster, 0, 0);
        Restart(cluster, 1, HourMs);
        Link(cluster, 0, 1);
        cluster.Elapse(2_000);

        // A client that tracks keys makes its transactions hold them.
        cluster[1].Call("HELLO", "3");
        cluster[1].Call("CLIENT", "TRACKING", "ON").ShouldBe("+OK");
        cluster[1].SendPipelined("MULTI", "HLEN large", "INCR other", "EXEC");
        cluster.Elapse(1_000);
        cluster[1].TakeOutput().ShouldContain("*2 :400 :1");
    }

    [Fact]
    public void A_node_that_has_heard_no_other_clock_expires_nothing()
    {
        var cluster = new LoopCluster(3, storage: OnDisk, correctsSkew: true);
        cluster[1].CallPipelined("SET key v EX 600", "HSETEX hash EX 600 FIELDS 1 f v").ShouldBe("+OK :1");
        Restart(cluster, 1, HourMs);

        cluster[1].Call("TORC.CONSISTENCY", "READ", "ONE", "WRITE", "ONE").ShouldBe("+OK");
        foreach (string command in new[] { "GET key", "HGET hash f" })
            cluster[1].CallAndWait(command.Split(' ')).ShouldBe("$1 v", command);
        cluster[1].CallAndWait("KEYS", "k*").ShouldBe("*1 $3 key");
        cluster[1].CallAndWait("SET", "new", "v", "EX", "600").ShouldBe("+OK", "level ONE needs no other node");
    }

    [Fact]
    public void A_minority_that_started_without_the_others_starts_no_ttl_at_quorum()
    {
        var cluster = new LoopCluster(5, storage: OnDisk, correctsSkew: true);
        string key = Enumerable.Range(0, 100).Select(static number => $"key{number}")
            .First(key => cluster[0].ReplicasOf(key) is var replicas && replicas.Contains((ushort)0)
                && replicas.Contains((ushort)1));
        Restart(cluster, 0, -HourMs);
        Restart(cluster, 1, -HourMs);
        Link(cluster, 0, 1);
        cluster.Elapse(5_000);

        cluster[0].CallAndWait("SET", key, "v").ShouldBe("+OK");
        string[] commands =
        [
            $"SET {key} w EX 600", $"SET {key} w XX PX 600", $"EXPIRE {key} 600", $"GETEX {key} EX 9",
            $"MSETEX 1 {key} w EX 9", $"TORC.REQUEST id SETEX {key} 9 w",
            $"EVAL redis.call('DEL',KEYS[1])redis.pcall('HSETEX',KEYS[1],'EX',9,'FIELDS',1,'f','v') 1 {key}",
        ];
        foreach (string command in commands)
            cluster[0].CallAndWait(command.Split(' ')).ShouldStartWith("-UNAVAILABLE this node cannot start a TTL");
        cluster[0].CallPipelined("MULTI", $"APPEND {key} w", $"EXPIRE {key} 600", "EXEC")
            .ShouldContain("-UNAVAILABLE this node cannot start a TTL");

        cluster[0].CallPipelined($"GET {key}", $"TTL {key}").ShouldBe("$1 v :-1");

        for (int peer = 2; peer < 5; peer++)
        {
            Link(cluster, 0, peer);
            Link(cluster, 1, peer);
        }
        cluster.Elapse(5_000);
        cluster[0].CallAndWait("TORC.REQUEST", "id", "SETEX", key, "9", "w").ShouldBe("+OK", "the retry runs again");
    }

    [Theory]
    [InlineData(0, 1, 300)]
    [InlineData(1, 0, -300)]
    public void A_clock_within_the_tolerated_skew_does_not_shorten_a_lease(int holder, int rival, long errorMs)
    {
        var cluster = new LoopCluster(3, correctsSkew: true);
        cluster[1].ClockErrorMs = errorMs;
        cluster.Elapse(1_000);
        cluster[holder].CallAndWait("SET", "lock", "a", "NX", "PX", "1000").ShouldBe("+OK");

        cluster.Elapse(980);
        cluster[rival].Call("SET", "lock", "b", "NX", "PX", "1000").ShouldBe("$-1");
        cluster.Elapse(40);
        cluster[rival].CallAndWait("SET", "lock", "b", "NX", "PX", "1000").ShouldBe("+OK");
    }

    [Theory]
    [InlineData(HourMs)]
    [InlineData(-HourMs)]
    public void Keys_expire_on_time_while_the_clocks_of_one_of_two_sites_are_wrong(long errorMs)
    {
        var cluster = new LoopCluster(6, dataCenters: 2, correctsSkew: true);
        WriteKeys(cluster[0], "PX", "600000");
        for (int west = 1; west < 6; west += 2)
            cluster[west].ClockErrorMs = errorMs;
        cluster.Elapse(10_000);
        for (int node = 0; node < 6; node++)
            cluster[node].Node.View.Clock.Basis.ShouldBe(ClockBasis.Disputed);
        ExpectKeys(cluster, "$1 v", 0, 1);

        WriteKeys(cluster[1], "PX", "2000");
        cluster.Elapse(1_900);
        ExpectKeys(cluster, "$1 v", 0, 1);
        cluster.Elapse(200);
        ExpectKeys(cluster, "$-1", 0, 1);
    }

    /// <summary>Restarts a node with its data and the given clock error, and without links.</summary>
    private static void Restart(LoopCluster cluster, int node, long errorMs)
    {
        cluster.Elapse(40);
        cluster.Kill(node);
        var keepAll = new CrashOptions { Mode = CrashMode.KeepAll };
        cluster.StartOn(node, [.. cluster[node].Disks.Select(disk => disk.CrashClone(new SeededRandom(1), keepAll))]);
        cluster[node].ClockErrorMs = errorMs;
        cluster.Elapse(200);
    }

    private static void Link(LoopCluster cluster, int one, int other)
    {
        cluster.Link(one, other);
        cluster.Link(other, one);
    }

    private static void WriteKeys(LoopNode node, params string[] options)
    {
        for (int key = 0; key < Keys; key++)
            node.CallAndWait(["SET", $"key{key}", "v", .. options]).ShouldBe("+OK");
    }

    private static void ExpectKeys(LoopCluster cluster, string reply, params int[] nodes)
    {
        foreach (int node in nodes)
        {
            for (int key = 0; key < Keys; key++)
                cluster[node].CallAndWait("GET", $"key{key}").ShouldBe(reply, $"key{key} through node {node}");
        }
    }
}
