using Torc.Storage;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Replication.Quorum;

public sealed class FullDiskReadTests
{
    /// <summary>
    /// The failed APPEND leaves the stale replica with a Paxos promise to reject older versions, so it rejects the
    /// GET's read repair. The GET would normally rewrite the value with a newer version, but all disks are full.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_read_succeeds_although_a_stale_replica_with_a_full_disk_cannot_be_repaired(int staleNode)
    {
        LoopCluster cluster = FullCluster.Open(3, StorageMode.Log, shards: 1);
        string value = new('v', 1_000);
        int writer = (staleNode + 1) % 3, written = 0;
        void FillDiskOf(int node)
        {
            cluster[node].StopDiskGrowth();
            for (int refused = 0; refused < 40; refused += cluster[node].Node.HasFullDisk ? 1 : 0)
            {
                cluster.Pipeline(writer, $"SET filler{written++} {value}");
                written.ShouldBeLessThan(5_000);
            }
        }
        FillDiskOf(staleNode);
        cluster.Pipeline(writer, $"SET k {value}").ShouldBe("+OK");
        cluster[(staleNode + 2) % 3].StopDiskGrowth();
        FillDiskOf(writer);
        cluster.Elapse(1_000);

        for (int round = 0; round < 9; round++)
        {
            cluster.Pipeline(round / 3, "APPEND k x").ShouldStartWith("-DISKFULL");
            cluster.Pipeline(round % 3, "GET k").ShouldBe($"$1000 {value}");
        }
    }
}
