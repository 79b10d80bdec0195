using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Node.Replication.Eviction;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Replication.Expiry;

/// <summary>A replica does not remove a key by itself if that could lose a write or a notification.</summary>
public sealed class LocalRemovalTests
{
    private const string Local = "TORC.CONSISTENCY READ LOCAL_QUORUM WRITE LOCAL_QUORUM";

    [Theory]
    [InlineData(2, 3, "1.5", "INCRBYFLOAT k 1", "2.5")]
    [InlineData(2, 3, "+.15000000000000000000000E+1", "INCRBYFLOAT k 1", "2.5")]
    [InlineData(1, 5, "41", "INCR k", "42")]
    [InlineData(1, 5, "1.5", "INCRBYFLOAT k 1", "2.5")]
    [InlineData(1, 3, "41", "INCR k", "42")]
    public void A_persisted_counter_survives_a_replica_that_missed_its_increments(
        int dataCenters, int replicas, string value, string increment, string sum)
    {
        int nodes = dataCenters * replicas;
        var cluster = new LoopCluster(nodes, partitions: 4, shards: 1, dataCenters: dataCenters, replicas: replicas);
        cluster.Pipeline(0, $"SET k {value} PX 500").ShouldBe("+OK");
        int stale = cluster[0].ReplicasOf("k").Last(node => node != 0 && node % dataCenters == dataCenters - 1);
        int[] others = [.. Enumerable.Range(0, nodes).Where(node => node != stale)];
        Array.ForEach(others, node => cluster.Cut(node, stale));
        cluster.Pipeline(0, $"{Local}|{increment}").ShouldEndWith(sum);
        cluster.Pipeline(0, "PERSIST k").ShouldBe(":1");

        cluster.Elapse(600);
        Array.ForEach(others, node => cluster.Heal(node, stale));
        cluster.Elapse(1_000);

        cluster.Pipeline(0, "TORC.CONSISTENCY READ ALL|GET k").ShouldEndWith(sum);
    }

    [Theory]
    [InlineData(3, ConsistencyLevel.LocalQuorum, true)]
    [InlineData(5, ConsistencyLevel.Quorum, true)]
    [InlineData(5, ConsistencyLevel.LocalQuorum, false)]
    public void A_volatile_policy_evicts_numbers_unless_they_may_have_totals(
        int replicas, ConsistencyLevel level, bool evicts)
    {
        var cluster = new LoopCluster(
            replicas, partitions: 4, shards: 1, replicas: replicas,
            options: new() { Eviction = Caches.Policy("volatile-lru") },
            storage: new StorageOptions { SegmentBytes = 64 << 10, Mode = StorageMode.Memory });
        KeyspaceSettings other = cluster[0].Node.View.Map!.Keyspaces[5] with { Write = level };
        cluster.Submit(new OperatorRequest.Change(new ChangeRequest.Keyspaces([other])), elapseMs: 3_000);
        cluster[0].SetMemoryLimit(Caches.MemoryBytes);
        cluster.Elapse(20);
        cluster.Repeat("SET number:# 1.5 EX 1000", 50);

        cluster.Write("text:", 2 * Caches.KeyCapacity, "EX", "1000");

        (cluster[0].Count("number:", 50) < 50).ShouldBe(evicts);
    }

    [Theory]
    [InlineData(3, "1")]
    [InlineData(5, "2027-01-04")]
    [InlineData(5, "1.2.3")]
    [InlineData(5, "1e")]
    public void Keys_that_cannot_have_totals_are_removed_without_messages(int replicas, string value)
    {
        var cluster = new LoopCluster(replicas, partitions: 4, shards: 1, replicas: replicas);
        cluster.Repeat($"SET key:# {value} PX 200", 100);
        for (int link = 0; link < replicas * replicas; link++)
            cluster.Cut(link / replicas, link % replicas);

        cluster.Elapse(260);

        cluster.StoredKeys().ShouldAllBe(static keys => keys == 0);
    }

