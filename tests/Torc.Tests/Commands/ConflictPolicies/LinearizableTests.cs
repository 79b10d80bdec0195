using System.Text;
using Torc.Node;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.ConflictPolicies;

/// <summary>
/// Tests keys in a linearizable database under timings that random fault injection rarely hits. Node 0 coordinates the
/// test key as long as it is up.
/// </summary>
public sealed class LinearizableTests
{
    private const int LongDelayMs = 40_000;

    private readonly IndexedCluster _cluster = new(3, options: LoopCluster.TwoRounds);
    private readonly string _key;

    public LinearizableTests()
    {
        _key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name).SequenceEqual(new ushort[] { 0, 1, 2 }));
        _cluster.Ask(0, "TORC.CLUSTER POLICY 0 linearizable").ShouldBe("+OK");
    }

    private LoopCluster Loop => _cluster.Loop;

    [Fact]
    public void Only_an_empty_database_can_change_its_policy()
    {
        Ask(1, "SET k 1").ShouldBe("+OK");

        Ask(0, "TORC.CLUSTER POLICY 0 lww").ShouldStartWith("-ERR database 0 holds 1 key,");
        Ask(0, "TORC.CLUSTER POLICY 0 LINEARIZABLE").ShouldBe("+OK");
        Ask(0, "TORC.CLUSTER POLICY 0 strong").ShouldContain("the policies are lww, linearizable, siblings");
        Ask(0, "TORC.CLUSTER POLICY 16 lww").ShouldStartWith("-ERR database 16 does not exist");
        Ask(0, "SWAPDB 0 1").ShouldContain("different conflict policies");
        Ask(2, "TORC.CLUSTER POLICY 0").ShouldBe("$12 linearizable");
        Ask(0, "FLUSHDB").ShouldBe("+OK");
        Ask(0, "TORC.CLUSTER POLICY 0 lww").ShouldBe("+OK");
    }

    [Fact]
    public void An_isolated_node_refuses_reads_and_writes_at_every_consistency_level()
    {
        Ask(0, "SET k 1").ShouldBe("+OK");
        Ask(0, "TORC.CONSISTENCY READ ONE WRITE LOCAL_ONE").ShouldBe("+OK");

        Loop.Kill(0);

        Ask(0, "GET k").ShouldStartWith("-UNAVAILABLE");
        Ask(0, "SET k 2").ShouldEndWith("wait for nodes to come back");
        Ask(1, "GET k").ShouldBe("$1 1");
    }

    /// <summary>
    /// Fails a node either as a killed process, which closes its connections, or as a machine that loses power and goes
    /// silent. Only silence may delay updates, measured in simulated time.
    /// </summary>
    [Theory]
    [InlineData(0, false)]
    [InlineData(0, true)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    public void Updates_resume_within_one_timeout_after_a_node_fails(int dead, bool isSilent)
    {
        Ask(1, "INCR k").ShouldBe(":1");
        long diedMs = Loop.WallMs;
        Loop.Paused = dead;
        if (!isSilent)
            Loop.Kill(dead);
        foreach (int other in Enumerable.Range(0, 3).Where(other => isSilent && other != dead))
        {
            Loop.Cut(dead, other);
            Loop.Cut(other, dead);
        }

        for (int count = 2; count < 50; count++)
            (Ask(1, "INCR k"), Ask(1, "GET k").Split(' ')[^1]).ShouldBe(($":{count}", $"{count}"));

        (Loop.WallMs - diedMs).ShouldBeLessThanOrEqualTo(isSilent ? Loop.Options.PeerSilenceMs + 100 : 0);
    }

    [Fact]
    public void Reads_rewrite_a_key_only_if_a_replica_is_down_and_then_only_once()
    {
        Ask(0, "SET k 1").ShouldBe("+OK");
        UInt128 before = VersionAt(2);
        Enumerable.Range(0, 6).ShouldAllBe(read => Ask(read % 3, "GET k") == "$1 1" && Ask(read % 3, "GET none") == "$-1");
        VersionAt(2).ShouldBe(before);

        Loop.Kill(0);
        Ask(1, "GET k").ShouldBe("$1 1");
        UInt128 once = VersionAt(2);
        Ask(2, "GET k").ShouldBe("$1 1");

        once.ShouldBeGreaterThan(before);
        VersionAt(2).ShouldBe(once);
    }

    [Fact]
    public void A_key_that_expired_on_a_node_with_a_fast_clock_stays_expired()
    {
        Ask(0, "SET k held PX 200").ShouldBe("+OK");
        _cluster[0].ClockErrorMs = 250;
        Ask(1, "GET k").ShouldBe("$-1");

        Loop.Kill(0);

        Ask(1, "GET k").ShouldBe("$-1");
    }

    [Theory]
    [InlineData("HGET k a", 0)]
    [InlineData("HDEL k a", 0)]
    [InlineData("EVAL return(redis.call('HGET',KEYS[1],'a')) 1 k", 0)]
    [InlineData("EVAL return(redis.call('HGET',KEYS[1],'a')) 1 k", 2)]
    public void A_hash_field_that_expired_on_a_node_with_a_fast_clock_stays_expired(string command, int fastNode)
    {
        Ask(0, "HSET k a 1 b 2").ShouldBe(":2");
        Ask(0, "HPEXPIRE k 240 FIELDS 1 a").ShouldBe("*1 :1");
        _cluster[fastNode].ClockErrorMs = 250;
        Ask(fastNode, command).ShouldBeOneOf("$-1", ":0");

        Loop.Kill(0);

        Ask(1, "HGETALL k").ShouldBe("*2 $1 b $1 2");
    }

    [Fact]
    public void Expired_keys_are_removed_without_being_read()
    {
        Ask(0, "SET k 1 PX 100").ShouldBe("+OK");

        Loop.Elapse(2_000);

        Ask(1, "DBSIZE").ShouldBe(":0");
        Ask(0, "INFO stats").ShouldContain("expired_keys:1");
    }

    /// <summary>
    /// The node that last wrote a key skips the quorum read on its next update, so that update's version can be lower
    /// than that of an unfinished update on another node. This applies to every database, linearizable or not.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void An_old_unfinished_update_does_not_undo_an_acknowledged_one(int keyspace)
    {
        Enumerable.Range(0, 3).ShouldAllBe(node => Ask(node, $"SELECT {keyspace}") == "+OK");
        Ask(0, "INCRBY k 1").ShouldBe(":1");
        InterruptUpdateOnNode1("INCRBY k 10", keyspace);

        Loop.Elapse(LongDelayMs);
        Ask(0, "INCRBY k 100").ShouldBe(":101");
        Loop.RestartLinks(1);
        Loop.Elapse(5_000);

        Ask(1, "GET k").ShouldBe("$3 101");
    }

    [Fact]
    public void A_read_that_rewrites_a_watched_key_does_not_abort_the_transaction()
    {
        Ask(0, "SET k 1").ShouldBe("+OK");
        Loop.Kill(0);

        Ask(1, "WATCH k").ShouldBe("+OK");
        Ask(1, "GET k").ShouldBe("$1 1");

        _cluster.Await(1, _cluster[1].CallPipelined("MULTI", $"INCR {_key}", "EXEC")).ShouldBe("+OK +QUEUED *1 :2");
    }

    [Fact]
    public void A_script_that_reads_a_key_with_a_TTL_does_not_rewrite_it()
    {
        Ask(0, "SET k held PX 10000").ShouldBe("+OK");
        UInt128 before = VersionAt(0);

        Ask(1, "EVAL return(redis.call('GET',KEYS[1])) 1 k").ShouldBe("$4 held");

        VersionAt(0).ShouldBe(before);
    }

    [Fact]
    public void Keys_in_a_linearizable_database_are_never_evicted()
    {
        var options = new NodeOptions { Eviction = EvictionPolicy.All.Single(static policy => policy.Name == "allkeys-random") };
        var cluster = new IndexedCluster(1, shards: 1, storage: new() { SegmentBytes = 1 << 16, Mode = StorageMode.Memory }, options: options);
        cluster[0].Node.Shards[0].Eviction.BytesMax = 1 << 20;
        cluster.Ask(0, "TORC.CLUSTER POLICY 1 linearizable").ShouldBe("+OK");
        cluster[0].CallPipelined("SELECT 1", "SET lock mine", "SELECT 0").ShouldBe("+OK +OK +OK");

        for (int key = 0; key < 5_000; key++)
        {
            cluster.Call(0, "SET", $"cached{key}", new string('v', 1_000)).ShouldBe("+OK");
            cluster.Loop.Elapse(key % 50 == 0 ? 20 : 0);
        }

        cluster[0].CallPipelined("EXISTS cached0", "SELECT 1", "GET lock").ShouldBe(":0 +OK $4 mine");
    }

    /// <summary>
    /// Leaves an update unfinished. Node 1 cannot reach node 0, gets a Paxos promise from node 2, and is cut off when
    /// only its own replica has stored the update.
    /// </summary>
    private void InterruptUpdateOnNode1(string command, int keyspace)
    {
        Loop.EndLink(0, 1);
        Loop.Run();
        _cluster[1].Send(Words(command));
        Loop.Deliver(1, 2).ShouldBeTrue();
        Loop.Cut(1, 2);
        Loop.Run();
        VersionAt(1, keyspace).ShouldBeGreaterThan(VersionAt(2, keyspace));
        Loop.Kill(1);
        Loop.Heal(1, 2);
        Loop.Elapse(5_000);
        _cluster[1].TakeOutput().ShouldStartWith("-TIMEOUT");
    }

    private UInt128 VersionAt(int node, int keyspace = 0)
    {
        var key = new RecordKey((byte)keyspace, (ushort)_cluster[node].PartitionOf(_key), Encoding.UTF8.GetBytes(_key));
        _cluster[node].Node.Shards[_cluster[node].ShardOf(_key)].Store.Find(key, null, out RecordView record, out _).ShouldBe(FindOutcome.Found);
        return (UInt128)record.Version;
    }

    private string[] Words(string command) => [.. command.Split(' ').Select(word => word == "k" ? _key : word)];

    private string Ask(int node, string command) => _cluster.Call(node, Words(command));
}
