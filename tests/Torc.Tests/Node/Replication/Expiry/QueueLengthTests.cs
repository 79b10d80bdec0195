using Torc.Node.Cluster.Control;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Replication.Expiry;

/// <summary>The deadline queue has one entry for each key with a TTL, whatever happened to other keys before.</summary>
public sealed class QueueLengthTests
{
    [Theory]
    [InlineData("EXPIRE key:# 90000", 500)]
    [InlineData("EXPIRE key:# 50000", 500)]
    [InlineData("SET key:# w EX 70000", 500)]
    [InlineData("RENAME key:# other:#", 500)]
    [InlineData("PERSIST key:#", 0)]
    [InlineData("SET key:# w", 0)]
    [InlineData("DEL key:#", 0)]
    public void A_change_of_a_key_replaces_its_entry(string change, int entries)
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        for (int round = 0; round < 3; round++)
        {
            cluster.Repeat("SET key:# v EX 86400", 500);
            cluster.Repeat(change, 500);
            cluster.Elapse(100);

            cluster.QueueLengths().ShouldAllBe(length => length == entries);
        }
    }

    [Fact]
    public void Flushed_keys_leave_the_queue_and_the_keys_written_afterward_stay()
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        cluster.Repeat("SET key:# v EX 86400", 2_000);
        cluster.Pipeline(0, "SELECT 1|SET other v EX 86400|SELECT 0|FLUSHDB");
        cluster.Repeat("SET key:# v EX 5", 100);

        cluster.Elapse(200);
        cluster.QueueLengths().ShouldBe([101, 101, 101]);

        cluster.Elapse(5_000);
        cluster.QueueLengths().ShouldBe([1, 1, 1]);
        cluster.StoredKeys().ShouldBe([0, 0, 0]);
    }

    [Fact]
    public void Keys_expire_in_the_database_that_they_were_swapped_into()
    {
        LoopCluster cluster = ExpiringCluster.Open(3, ExpiringCluster.Notifying);
        cluster.Pipeline(0, "SET k v EX 5").ShouldBe("+OK");
        cluster.Submit(new OperatorRequest.SwapKeyspaces(0, 1), elapseMs: 1_000);
        cluster.Pipeline(0, "HELLO 3|SUBSCRIBE __keyevent@1__:expired");

        cluster.Elapse(5_100);

        cluster[0].TakeOutput().ShouldContain("__keyevent@1__:expired $1 k");
        cluster.QueueLengths().ShouldBe([0, 0, 0]);
    }

    [Fact]
    public void Keys_that_a_replica_copied_while_catching_up_are_queued()
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        cluster.Repeat("SET key:# v EX 60", 300);
        cluster.Kill(2);
        cluster.RestartEmpty(2, losesIdentity: false, startCount: 2);

        cluster.Elapse(30_000);
        cluster.QueueLengths().ShouldBe([300, 300, 300]);

        cluster.Elapse(30_100);
        cluster.StoredKeys().ShouldBe([0, 0, 0]);
    }

    [Fact]
    public void A_hash_is_queued_at_the_deadline_of_its_next_field()
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        cluster.Pipeline(0, "HSET h a 1 b 2 c 3|HEXPIRE h 1 FIELDS 1 a|HEXPIRE h 2 FIELDS 1 b");
        foreach (int entries in (int[])[1, 0])
        {
            cluster.Elapse(1_060);
            cluster.QueueLengths().ShouldAllBe(length => length == entries);
        }

        cluster.Nodes().Sum(static node => node.Node.KeyStats.ExpiredFields).ShouldBe(2);
    }

    [Fact]
    public void INFO_reports_the_queue_and_the_mean_TTL()
    {
        LoopCluster cluster = ExpiringCluster.Open(1);
        cluster.Pipeline(0, "SET a v EX 1|SET b v EX 11");
        cluster[0].Node.DeletesExpired = false;

        cluster.Elapse(3_000);

        string info = cluster.Pipeline(0, "INFO stats keyspace");
        info.ShouldContain("torc_expiry_queue_length:2");
        info.ShouldContain("torc_expiry_lag_seconds:2.000");
        info.ShouldContain("avg_ttl=3000");
    }
}
