using Torc.Node;

namespace Torc.Tests.Node.Replication.Repair;

/// <summary>A replica gets the writes that it has missed without waiting for a round of anti-entropy.</summary>
public sealed class OutageTests
{
    private const int KeysPerOutage = 20;

    /// <summary>
    /// Node 2 considers node 0 down, and sends it no writes. With three nodes, there is no spare node to store hints,
    /// so node 0 learns of the gap only from an outage counter in node 2's heartbeats. That counter wraps at 16, so the
    /// test runs 18 outages.
    /// </summary>
    [Fact]
    public void A_replica_catches_up_after_outages_that_only_the_coordinator_noticed()
    {
        var cluster = new LoopCluster(3, options: new NodeOptions { RepairIntervalMs = 600_000 });
        for (int outage = 1; outage <= 18; outage++)
        {
            cluster.Cut(0, 2);
            while (cluster[2].Node.View.IsUp(0))
                cluster.Elapse(20);
            for (int key = 0; key < KeysPerOutage; key++)
                cluster[2].Call("SET", $"key:{outage}:{key}", "value").ShouldBe("+OK");
            cluster[0].Node.View.IsUp(2).ShouldBeTrue();
            cluster[0].LiveRecords().ShouldBeLessThan(cluster[2].LiveRecords());

            cluster.Heal(0, 2);
            cluster.Elapse(2_000);

            cluster[0].LiveRecords().ShouldBe(cluster[2].LiveRecords(), $"outage {outage}");
        }
    }

    [Fact]
    public void A_replica_gets_a_transaction_that_begins_during_its_outage_and_commits_afterward()
    {
        var cluster = new LoopCluster(3, shards: 1, options: new NodeOptions { RepairIntervalMs = 600_000 });
        cluster.Kill(1);
        cluster.Elapse(1_000);
        cluster.Cut(0, 2);
        cluster[0].Call("MSET", "a", "1", "b", "2").ShouldBeEmpty();
        cluster.RestartLinks(1);
        cluster.Elapse(400);

        cluster.Heal(0, 2);
        cluster.Elapse(8_000);

        cluster[0].TakeOutput().ShouldBe("+OK");
        cluster[1].LiveRecords().ShouldBe(2);
    }
}
