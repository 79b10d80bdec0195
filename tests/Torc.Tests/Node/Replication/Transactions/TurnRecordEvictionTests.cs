using Torc.Storage;
using Torc.Storage.Eviction;
using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// A single shard logs the writes of its last transaction in one record (the turn record), which it replays at startup.
/// Tests that the replay does not undo an eviction.
/// </summary>
public sealed class TurnRecordEvictionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_restart_does_not_bring_back_an_evicted_key_of_the_last_transaction(bool restartsBeforeEviction)
    {
        LoopCluster cluster = Caches.Open("allkeys-lru", mode: StorageMode.Log);
        cluster[0].CallPipelined("MSET a 1 b 1", "SET a 2").ShouldBe("+OK +OK");
        if (restartsBeforeEviction)
            Restart(cluster);
        cluster[0].Call("GET", "a").ShouldBe("$1 2");
        var partition = (ushort)cluster[0].PartitionOf("a");
        cluster[0].ShardTurn(
            0, shard => ((IKeyOwner)shard.Eviction).TryEvict(new RecordKey(0, partition, "a"u8)).ShouldBeTrue());

        Restart(cluster);

        cluster[0].Call("MGET", "a", "b").ShouldBe("*2 $-1 $1 1");
    }

    private static void Restart(LoopCluster cluster)
    {
        cluster.Elapse(1_500);
        cluster.StartOn(0, [.. cluster[0].Disks]);
        cluster.Elapse(3_000);
    }
}
