using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// Tests that the log space that a transaction reserves is released promptly, and does not block other clients.
/// </summary>
public sealed class ReservationTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_key_that_a_transaction_creates_and_deletes_keeps_no_reservation(int nodes)
    {
        LoopCluster cluster = FullCluster.Open(nodes, StorageMode.Log);

        cluster.Pipeline(0, "MULTI|SET {a}scratch 1|RENAME {a}scratch {dst}result|EXEC").ShouldEndWith("*2 +OK +OK");

        for (int node = 0; node < nodes; node++)
            cluster[node].Node.Shards.Sum(static shard => shard.Store.ReservedSpace.Bytes).ShouldBe(0);
    }

    /// <summary>
    /// Simulates a transaction whose client's node has died, which leaves its log space reserved for several seconds.
    /// </summary>
    [Fact]
    public void A_large_reservation_does_not_stall_other_writes_while_the_disk_has_space()
    {
        const int reservedBytes = 4 * FullCluster.SegmentBytes;
        LoopCluster cluster = FullCluster.Open(1, StorageMode.Log, shards: 1);
        ReservedSpace space = cluster[0].Node.Shards[0].Store.ReservedSpace;
        for (int ticks = 0; space.Admit(reservedBytes, grows: true, addsKeys: true) != PutOutcome.Done; ticks++)
        {
            ticks.ShouldBeLessThan(100);
            cluster.Elapse(20);
        }
        space.Reserve(reservedBytes);

        for (int key = 0; key < 30; key++)
            cluster.Pipeline(0, $"SET key{key} {new string('v', 5_000)}").ShouldBe("+OK");
    }
}