    [Fact]
    public void Numbers_in_one_data_center_are_removed_while_a_minority_is_down()
    {
        var cluster = new LoopCluster(5, partitions: 4, shards: 1, replicas: 5);
        cluster.Repeat("SET key:# 1.5 PX 200", 100);
        cluster.Kill(3);
        cluster.Kill(4);

        cluster.Elapse(5_000);

        cluster.StoredKeys()[..3].ShouldBe([0, 0, 0]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_returning_node_waits_to_learn_that_another_node_has_enabled_notifications(bool restarts)
    {
        LoopCluster cluster = ExpiringCluster.Open(3, mode: StorageMode.Log);
        cluster[0].Node.Configure(
            cluster[0].Node.Options with { KeyEvents = ExpiringCluster.Notifying.KeyEvents }, RespLimits.Default);
        cluster.Repeat($"SET session:# v PX {(restarts ? 600 : 4_600)}", 100);
        cluster.Pipeline(1, "HELLO 3|SUBSCRIBE __keyevent@0__:expired");
        cluster.Elapse(40);
        cluster.Kill(2);
        cluster[0].Node.DeletesExpired = false; // the others have not reached these keys yet
        cluster[1].Node.DeletesExpired = false;
        cluster.Elapse(restarts ? 0 : 4_000);
        if (restarts)
            cluster.StartOn(2, cluster[2].Disks[0].CrashClone(new SeededRandom(1), new()));
        cluster.Cut(0, 2);
        cluster.RestartLinks(2);

        cluster.Elapse(800);
        cluster.Heal(0, 2);
        cluster.Elapse(2_000);
        cluster[0].Node.DeletesExpired = true;
        cluster[1].Node.DeletesExpired = true;
        cluster.Elapse(5_000);

        cluster.StoredKeys().ShouldBe([0, 0, 0]);
        (cluster[1].TakeOutput().Split("session:").Length - 1).ShouldBe(100);
    }

    [Fact]
    public void The_base_of_an_unfinished_transactions_patch_is_kept()
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        cluster.Pipeline(0, "SET k v PX 100").ShouldBe("+OK");
        ulong dbKeyHash = Request.DbKeyHashOf(0, StableHash.Hash64("k"u8));
        cluster[0].FirstShard().Promises.Pin(dbKeyHash, new(1, 0));

        cluster.Elapse(200);
        cluster.StoredKeys().ShouldBe([1, 0, 0]);

        cluster[0].FirstShard().Promises.Unpin(dbKeyHash);
        cluster.Elapse(1_000);
        cluster.StoredKeys().ShouldBe([0, 0, 0]);
    }

    [Fact]
    public void An_edit_of_a_large_row_survives_if_the_other_replicas_remove_its_base_first()
    {
        LoopCluster cluster = Caches.Open("noeviction", nodes: 3, options: LoopCluster.TwoRounds);
        int first = cluster[0].ReplicasOf("k")[0];
        int[] others = [.. Enumerable.Range(0, 3).Where(node => node != first)];
        cluster.Repeat("HSET k field# value#", 400, node: first);
        cluster.Pipeline(first, "PEXPIRE k 5300").ShouldBe(":1");
        cluster.Elapse(5_000); // so that the coordinator reads, and gets promises, before it writes again
        Array.ForEach(others, node => cluster.Cut(node, first));
        cluster[first].Send("PERSIST", "k").ShouldBe("");
        cluster.Run();
        Array.ForEach(others, node => cluster.Cut(first, node));
        Array.ForEach(others, node => cluster.Heal(node, first));

        cluster.Elapse(400);
        others.ShouldAllBe(node => cluster[node].LiveRecords(0) == 0);
        Array.ForEach(others, node => cluster.Heal(first, node));
        cluster.Elapse(1_000);

        cluster[first].TakeOutput().ShouldBe(":1");
        cluster.Pipeline(first, "TORC.CONSISTENCY READ ALL|HLEN k").ShouldBe("+OK :400");
    }
}
