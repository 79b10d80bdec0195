using System.Text;
using Torc.Node;
using Torc.Node.Cluster.Messages;

namespace Torc.Tests.Node.Replication.TombstoneGc;

/// <summary>A GC watermark lies only seconds in the past, and must not disturb commands that take as long.</summary>
public sealed class RecentWatermarkTests
{
    private static readonly NodeOptions Eager = new() { TombstonesPerRound = 1, ClockSkewMsMax = 500 };

    [Fact]
    public void A_new_counter_keeps_the_increments_that_another_site_made_before_a_closed_timestamp()
    {
        var cluster = new LoopCluster(2, partitions: 1, shards: 1, dataCenters: 2, replicas: 1, options: Eager);
        cluster[0].CallAndWait("SET", "brief", "v", "PX", "100").ShouldBe("+OK");
        cluster.Elapse(500);
        cluster.Kill(1);
        for (int node = 0; node < 2; node++)
            cluster[node].Call("TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        cluster[0].CallAndWait("INCRBY", "k", "100").ShouldBe(":100");
        cluster.Elapse(20_000);
        cluster[1].Interceptor = MessageFilter.Without(PeerMessageKind.TreeRootsReply);
        cluster.RestartLinks(1);
        cluster.Elapse(4_000);
        cluster[1].Node.Shards[0].GcWatermarks.Of(0).ClosedUpTo.ShouldBeGreaterThan(0UL);

        cluster[1].CallAndWait("INCR", "k").ShouldBe(":1");
        cluster[1].Interceptor = null;
        cluster.Elapse(10_000);

        for (int node = 0; node < 2; node++)
            cluster[node].CallAndWait("GET", "k").ShouldBe("$3 101");
    }

    [Fact]
    public void Blocked_clients_do_not_slow_down_collection()
    {
        const int partitions = 256;
        var cluster = new LoopCluster(3, partitions, shards: 1, options: Eager);
        for (int key = 0; key < 12; key++)
        {
            cluster[1].ReceiveFrom(cluster[1].Connect(), Encoding.ASCII.GetBytes($"BLPOP queue{key} 0\r\n"));
            cluster.Elapse(120);
        }

        Churn.Run(cluster, seconds: 20).ShouldBeLessThan(7 * Churn.KeysPerSecond);
    }

    [Fact]
    public void A_transaction_that_takes_longer_than_the_lag_commits_on_a_later_run()
    {
        var options = Eager with { OperationTimeoutMs = 40_000, ForwardTimeoutMs = 41_000 };
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: options);
        DelayedMessages[] delayed = [new(PeerMessageKind.Prepare), new(PeerMessageKind.Prepare)];
        cluster[1].Interceptor = delayed[0];
        cluster[2].Interceptor = delayed[1];
        cluster[0].SendPipelined("MULTI", "SET a 1", "SET b 1", "EXEC");

        string reply = "";
        for (int run = 0; run < 3 && !reply.Contains("*2", StringComparison.Ordinal); run++)
        {
            Churn.Run(cluster, seconds: 8, node: 1); // the time until the other replicas see this run's writes
            delayed[0].Release(cluster[1]);
            delayed[1].Release(cluster[2]);
            cluster.Elapse(100);
            reply += cluster[0].TakeOutput();
        }

        reply.ShouldEndWith("*2 +OK +OK");
    }

    [Fact]
    public void A_short_watch_of_a_missing_key_survives_collection_while_a_node_is_down()
    {
        var cluster = new LoopCluster(
            3, partitions: 1, shards: 1, options: Eager with { AbsenceMs = 0, LeaveOutBytesMin = 0 });
        cluster.Kill(2);
        Churn.Run(cluster, seconds: 20);
        int raised = cluster.CountEvents(NodeEventKind.FloorRaised);

        for (int round = 0; round < 8; round++)
        {
            cluster[1].Call("WATCH", "k").ShouldBe("+OK");
            Churn.Run(cluster, seconds: 1);
            cluster[1].CallPipelined("MULTI", "EXISTS k");
            cluster[1].CallAndWait("EXEC").ShouldBe("*1 :0");
        }

        cluster.CountEvents(NodeEventKind.FloorRaised).ShouldBeGreaterThan(raised);
    }

    [Fact]
    public void A_node_that_was_left_out_once_gets_hints_in_its_next_outage()
    {
        var cluster = new LoopCluster(
            4, partitions: 1, shards: 1, options: Eager with { AbsenceMs = 5_000, LeaveOutBytesMin = 0 });
        int[] replicas = [.. cluster[0].ReplicasOf("k").Select(static node => (int)node)];
        int fallback = Enumerable.Range(0, 4).Except(replicas).Single();
        cluster.Kill(replicas[2]);
        Churn.Run(cluster, seconds: 15, replicas[0]);
        cluster.Elapse(15_000);
        cluster.RestartLinks(replicas[2]);
        cluster.Elapse(1_000);
        cluster.CountEvents(NodeEventKind.LeftOut).ShouldBe(1);

        cluster.Kill(replicas[2]);
        cluster[replicas[0]].CallAndWait("SET", "k", "v").ShouldBe("+OK");

        cluster[fallback].HintBytesFor(replicas[2]).ShouldBeGreaterThan(0);
    }
}
