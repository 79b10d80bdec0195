using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Storage.Eviction;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Eviction;

public sealed class UnevictableRowTests
{
    [Fact]
    public void Eviction_asks_for_no_extra_turns_if_only_large_rows_without_a_TTL_are_left()
    {
        var cluster = new LoopCluster(
            1, partitions: 1, shards: 1, options: new() { Eviction = Caches.Policy("volatile-lru") },
            storage: new() { SegmentBytes = 1 << 18, Mode = StorageMode.Log, LargeRows = new LargeCollections() });
        cluster.FillHash("hash", thousands: 10);
        StoreCache cache = cluster.StoreOf(0).Cache;
        cluster[0].Node.Shards[0].Eviction.BytesMax = 1;

        cluster[0].ShardTurn(0, static shard => shard.Tick());
        for (int turn = 0; turn < 100 && cache.IsBehind; turn++)
            cluster[0].ShardTurn(0, static _ => { });

        cache.LargeBytes.ShouldBeGreaterThan(cache.BytesMax);
        cache.IsBehind.ShouldBeFalse();
    }
}
