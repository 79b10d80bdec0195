using Torc.Core.Maps;
using Torc.Tests.Node.Replication.Expiry;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Replication.Quorum;

/// <summary>The replicas of a scan filter their keys by its pattern.</summary>
public sealed class ScanPatternTests
{
    [Theory]
    [InlineData("KEYS rare:*")]
    [InlineData("SCAN 0 MATCH rare:* COUNT 10000")]
    public void Peers_send_only_the_keys_that_match(string scan)
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        cluster.Repeat("SET common:# v", 2_000);
        cluster.Repeat("DEL common:#", 1_000);
        cluster.Pipeline(0, "SET rare:1 v");
        long sentBefore = cluster.BytesSent;

        cluster.Pipeline(0, scan).ShouldEndWith("*1 $6 rare:1");

        (cluster.BytesSent - sentBefore).ShouldBeLessThan(4_000);
    }

    [Fact]
    public void Keys_that_do_not_match_still_count_toward_COUNT()
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        cluster.Repeat("SET common:# v", 2_000);

        cluster.Pipeline(0, "SCAN 0 MATCH rare:* COUNT 800").ShouldNotStartWith("*2 $1 0 ");
        cluster.Pipeline(0, "SCAN 0 MATCH rare:* COUNT 2500").ShouldStartWith("*2 $1 0 ");
    }

    [Theory]
    [InlineData(ClusterLevel.Newest)]
    [InlineData(ClusterLevel.Feeds)]
    public void A_stale_coordinator_still_learns_of_matching_writes_and_deletes(byte level)
    {
        LoopCluster cluster = ExpiringCluster.Open(3, levelMax: level);
        cluster.Pipeline(0, "SET rare:1 v|SET common v");
        cluster.Cut(0, 2);
        foreach (string write in (string[])["SET rare:1 v PX 1", "SET rare:2 v"])
            cluster.Pipeline(0, write).ShouldBe("+OK");
        cluster.Elapse(40);
        cluster.DropFrames(0, 2);
        cluster.Heal(0, 2);

        cluster.Pipeline(2, "KEYS rare:*").ShouldBe("*1 $6 rare:2");
    }
}
